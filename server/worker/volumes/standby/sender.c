#include "server/worker/volumes/standby/sender.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/worker/volumes/standby/framed.h"
#include "storage/files/file.h"

enum { FRAME_BYTES = 256 << 10 };

/* ---- messages */

/* Takes ownership of `reason`, which may be NULL. */
static char *link_problem(const struct sender *sender, char *reason)
{
    scope(text_free) char *owned = reason;

    return owned ? mem_format("no connection to the standby copy's worker, %s port %u: %s",
                              sender->order->peer_address, sender->order->port, owned)
                 : NULL;
}

char *sender_connect(struct sender *sender)
{
    char *problem;

    sender_close(sender);
    if (sender->order->port == 0)
        return mem_string("the standby copy's worker does not listen yet");
    volume__order__init(&sender->peer);
    sender->peer.peer_address = sender->order->peer_address;
    sender->peer.peer_key = sender->order->peer_key;
    sender->peer.port = sender->order->port;
    volume__step_start__init(&sender->start);
    sender->start.order = &sender->peer;
    sender->start.address = sender->plan->address;
    sender->start.credentials = sender->plan->credentials;
    problem = link_new(&sender->start, &sender->link);
    return link_problem(sender, problem ? problem : link_connect(sender->link));
}

void sender_close(struct sender *sender)
{
    link_free(steal(sender->link));
}

/* `out` may be NULL. */
static char *await_answer(struct sender *sender, uint64_t timeout_ms, Volume__RoundAnswer **out)
{
    Volume__RoundAnswer *answer = NULL;
    char *problem =
        exchange_receive(sender->link, timeout_ms, &volume__round_answer__descriptor, &answer);

    if (problem)
        return link_problem(sender, problem);
    sender->is_target_full = answer->is_full;
    sender->is_stream_refused = answer->is_stream_refused;
    if (*answer->problem)
        problem = mem_format("the standby copy's worker: %s", answer->problem);
    else if (out)
        *out = steal(answer);
    message_free((ProtobufCMessage *)answer);
    return problem;
}

char *sender_offer(struct sender *sender, const Volume__RoundOffer *offer,
                   Volume__RoundAnswer **out)
{
    Volume__RoundAnswer *answer = NULL;
    char *problem = link_problem(sender, exchange_send(sender->link, &offer->base));

    if (!problem)
        problem = await_answer(sender, EXCHANGE_ANSWER_MS, &answer);
    if (answer && answer->n_held == offer->n_volumes) {
        *out = answer;
        return NULL;
    }
    message_free((ProtobufCMessage *)answer);
    return problem ? problem : mem_string("the standby copy's worker answered for other volumes");
}

/* ---- streams */

static char *send_frame(struct sender *sender, const uint8_t *content, size_t len)
{
    scope(buffer_fini) struct buffer frame = {0};
    char *problem;

    frame_append(&frame, (struct bytes){content, len});
    problem = link_write(sender->link, buffer_bytes(&frame), EXCHANGE_STALL_MS);
    if (!problem && sender->on_sent)
        sender->on_sent(sender, len);
    if (!link_has_input(sender->link))
        return link_problem(sender, problem);
    free(problem);
    if (len == 0) /* That may be the final answer. */
        return NULL;
    problem = await_answer(sender, EXCHANGE_ANSWER_MS, NULL);
    return problem ? problem : mem_string("the standby copy's worker answered too early");
}

static char *send_output(struct sender *sender, const struct btrfs_process *process)
{
    scope(buffer_fini) struct buffer chunk = {0};
    char *problem = NULL;

    buffer_extend(&chunk, FRAME_BYTES);
    while (!problem && !(problem = btrfs_process_await(process, POLLIN))) {
        ssize_t len = read(process->fd, chunk.base, chunk.len);

        if (len == 0)
            break;
        if (len > 0)
            problem = send_frame(sender, chunk.base, (size_t)len);
        else if (errno != EAGAIN && errno != EINTR)
            problem = mem_format("cannot read from btrfs: %s", strerror(errno));
    }
    return problem;
}

static char *send_stream(struct sender *sender, const char *name, uint64_t ms, uint64_t parent_ms)
{
    scope(text_free) char *path = state_path(sender->plan->dir, name, ms);
    scope(text_free) char *parent = state_path(sender->plan->dir, name, parent_ms);
    const char *const argv[] = {"btrfs", "-q", "send", path, parent_ms ? "-p" : NULL, parent, NULL};
    struct btrfs_process process;
    char *problem = btrfs_process_start(argv, STDOUT_FILENO, &process);
    bool has_refused;

    if (problem)
        return problem;
    problem = btrfs_process_finish(&process, send_output(sender, &process), &has_refused);
    sender->is_stream_refused |= has_refused;
    return problem ? problem : send_frame(sender, (const uint8_t *)"", 0);
}

char *sender_deliver(struct sender *sender, const Volume__RoundStart *start, char *const *names)
{
    char *problem = link_problem(sender, exchange_send(sender->link, &start->base));

    for (size_t i = 0; !problem && i < start->n_parents_ms; i++)
        problem = send_stream(sender, names[i], start->state_ms, start->parents_ms[i]);
    return problem ? problem : await_answer(sender, EXCHANGE_STALL_MS, NULL);
}

/* ---- comparing states */

bool sender_has_too(const struct sender *sender, const char *name, const Volume__HeldState *held,
                    struct state_info *out)
{
    scope(text_free) char *path = state_path(sender->plan->dir, name, held->ms);

    return held->id.len == STATE_ID_BYTES && state_read_info(path, out) &&
           memcmp(out->id, held->id.data, STATE_ID_BYTES) == 0;
}

uint64_t sender_find_parent(const struct sender *sender, const char *name, uint64_t ms,
                            const Volume__HeldStates *held)
{
    scope(text_free) char *path = state_path(sender->plan->dir, name, ms);
    uint64_t parent_ms = 0, best_gap_ms = UINT64_MAX;
    struct state_info state, parent;

    if (!state_read_info(path, &state))
        return 0;
    for (size_t i = 0; i < held->n_states; i++) {
        const Volume__HeldState *other = held->states[i];
        const uint64_t gap_ms = MAX(other->ms, ms) - MIN(other->ms, ms);

        if (gap_ms < best_gap_ms && sender_has_too(sender, name, other, &parent) &&
            parent.lineage == state.lineage) {
            parent_ms = other->ms;
            best_gap_ms = gap_ms;
        }
    }
    return parent_ms;
}
