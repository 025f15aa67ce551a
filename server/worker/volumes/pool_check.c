#include "server/worker/volumes/pool_check.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/network/routes/overlay_report.h"
#include "server/worker/volumes/gluster_check.h"
#include "server/worker/volumes/mounts.h"

#define REPLICATE "Use a replicated file system (" POOL_GUIDE ")."
#define DECLARE   "add the option `redundant` to the workers' file-system-pool."

struct pool_check {
    char *source;
    char *mount_point; /* NULL: the source is an NFS export. */
    bool is_redundant;
};

struct pool_check *pool_check_new(const struct file_system_settings *settings)
{
    const Supervise__FileSystem *pool;
    struct pool_check *check;

    if (!file_system_settings_have_own_pool(settings))
        return NULL;
    pool = settings->pool.file_system;
    check = mem_new(struct pool_check);
    check->source = mem_string(pool->source);
    check->mount_point = file_system_is_export(pool) ? NULL : mem_string(pool->mount_point);
    check->is_redundant = settings->pool.is_redundant;
    return check;
}

void pool_check_free(struct pool_check *check)
{
    if (!check)
        return;
    free(check->source);
    free(check->mount_point);
    free(check);
}

/* Several machines may stand behind a server's address, and only the operator knows that. */
static void report_server(const struct pool_check *check, const char *export,
                          Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, POOL_CHECK, REPLICATE " If another machine would take over, " DECLARE};

    if (!check->is_redundant)
        inspection_add(inspection, &kind, POOL_SUBJECT,
                       "it is %s, and so depends on one file server, unless that is redundant",
                       export);
}

/* GFS2 and OCFS2 are on block devices too, but several machines mount them. */
static bool is_of_one_machine(const struct mount_info *mount)
{
    return mount->is_local && !text_in_list(mount->type, (const char *[]){"gfs2", "ocfs2", NULL});
}

static void check_mount(const struct pool_check *check, const struct mount_info *mount,
                        Operator__Inspection *inspection)
{
    static const char *const served[] = {"nfs", "nfs4", "cifs", "smb3", NULL};
    static const struct finding_kind local = {SEVERITY_RISK, POOL_CHECK, REPLICATE};
    static const struct finding_kind unknown = {SEVERITY_UNCHECKED, POOL_CHECK,
                                                "If it survives the loss of any machine, " DECLARE};

    if (is_of_one_machine(mount))
        inspection_add(inspection, &local, NULL,
                       "its file system pool %s is a local directory (%s), and so depends on this "
                       "machine",
                       check->source, mount->type);
    else if (text_in_list(mount->type, served))
        report_server(check, mount->source, inspection);
    else if (text_equals(mount->type, "fuse.glusterfs"))
        gluster_check(mount->source, check->is_redundant, inspection);
    else if (!check->is_redundant)
        inspection_add(inspection, &unknown, POOL_SUBJECT,
                       "Cais cannot tell whether %s (%s) depends on one machine", check->source,
                       mount->type);
}

void pool_check_run(const struct pool_check *check, const char *mount_table,
                    Operator__Inspection *inspection)
{
    static const struct finding_kind unmounted = {
        SEVERITY_PROBLEM, POOL_CHECK, "Mount it. Until then, no task that needs it starts there."};
    static const struct finding_kind unlisted = {SEVERITY_UNCHECKED, POOL_CHECK,
                                                 "Let the worker read that file."};
    static const struct finding_kind unguarded = {
        SEVERITY_PROBLEM, POOL_CHECK,
        "Run /usr/share/cais/gluster-pool there again (docs/guides/upgrades.md)."};
    scope(mounts_free) struct mounts *mounts = mounts_read(mount_table);
    struct mount_info top, mount;

    if (overlay_is_optional_for_pool())
        inspection_add(inspection, &unguarded, NULL,
                       "its replica of the pool accepts plain text, and apt may restart it");
    if (!check->mount_point)
        report_server(check, check->source, inspection);
    else if (!mounts_find(mounts, check->mount_point, &top) ||
             !mounts_find(mounts, check->source, &mount))
        inspection_add(inspection, &unlisted, NULL, "%s has no mount for its file system pool %s",
                       mount_table, check->source);
    else if (!top.is_top && top.is_local)
        inspection_add(inspection, &unmounted, NULL,
                       "nothing is mounted at %s, where its file system pool should be",
                       check->mount_point);
    else
        check_mount(check, &mount, inspection);
}
