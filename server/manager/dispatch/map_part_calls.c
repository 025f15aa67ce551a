#include "server/manager/dispatch/map_part_calls.h"

#include <search.h>
#include <string.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "proto/limits/rpc.h"
#include "server/api/ec2/map/map_index.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/sorted.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/dispatch/map_pace.h"
#include "server/manager/dispatch/watch_server.h"
#include "server/model/network/map_scope.h"
#include "server/system/log.h"

enum {
    POLL_MS = 20,
    WAIT_MS = 20000, /* Then a call is answered without news, which advances its version. */
    LOG_PAUSE_MS = 60000,
    /* The thread also serves heartbeats, so the work of a tick is limited. */
    TICK_VISITS = 512,
    TICK_RESPONSES = 64,
    TICK_BYTES = 4 << 20,
    TICK_LOADED_MEMBERS = 50000,
    /* Every worker gets the whole layout. So a large one is followed by a pause, and the changes of
     * a burst share the next. */
    LAYOUT_BYTES_PER_PAUSE_MS = 512,
    LAYOUT_PAUSE_MAX_MS = 200,
};

struct waiting {
    struct map_part part; /* Must be first, because calls are compared by its worker_seq. */
    struct parked_call parked;
    struct list rotation;
    struct map_part_calls *calls;
    Network__WatchRequest *request;
    uint64_t since_ms;
    enum map_news news;
    uint64_t news_number; /* The index's number when `news` was determined. */
};

struct map_part_calls {
    struct core *core;
    struct env *env;
    struct watch_server *server;
    struct list rotation;
    void *by_worker; /* A tsearch() tree of the calls. */
    struct map_index index;
    uint64_t scanned_index; /* Applied index when `index` was last updated. */
    struct buffer response;
    size_t sent_count, sent_bytes; /* In this tick. */
    size_t quiet_visits; /* Visits in a row without news, since the last change or call. */
    uint64_t next_log_ms, next_update_ms;
};

static void waiting_free(struct parked_call *parked)
{
    struct waiting *waiting = list_entry(parked, struct waiting, parked);

    tdelete(waiting, &waiting->calls->by_worker, numbers_compare);
    list_remove(&waiting->rotation);
    message_free(&waiting->request->base);
    free(waiting);
}

static bool may_log(struct map_part_calls *calls)
{
    if (core_loop_now_ms() < calls->next_log_ms)
        return false;
    calls->next_log_ms = core_loop_now_ms() + LOG_PAUSE_MS;
    return true;
}

/* ---- responses */

/* Return whether the response fits in a message. */
static bool pack(struct map_part_calls *calls, const struct waiting *waiting)
{
    calls->response.len = 0;
    if (!map_part_pack(&calls->index, &waiting->part, &calls->response) && may_log(calls))
        log_error("network.rule_too_wide worker=%s max_tasks=%d help=\"name smaller groups or "
                  "blocks in the rules of its tasks\"",
                  waiting->request->worker_id, MAP_PART_MEMBERS_MAX);
    calls->sent_bytes += calls->response.len;
    return calls->response.len <= LIMIT_RPC_BYTES;
}

/* If the response is too large, the worker starts again without tasks, and then requests them. */
static void respond(struct map_part_calls *calls, struct waiting *waiting)
{
    static const Network__Scope nothing = NETWORK__SCOPE__INIT;
    bool fits = pack(calls, waiting);

    calls->sent_count++;
    if (!fits) {
        waiting->part.known = NULL;
        waiting->part.wanted = &nothing;
        fits = pack(calls, waiting);
    }
    if (fits) {
        parked_call_reply_packed(&waiting->parked,
                                 (struct bytes){calls->response.base, calls->response.len});
        return;
    }
    if (may_log(calls))
        log_error("network.map_too_large bytes=%zu help=\"let fewer workers serve load balancers\"",
                  calls->response.len);
    parked_call_fail(&waiting->parked, GRPC_RESOURCE_EXHAUSTED, "the network map is too large");
}

static bool may_send(const struct map_part_calls *calls)
{
    return calls->index.is_loaded && calls->sent_bytes < TICK_BYTES;
}

static bool may_respond(const struct map_part_calls *calls)
{
    return may_send(calls) && calls->sent_count < TICK_RESPONSES;
}

/* Return the minimum time between two responses to one worker. It grows with the cluster, so that
 * continuous changes cost a bounded number of responses a second (see also map_pace.h). */
static uint64_t pause_ms(const struct map_part_calls *calls, enum map_news news)
{
    switch (news) {
    case MAP_NEWS_URGENT:
        return 0;
    case MAP_NEWS_MEMBERS:
        return MIN(calls->server->count, MAP_PAUSE_MAX_MS);
    case MAP_NEWS_PEERS:
        return MIN(calls->server->count * MAP_PAUSE_PER_ANSWER_MS, MAP_PAUSE_MAX_MS);
    case MAP_NEWS_NONE:
        break;
    }
    return WAIT_MS;
}

