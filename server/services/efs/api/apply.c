/* ChangeFileSystem: applies the mutating operations of EFS. read.c builds their responses. */
#include <inttypes.h>

#include "server/api/ec2/inventory/inventory.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/state/quota.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/model/task/attributes.h"
#include "server/model/task/lab_encryption.h"
#include "server/model/task/task_network.h"
#include "server/services/efs/api/api.h"
#include "server/services/efs/api/tables.h"

#define REQUEST(NAME) COMMAND__CHANGE_FILE_SYSTEM__REQUEST_##NAME
#define refuse(a, name, ...)                                                                       \
    ((a)->result->problem = efs_problem((name), mem_format(__VA_ARGS__)), APPLY_REFUSED)

static int find(struct apply *a, const struct record_table *table, const char *name, void *out)
{
    int r = efs_find(a->txn, table, name, out, &a->result->problem);

    return r > 0 ? APPLY_REFUSED : err_up(r);
}

static int delete_record(struct apply *a, const struct record_table *table, const char *name)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = find(a, table, name, &record);

    return out_up(r != 0 ? r : table_del(a->txn, table, record));
}

/* Store a new record. *id, which is its field, becomes the prefix and `digits` hex digits: those of
 * `number`, or of the next number that is free. */
static int add_record(struct apply *a, const struct record_table *table, void *record, char **id,
                      const char *prefix, int digits, uint64_t number)
{
    int r = quota_check(a, table);

    if (r != 0)
        return out_up(r);
    do {
        text_set(id, apply_text(a, "%s%0*" PRIx64, prefix, digits,
                                number++ % (UINT64_C(1) << 4 * digits)));
        r = table_has(a->txn, table, key_text(*id));
    } while (r == 0);
    apply_result_name(a, *id);
    return err_up(r < 0 ? r : table_put(a->txn, table, record));
}

static int add_child(struct apply *a, const struct record_table *table, void *record, char **id,
                     const char *kind)
{
    const char *parent = field_text(record, "file_system_id") + strlen(EFS_FILE_SYSTEM);

    return out_up(
        add_record(a, table, record, id, apply_text(a, "%s%s", kind, parent), 8, a->index));
}

/* ---- file systems */

struct pool_search {
    const char *attribute;
    bool found;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct pool_search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r != 0 || worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    search->found = attribute_find(worker, search->attribute) != NULL;
    return search->found ? WALK_STOP : WALK_CONTINUE;
}

static int check_pool(struct apply *a, bool encrypted)
{
    static const char *const plain[] = {EFS_ANY_ATTRIBUTE, EFS_ATTRIBUTE EFS_POOL, NULL};
    static const char *const at_rest[] = {EFS_ATTRIBUTE EFS_POOL "." EFS_AT_REST, NULL};

    for (const char *const *name = encrypted ? at_rest : plain; *name; name++) {
        struct pool_search search = {.attribute = *name};
        int r = table_workers_containing(a->txn, search.attribute, each_worker, &search);

        if (r < 0 || search.found)
            return err_up(r);
    }
    return refuse(
        a, "BadRequest",
        "No worker has storage for this file system: give workers --file-system-pool "
        "HOST:/EXPORT%s.",
        encrypted ? ". Encrypted needs the option " EFS_AT_REST
                    ", for a server that encrypts its disks, or a lab with " LAB_ENCRYPTION_NEEDS
                  : "");
}

static int check_token_unused(struct apply *a, const char *token)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &file_system_table);
    const Fs__FileSystem *record;

    while (scan_next(&scan, &record))
        if (text_equals(token, record->creation_token))
            return refuse(a, "FileSystemAlreadyExists",
                          "File system '%s' already exists with creation token '%s'.", record->id,
                          record->creation_token);
    return err_up(scan.error);
}

static int set_throughput(struct apply *a, Fs__FileSystem *record, const char *mode, double mibps)
{
    if (mode)
        text_set(&record->throughput_mode, mode);
    record->throughput_mibps = mibps;
    if (text_equals(record->throughput_mode, "provisioned") ? mibps >= 1 : mibps == 0)
        return 0;
    return refuse(a, "BadRequest",
                  "ProvisionedThroughputInMibps must be at least 1 if ThroughputMode is "
                  "provisioned, and absent otherwise.");
}

