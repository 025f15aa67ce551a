#include "server/manager/features/backups/off_site_plans.h"

#include "server/api/hooks.h"
#include "server/api/operator/off_site.h"
#include "server/api/render.h"
#include "server/api/volumes/policy.h"
#include "server/api/volumes/tables.h"
#include "server/base/text.h"

enum { EVERY_S = 3600, KEPT_SNAPSHOTS = 7 * 24 };

/* A database has backups of its own, and a service that ignores its volumes can do without. */
static int is_data_of_service(struct txn *txn, const Volume__Volume *volume, const char *name,
                              bool *out)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(text_free) char *database = NULL;
    int r = *name ? table_service_by_name(txn, volume->cluster_seq, name, &service) : TABLE_ABSENT;

    if (r == 0)
        r = HOOKS_CALL(name_database, txn, service->seq, &database);
    if (r == 0)
        r = table_settings(txn, &settings);
    *out = !service ||
           (r == 0 && !database &&
            (volume_is_pooled(volume) || policy_of_service(settings, service) != VOLUMES_ANY));
    return r < 0 ? err_up(r) : 0;
}

/* A volume with a different copy on each of several workers has nothing that could be restored. */
static int is_lasting_volume(struct txn *txn, const Volume__Volume *volume, bool *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &volume_copy_table, key_number(volume->seq));
    scope(copy_record_free) Volume__Copy *only = NULL;
    const Volume__Copy *copy;

    *out = volume_is_pooled(volume) && volume->pool_is_filled;
    while (scan_next(&scan, &copy)) {
        if (only && copy_has_data(copy))
            return 0;
        if (copy_has_data(copy))
            only = scan_take(&scan);
    }
    if (scan.error < 0 || !only || only->is_cache ||
        only->state != VOLUME__COPY_STATE__COPY_PRESENT)
        return err_up(scan.error);
    return err_up(is_data_of_service(txn, volume, only->service, out));
}

/* Without a place, the plan is removed. An operator's changes to the other members stay. */
static int add_plan_change(struct txn *txn, const struct off_site *site,
                           const Volume__Volume *volume, struct volume_commands *out)
{
    Operator__BackupVolumeRequest request = OPERATOR__BACKUP_VOLUME_REQUEST__INIT;
    Operator__VolumeBackupPlan plan = OPERATOR__VOLUME_BACKUP_PLAN__INIT;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(text_free) char *top = site->place ? off_site_repository(site, "volumes") : NULL;
    scope(text_free) char *repository = NULL;
    int r = table_cluster(txn, volume->cluster_seq, &cluster);

    if (r != 0 || cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return r < 0 ? err_up(r) : 0;
    repository = top ? mem_format("%s/%s/%s", top, cluster->name, volume->name) : mem_string("");
    plan.repository = repository;
    if (!volume->backup_plan) {
        plan.secret = OFF_SITE_SECRET;
        SET(&plan, every_seconds, EVERY_S);
        SET(&plan, keep, KEPT_SNAPSHOTS);
    }
    request.name = volume->name;
    request.cluster = cluster->name;
    request.plan = &plan;
    SET(&request, plan_only, true);
    volume_commands_add(out, message_copy(&request.base));
    return 0;
}

int off_site_plans_scan(struct txn *txn, struct volume_commands *out)
{
    scope(off_site_fini) struct off_site site = {0};
    scope(scan_fini) struct scan scan = scan_all(txn, &volume_table);
    const Volume__Volume *volume;

    scan.error = off_site_read(txn, &site);
    while (out->count < VOLUME_SCAN_COMMANDS && scan_next(&scan, &volume)) {
        const Operator__VolumeBackupPlan *plan = volume->backup_plan;
        bool needs_change = plan && text_equals(plan->secret, OFF_SITE_SECRET) &&
                            !off_site_has(&site, "volumes", plan->repository);

        if (!plan && site.place && !volume->job)
            scan.error = is_lasting_volume(txn, volume, &needs_change);
        if (scan.error == 0 && needs_change)
            scan.error = add_plan_change(txn, &site, volume, out);
    }
    return err_up(scan.error);
}
