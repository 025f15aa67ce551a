#include "server/services/efs/api/grants.h"

#include <errno.h>
#include <netinet/in.h>

#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/iam/names.h"
#include "server/api/iam/service_role.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/model/network/cidr.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/task_network.h"
#include "server/services/efs/api/tables.h"

enum grant_outcome { GRANT_REFUSED = 1 };

/* A task's attempt to mount one volume. */
struct mount {
    struct txn *txn;
    const State__Settings *settings;
    const Network__Attachment *attachment; /* NULL unless the network mode is awsvpc. */
    uint64_t worker_seq;
    const char *role; /* The task role as requested, or "". */
    const Ecs__EFSVolumeConfiguration *volume;
    Fs__Grant *grant;
    uint64_t now_ms;
};

#define refuse(mount, ...)                                                                         \
    (message_set_text(&(mount)->grant->problem, mem_format(__VA_ARGS__)), GRANT_REFUSED)

/* ---- mount targets */

/* One end of the connection that a task would have in AWS. */
struct endpoint {
    const Vpc__Resource *subnet; /* NULL if it is unknown. */
    char *const *groups;
    size_t group_count;
    const char *address; /* A machine's, or NULL. */
};

static bool block_has_address(const char *block, const char *address)
{
    struct cidr outer, inner;

    return address && cidr_parse(block, &outer) && cidr_of_address(address, &inner) &&
           cidr_covers(&outer, &inner);
}

/* As in the packet filter, a block matches a peer if it covers the peer's whole subnet. */
static bool rule_allows(const Network__Rule *rule, const struct endpoint *peer)
{
    if (rule->protocol != PROTOCOL_ALL &&
        (rule->protocol != IPPROTO_TCP || rule->from_port > EFS_NFS_PORT ||
         rule->to_port < EFS_NFS_PORT))
        return false;
    return text_in_array(rule->group_id, peer->groups, peer->group_count) ||
           block_has_address(rule->cidr, peer->address) ||
           block_covers(rule->cidr, peer->subnet ? peer->subnet->cidr : "0.0.0.0/0");
}

static bool groups_allow(struct inventory *network, const struct endpoint *own, bool egress,
                         const struct endpoint *peer)
{
    for (size_t i = 0; i < own->group_count; i++)
        inventory_unpack_group(network, own->groups[i]);
    inventory_each (rule, network, KIND_RULE)
        if ((bool)rule->egress == egress &&
            text_in_array(rule->group_id, own->groups, own->group_count) &&
            rule_allows(rule->rule, peer))
            return true;
    return false;
}

static int check_groups(const struct mount *mount, struct inventory *network,
                        const Fs__MountTarget *target)
{
    const Network__Attachment *attachment = mount->attachment;
    const struct endpoint task = {inventory_find(network, attachment->subnet_id),
                                  attachment->group_ids, attachment->n_group_ids, NULL};
    const struct endpoint server = {inventory_find(network, target->subnet_id), target->group_ids,
                                    target->n_group_ids, NULL};

    if (!groups_allow(network, &server, false, &task))
        return refuse(mount, "the security groups of %s do not admit this task on TCP port %d",
                      target->id, EFS_NFS_PORT);
    if (!groups_allow(network, &task, true, &server))
        return refuse(mount, "the task's security groups do not let it reach %s on TCP port %d",
                      target->id, EFS_NFS_PORT);
    return err_up(inventory_check(network));
}

static int check_network(const struct mount *mount, struct scan *targets)
{
    const Network__Attachment *attachment = mount->attachment;
    scope(inventory_fini) struct inventory network = {0};
    const Fs__MountTarget *target;
    const Vpc__Resource *subnet;
    int r = inventory_read(&network, mount->txn, mount->settings);

    if (r == 0 && !inventory_find(&network, attachment->subnet_id))
        r = inventory_add_zones(&network, mount->txn);
    if (r < 0)
        return err_up(r);
    subnet = inventory_find(&network, attachment->subnet_id);
    while (scan_next(targets, &target))
        if (same(target->vpc_id, attachment->vpc_id) &&
            (!subnet || same(target->zone, subnet->zone)))
            return check_groups(mount, &network, target);
    return refuse(mount, "it has no mount target in %s of %s", subnet ? subnet->zone : "any zone",
                  attachment->vpc_id);
}

/* A machine is in the VPC of its groups, and there in every subnet. */
bool efs_target_admits(struct inventory *network, const Fs__MountTarget *target,
                       const State__Worker *worker)
{
    const struct endpoint server = {.groups = target->group_ids,
                                    .group_count = target->n_group_ids};
    char *ids[LIMIT_SECURITY_GROUPS] = {UNCONST(DEFAULT_GROUP_ID)};
    struct endpoint machine = {.groups = ids, .group_count = 1, .address = worker->address};
    const Vpc__Resource *group;
    struct worker_groups groups;

    worker_groups_of(worker, &groups);
    for (size_t i = 0; i < groups.count; i++)
        ids[i] = groups.ids[i];
    machine.group_count = groups.count ?: 1;
    group = inventory_find(network, ids[0]);
    if (group && same(group->vpc_id, target->vpc_id))
        machine.subnet =
            inventory_find(network, target->subnet_id) ?: inventory_find(network, target->vpc_id);
    return groups_allow(network, &server, false, &machine);
}

