#include "server/services/rds/api/health.h"
#include "server/model/task/repository.h"

#include "server/api/operator/services/condition.h"
#include "server/api/render.h"
#include "server/base/text.h"
#include "server/model/doctor/findings.h"
#include "server/model/task/task_phase.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/api/parts.h"
#include "server/services/rds/api/replicas.h"

/* ---- the service's condition */

/* The last report of a member that is not present may be outdated, so its details are omitted. */
static Operator__Replica *replica_new(const struct db_replicas *replicas, int number)
{
    Operator__Replica *out = (Operator__Replica *)message_new(&operator__replica__descriptor);
    const State__Worker *worker = replicas->tasks[number].worker;
    const struct db_member *member = &replicas->members[number];
    uint64_t lag_bytes;

    SET(out, member, number);
    out->state = mem_string(db_replicas_state(replicas, number));
    if (worker) {
        out->worker = mem_string(worker->name);
        out->zone = mem_string(worker->zone);
    }
    if (db_replicas_lag(replicas, number, &lag_bytes))
        SET(out, lag_bytes, (int64_t)lag_bytes);
    if (member->presence == DB_PRESENT && member->report.disk_percent > 0)
        SET(out, disk_percent, (int32_t)member->report.disk_percent);
    if (member->presence == DB_PRESENT && *member->report.problem)
        out->problem = mem_string(member->report.problem);
    return out;
}

Operator__Replication *db_replication_status(const struct db_replicas *replicas)
{
    Operator__Replication *out =
        (Operator__Replication *)message_new(&operator__replication__descriptor);

    if (db_replicas_primary(replicas) != DB_NO_MEMBER)
        SET(out, primary, db_replicas_primary(replicas));
    out->outage = db_replicas_outage(replicas);
    out->risk = out->outage ? NULL : db_replicas_risk(replicas);
    SET(out, survives_failure, !out->outage && !out->risk);
    db_each_member (number)
        ADD(out, replicas, replica_new(replicas, number));
    return out;
}

int db_describe_replication(struct txn *txn, const State__Service *service,
                            Operator__ServiceCondition *condition)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    scope(db_replicas_fini) struct db_replicas replicas = {0};
    int r = db_service_instance(txn, service, &instance);

    if (r < 0 || !instance || !db_is_serving_members(instance))
        return err_up(r);
    r = db_replicas_read(txn, instance, &replicas);
    if (r == 0)
        condition->replication = db_replication_status(&replicas);
    return err_up(r);
}

/* ---- `cais doctor` */

static bool has_lost_worker(const struct db_replicas *replicas)
{
    db_each_member (number)
        if (replicas->tasks[number].status && task_is_silent(replicas->tasks[number].status))
            return true;
    return false;
}

static void inspect_availability(const struct db_replicas *replicas, const char *subject,
                                 const char *fix, Operator__Inspection *inspection)
{
    const struct finding_kind down = {SEVERITY_PROBLEM, "database", fix};
    const struct finding_kind exposed = {SEVERITY_RISK, "database", fix};
    scope(text_free) char *outage = db_replicas_outage(replicas);
    scope(text_free) char *risk = db_replicas_risk(replicas);

    if (!risk)
        return;
    if (outage)
        inspection_add(inspection, db_replicas_are_new(replicas) ? &exposed : &down, subject,
                       REPLICATION_OUTAGE "%s", outage);
    else
        inspection_add(inspection, &exposed, subject, REPLICATION_RISK "%s", risk);
    if (has_lost_worker(replicas))
        inspection_blame_loss(inspection);
}

static void inspect_members(const struct db_replicas *replicas, const char *subject,
                            const char *fix, Operator__Inspection *inspection)
{
    const struct finding_kind troubled = {SEVERITY_RISK, "database", fix};

    db_each_member (number) {
        const struct db_member *member = &replicas->members[number];
        scope(text_free) char *line = db_replicas_describe(replicas, number);

        if (member->presence == DB_PRESENT &&
            (*member->report.problem || member->report.disk_percent >= DB_DISK_FULL_PERCENT))
            inspection_add(inspection, &troubled, subject, "%s", line);
    }
}

