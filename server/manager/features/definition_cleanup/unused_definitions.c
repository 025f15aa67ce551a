#include "server/manager/features/definition_cleanup/unused_definitions.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/operation.h"
#include "server/consensus/core/visibility.h"
#include "server/system/log.h"

enum {
    PASS_INTERVAL_MS = 60000, /* Between two passes over all revisions. */
    STEP_INTERVAL_MS = 1000,
    SCANNED_MAX = 5000,  /* Revisions per step. */
    CANDIDATES_MAX = 50, /* Deleted revisions per step, and so per command. */
};

/* ---- the search */

/* Deleted revisions for which no user has been found yet. */
struct candidates {
    struct txn *txn;
    State__TaskDefinition *items[CANDIDATES_MAX];
    size_t count;
};

static int collect(struct candidates *candidates, uint64_t wall_ms, struct key *position)
{
    scope(scan_fini) struct scan scan = scan_all(candidates->txn, &task_definition_table);
    State__TaskDefinition *definition;

    scan.key = *position;
    position->len = 0;
    for (size_t scanned = 1; scan_next(&scan, &definition); scanned++) {
        if (definition->delete_requested_ms != 0 &&
            definition->delete_requested_ms + DELETED_DEFINITION_KEPT_MS <= wall_ms)
            candidates->items[candidates->count++] = scan_take(&scan);
        if (scanned == SCANNED_MAX || candidates->count == CANDIDATES_MAX) {
            *position = scan.key;
            break;
        }
    }
    return err_up(scan.error);
}

static void mark_used(struct candidates *candidates, const char *family, uint32_t revision)
{
    for (size_t i = 0; i < candidates->count; i++) {
        State__TaskDefinition *definition = candidates->items[i];

        if (definition->revision == revision && strcmp(definition->family, family) == 0) {
            task_definition_record_free(definition);
            candidates->items[i] = candidates->items[--candidates->count];
            return;
        }
    }
}

static int mark_service(struct candidates *candidates, const State__Service *service)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(candidates->txn, &ecs_deployment_table, key_number(service->seq));
    scope(service_revision_record_free) State__ServiceRevision *target = NULL;
    bool may_roll_back = service->shifting_deployment_seq != 0;
    State__Deployment *deployment;
    int r;

    while (scan_next(&scan, &deployment)) {
        mark_used(candidates, deployment->family, deployment->revision);
        may_roll_back |= deployment->seq == service->primary_deployment_seq &&
                         deployment->rollout_state != STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED;
    }
    if (scan.error < 0 || !may_roll_back)
        return err_up(scan.error);
    r = table_service_revision(candidates->txn, service->seq, service->completed_deployment_seq,
                               &target);
    if (r == 0)
        mark_used(candidates, target->family, target->revision);
    return r < 0 ? err_up(r) : 0;
}

static int mark_services(struct candidates *candidates)
{
    scope(scan_fini) struct scan scan = scan_all(candidates->txn, &ecs_service_table);
    State__Service *service;

    while (candidates->count > 0 && scan_next(&scan, &service))
        if (service->status != STATE__SERVICE_STATUS__SERVICE_INACTIVE)
            scan.error = mark_service(candidates, service);
    return err_up(scan.error);
}

static int mark_task(void *context, struct txn *txn, uint64_t seq)
{
    struct candidates *candidates = context;
    scope(task_record_free) State__Task *task = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        mark_used(candidates, task->family, task->revision);
    return r < 0 ? err_up(r) : candidates->count == 0;
}

int unused_definitions_find(struct txn *txn, uint64_t wall_ms, struct key *position,
                            Command__RemoveTaskDefinitions *out)
{
    struct candidates candidates = {.txn = txn};
    int r = collect(&candidates, wall_ms, position);

    if (r == 0)
        r = mark_services(&candidates);
    if (r == 0)
        r = table_all_tasks(txn, 0, mark_task, &candidates);
    for (size_t i = 0; i < candidates.count; i++) {
        State__TaskDefinition *definition = candidates.items[i];

        if (r == 0)
            ADD(out, task_definitions,
                mem_format("%s:%u", definition->family, definition->revision));
        task_definition_record_free(definition);
    }
    return err_up(r);
}

/* ---- the controller */

struct unused_definitions {
    struct controller controller;
    struct key position;
};

static void build_remove(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_REMOVE_TASK_DEFINITIONS;
    out->remove_task_definitions = (Command__RemoveTaskDefinitions *)message_copy(request);
}

/* Internal operation: clients cannot call it. */
static const struct operation remove_definitions = {
    .name = "RemoveTaskDefinitions",
    .request = &command__remove_task_definitions__descriptor,
    .kind = OPERATION_CHANGES,
    .build = build_remove,
};

static struct unused_definitions *unused_of(struct controller *controller)
{
    return list_entry(controller, struct unused_definitions, controller);
}

/* If a command is lost, the next pass finds its revisions again. */
static uint64_t unused_definitions_run(struct controller *controller)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(message_free) ProtobufCMessage *request = message_new(remove_definitions.request);
    Command__RemoveTaskDefinitions *body = (Command__RemoveTaskDefinitions *)request;
    struct key *position = &unused_of(controller)->position;
    int r = read_stale(controller->host.env, &txn);

    if (r == 0)
        r = unused_definitions_find(txn, controller->wall_ms, position, body);
    if (r < 0)
        log_error("definitions.scan_failed error=\"%s\"", strerror(-r));
    if (body->n_task_definitions > 0)
        controller_submit(controller, &remove_definitions, steal(request), NULL, NULL);
    return controller->now_ms + (position->len > 0 ? STEP_INTERVAL_MS : PASS_INTERVAL_MS);
}

static void unused_definitions_free(struct controller *controller)
{
    free(unused_of(controller));
}

struct controller *unused_definitions_new(void)
{
    static const struct controller_type type = {
        .name = "definitions",
        .run = unused_definitions_run,
        .free = unused_definitions_free,
    };
    struct unused_definitions *unused = mem_new(struct unused_definitions);

    unused->controller.type = &type;
    return &unused->controller;
}
