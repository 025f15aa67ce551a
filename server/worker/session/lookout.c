#include "server/worker/session/lookout.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"

enum {
    TIMEOUT_MS = 15000, /* A manager responds after 10 s at the latest. */
    RETRY_MS = 2000,    /* The minimum time between two calls to one manager. */
};

static void send_call(struct lookout *lookout, uint64_t now_ms)
{
    Worker__AwaitLeaderRequest request = WORKER__AWAIT_LEADER_REQUEST__INIT;

    request.worker_id = lookout->worker_id;
    request.term = lookout->term;
    lookout->called_ms = now_ms;
    lookout->is_waiting = true;
    lookout->link->ops->call(lookout->link, LINK_AWAIT_LEADER, &request.base, TIMEOUT_MS);
}

static void hang_up(struct lookout *lookout)
{
    if (lookout->is_waiting)
        lookout->link->ops->hang_up(lookout->link);
    lookout->is_waiting = false;
}

void lookout_watch(struct lookout *lookout, uint64_t now_ms, const char *manager, uint64_t term)
{
    struct manager_link *link = lookout->link;

    if (text_equals(lookout->manager, manager) &&
        (lookout->is_waiting || now_ms < lookout->called_ms + RETRY_MS))
        return;
    lookout_stop(lookout);
    if (!link || !*manager || !link->ops->can_dial(link, manager) ||
        link->ops->dial(link, manager) < 0)
        return;
    lookout->manager = mem_string(manager);
    lookout->term = term;
    send_call(lookout, now_ms);
}

char *lookout_on_reply(struct lookout *lookout, uint64_t now_ms, const struct manager_reply *reply)
{
    const Worker__AwaitLeaderResponse *response =
        (const Worker__AwaitLeaderResponse *)reply->response;

    if (response && response->term > lookout->term) {
        hang_up(lookout);
        return mem_string(*response->leader ? response->leader : lookout->manager);
    }
    if (response && now_ms >= lookout->called_ms + RETRY_MS)
        send_call(lookout, now_ms);
    else
        hang_up(lookout);
    return NULL;
}

void lookout_stop(struct lookout *lookout)
{
    hang_up(lookout);
    free(steal(lookout->manager));
}