/* The id contains the time, so that a restored cluster does not reuse a directory of the pool. */
static int create_file_system(struct apply *a, const Efs__CreateFileSystemRequest *request)
{
    scope(file_system_record_free) Fs__FileSystem *record =
        (void *)message_new(file_system_table.type);
    int r = set_throughput(a, record, text_or(request->throughput_mode, "bursting"),
                           request->provisioned_throughput_in_mibps);

    text_set(&record->creation_token, request->creation_token);
    text_set(&record->performance_mode, text_or(request->performance_mode, "generalPurpose"));
    text_set(&record->kms_key_id, request->kms_key_id);
    record->created_ms = a->now_ms;
    record->encrypted = request->encrypted;
    if (r == 0)
        r = check_token_unused(a, request->creation_token);
    if (r == 0)
        r = check_pool(a, request->encrypted);
    if (r == 0)
        r = tags_change(a, NULL, record, request);
    if (r == 0)
        r = add_record(a, &file_system_table, record, &record->id, EFS_POOLED,
                       EFS_POOLED_CHARS - (int)strlen(EFS_POOLED),
                       a->now_ms << 8 | (a->index & 0xff));
    return out_up(r);
}

static int update_file_system(struct apply *a, const Efs__UpdateFileSystemRequest *request)
{
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    int r = find(a, &file_system_table, request->file_system_id, &record);

    if (r == 0)
        r = set_throughput(a, record, request->throughput_mode,
                           request->provisioned_throughput_in_mibps);
    return out_up(r != 0 ? r : table_put(a->txn, &file_system_table, record));
}

static int delete_file_system(struct apply *a, const char *name)
{
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    size_t count = 0;
    int r = find(a, &file_system_table, name, &record);

    if (r == 0)
        r = table_count(a->txn, &mount_target_table, efs_children(EFS_MOUNT_TARGET, record->id),
                        &count);
    if (r != 0)
        return out_up(r);
    if (count > 0)
        return refuse(a, "FileSystemInUse",
                      "File system '%s' has mount targets. Delete them first.", record->id);
    r = table_del_prefix(a->txn, &access_point_table, efs_children(EFS_ACCESS_POINT, record->id));
    if (r == 0)
        r = table_del(a->txn, &file_system_table, record);
    text_set(&record->id, apply_text(a, EFS_DELETED "%s", record->id));
    text_set(&record->creation_token, "");
    return err_up(r < 0 ? r : table_put(a->txn, &file_system_table, record));
}

int efs_erase_directory(struct apply *a, const char *id)
{
    scope(text_free) char *deleted_id = mem_format(EFS_DELETED "%s", id);
    Fs__FileSystem record = FS__FILE_SYSTEM__INIT;

    record.id = deleted_id;
    return err_up(table_put(a->txn, &file_system_table, &record));
}

bool efs_worker_has_pool(const State__Worker *worker)
{
    return attribute_find(worker, EFS_ANY_ATTRIBUTE) ||
           attribute_find(worker, EFS_ATTRIBUTE EFS_POOL);
}

int apply_file_system_erased(struct apply *a, const State__Worker *worker,
                             const Volume__Report *report)
{
    const char *id = report->erased_file_system;

    if (!efs_id_is_pooled(id) || !efs_worker_has_pool(worker))
        return 0;
    return err_up(
        table_del_prefix(a->txn, &file_system_table, key_with_text(key_text(EFS_DELETED), id)));
}

static int put_lifecycle(struct apply *a, const Efs__PutLifecycleConfigurationRequest *request)
{
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    Fs__FileSystem changed;
    int r = find(a, &file_system_table, request->file_system_id, &record);

    if (r != 0)
        return out_up(r);
    changed = *record;
    changed.lifecycle_policies = request->lifecycle_policies;
    changed.n_lifecycle_policies = request->n_lifecycle_policies;
    return err_up(table_put(a->txn, &file_system_table, &changed));
}

static int put_policy(struct apply *a, const char *name, const char *policy)
{
    scope(file_system_record_free) Fs__FileSystem *record = NULL;
    int r = find(a, &file_system_table, name, &record);

    if (r != 0)
        return out_up(r);
    text_set(&record->policy, policy);
    return err_up(table_put(a->txn, &file_system_table, record));
}

/* ---- access points */

