#include <sys/param.h>

#include "server/api/kit/fields.h"
#include "server/api/kit/paging.h"
#include "server/api/kit/tag_list.h"
#include "server/api/text.h"
#include "server/base/crc32c.h"
#include "server/base/text.h"
#include "server/model/task/volume_pool.h"
#include "server/services/efs/api/api.h"
#include "server/services/efs/api/tables.h"

#define AVAILABLE "available"

enum { PAGE_ITEMS = 100 };

static int find(struct render *render, const struct record_table *table, const char *name,
                void *out)
{
    int r = efs_find(render->txn, table, name, out, &render->problem);

    return r > 0 ? RENDER_PROBLEM : err_up(r);
}

static int find_file_system(struct render *render, Fs__FileSystem **out)
{
    const char *name = access_text_in(render->request, "file_system_id");

    return find(render, &file_system_table, name ? name : render->result->name, out);
}

/* Return a copy of the tag Name, or NULL. */
static char *name_in(Secrets__Tag *const *tags, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (text_equals(tags[i]->key, "Name"))
            return mem_string(tags[i]->value);
    return NULL;
}

/* Narrow a scan to the record with this id or ARN, unless `name` is NULL. */
static int select_one(struct render *render, const char *name, struct scan *scan)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = name ? find(render, scan->table, name, &record) : 0;

    if (record)
        *scan = scan_prefix(render->txn, scan->table, table_key(scan->table, record));
    return render_up(r);
}

/* Narrow a scan to what belongs to a file system, unless `name` is NULL. */
static int select_children(struct render *render, const char *kind, const char *name,
                           struct scan *scan)
{
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    int r = name ? find(render, &file_system_table, name, &record) : 0;

    if (record)
        *scan = scan_prefix(render->txn, scan->table, efs_children(kind, record->id));
    return render_up(r);
}

static size_t page_size(int32_t requested)
{
    return requested > 0 ? (size_t)MIN(requested, PAGE_ITEMS) : PAGE_ITEMS;
}

/* ---- file systems */

static int describe_file_system(struct render *render, Fs__FileSystem *record,
                                Efs__FileSystemDescription *out)
{
    bool is_deleted = text_starts_with(record->id, EFS_DELETED);
    const char *id = record->id + (is_deleted ? strlen(EFS_DELETED) : 0);
    size_t count = 0;
    int r =
        table_count(render->txn, &mount_target_table, efs_children(EFS_MOUNT_TARGET, id), &count);

    out->owner_id = mem_string(render->settings->account);
    out->creation_token = mem_string(record->creation_token);
    out->file_system_id = mem_string(id);
    out->file_system_arn = efs_arn(render->settings, id);
    SET_TIME(out, creation_time, record->created_ms);
    out->life_cycle_state = mem_string(is_deleted ? "deleting" : AVAILABLE);
    out->name = name_in(record->tags, record->n_tags);
    SET(out, number_of_mount_targets, (int32_t)count);
    out->performance_mode = mem_string(record->performance_mode);
    SET(out, encrypted, record->encrypted);
    out->kms_key_id = mem_string(text_or(record->kms_key_id, NULL));
    out->throughput_mode = mem_string(record->throughput_mode);
    if (record->throughput_mibps > 0)
        SET(out, provisioned_throughput_in_mibps, record->throughput_mibps);
    MOVE_LIST(out, tags, record, tags);
    return err_up(r);
}

int render_file_system(struct render *render)
{
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    int r = find_file_system(render, &record);

    return render_up(r != 0 ? r : describe_file_system(render, record, render->response));
}

/* The directory of a shared volume has a record only to be erased. */
static bool is_listed(const void *request, const void *record)
{
    const char *token = field_text(request, "creation_token");

    if (text_starts_with(field_text(record, "id"), EFS_DELETED VOLUME_POOL_ID))
        return false;
    return !token || text_equals(token, field_text(record, "creation_token"));
}

int render_file_systems(struct render *render)
{
    const Efs__DescribeFileSystemsRequest *request = render->request;
    Efs__DescribeFileSystemsResponse *response = render->response;
    struct scan scan = scan_all(render->txn, &file_system_table);
    int r = select_one(render, request->file_system_id, &scan);
    scope(page_fini) struct page page =
        page_begin(render, scan, request->marker, page_size(request->max_items));
    Fs__FileSystem *record;

    page.filter = is_listed;
    while (r == 0 && page_next(&page, &record)) {
        Efs__FileSystemDescription *item =
            (void *)message_new(&efs__file_system_description__descriptor);

        ADD(response, file_systems, item);
        r = describe_file_system(render, record, item);
    }
    response->marker = mem_string(request->marker);
    return render_up(r != 0 ? r : page_end(&page, &response->next_marker));
}

int render_file_system_lifecycle(struct render *render)
{
    Efs__LifecycleConfigurationDescription *response = render->response;
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    int r = find_file_system(render, &record);

    if (r == 0)
        MOVE_LIST(response, lifecycle_policies, record, lifecycle_policies);
    return render_up(r);
}

int render_file_system_backup(struct render *render)
{
    Efs__BackupPolicyDescription *response = render->response;
    scope(file_system_record_free) Fs__FileSystem *record = NULL;

    response->backup_policy = (void *)message_new(&efs__backup_policy__descriptor);
    response->backup_policy->status = mem_string("DISABLED");
    return render_up(find_file_system(render, &record));
}

int render_file_system_policy(struct render *render)
{
    Efs__FileSystemPolicyDescription *response = render->response;
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    int r = find_file_system(render, &record);

    if (r != 0)
        return render_up(r);
    if (!*record->policy) {
        render->problem =
            efs_problem("PolicyNotFound", mem_format("%s has no policy.", record->id));
        return RENDER_PROBLEM;
    }
    response->file_system_id = mem_string(record->id);
    response->policy = mem_string(record->policy);
    return 0;
}