static int inspect_instance(struct txn *txn, const Database__Instance *instance,
                            Operator__Inspection *inspection)
{
    scope(db_replicas_fini) struct db_replicas replicas = {0};
    scope(text_free) char *subject = mem_format("DB instance %s", instance->name);
    scope(text_free) char *fix = mem_format(
        "See `cais services show %1$s --cluster %2$s`, and `cais logs %1$s --cluster %2$s`.",
        instance->part_name, instance->cluster);
    int r = db_replicas_read(txn, instance, &replicas);

    if (r < 0)
        return err_up(r);
    inspect_availability(&replicas, subject, fix, inspection);
    inspect_members(&replicas, subject, fix, inspection);
    return 0;
}

/* *out_ms is untouched if the instance has no automated snapshot. */
static int find_newest_backup(struct txn *txn, const Database__Instance *instance, uint64_t *out_ms,
                              bool *out_is_in_vault)
{
    scope(text_free) char *prefix = mem_format("rds:%s-", instance->name);
    scope(scan_fini) struct scan scan = scan_prefix(txn, &db_snapshots.table, key_text(prefix));
    const Database__Snapshot *snapshot;

    while (scan_next(&scan, &snapshot))
        if (!snapshot->is_deleted && text_equals(snapshot->id, instance->newest_backup)) {
            *out_ms = snapshot->created_ms;
            *out_is_in_vault = repository_is_vault(snapshot->backup->repository);
        }
    return err_up(scan.error);
}

static int inspect_snapshots(const struct render *render, const Database__Instance *instance,
                             Operator__Inspection *inspection)
{
    static const struct finding_kind late = {
        SEVERITY_RISK, "backup",
        "If a snapshot has failed, the instance's StatusInfos say why (docs/reference/rds.md)."};
    scope(text_free) char *subject = mem_format("DB instance %s", instance->name);
    scope(text_free) char *enable =
        mem_format("Run `aws rds modify-db-instance "
                   "--db-instance-identifier %s --backup-retention-period 7 --apply-immediately`.",
                   instance->name);
    const struct finding_kind off = {SEVERITY_RISK, "backup", enable};
    static const struct finding_kind on_site = {
        SEVERITY_RISK, "backup",
        "Name an off-site place with the setting backup-copy (docs/guides/recovery.md). The next "
        "automated snapshot then goes there."};
    uint64_t newest_ms = 0;
    bool is_in_vault = false;
    int r = find_newest_backup(render->txn, instance, &newest_ms, &is_in_vault);

    if (r < 0)
        return err_up(r);
    if (instance->spec->backup_retention_period == 0)
        inspection_add(inspection, &off, subject, "it has no automated backups");
    else if (newest_ms == 0)
        inspection_add(inspection, &late, subject, "it has no automated snapshot yet");
    else if (render->now_ms > newest_ms + DATA_BACKUP_DAYS_MAX * DB_DAY_MS)
        inspection_add(inspection, &late, subject, "its newest automated snapshot is %.0f days old",
                       (double)(render->now_ms - newest_ms) / DB_DAY_MS);
    else if (is_in_vault)
        inspection_add_production(inspection, &on_site, subject,
                                  "its backups are only on the managers' machines");
    return 0;
}

int db_inspect_health(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &db_instances.table);
    const Database__Instance *instance;
    int32_t count = 0;

    while (scan_next(&scan, &instance)) {
        if (db_is_serving_members(instance))
            scan.error = inspect_instance(render->txn, instance, inspection);
        if (scan.error == 0 && instance->phase <= DB_PHASE(SERVE)) {
            scan.error = inspect_snapshots(render, instance, inspection);
            count++;
        }
    }
    SET(inspection_production(inspection), database_count, count);
    return err_up(scan.error);
}