static int answer_retry(struct apply *a, const Fs__AccessPoint *point)
{
    scope(scan_fini) struct scan scan = scan_prefix(
        a->txn, &access_point_table, efs_children(EFS_ACCESS_POINT, point->file_system_id));
    const Fs__AccessPoint *other;

    while (scan_next(&scan, &other)) {
        if (!text_equals(other->client_token, point->client_token))
            continue;
        if (!digest_equal(other->digest, point->digest))
            return refuse(a, "AccessPointAlreadyExists",
                          "Access point '%s' already exists with this client token.", other->id);
        apply_result_name(a, other->id);
        return APPLY_ANSWERED;
    }
    return err_up(scan.error);
}

static int create_access_point(struct apply *a, const Efs__CreateAccessPointRequest *request)
{
    scope(access_point_record_free) Fs__AccessPoint *point =
        (void *)message_new(access_point_table.type);
    scope(file_system_record_free) Fs__FileSystem *parent = NULL;
    const Efs__RootDirectory *root = request->root_directory;
    int r = find(a, &file_system_table, request->file_system_id, &parent);

    if (r != 0)
        return out_up(r);
    text_set(&point->file_system_id, parent->id);
    text_set(&point->client_token, request->client_token);
    command_digest(&request->base, &point->digest);
    if (request->posix_user)
        point->user = (void *)message_copy(&request->posix_user->base);
    point->root =
        (void *)(root ? message_copy(&root->base) : message_new(&efs__root_directory__descriptor));
    if (!point->root->path)
        point->root->path = mem_string("/");
    r = answer_retry(a, point);
    if (r == 0)
        r = tags_change(a, NULL, point, request);
    return out_up(r != 0 ? r
                         : add_child(a, &access_point_table, point, &point->id, EFS_ACCESS_POINT));
}

/* ---- mount targets */

static int read_network(struct apply *a, struct inventory *out)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    return err_up(r < 0 ? r : inventory_read(out, a->txn, settings));
}

static int set_subnet(struct apply *a, struct inventory *network, Fs__MountTarget *target,
                      const char *name)
{
    const char *zone = subnet_is_cais_id(name) ? NULL : subnet_zone(name);
    scope(text_free) char *id = zone ? subnet_id_of_zone(zone) : mem_string(name);
    int r = inventory_find(network, id) ? 0 : inventory_add_zones(network, a->txn);
    const Vpc__Resource *subnet = kind_of(id) == KIND_SUBNET ? inventory_find(network, id) : NULL;

    if (r < 0)
        return err_up(r);
    if (!subnet)
        return refuse(a, "SubnetNotFound", "The subnet '" QUOTED "' does not exist.", name);
    text_set(&target->subnet_id, id);
    text_set(&target->vpc_id, subnet->vpc_id);
    text_set(&target->zone, subnet->zone);
    return 0;
}

/* No groups means the VPC's default group. */
static int set_groups(struct apply *a, const struct inventory *network, Fs__MountTarget *target,
                      char *const *ids, size_t count)
{
    const Vpc__Resource *vpc = inventory_find(network, target->vpc_id);

    while (target->n_group_ids > 0)
        free(target->group_ids[--target->n_group_ids]);
    if (count == 0 && vpc)
        ADD(target, group_ids, mem_string(vpc->group_id));
    for (size_t i = 0; i < count; i++) {
        const Vpc__Resource *group = inventory_find(network, ids[i]);

        if (!group || kind_of(group->id) != KIND_GROUP || !same(group->vpc_id, target->vpc_id))
            return refuse(a, "SecurityGroupNotFound",
                          "The security group '" QUOTED "' does not exist in %s.", ids[i],
                          target->vpc_id);
        if (!text_in_array(group->id, target->group_ids, target->n_group_ids))
            ADD(target, group_ids, mem_string(group->id));
    }
    return 0;
}

/* A repeated request gets the mount target that it has created. */
static int check_other_targets(struct apply *a, const Fs__MountTarget *target)
{
    scope(scan_fini) struct scan scan = scan_prefix(
        a->txn, &mount_target_table, efs_children(EFS_MOUNT_TARGET, target->file_system_id));
    Fs__MountTarget repeated = *target;
    const Fs__MountTarget *other;

    while (scan_next(&scan, &other)) {
        repeated.id = other->id;
        if (message_equals(&repeated.base, &other->base)) {
            apply_result_name(a, other->id);
            return APPLY_ANSWERED;
        }
        if (!same(other->vpc_id, target->vpc_id) || same(other->zone, target->zone))
            return refuse(
                a, "MountTargetConflict",
                "Mount targets must be in one VPC and in different zones, but %s is in %s of %s.",
                other->id, other->zone, other->vpc_id);
    }
    return err_up(scan.error);
}

