#include "server/services/rds/manager/databases.h"

#include <errno.h>

#include "server/api/operator/settings/stored.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"
#include "server/consensus/core/visibility.h"
#include "server/services/rds/api/repository.h"
#include "server/services/rds/manager/plan.h"
#include "server/system/log.h"

enum { IDLE_MS = 1000, BUSY_MS = 200 };

/* The steps of a plan are submitted one after the other. */
struct databases {
    struct controller controller;
    struct db_plan plan;
    size_t done_count;
    bool is_waiting;
    bool has_progressed; /* A step of the plan has succeeded. */
};

/* Internal operations: clients cannot call them. */
static const struct operation advance_instance = {
    .name = "AdvanceDBInstance",
    .request = &database__advance_instance__descriptor,
    .kind = OPERATION_CHANGES,
};
static const struct operation advance_snapshot = {
    .name = "AdvanceDBSnapshot",
    .request = &database__advance_snapshot__descriptor,
    .kind = OPERATION_CHANGES,
};

static struct databases *databases_of(struct controller *controller)
{
    return list_entry(controller, struct databases, controller);
}

/* ---- steps */

static const struct operation *operation_of(const ProtobufCMessage *request)
{
    if (request->descriptor == advance_instance.request)
        return &advance_instance;
    return request->descriptor == advance_snapshot.request
               ? &advance_snapshot
               : operation_of_request(request->descriptor);
}

/* Replace the step with the report of its refusal, if it has one. */
static void handle_refusal(struct db_step *step, const struct operation *operation,
                           const Command__Problem *problem)
{
    ProtobufCMessage *report = steal(step->on_refusal);
    const ProtobufCFieldDescriptor *field;

    log_warning("databases.step_refused operation=%s", operation->name);
    message_free(step->request);
    step->request = report;
    if (!report)
        return;
    field = protobuf_c_message_descriptor_get_field_by_name(report->descriptor, "problem");
    message_set_text(&message_member(report, char *, field->offset),
                     mem_format("%s: %s", operation->name, problem->text));
}

static void step_done(struct controller *controller, struct submission *submission)
{
    struct databases *databases = databases_of(controller);
    const Command__CommandResult *result = submission->call.result;

    if (result && result->problem && problem_status(result->problem->code) < 500)
        handle_refusal(submission->context, submission->call.operation, result->problem);
    databases->has_progressed |= submission->succeeded;
    databases->is_waiting = false;
    controller->due_ms = 0;
}

/* Requests contain the operator's settings, so they are validated like a client's. Those for RDS's
 * own secrets are exempt, because no client may change these. */
static void submit(struct databases *databases, struct db_step *step)
{
    const struct operation *operation = operation_of(step->request);
    scope(problem_free) Command__Problem *problem = NULL;

    if (operation->api && operation->api != &secrets_api &&
        validate_request(step->request, &problem) != 0) {
        handle_refusal(step, operation, problem);
        return;
    }
    databases->is_waiting = true;
    controller_submit(&databases->controller, operation, steal(step->request), step_done, step);
}

/* ---- plans */

static void drop_plan(struct controller *controller)
{
    struct databases *databases = databases_of(controller);

    for (size_t i = 0; i < databases->plan.count; i++) {
        message_free(databases->plan.steps[i].request);
        message_free(databases->plan.steps[i].on_refusal);
    }
    free(databases->plan.steps);
    databases->plan = (struct db_plan){0};
    databases->done_count = 0;
    databases->is_waiting = databases->has_progressed = false;
}

/* *out is 0 if RDS is unused, so that the core need not be woken. */
static int count_records(struct env *env, size_t *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = txn_count(txn, TABLE_DB_INSTANCE, out);
    if (r == 0 && *out == 0)
        r = txn_count(txn, TABLE_DB_SNAPSHOT, out);
    if (r == 0 && *out == 0)
        r = table_count(txn, &secret_table, key_text(DB_BACKUP_SECRET), out);
    return err_up(r);
}

static int build_plan(struct controller *controller, struct db_plan *plan)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(text_free) char *secret = NULL;
    scope(text_free) char *repository = NULL;
    size_t count = 0;
    int r = count_records(controller->host.env, &count);

    if (r < 0 || count == 0)
        return err_up(r);
    r = read_latest(&controller->host.handle, controller->host.env, &txn);
    if (r == 0)
        r = table_settings(txn, &settings);
    if (r == 0)
        r = stored_setting_read(txn, "rds-backup-secret", &secret);
    if (r == 0)
        r = db_repository_find(txn, &repository);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    *plan = (struct db_plan){txn, settings, controller->wall_ms,
                             .backup_secret = secret ?: DB_BACKUP_SECRET, .repository = repository};
    r = db_plan_instances(plan);
    return err_up(r < 0 ? r : db_plan_snapshots(plan));
}

static uint64_t databases_run(struct controller *controller)
{
    struct databases *databases = databases_of(controller);
    struct db_plan *plan = &databases->plan;
    int r = plan->count == 0 ? build_plan(controller, plan) : 0;
    uint64_t due_ms = controller->now_ms + (plan->is_busy ? BUSY_MS : IDLE_MS);

    if (r < 0 && r != -EAGAIN)
        log_error("databases.scan_failed error=\"%s\"", strerror(-r));
    while (!databases->is_waiting && databases->done_count < plan->count) {
        if (plan->steps[databases->done_count].request)
            submit(databases, &plan->steps[databases->done_count]);
        else
            databases->done_count++;
    }
    if (databases->is_waiting)
        return CONTROLLER_NEVER;
    if (databases->has_progressed)
        due_ms = 0;
    drop_plan(controller);
    return due_ms;
}

static void databases_free(struct controller *controller)
{
    free(databases_of(controller));
}

struct controller *databases_new(void)
{
    static const struct controller_type type = {
        .name = "databases",
        .run = databases_run,
        .stop = drop_plan,
        .free = databases_free,
    };
    struct databases *databases = mem_new(struct databases);

    databases->controller.type = &type;
    return &databases->controller;
}
