/* What becomes of the orders in an old state when managers are restored or recovered from it. */
#include "server/api/state/apply_internal.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/apply_job.h"

static int drop_copies(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &volume_copy_table);
    const Volume__Copy *copy;

    while (scan_next(&scan, &copy))
        if (copy->state == VOLUME__COPY_STATE__COPY_REMOVING ||
            copy->state == VOLUME__COPY_STATE__COPY_INCOMING)
            scan.error = volume_copy_drop(a, copy);
    return err_up(scan.error);
}

/* The jobs get no sites, since no copy needs to change any more. */
static int fail_jobs(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &volume_table);
    Volume__Volume *volume;

    while (scan_next(&scan, &volume)) {
        if (!volume->job)
            continue;
        a->now_ms = volume->job->step_ms;
        scan.error = job_fail(a, volume, &(struct sites){.volume = volume},
                              "the managers were restored or recovered from a state in which it "
                              "ran, so its result is unknown",
                              false);
    }
    return err_up(scan.error);
}

int volumes_drop_orders(struct txn *txn)
{
    struct apply a = {.txn = txn};
    int r = drop_copies(&a);

    if (r == 0)
        r = fail_jobs(&a);
    changes_fini(&a.changes);
    state__settings__free_unpacked(a.settings, NULL);
    return err_up(r < 0 ? r : a.level_error);
}