static bool is_due(struct map_part_calls *calls, struct waiting *waiting, uint64_t now_ms)
{
    if (waiting->news_number != calls->index.number)
        waiting->news = map_part_news(&calls->index, &waiting->part);
    waiting->news_number = calls->index.number;
    return now_ms >= waiting->since_ms + pause_ms(calls, waiting->news);
}

static void rotate(struct map_part_calls *calls, uint64_t now_ms)
{
    for (size_t left = MIN(calls->server->count, TICK_VISITS); left > 0 && may_respond(calls);
         left--) {
        struct waiting *waiting = list_entry(calls->rotation.next, struct waiting, rotation);

        list_remove(&waiting->rotation);
        list_append(&calls->rotation, &waiting->rotation);
        if (is_due(calls, waiting, now_ms))
            respond(calls, waiting);
        else
            calls->quiet_visits = waiting->news == MAP_NEWS_NONE ? calls->quiet_visits + 1 : 0;
    }
}

/* ---- ticks */

static void update_index(struct map_part_calls *calls, uint64_t applied_index)
{
    scope(txn_abort) struct txn *txn = NULL;
    const uint64_t number = calls->index.number, layout_number = calls->index.layout.number;
    int r = read_stale(calls->env, &txn);

    if (r == 0)
        r = map_index_update(&calls->index, txn, TICK_LOADED_MEMBERS);
    if (calls->index.number != number)
        calls->quiet_visits = 0;
    if (calls->index.is_loaded && calls->index.layout.number != layout_number)
        calls->next_update_ms =
            core_loop_now_ms() +
            MIN(calls->index.layout.packed.len / LAYOUT_BYTES_PER_PAUSE_MS, LAYOUT_PAUSE_MAX_MS);
    calls->scanned_index = r == 0 ? applied_index : 0;
    if (r < 0 && may_log(calls))
        log_error("network.map_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    if (r < 0)
        parked_calls_fail(&calls->server->parked, GRPC_INTERNAL, "the network map cannot be read");
}

static uint64_t tick(void *context)
{
    struct map_part_calls *calls = context;
    struct core_status status;

    core_status(calls->core, &status);
    if (!status.ready) {
        parked_calls_fail(&calls->server->parked, GRPC_UNAVAILABLE, "this manager does not lead");
        map_index_fini(&calls->index);
        buffer_fini(&calls->response);
        return WATCH_SLEEP;
    }
    if (!calls->index.is_loaded || (status.applied_index != calls->scanned_index &&
                                    core_loop_now_ms() >= calls->next_update_ms))
        update_index(calls, status.applied_index);
    calls->sent_count = calls->sent_bytes = 0;
    rotate(calls, core_loop_now_ms());
    if (!may_respond(calls) || calls->quiet_visits < calls->server->count ||
        status.applied_index != calls->scanned_index)
        return POLL_MS;
    return watch_server_rest(calls->server, core_loop_now_ms(), POLL_MS);
}

/* ---- calls */

void map_part_calls_handle(struct map_part_calls *calls, struct grpc_call *call,
                           Network__WatchRequest *request, uint64_t worker_seq)
{
    struct waiting **found = tfind(&worker_seq, &calls->by_worker, numbers_compare);
    struct waiting *waiting = mem_new(struct waiting);

    *waiting = (struct waiting){.part = {worker_seq, request->version, request->scope},
                                .calls = calls,
                                .request = request,
                                .since_ms = core_loop_now_ms()};
    /* A call takes the place of the one that it replaces. */
    list_append(found ? &(*found)->rotation : &calls->rotation, &waiting->rotation);
    if (found)
        parked_call_fail(&(*found)->parked, GRPC_CANCELLED, "superseded by a newer call");
    must_do(tsearch(waiting, &calls->by_worker, numbers_compare));
    watch_server_park(calls->server, &waiting->parked, call, waiting->since_ms + WAIT_MS);
    calls->quiet_visits = 0;
    /* A task may be waiting for a wider scope. The pace of orders limits such calls. */
    if (may_send(calls) && map_part_is_known(&calls->index, &waiting->part) &&
        !map_scope_covers(request->version->scope, request->scope) &&
        is_due(calls, waiting, waiting->since_ms))
        respond(calls, waiting);
}

void map_part_calls_notify(struct map_part_calls *calls)
{
    watch_server_notify(calls->server);
}

/* ---- lifecycle */

struct map_part_calls *map_part_calls_open(uv_loop_t *loop, struct core *core, struct env *env)
{
    struct map_part_calls *calls = mem_new(struct map_part_calls);
    const struct watch_server_config server = {
        .poll = tick, .release = waiting_free, .context = calls};

    calls->core = core;
    calls->env = env;
    calls->server = watch_server_open(loop, &server);
    list_init(&calls->rotation);
    return calls;
}

void map_part_calls_close(struct map_part_calls *calls)
{
    watch_server_close(calls->server);
    map_index_fini(&calls->index);
    buffer_fini(&calls->response);
    free(calls);
}