/* In a lab like AWS, only the mount target in the worker's zone counts. */
static int check_machine(const struct mount *mount, struct scan *targets)
{
    const bool needs_zone = cluster_policies_of(mount->settings).starts_like_aws;
    scope(inventory_fini) struct inventory network = {0};
    scope(worker_record_free) State__Worker *worker = NULL;
    const Fs__MountTarget *target;
    bool has_target = false;
    int r = table_worker(mount->txn, mount->worker_seq, &worker);

    if (r == 0)
        r = inventory_read(&network, mount->txn, mount->settings);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    while (scan_next(targets, &target)) {
        if (needs_zone && !same(target->zone, worker->zone))
            continue;
        if (settings_are_before(mount->settings, LEVEL_DEFAULT_GROUP) ||
            efs_target_admits(&network, target, worker))
            return err_up(inventory_check(&network));
        has_target = true;
    }
    if (has_target)
        return refuse(mount,
                      "the security groups of its mount targets do not admit those of the worker "
                      "%s on TCP port %d",
                      worker->name, EFS_NFS_PORT);
    return needs_zone ? refuse(mount, "it has no mount target in %s", worker->zone)
                      : refuse(mount, "it has no mount target");
}

static int check_mount_target(const struct mount *mount)
{
    scope(scan_fini) struct scan targets =
        scan_prefix(mount->txn, &mount_target_table,
                    efs_children(EFS_MOUNT_TARGET, mount->volume->file_system_id));
    int r = mount->attachment ? check_network(mount, &targets) : check_machine(mount, &targets);

    return render_up(targets.error < 0 ? targets.error : r);
}

/* ---- policies */

const char *const efs_unknown_keys[] = {"aws:SourceIp", "aws:SourceVpc", "aws:TokenIssueTime",
                                        "aws:VpcSourceIp", NULL};

static void put_role_keys(struct access *access, struct access_need *need,
                          const struct principal *role)
{
    access_key(access, need, "aws:PrincipalAccount", access->settings->account);
    access_key(access, need, "aws:PrincipalArn", role->arn);
    access_key(access, need, "aws:PrincipalType", "AssumedRole");
    access_key(access, need, "aws:userid", access_text(access, "%s:cais", role->record->id));
    for (size_t i = 0; i < role->record->n_tags; i++) {
        const Secrets__Tag *tag = role->record->tags[i];

        access_key(access, need, access_text(access, "aws:PrincipalTag/%s", tag->key),
                   text_or(tag->value, ""));
    }
}

/* `role` is NULL for an anonymous client. */
static bool allows(const struct mount *mount, const Fs__FileSystem *file_system,
                   const struct principal *role, const struct policy_set *set, const char *action)
{
    const char *point = efs_access_point(mount->volume);
    scope(text_free) char *arn = efs_arn(mount->settings, file_system->id);
    scope(text_free) char *point_arn = point ? efs_arn(mount->settings, point) : NULL;
    struct access access = {.txn = mount->txn, .settings = mount->settings};
    struct access_need *need;
    struct policy_request question = {.unknown_keys = efs_unknown_keys};
    struct policy_decision decision;

    access_put_time(&access, mount->now_ms);
    need = access_action(&access, action, arn);
    access_key(&access, need, "aws:SecureTransport",
               efs_wants_encryption(mount->volume) ? "true" : "false");
    access_key(&access, need, "aws:PrincipalIsAWSService", "false");
    access_key(&access, need, "aws:ViaAWSService", "false");
    access_key(&access, need, "aws:RequestedRegion", mount->settings->region);
    access_key(&access, need, "aws:ResourceAccount", mount->settings->account);
    access_key(&access, need, "elasticfilesystem:AccessedViaMountTarget", "true");
    access_key(&access, need, "elasticfilesystem:AccessPointArn", point_arn);
    ACCESS_TAGS(&access, need, file_system);
    if (role) {
        question.principal = (struct policy_principal){.arn = role->arn, .role = role->arn};
        put_role_keys(&access, need, role);
    }
    access_decide(need, set, &question, &decision);
    access_fini(&access);
    return decision.verdict == POLICY_ALLOWED;
}

