#include "server/services/rds/manager/failovers.h"

#include <errno.h>
#include <inttypes.h>

#include "server/api/state/tables.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/model/task/aws_times.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/task_phase.h"
#include "server/services/rds/api/member_lines.h"
#include "server/services/rds/api/replicas.h"
#include "server/system/log.h"

enum {
    POLL_MS = 1000,
    PAUSE_MS = 20, /* Between two scans, since each makes the core commit its deferred tables. */
};

struct failovers {
    struct controller controller;
    size_t pending_count;
    uint64_t scanned_ms;
};

static const struct operation advance_replication = {
    .name = "AdvanceDBReplication",
    .request = &database__advance_replication__descriptor,
    .kind = OPERATION_CHANGES,
};

static struct failovers *failovers_of(struct controller *controller)
{
    return list_entry(controller, struct failovers, controller);
}

/* In a lab that imitates AWS, an election lasts as long as a failover there. If the last primary's
 * worker is lost, detecting that has taken as long already. */
static int must_wait(struct txn *txn, const Database__Instance *instance,
                     const struct db_replicas *replicas, uint64_t now_ms, bool *out)
{
    _Static_assert(AWS_DETECTION_MS >= AWS_FAILOVER_MS, "a loss needs no further wait");
    const struct db_election *election = &replicas->election;
    scope(settings_record_free) State__Settings *settings = NULL;
    const State__TaskStatus *last;
    int r;

    if (election->stage != DB_STAGE_ELECTING || election->primary == DB_NO_MEMBER ||
        instance->phase != DATABASE__PHASE__PHASE_SERVE ||
        text_equals(instance->transition, "creating"))
        return 0;
    last = replicas->tasks[election->primary].status;
    r = table_settings(txn, &settings);
    *out = settings && !(last && task_is_silent(last)) &&
           now_ms - election->since_ms < cluster_policies_of(settings).failover_ms;
    return r < 0 ? err_up(r) : 0;
}

/* A service that was created again has no order. */
int db_plan_election(struct txn *txn, const Database__Instance *instance, uint64_t now_ms,
                     ProtobufCMessage **out)
{
    scope(db_replicas_fini) struct db_replicas replicas = {0};
    Database__AdvanceReplication *advance;
    struct db_election next;
    bool waits = false;
    int r = db_replicas_read(txn, instance, &replicas);

    if (r == 0)
        r = must_wait(txn, instance, &replicas, now_ms, &waits);
    if (r < 0 || !replicas.service || waits ||
        (!db_election_decide(&replicas.election, replicas.members, now_ms, &next) &&
         *replicas.service->channel->order))
        return err_up(r);
    advance = (void *)message_new(&database__advance_replication__descriptor);
    advance->name = mem_string(instance->name);
    advance->id = mem_string(instance->id);
    advance->service_seq = replicas.service->seq;
    advance->replication = db_replication_new(&next, instance->replication->version + 1);
    *out = &advance->base;
    return 0;
}

static void decision_done(struct controller *controller, struct submission *submission)
{
    const Database__AdvanceReplication *advance = (void *)submission->request;
    const struct db_election election = db_election_of(advance->replication);
    scope(text_free) char *order = db_order_format(&election, NULL);

    if (submission->succeeded)
        log_info("databases.decided instance=%s order=\"%s\" routed=%d", advance->name, order,
                 db_election_route(&election));
    failovers_of(controller)->pending_count--;
    controller->due_ms = 0;
}

static int find_members(struct env *env, bool *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r < 0)
        return err_up(r);
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    const Database__Instance *instance;

    while (!*out && scan_next(&scan, &instance))
        *out = db_has_members(instance);
    return err_up(scan.error);
}

static int decide_all(struct failovers *failovers, struct txn *txn)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    struct controller *controller = &failovers->controller;
    const Database__Instance *instance;

    while (scan_next(&scan, &instance)) {
        ProtobufCMessage *decision = NULL;

        if (db_has_members(instance))
            scan.error = db_plan_election(txn, instance, controller->wall_ms, &decision);
        if (!decision)
            continue;
        failovers->pending_count++;
        controller_submit(controller, &advance_replication, decision, decision_done, NULL);
    }
    return err_up(scan.error);
}

static int scan_instances(struct failovers *failovers)
{
    struct controller *controller = &failovers->controller;
    scope(txn_abort) struct txn *txn = NULL;
    bool has_members = false;
    int r = find_members(controller->host.env, &has_members);

    controller->wants_changes = has_members;
    if (r < 0 || !has_members)
        return err_up(r);
    r = read_latest(&controller->host.handle, controller->host.env, &txn);
    return err_up(r < 0 ? r : decide_all(failovers, txn));
}

static uint64_t failovers_run(struct controller *controller)
{
    struct failovers *failovers = failovers_of(controller);
    int r;

    if (failovers->pending_count > 0)
        return CONTROLLER_NEVER;
    if (controller->now_ms < failovers->scanned_ms + PAUSE_MS)
        return failovers->scanned_ms + PAUSE_MS;
    failovers->scanned_ms = controller->now_ms;
    r = scan_instances(failovers);
    if (r < 0 && r != -EAGAIN)
        log_error("databases.scan_failed error=\"%s\"", strerror(-r));
    return controller->now_ms + POLL_MS;
}

static void failovers_stop(struct controller *controller)
{
    failovers_of(controller)->pending_count = 0;
}

static void failovers_free(struct controller *controller)
{
    free(failovers_of(controller));
}

struct controller *failovers_new(void)
{
    static const struct controller_type type = {
        .name = "failovers",
        .run = failovers_run,
        .stop = failovers_stop,
        .free = failovers_free,
    };
    struct failovers *failovers = mem_new(struct failovers);

    failovers->controller.type = &type;
    return &failovers->controller;
}
