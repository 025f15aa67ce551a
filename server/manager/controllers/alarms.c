#include "server/manager/controllers/alarms.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/operation.h"
#include "server/base/log.h"
#include "server/manager/controllers/alarms_look.h"
#include "server/manager/core/call.h"
#include "server/manager/core/visibility.h"
#include "server/manager/core_loop.h"

enum {
    AFTER_MS = 300, /* After the end of a period, so that its last samples are there. */
    LATER_MS = 500, /* Between two tries while this manager catches up on samples. */
};

struct alarms {
    struct alarms_config config;
    uv_timer_t timer;
    uv_work_t work; /* A look; `looks`: one is running. */
    bool looks, is_closing, is_closed;
    struct alarms_memory *memory; /* NULL: this manager does not lead. */

    /* Result of the last look. */
    int r;
    Command__MoveAlarm **moves;
    size_t count;
    Command__FailDeployment **failures;
    size_t failure_count;
};

/* A change on its way through the core. */
struct change {
    struct call call;
    ProtobufCMessage *request;
};

/* ---- changes */

/* Internal: clients cannot ask for these. */
static const struct operation move_alarm = {
    .name = "MoveAlarm", .request = &command__move_alarm__descriptor, .way = OPERATION_CHANGES};
static const struct operation fail_deployment = {.name = "FailDeployment",
                                                 .request = &command__fail_deployment__descriptor,
                                                 .way = OPERATION_CHANGES};

static void log_move(const Command__MoveAlarm *move)
{
    log_info("alarm.changed alarm=\"%s\" state=%s", move->name, alarm_state_name(move->state));
}

static void change_done(struct call *call)
{
    struct change *change = list_entry(call, struct change, call);
    const Command__Problem *problem = call->result ? call->result->problem : NULL;

    if (call->outcome == CALL_DONE && !problem && call->operation == &move_alarm)
        log_move((const Command__MoveAlarm *)change->request);
    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    message_free(change->request);
    free(change);
}

/* Takes request. If this manager does not lead any more, the next leader looks itself. */
static void submit(struct alarms *alarms, bool leads, const struct operation *operation,
                   ProtobufCMessage *request)
{
    struct change *change;

    if (alarms->is_closing || !leads) {
        message_free(request);
        return;
    }
    change = mem_new(struct change);
    change->request = request;
    change->call = (struct call){
        .operation = operation, .write = true, .request = request, .done = change_done};
    core_submit(alarms->config.core, &change->call);
}

/* ---- looks */

static int poll_deployments(struct alarms *alarms)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(alarms->config.env, &txn);

    return err_up(r < 0 ? r
                        : deployment_alarms_poll(txn, &alarms->failures, &alarms->failure_count));
}

static void look(uv_work_t *work)
{
    struct alarms *alarms = work->data;

    alarms->r = poll_deployments(alarms);
    if (alarms->r == 0)
        alarms->r = alarms_look(alarms->memory, alarms->config.env, alarms->config.metrics,
                                core_loop_wall_ms(), &alarms->moves, &alarms->count);
}

static void alarms_free(struct alarms *alarms)
{
    alarms_memory_free(alarms->memory);
    free(alarms);
}

static void due(uv_timer_t *timer);

static void looked(uv_work_t *work, int status)
{
    struct alarms *alarms = work->data;
    struct core_status core;

    must(status == 0);
    alarms->looks = false;
    core_status(alarms->config.core, &core);
    if (alarms->r < 0)
        log_error("alarms.failed error=\"%s\"", strerror(-alarms->r));
    if (alarms->r == ALARMS_LOOK_LATER && !alarms->is_closing)
        must_succeed(uv_timer_start(&alarms->timer, due, LATER_MS, 0));
    for (size_t i = 0; i < alarms->failure_count; i++)
        submit(alarms, core.ready, &fail_deployment, &alarms->failures[i]->base);
    for (size_t i = 0; i < alarms->count; i++)
        submit(alarms, core.ready, &move_alarm, &alarms->moves[i]->base);
    free(steal(alarms->failures));
    free(steal(alarms->moves));
    alarms->count = alarms->failure_count = 0;
    if (alarms->is_closed)
        alarms_free(alarms);
}

/* Milliseconds until the next look. */
static uint64_t until_next(uint64_t wall_ms)
{
    return ALARMS_EVERY_MS - (wall_ms + ALARMS_EVERY_MS - AFTER_MS) % ALARMS_EVERY_MS;
}

static void due(uv_timer_t *timer)
{
    struct alarms *alarms = timer->data;
    struct core_status status;

    must_succeed(uv_timer_start(timer, due, until_next(core_loop_wall_ms()), 0));
    if (alarms->looks)
        return;
    core_status(alarms->config.core, &status);
    if (!status.ready) {
        alarms_memory_free(alarms->memory);
        alarms->memory = NULL;
        return;
    }
    if (!alarms->memory)
        alarms->memory = alarms_memory_new();
    alarms->looks = true;
    must_succeed(uv_queue_work(timer->loop, &alarms->work, look, looked));
}

/* ---- life */

struct alarms *alarms_open(uv_loop_t *loop, const struct alarms_config *config)
{
    struct alarms *alarms = mem_new(struct alarms);

    alarms->config = *config;
    alarms->timer.data = alarms->work.data = alarms;
    must_succeed(uv_timer_init(loop, &alarms->timer));
    must_succeed(uv_timer_start(&alarms->timer, due, until_next(core_loop_wall_ms()), 0));
    return alarms;
}

static void timer_closed(uv_handle_t *handle)
{
    struct alarms *alarms = handle->data;

    alarms->is_closed = true;
    if (!alarms->looks)
        alarms_free(alarms);
}

void alarms_close(struct alarms *alarms)
{
    if (!alarms)
        return;
    alarms->is_closing = true;
    uv_close((uv_handle_t *)&alarms->timer, timer_closed);
}
