#include "server/services/efs/api/tables.h"

#include "server/base/text.h"

const struct record_table file_system_table = {
    TABLE_FILE_SYSTEM, &fs__file_system__descriptor, .key = {"id"},
    .quota = {1000, "file systems", "FileSystemLimitExceeded"}};
const struct record_table access_point_table = {
    TABLE_ACCESS_POINT, &fs__access_point__descriptor, .key = {"id"},
    .quota = {2000, "access points", "AccessPointLimitExceeded"}};
const struct record_table mount_target_table = {
    TABLE_MOUNT_TARGET, &fs__mount_target__descriptor, .key = {"id"},
    .quota = {3000, "mount targets", "NetworkInterfaceLimitExceeded"}};

const char *efs_id_of(const char *name)
{
    const char *slash =
        text_starts_with(name, "arn:aws:elasticfilesystem:") ? strchr(name, '/') : NULL;

    return slash ? slash + 1 : name;
}

char *efs_arn(const State__Settings *settings, const char *id)
{
    return mem_format("arn:aws:elasticfilesystem:%s:%s:%s/%s", settings->region, settings->account,
                      text_starts_with(id, EFS_ACCESS_POINT) ? "access-point" : "file-system", id);
}

struct key efs_children(const char *kind, const char *file_system_id)
{
    return key_with_text(key_text(kind), file_system_id + strlen(EFS_FILE_SYSTEM));
}

const struct record_table *efs_tagged_table(const char *name)
{
    return name && text_starts_with(efs_id_of(name), EFS_ACCESS_POINT) ? &access_point_table
                                                                       : &file_system_table;
}

Command__Problem *efs_problem(const char *name, char *text)
{
    Command__Problem *problem =
        problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);

    message_set_text(&problem->name, mem_string(name));
    free(text);
    return problem;
}

int efs_find(struct txn *txn, const struct record_table *table, const char *name, void *out,
             Command__Problem **out_problem)
{
    const char *id = name ? efs_id_of(name) : "", *type = table->type->short_name;
    scope(text_free) char *error = NULL;
    int r =
        text_starts_with(id, EFS_DELETED) ? TABLE_ABSENT : table_get(txn, table, key_text(id), out);

    if (r <= 0)
        return err_up(r);
    error = mem_format("%sNotFound", type);
    *out_problem = efs_problem(error, mem_format("%s '%.64s' does not exist.", type, id));
    return TABLE_ABSENT;
}