static int create_mount_target(struct apply *a, const Efs__CreateMountTargetRequest *request)
{
    scope(mount_target_record_free) Fs__MountTarget *target =
        (void *)message_new(mount_target_table.type);
    scope(file_system_record_free) Fs__FileSystem *parent = NULL;
    scope(inventory_fini) struct inventory network = {0};
    int r = find(a, &file_system_table, request->file_system_id, &parent);

    if (r != 0)
        return out_up(r);
    text_set(&target->file_system_id, parent->id);
    r = read_network(a, &network);
    if (r == 0)
        r = set_subnet(a, &network, target, text_or(request->subnet_id, ""));
    if (r == 0)
        r = set_groups(a, &network, target, request->security_groups, request->n_security_groups);
    if (r == 0)
        r = check_other_targets(a, target);
    return out_up(
        r != 0 ? r : add_child(a, &mount_target_table, target, &target->id, EFS_MOUNT_TARGET));
}

static int modify_groups(struct apply *a,
                         const Efs__ModifyMountTargetSecurityGroupsRequest *request)
{
    scope(mount_target_record_free) Fs__MountTarget *target = NULL;
    scope(inventory_fini) struct inventory network = {0};
    int r = find(a, &mount_target_table, request->mount_target_id, &target);

    if (r == 0)
        r = read_network(a, &network);
    if (r == 0)
        r = set_groups(a, &network, target, request->security_groups, request->n_security_groups);
    return out_up(r != 0 ? r : table_put(a->txn, &mount_target_table, target));
}

/* ---- the command */

static int tag_resource(struct apply *a, const ProtobufCMessage *request)
{
    const char *name = field_text(request, "resource_id");
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = find(a, efs_tagged_table(name), name, &record);

    if (r == 0)
        r = tags_change(a, NULL, record, request);
    return out_up(r != 0 ? r : table_put(a->txn, efs_tagged_table(name), record));
}

int apply_change_file_system(struct apply *a, const void *message)
{
    const Command__ChangeFileSystem *change = message;

    switch (change->request_case) {
    case REQUEST(CREATE_FILE_SYSTEM):
        return create_file_system(a, change->create_file_system);
    case REQUEST(UPDATE_FILE_SYSTEM):
        return update_file_system(a, change->update_file_system);
    case REQUEST(DELETE_FILE_SYSTEM):
        return delete_file_system(a, change->delete_file_system->file_system_id);
    case REQUEST(PUT_LIFECYCLE_CONFIGURATION):
        return put_lifecycle(a, change->put_lifecycle_configuration);
    case REQUEST(PUT_BACKUP_POLICY): /* Validation accepts only DISABLED, which always holds. */
        return 0;
    case REQUEST(PUT_FILE_SYSTEM_POLICY):
        return put_policy(a, change->put_file_system_policy->file_system_id,
                          change->put_file_system_policy->policy);
    case REQUEST(DELETE_FILE_SYSTEM_POLICY):
        return put_policy(a, change->delete_file_system_policy->file_system_id, NULL);
    case REQUEST(CREATE_ACCESS_POINT):
        return create_access_point(a, change->create_access_point);
    case REQUEST(DELETE_ACCESS_POINT):
        return delete_record(a, &access_point_table, change->delete_access_point->access_point_id);
    case REQUEST(CREATE_MOUNT_TARGET):
        return create_mount_target(a, change->create_mount_target);
    case REQUEST(DELETE_MOUNT_TARGET):
        return delete_record(a, &mount_target_table, change->delete_mount_target->mount_target_id);
    case REQUEST(MODIFY_MOUNT_TARGET_SECURITY_GROUPS):
        return modify_groups(a, change->modify_mount_target_security_groups);
    case REQUEST(TAG_RESOURCE):
        return tag_resource(a, &change->tag_resource->base);
    case REQUEST(UNTAG_RESOURCE):
        return tag_resource(a, &change->untag_resource->base);
    default:
        return refuse(a, "BadRequest", "The command has no request.");
    }
}
