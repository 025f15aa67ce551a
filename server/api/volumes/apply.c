/* ChangeVolume: dispatches its requests, and applies workers' reports. */
#include "server/api/volumes/apply.h"

#include "server/api/hooks.h"
#include "server/api/state/record_cache.h"
#include "server/api/volumes/apply_job.h"
#include "server/api/volumes/inventory.h"
#include "server/api/volumes/standby/apply_standby.h"
#include "server/api/volumes/tables_write.h"

const struct operation report_volumes_operation = {.name = "ReportVolumes",
                                                   .request = &volume__report__descriptor,
                                                   .kind = OPERATION_CHANGES,
                                                   .build = command_wrap_request};

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

static int write_edit(struct apply *a, const State__Worker *worker, const struct copy_edit *edit)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r;

    if (edit->is_gone)
        return err_up(volume_copy_drop(a, edit->copy));
    if (edit->new_name) {
        r = volume_get_or_add(a, worker->cluster_seq, edit->new_name, &volume);
        if (r < 0)
            return err_up(r);
        edit->copy->volume_seq = volume->seq;
        if (volume_is_pooled(volume))
            edit->copy->state = VOLUME__COPY_STATE__COPY_SUPERSEDED;
    }
    return err_up(volume_copy_put(a, edit->copy));
}

static int apply_inventory(struct apply *a, const State__Worker *worker,
                           const Volume__Inventory *inventory)
{
    scope(copy_edits_fini) struct copy_edits edits = {0};
    int r = inventory_compare(a->txn, worker, inventory, a->now_ms, &edits);

    for (size_t i = 0; i < edits.count && r == 0; i++)
        r = write_edit(a, worker, &edits.items[i]);
    return err_up(r);
}

static int apply_report(struct apply *a, const Volume__Report *report)
{
    const char *malformed = report->inventory ? inventory_problem(report->inventory) : NULL;
    const State__Worker *worker;
    uint64_t seq;
    int r = table_worker_seq(a->txn, report->worker_id, &seq);

    if (r == 0)
        r = read_worker(a, seq, &worker);
    if (r != 0)
        return r > 0 ? invalid(a, "unknown worker") : err_up(r);
    if (worker->session != report->session || worker->removed_ms != 0)
        return invalid(a, "stale session");
    if (malformed)
        return invalid(a, malformed);
    r = HOOKS_CALL(volumes_reported, a, worker, report);
    if (r == 0 && report->inventory)
        r = apply_inventory(a, worker, report->inventory);
    if (r == 0)
        r = standby_apply_inventory(a, seq, report->inventory);
    for (size_t i = 0; i < report->n_rounds && r == 0; i++)
        r = standby_apply_round(a, worker, report->rounds[i]);
    for (size_t i = 0; i < report->n_results && r == 0; i++)
        r = job_apply_result(a, seq, report->results[i]);
    return err_up(r < 0 ? r : 0);
}

int apply_change_volume(struct apply *a, const void *message)
{
    const Command__ChangeVolume *body = message;

    if (apply_is_before(a, LEVEL_VOLUMES))
        return invalid(a, "The cluster's level is too low for volumes.");
    switch (body->request_case) {
    case COMMAND__CHANGE_VOLUME__REQUEST_REPORT:
        return out_up(apply_report(a, body->report));
    case COMMAND__CHANGE_VOLUME__REQUEST_REMOVE_VOLUME:
        return out_up(apply_remove_volume(a, body->remove_volume));
    case COMMAND__CHANGE_VOLUME__REQUEST_MOVE_VOLUME:
        return out_up(apply_move_volume(a, body->move_volume));
    case COMMAND__CHANGE_VOLUME__REQUEST_BACKUP_VOLUME:
        return out_up(apply_backup_volume(a, body->backup_volume));
    case COMMAND__CHANGE_VOLUME__REQUEST_RESTORE_VOLUME:
        return out_up(apply_restore_volume(a, body->restore_volume));
    case COMMAND__CHANGE_VOLUME__REQUEST_CANCEL_VOLUME_JOB:
        return out_up(apply_cancel_volume_job(a, body->cancel_volume_job));
    case COMMAND__CHANGE_VOLUME__REQUEST_ADVANCE:
        return out_up(apply_advance_volume(a, body->advance));
    case COMMAND__CHANGE_VOLUME__REQUEST_PLACE_STANDBY:
        return out_up(apply_place_standby(a, body->place_standby));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no request.");
    }
}