static int evaluate(const struct mount *mount, const Fs__FileSystem *file_system,
                    const struct principal *role)
{
    static const char open_to_all[] =
        "{\"Statement\":{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Action\":\"*\"}}";
    const char *document = text_or(file_system->policy, open_to_all);
    scope(text_free) char *error = NULL;
    scope(policy_free) struct policy *policy = NULL;
    struct policy_named resource = {.name = file_system->id};
    struct policy_set set = {.resource = &resource};

    if (policy_parse_attached(text_bytes(document), &policy, &error) != 0)
        return refuse(mount, "its policy cannot be parsed: %s", error);
    resource.policy = policy;
    if (role) {
        set.identity = role->policies;
        set.identity_count = role->policy_count;
        set.boundary = role->boundary.policy ? &role->boundary : NULL;
    }
    if (!allows(mount, file_system, role, &set, "elasticfilesystem:ClientMount"))
        return refuse(mount, "%s is not authorized to perform elasticfilesystem:ClientMount",
                      role ? role->arn : "a client without iam");
    mount->grant->read_only =
        !allows(mount, file_system, role, &set, "elasticfilesystem:ClientWrite");
    mount->grant->squashes_root =
        !allows(mount, file_system, role, &set, "elasticfilesystem:ClientRootAccess");
    return 0;
}

static int check_policies(const struct mount *mount, const Fs__FileSystem *file_system)
{
    scope(principal_free) struct principal *role = NULL;
    scope(text_free) char *untrusted = NULL;
    int r = efs_wants_iam(mount->volume)
                ? service_role_find(mount->txn, mount->settings, mount->role, &role)
                : 0;

    if (role)
        r = service_role_check(mount->txn, mount->settings, 0, role,
                               (struct role_use){.service = TASKS_PRINCIPAL}, &untrusted);
    if (r < 0)
        return err_up(r);
    if (untrusted)
        return refuse(mount, "%s", untrusted);
    if (r > 0 || (role && is_former_role(role->record)))
        return refuse(mount, "iam needs a task role that exists");
    if (role && role->unparsed)
        return refuse(mount, "%s has a policy that cannot be parsed", role->arn);
    return evaluate(mount, file_system, role);
}

/* ---- the root directory */

static void set_owner(Fs__Grant *grant, const Efs__CreationInfo *creation)
{
    grant->owner = (void *)message_new(&efs__posix_user__descriptor);
    SET(grant->owner, uid, creation->owner_uid);
    SET(grant->owner, gid, creation->owner_gid);
    for (const char *digit = text_or(creation->permissions, ""); *digit; digit++)
        grant->mode = grant->mode * 8 + (uint32_t)(*digit - '0');
}

static int set_root(const struct mount *mount)
{
    const char *id = efs_access_point(mount->volume);
    scope(access_point_record_free) Fs__AccessPoint *point = NULL;
    int r;

    if (!id) {
        mount->grant->root = mem_string(text_or(mount->volume->root_directory, "/"));
        return 0;
    }
    r = table_get(mount->txn, &access_point_table, key_text(id), &point);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !same(point->file_system_id, mount->volume->file_system_id))
        return refuse(mount, "it has no access point %s", id);
    mount->grant->root = steal(point->root->path);
    mount->grant->user = steal(point->user);
    if (point->root->creation_info)
        set_owner(mount->grant, point->root->creation_info);
    return 0;
}

static int decide(const struct mount *mount)
{
    scope(file_system_record_free) Fs__FileSystem *file_system = NULL;
    int r = table_get(mount->txn, &file_system_table, key_text(mount->volume->file_system_id),
                      &file_system);

    if (r != 0)
        return r < 0 ? err_up(r) : refuse(mount, "the file system does not exist");
    mount->grant->encrypted = file_system->encrypted;
    r = check_mount_target(mount);
    if (r == 0)
        r = check_policies(mount, file_system);
    return render_up(r != 0 ? r : set_root(mount));
}

int efs_grants_add(struct txn *txn, const State__Settings *settings,
                   const Ecs__RegisterTaskDefinitionRequest *definition, uint64_t worker_seq,
                   uint64_t now_ms, Worker__Assignment *assignment)
{
    struct mount mount = {.txn = txn,
                          .settings = settings,
                          .attachment = assignment->attachment,
                          .worker_seq = worker_seq,
                          .now_ms = now_ms};
    int r = 0;

    for (size_t i = 0; definition && i < definition->n_volumes && r >= 0; i++) {
        mount.volume = definition->volumes[i]->efs_volume_configuration;
        if (!mount.volume || !efs_id_is_pooled(mount.volume->file_system_id))
            continue;
        mount.role = task_role_requested(assignment->overrides, definition);
        mount.grant = (void *)message_new(&fs__grant__descriptor);
        mount.grant->volume = mem_string(text_or(definition->volumes[i]->name, ""));
        ADD(assignment, file_systems, mount.grant);
        r = decide(&mount);
    }
    return r < 0 ? err_up(r) : 0;
}
