/* EFS's part in the work of the core. */
#include "server/api/hooks.h"
#include "server/api/ec2/interfaces/dependents.h"
#include "server/api/ecs/tables.h"
#include "server/api/operator/doctor/api.h"
#include "server/services/efs/api/api.h"
#include "server/services/efs/api/tables.h"

static struct vpc_names mount_target_vpc_names(const void *record)
{
    const Fs__MountTarget *target = record;

    return (struct vpc_names){1, &target->subnet_id, target->n_group_ids, target->group_ids};
}

static const struct network_users network_users = {"mount target", &mount_target_table, "id",
                                                   mount_target_vpc_names, .after_tasks = true};

/* ---- `cais doctor` */

/* A zone has at most one mount target of a file system. */
static int inspect_mount_targets(struct txn *txn, const char *file_system, const char *service,
                                 Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {SEVERITY_RISK, "zone-loss",
                                             "Create a mount target in each zone of the service."};
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &mount_target_table, efs_children(EFS_MOUNT_TARGET, file_system));
    scope(mount_target_record_free) Fs__MountTarget *first = NULL;
    scope(text_free) char *subject = NULL;
    const Fs__MountTarget *target;

    if (scan_next(&scan, &target))
        first = scan_take(&scan);
    if (!first || scan_next(&scan, &target))
        return err_up(scan.error);
    subject = mem_format("zone %s", first->zone);
    inspection_add(inspection, &kind, subject,
                   "without it, %s would have no mount target of the file system %s", service,
                   file_system);
    inspection_set_cause(inspection, service, "the only mount target of %s is in %s", file_system,
                         first->zone);
    return err_up(scan.error);
}

static int inspect_service(struct txn *txn, const State__Service *service,
                           Operator__Inspection *inspection)
{
    scope(deployment_record_free) State__Deployment *deployment = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *subject = NULL;
    int r = table_deployment(txn, service->seq, service->primary_deployment_seq, &deployment);

    if (r == 0)
        r = table_task_definition(txn, deployment->family, deployment->revision, &definition);
    if (r == 0)
        r = service_subject(txn, service->seq, &subject);
    for (size_t i = 0; r == 0 && definition->spec && i < definition->spec->n_volumes; i++) {
        const Ecs__EFSVolumeConfiguration *volume =
            definition->spec->volumes[i]->efs_volume_configuration;

        if (volume && efs_id_is_pooled(volume->file_system_id))
            r = inspect_mount_targets(txn, volume->file_system_id, subject, inspection);
    }
    return r < 0 ? err_up(r) : 0;
}

static int inspect_services(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &ecs_service_table);
    const State__Service *service;

    while (scan_next(&scan, &service))
        if (service_wants_tasks(service))
            scan.error = inspect_service(render->txn, service, inspection);
    return err_up(scan.error);
}

const struct hooks efs_hooks = {
    .volumes_reported = apply_file_system_erased,
    .pool_directory_unused = efs_erase_directory,
    .access_task = access_task_file_systems,
    .network_users = &network_users,
    .inspect = inspect_services,
};
