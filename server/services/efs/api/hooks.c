/* EFS's part in the work of the core. */
#include "server/api/hooks.h"
#include "server/api/ec2/interfaces/dependents.h"
#include "server/api/operator/doctor/upgrade.h"
#include "server/services/efs/api/api.h"
#include "server/services/efs/api/tables.h"

static struct vpc_names mount_target_vpc_names(const void *record)
{
    const Fs__MountTarget *target = record;

    return (struct vpc_names){1, &target->subnet_id, target->n_group_ids, target->group_ids};
}

static const struct network_users network_users = {"mount target", &mount_target_table, "id",
                                                   mount_target_vpc_names, .after_tasks = true};

/* Only a file system with a policy squashes root. For which tasks it does depends on their roles.
 */
static int find_file_system_policies(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &file_system_table);
    const Fs__FileSystem *record;

    while (scan_next(&scan, &record))
        if (*record->policy)
            upgrade_report(search, mem_format("file system %s", record->id));
    return err_up(scan.error);
}

static const struct upgrade_change upgrade_changes[] = {
    {4, find_file_system_policies,
     "tasks without ClientRootAccess also lose group 0 and sudo on it",
     "Give such tasks a user and a group, as in 1000:1000 (docs/reference/efs.md)."},
    {0},
};

const struct hooks efs_hooks = {
    .volumes_reported = apply_file_system_erased,
    .pool_directory_unused = efs_erase_directory,
    .network_users = &network_users,
    .upgrade_changes = upgrade_changes,
};
