/* Authorization for EFS operations. Mount targets have no ARN, so their file system stands for
 * them. */
#include "server/api/ecs/task_rights.h"
#include "server/api/text.h"
#include "server/model/task/volume.h"
#include "server/services/efs/api/api.h"
#include "server/services/efs/api/tables.h"

static const char *arn_of(struct access *access, const char *id)
{
    scope(text_free) char *arn = efs_arn(access->settings, id);

    return access_text(access, "%s", arn);
}

static struct access_need *need_id(struct access *access, const char *id)
{
    return access_need(access, arn_of(access, id));
}

static int need_file_system(struct access *access, const char *id)
{
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    struct access_need *need = need_id(access, id);
    int r = table_get(access->txn, &file_system_table, key_text(id), &record);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    ACCESS_TAGS(access, need, record);
    if (*record->policy)
        need->resource_policy = access_text(access, "%s", record->policy);
    return 0;
}

static int need_access_point(struct access *access, const char *id)
{
    scope(access_point_record_free) Fs__AccessPoint *record = NULL;
    struct access_need *need = need_id(access, id);
    int r = table_get(access->txn, &access_point_table, key_text(id), &record);

    if (r == 0)
        ACCESS_TAGS(access, need, record);
    return r < 0 ? err_up(r) : 0;
}

/* This reads no record, so it also holds for a mount target that this manager does not know yet. */
static const char *file_system_of(struct access *access, const char *mount_target_id)
{
    const char *digits = strchr(mount_target_id, '-');

    return access_text(access, EFS_FILE_SYSTEM "%.*s",
                       (int)(EFS_POOLED_CHARS - strlen(EFS_FILE_SYSTEM)), digits ? digits + 1 : "");
}

int access_efs(struct access *access)
{
    static const char *const members[] = {"file_system_id", "access_point_id", "resource_id"};
    const char *name = access_member(access, "mount_target_id");

    if (name)
        return err_up(need_file_system(access, file_system_of(access, efs_id_of(name))));
    for (size_t i = 0; i < sizeof members / sizeof *members && !name; i++)
        name = access_member(access, members[i]);
    if (!name)
        return err_up(access_any(access));
    return err_up(efs_tagged_table(name) == &access_point_table
                      ? need_access_point(access, efs_id_of(name))
                      : need_file_system(access, efs_id_of(name)));
}

int access_create_file_system(struct access *access)
{
    const Efs__CreateFileSystemRequest *request = (const void *)access->request;

    access_key(access, need_id(access, "*"), "elasticfilesystem:Encrypted",
               request->encrypted ? "true" : "false");
    return 0;
}

/* ---- the file systems of a task */

struct mount_use {
    const Ecs__EFSVolumeConfiguration *volume;
    bool writes;
};

/* A file system's own policy is evaluated at each mount (grants.h), so that decides if there is
 * one. The file systems in workers' settings have no record, and so no policy. */
static int need_mount(struct access *access, const void *subject)
{
    static const char *const actions[] = {"elasticfilesystem:ClientMount",
                                          "elasticfilesystem:ClientWrite"};
    const struct mount_use *use = subject;
    const char *id = text_or(use->volume->file_system_id, ""),
               *point = efs_access_point(use->volume);
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    int r = efs_id_is_pooled(id) ? table_get(access->txn, &file_system_table, key_text(id), &record)
                                 : TABLE_ABSENT;

    if (r < 0 || (record && *record->policy))
        return err_up(r);
    for (size_t i = 0; i < (use->writes ? 2 : 1); i++) {
        struct access_need *need = access_action(access, actions[i], arn_of(access, id));

        access_key(access, need, "elasticfilesystem:AccessedViaMountTarget", "true");
        access_key(access, need, "elasticfilesystem:AccessPointArn",
                   point ? arn_of(access, point) : NULL);
        if (record)
            ACCESS_TAGS(access, need, record);
    }
    return 0;
}

int access_task_file_systems(struct access *access, const struct task_rights *task)
{
    int r = 0;

    for (size_t i = 0; i < task->spec->n_volumes && r == 0; i++) {
        const Ecs__Volume *volume = task->spec->volumes[i];
        const struct mount_use use = {volume->efs_volume_configuration,
                                      volume_use(task->spec, volume) == VOLUME_WRITTEN};

        if (use.volume)
            r = access_task_mount(access, task, need_mount, &use);
    }
    return err_up(r);
}
