#include "server/services/rds/api/archives.h"

#include <stdio.h>
#include <sys/param.h>

#include "server/api/volumes/orders.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/model/doctor/findings.h"

enum {
    OLDEST_MAJOR = 13,
    OVERDUE_MS = 10 * 60 * 1000, /* An idle database has an upload every five minutes. */
};

bool db_engine_archives(const Rds__CreateDBInstanceRequest *spec)
{
    return text_equals(spec->engine, "postgres") &&
           number_prefix(spec->engine_version) >= OLDEST_MAJOR;
}

struct archive_mark db_archive_mark(const Database__Instance *instance)
{
    struct archive_mark mark = {0};

    if (instance && instance->archive)
        (void)archive_mark_parse(instance->archive->mark, &mark);
    return mark;
}

struct db_time db_time_of(uint64_t time_ms)
{
    scope(buffer_fini) struct buffer buffer = {0};
    struct db_time time;

    timestamp_print((int64_t)MIN(time_ms, INT64_MAX), &buffer);
    snprintf(time.text, sizeof time.text, "%s", buffer_text(&buffer));
    return time;
}

char *db_label_of(const Rds__CreateDBInstanceRequest *spec)
{
    return mem_format("%s:%s:%s:%s", spec->db_instance_identifier, spec->engine_version,
                      spec->master_username, spec->db_name ? spec->db_name : "");
}

/* ---- restorable times */

/* Each snapshot gives the times from its own end to that of its run of uploads. Without an
 * instance, its name is unknown, and all automated snapshots are read. */
static int add_snapshots(struct txn *txn, const Database__Instance *instance, const char *id,
                         uint64_t wanted_ms, struct db_history *out)
{
    scope(text_free) char *prefix =
        instance ? mem_format("rds:%s-", instance->name) : mem_string("rds:");
    scope(scan_fini) struct scan scan = scan_prefix(txn, &db_snapshots.table, key_text(prefix));
    const struct archive_mark mark = db_archive_mark(instance);
    const Database__Snapshot *snapshot;

    while (scan_next(&scan, &snapshot)) {
        uint64_t from_ms = snapshot->saved_ms;
        uint64_t until_ms =
            snapshot->archive_since_ms == mark.since_ms ? mark.time_ms : snapshot->archive_until_ms;

        if (!text_equals(snapshot->instance_id, id) || from_ms == 0 || until_ms < from_ms)
            continue;
        if (from_ms <= wanted_ms)
            out->before_ms = MAX(out->before_ms, MIN(until_ms, wanted_ms));
        else if (out->after_ms == 0 || from_ms < out->after_ms)
            out->after_ms = from_ms;
        if (until_ms < out->latest_ms)
            continue;
        out->latest_ms = until_ms;
        db_snapshot_free(out->snapshot);
        out->snapshot = scan_take(&scan);
    }
    return err_up(scan.error);
}

static int find_by_id(struct txn *txn, const char *id, Database__Instance **out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    const Database__Instance *instance;

    while (!*out && scan_next(&scan, &instance))
        if (text_equals(instance->id, id))
            *out = scan_take(&scan);
    return err_up(scan.error);
}

int db_history_read(struct txn *txn, const Rds__RestoreDBInstanceToPointInTimeRequest *request,
                    struct db_history *out)
{
    const char *name = request->source_db_instance_identifier;
    const char *id = request->source_dbi_resource_id ? request->source_dbi_resource_id : "";
    int r = name && *name ? db_get(txn, &db_instances, name, &out->instance)
                          : find_by_id(txn, id, &out->instance);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    return err_up(add_snapshots(txn, out->instance, out->instance ? out->instance->id : id,
                                (uint64_t)request->restore_time, out));
}

void db_history_fini(struct db_history *history)
{
    db_instance_free(history->instance);
    db_snapshot_free(history->snapshot);
}

int db_latest_restorable(struct txn *txn, const Database__Instance *instance, uint64_t *out_ms)
{
    scope(db_history_fini) struct db_history history = {0};
    int r = instance->archive ? add_snapshots(txn, instance, instance->id, 0, &history) : 0;

    *out_ms = history.latest_ms;
    return err_up(r);
}

/* ---- problems */

char *db_archive_problem(const Database__Instance *instance, uint64_t latest_ms)
{
    if (instance->archive && *instance->archive->problem)
        return mem_format("The log is not being archived: %s", instance->archive->problem);
    if (latest_ms == 0 || latest_ms >= db_archive_mark(instance).time_ms)
        return NULL;
    return mem_format("The archive of the log has a gap after %s. Later times can be restored "
                      "from the end of the next automated snapshot on.",
                      db_time_of(latest_ms).text);
}

static int inspect_archive(const struct render *render, const Database__Instance *instance,
                           Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "backup",
        "Check that the instance is available, and that its worker has restic and reaches the "
        "repository (docs/reference/rds.md)."};
    scope(text_free) char *subject = mem_format("DB instance %s", instance->name), *problem = NULL;
    const uint64_t saved_ms = db_archive_mark(instance).time_ms ?: instance->archive->ordered_ms;
    uint64_t latest_ms;
    int r = db_latest_restorable(render->txn, instance, &latest_ms);

    if (r < 0)
        return err_up(r);
    problem = db_archive_problem(instance, latest_ms);
    if (!problem && render->now_ms > saved_ms + OVERDUE_MS)
        problem = mem_format("No log has been archived since %s.", db_time_of(saved_ms).text);
    if (!problem && latest_ms == 0 && *instance->backup_problem)
        problem = mem_format("It has no snapshot to restore from: %s", instance->backup_problem);
    if (problem)
        inspection_add(inspection, &kind, subject, "%s", problem);
    return 0;
}

int db_inspect_archives(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &db_instances.table);
    const Database__Instance *instance;

    while (scan_next(&scan, &instance))
        if (instance->archive && instance->phase == DB_PHASE(SERVE))
            scan.error = inspect_archive(render, instance, inspection);
    return err_up(scan.error);
}

/* ---- orders */

static int add_order(struct txn *txn, const Database__Archive *archive,
                     Volume__SyncResponse *response)
{
    Volume__Order *order = (Volume__Order *)message_new(&volume__order__descriptor);

    ADD(response, orders, order);
    order->job_id = archive->job_id;
    order->kind = VOLUME__JOB_KIND__JOB_ARCHIVE;
    order->step = VOLUME__STEP__STEP_COPY;
    order->is_source = true;
    order->volume = mem_string(archive->target->volume);
    order->task_id = mem_string(archive->target->task_id);
    order->plan = (Operator__VolumeBackupPlan *)message_copy(&archive->target->plan->base);
    order->mark = mem_string(archive->mark);
    return err_up(volume_order_add_secret(txn, order->plan->secret, order));
}

int db_order_archive(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                     Volume__SyncResponse *response)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    const Database__Instance *instance;

    if (!text_starts_with(volume->name, DB_PART_PREFIX))
        return 0;
    while (scan_next(&scan, &instance))
        if (instance->archive && instance->phase == DB_PHASE(SERVE) &&
            instance->archive->target->worker_seq == worker_seq &&
            text_equals(instance->archive->target->volume, volume->name))
            return err_up(add_order(txn, instance->archive, response));
    return err_up(scan.error);
}
