#include "server/manager/features/alarms/alarms.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/alarms/alarms_scan.h"
#include "server/system/log.h"

enum {
    AFTER_MS = 300, /* Delay after the end of a period, so that its last samples have arrived. */
    RETRY_MS = 500, /* Retry interval while this manager catches up on samples. */
};

struct alarms {
    struct controller controller;
    struct metrics *metrics;
    struct alarms_memory *memory;
};

/* Internal: clients cannot call these. */
static const struct operation move_alarm = {
    .name = "MoveAlarm", .request = &command__move_alarm__descriptor, .kind = OPERATION_CHANGES};
static const struct operation fail_deployment = {.name = "FailDeployment",
                                                 .request = &command__fail_deployment__descriptor,
                                                 .kind = OPERATION_CHANGES};

static struct alarms *alarms_of(struct controller *controller)
{
    return list_entry(controller, struct alarms, controller);
}

static int fail_deployments(struct controller *controller)
{
    scope(txn_abort) struct txn *txn = NULL;
    Command__FailDeployment **failures = NULL;
    size_t count = 0;
    int r = read_stale(controller->host.env, &txn);

    if (r == 0)
        r = deployment_alarms_poll(txn, &failures, &count);
    for (size_t i = 0; i < count; i++)
        controller_submit(controller, &fail_deployment, &failures[i]->base, NULL, NULL);
    free(failures);
    return err_up(r);
}

static void log_move(struct controller *controller, struct submission *submission)
{
    const Command__MoveAlarm *move = (const Command__MoveAlarm *)submission->request;

    (void)controller;
    if (submission->succeeded)
        log_info("alarm.changed alarm=\"%s\" state=%s", move->name, alarm_state_name(move->state));
}

/* Returns the result of alarms_scan(). */
static int move_alarms(struct controller *controller)
{
    struct alarms *alarms = alarms_of(controller);
    Command__MoveAlarm **moves;
    size_t count;
    int r = alarms_scan(alarms->memory, controller->host.env, alarms->metrics, controller->wall_ms,
                        &moves, &count);

    for (size_t i = 0; i < count; i++)
        controller_submit(controller, &move_alarm, &moves[i]->base, log_move, NULL);
    free(moves);
    return r;
}

static uint64_t next_period_ms(const struct controller *controller)
{
    return controller->now_ms + ALARMS_INTERVAL_MS -
           (controller->wall_ms + ALARMS_INTERVAL_MS - AFTER_MS) % ALARMS_INTERVAL_MS;
}

static uint64_t alarms_run(struct controller *controller)
{
    int r = fail_deployments(controller);

    if (r == 0)
        r = move_alarms(controller);
    if (r < 0)
        log_error("alarms.failed error=\"%s\"", strerror(-r));
    return r == ALARMS_SCAN_LATER ? controller->now_ms + RETRY_MS : next_period_ms(controller);
}

static uint64_t alarms_start(struct controller *controller)
{
    alarms_of(controller)->memory = alarms_memory_new();
    return next_period_ms(controller);
}

static void alarms_stop(struct controller *controller)
{
    alarms_memory_free(steal(alarms_of(controller)->memory));
}

static void alarms_free(struct controller *controller)
{
    free(alarms_of(controller));
}

struct controller *alarms_new(struct metrics *metrics)
{
    static const struct controller_type type = {
        .name = "alarms",
        .start = alarms_start,
        .run = alarms_run,
        .stop = alarms_stop,
        .free = alarms_free,
    };
    struct alarms *alarms = mem_new(struct alarms);

    alarms->controller.type = &type;
    alarms->metrics = metrics;
    return &alarms->controller;
}
