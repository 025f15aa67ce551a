/* The record of an instance's archive: where it is written, and how far it reaches. */
#include "server/base/text.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/archives.h"

int db_end_archive_run(struct apply *a, const Database__Instance *instance)
{
    const struct archive_mark mark = db_archive_mark(instance);
    scope(scan_fini) struct scan scan = scan_prefix(
        a->txn, &db_snapshots.table, key_text(apply_text(a, "rds:%s-", instance->name)));
    Database__Snapshot *snapshot;

    while (mark.since_ms != 0 && scan_next(&scan, &snapshot)) {
        if (!text_equals(snapshot->instance_id, instance->id) ||
            snapshot->archive_since_ms != mark.since_ms)
            continue;
        snapshot->archive_until_ms = mark.time_ms;
        scan.error = table_put(a->txn, &db_snapshots.table, snapshot);
    }
    return err_up(scan.error);
}

static bool is_complete(const Database__ArchiveTarget *target)
{
    return target && target->plan && target->plan->repository && target->plan->secret;
}

/* The archive continues with another task, but starts again in another repository. */
int db_set_archive(struct apply *a, Database__Instance *instance,
                   const Database__ArchiveTarget *target)
{
    Database__Archive *archive = instance->archive;
    int r = 0;

    if (archive && (!is_complete(target) ||
                    !text_equals(target->plan->repository, archive->target->plan->repository))) {
        r = db_end_archive_run(a, instance);
        message_free((ProtobufCMessage *)steal(instance->archive));
    }
    if (r < 0 || !is_complete(target))
        return err_up(r);
    if (!instance->archive)
        instance->archive = (Database__Archive *)message_new(&database__archive__descriptor);
    archive = instance->archive;
    message_free((ProtobufCMessage *)archive->target);
    archive->target = (Database__ArchiveTarget *)message_copy(&target->base);
    archive->job_id = a->index;
    archive->ordered_ms = a->now_ms;
    return 0;
}

/* A new run of uploads needs a snapshot to start from. */
static int record_result(struct apply *a, Database__Instance *instance, Volume__StepResult *result)
{
    struct archive_mark mark;
    int r = 0;

    text_cut(result->problem, TEXT_REASON_BYTES);
    text_set(&instance->archive->problem, result->problem);
    if (!*result->problem && archive_mark_parse(result->mark, &mark)) {
        if (mark.since_ms != db_archive_mark(instance).since_ms) {
            r = db_end_archive_run(a, instance);
            instance->next_backup_ms = 0;
        }
        text_set(&instance->archive->mark, result->mark);
    }
    return err_up(r < 0 ? r : table_put(a->txn, &db_instances.table, instance));
}

int db_record_uploads(struct apply *a, const State__Worker *worker, const Volume__Report *report)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_instances.table);
    Database__Instance *instance;

    while (report->n_results > 0 && scan_next(&scan, &instance)) {
        if (!instance->archive || instance->archive->target->worker_seq != worker->seq)
            continue;
        for (size_t i = 0; i < report->n_results && scan.error == 0; i++)
            if (report->results[i]->job_id == instance->archive->job_id)
                scan.error = record_result(a, instance, report->results[i]);
    }
    return err_up(scan.error);
}