/* ---- access points */

static void describe_access_point(const struct render *render, Fs__AccessPoint *record,
                                  Efs__AccessPointDescription *out)
{
    out->client_token = mem_string(record->client_token);
    out->name = name_in(record->tags, record->n_tags);
    MOVE_LIST(out, tags, record, tags);
    out->access_point_id = mem_string(record->id);
    out->access_point_arn = efs_arn(render->settings, record->id);
    out->file_system_id = mem_string(record->file_system_id);
    out->posix_user = steal(record->user);
    out->root_directory = steal(record->root);
    out->owner_id = mem_string(render->settings->account);
    out->life_cycle_state = mem_string(AVAILABLE);
}

int render_access_point(struct render *render)
{
    scope(access_point_record_free) Fs__AccessPoint *record = NULL;
    int r = find(render, &access_point_table, render->result->name, &record);

    if (r == 0)
        describe_access_point(render, record, render->response);
    return render_up(r);
}

int render_access_points(struct render *render)
{
    const Efs__DescribeAccessPointsRequest *request = render->request;
    Efs__DescribeAccessPointsResponse *response = render->response;
    struct scan scan = scan_all(render->txn, &access_point_table);
    int r = request->access_point_id
                ? select_one(render, request->access_point_id, &scan)
                : select_children(render, EFS_ACCESS_POINT, request->file_system_id, &scan);
    scope(page_fini) struct page page =
        page_begin(render, scan, request->next_token, page_size(request->max_results));
    Fs__AccessPoint *record;

    while (r == 0 && page_next(&page, &record)) {
        Efs__AccessPointDescription *item =
            (void *)message_new(&efs__access_point_description__descriptor);

        describe_access_point(render, record, item);
        ADD(response, access_points, item);
    }
    return render_up(r != 0 ? r : page_end(&page, &response->next_token));
}

/* ---- mount targets */

static void describe_mount_target(const struct render *render, const Fs__MountTarget *record,
                                  Efs__MountTargetDescription *out)
{
    out->owner_id = mem_string(render->settings->account);
    out->mount_target_id = mem_string(record->id);
    out->file_system_id = mem_string(record->file_system_id);
    out->subnet_id = mem_string(record->subnet_id);
    out->life_cycle_state = mem_string(AVAILABLE);
    out->availability_zone_name = mem_string(record->zone);
    out->vpc_id = mem_string(record->vpc_id);
}

int render_mount_target(struct render *render)
{
    scope(mount_target_record_free) Fs__MountTarget *record = NULL;
    int r = find(render, &mount_target_table, render->result->name, &record);

    if (r == 0)
        describe_mount_target(render, record, render->response);
    return render_up(r);
}

static int select_mount_targets(struct render *render, struct scan *scan)
{
    const Efs__DescribeMountTargetsRequest *request = render->request;
    scope(access_point_record_free) Fs__AccessPoint *point = NULL;
    int r = request->access_point_id
                ? find(render, &access_point_table, request->access_point_id, &point)
                : select_one(render, request->mount_target_id, scan);

    if (r == 0)
        r = select_children(render, EFS_MOUNT_TARGET,
                            point ? point->file_system_id : request->file_system_id, scan);
    return render_up(r);
}

int render_mount_targets(struct render *render)
{
    const Efs__DescribeMountTargetsRequest *request = render->request;
    Efs__DescribeMountTargetsResponse *response = render->response;
    struct scan scan = scan_all(render->txn, &mount_target_table);
    int r = select_mount_targets(render, &scan);
    scope(page_fini) struct page page =
        page_begin(render, scan, request->marker, page_size(request->max_items));
    Fs__MountTarget *record;

    while (r == 0 && page_next(&page, &record)) {
        Efs__MountTargetDescription *item =
            (void *)message_new(&efs__mount_target_description__descriptor);

        describe_mount_target(render, record, item);
        ADD(response, mount_targets, item);
    }
    response->marker = mem_string(request->marker);
    return render_up(r != 0 ? r : page_end(&page, &response->next_marker));
}

int render_mount_target_groups(struct render *render)
{
    Efs__DescribeMountTargetSecurityGroupsResponse *response = render->response;
    scope(mount_target_record_free) Fs__MountTarget *record = NULL;
    int r =
        find(render, &mount_target_table, field_text(render->request, "mount_target_id"), &record);

    if (r == 0)
        MOVE_LIST(response, security_groups, record, group_ids);
    return render_up(r);
}

/* ---- tags */

int render_efs_tags(struct render *render)
{
    const char *name = access_text_in(render->request, "resource_id");
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = find(render, efs_tagged_table(name),
                 text_or(name, access_text_in(render->request, "file_system_id")), &record);

    if (r != 0)
        return render_up(r);
    tags_move(render->response, record);
    return 0;
}

/* ---- for workers */

int efs_erasure_add(struct txn *txn, size_t turn, Volume__SyncResponse *response)
{
    scope(scan_fini) struct scan scan = scan_prefix(txn, &file_system_table, key_text(EFS_DELETED));
    const Fs__FileSystem *deleted;
    size_t count = 0;
    int r = table_count(txn, &file_system_table, key_text(EFS_DELETED), &count);

    if (r < 0 || count == 0)
        return err_up(r);
    for (turn %= count; turn > 0 && scan_next(&scan, &deleted);)
        turn--;
    if (scan_next(&scan, &deleted)) {
        response->erasure = mem_string(deleted->id + strlen(EFS_DELETED));
        response->is_erasure_encrypted = deleted->encrypted;
        response->digest = crc32c(response->digest, deleted->id, strlen(deleted->id));
    }
    return err_up(scan.error);
}
