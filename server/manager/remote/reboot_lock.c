#include "server/manager/remote/reboot_lock.h"

#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/net/grpc/frame.h"

void reboot_lock_release(struct reboot_lock *lock)
{
    free(lock->node);
    free(lock->boot_id);
    *lock = (struct reboot_lock){0};
}

const char *reboot_lock_take(struct reboot_lock *lock, const Ask__Question *request,
                             uint64_t now_ms)
{
    if (now_ms < lock->until_ms)
        return lock->node ? "another reboot is in progress" : "the leader has just changed";
    reboot_lock_release(lock);
    lock->until_ms = now_ms + REBOOT_LOCK_MS;
    lock->node = mem_string(request->worker);
    lock->boot_id = mem_string(request->reboot->boot_id);
    return NULL;
}

void reboot_lock_follow(struct reboot_lock *lock, uint64_t now_ms)
{
    reboot_lock_release(lock);
    lock->until_ms = now_ms + REBOOT_LOCK_NEW_LEADER_MS;
}

static bool is_over(const struct reboot_lock *lock, const Ask__Question *request,
                    const Ask__Frame *response)
{
    if (request->what_case == ASK__QUESTION__WHAT_REBOOT)
        return response->body_case == ASK__FRAME__BODY_END && *response->end->problem &&
               !response->end->again;
    return response->body_case == ASK__FRAME__BODY_MACHINE &&
           !text_equals(response->machine->boot_id, lock->boot_id);
}

void reboot_lock_observe(struct reboot_lock *lock, const Ask__Question *request,
                         struct bytes frames)
{
    scope(frame_reader_fini) struct frame_reader reader = {0};
    Ask__Frame *response;
    struct bytes first;

    if (!text_equals(lock->node, request->worker))
        return;
    frame_feed(&reader, frames);
    if (frame_next(&reader, &first) != 0)
        return;
    response = ask__frame__unpack(&unpacking, first.len, first.base);
    if (response && is_over(lock, request, response))
        reboot_lock_release(lock);
    message_free((ProtobufCMessage *)response);
}
