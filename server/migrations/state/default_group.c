#include "server/migrations/state/default_group.h"

#include <errno.h>
#include <netinet/in.h>

#include "proto/limits/ports.h"
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/lookup.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/balancer/own_group.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/tables_write.h"
#include "server/base/text.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/network/cidr.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/attributes.h"
#include "server/model/task/task_network.h"
#include "server/services/efs/api/grants.h"
#include "server/services/efs/api/tables.h"

enum {
    TASKS_MAX = 20000, /* With more tasks or port ranges, all ports are kept open. */
    RANGES_MAX = 50,
};

/* ---- listeners */

enum exposure {
    EXPOSURE_UNCHANGED,
    EXPOSURE_INTENDED, /* A new load balancer without groups would be as open. */
    EXPOSURE_UNINTENDED,
};

static int exposure_of(struct txn *txn, const State__Settings *settings,
                       const State__LoadBalancer *balancer, enum exposure *out)
{
    scope(vpc_choice_fini) struct vpc_choice choice = {0};
    bool is_restricted = false;
    int r = vpc_choice_read(txn, balancer_vpc_names(balancer), &choice);

    if (r == 0 && !choice.has_custom_group)
        r = balancer_is_restricted(txn, settings, balancer, &is_restricted);
    if (!is_restricted)
        *out = EXPOSURE_UNCHANGED;
    else if (balancer_is_internal(balancer) || choice.foreign_group)
        *out = EXPOSURE_UNINTENDED;
    else
        *out = EXPOSURE_INTENDED;
    return err_up(r);
}

int keep_listeners_open(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &load_balancer_table);
    State__LoadBalancer *balancer;
    enum exposure exposure;

    while (scan_next(&scan, &balancer)) {
        scan.error = exposure_of(a->txn, a->settings, balancer, &exposure);
        if (scan.error == 0 && exposure != EXPOSURE_UNCHANGED)
            scan.error = balancer_join_own_group(a, balancer, exposure == EXPOSURE_UNINTENDED)
                             ?: table_put(a->txn, &load_balancer_table, balancer);
    }
    return err_up(scan.error);
}

int find_unfiltered_balancers(struct upgrade_search *search)
{
    const struct render *render = search->render;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &load_balancer_table);
    const State__LoadBalancer *balancer;
    enum exposure exposure;

    while (scan_next(&scan, &balancer)) {
        scan.error = exposure_of(render->txn, render->settings, balancer, &exposure);
        if (exposure != EXPOSURE_UNCHANGED)
            upgrade_report(search, mem_format("load balancer %s", balancer->spec->name));
    }
    return err_up(scan.error);
}

/* ---- workers that cannot filter */

/* A node without containers has no attribute for its filter. One that lacks root or nftables has no
 * subnet either. */
static bool serves_unfiltered(const State__Worker *worker, const Network__Peer *peer)
{
    const Ecs__Attribute *runtime = attribute_find(worker, "cais.runtime");

    if (runtime && text_equals(runtime->value, "runc"))
        return !attribute_find(worker, SECURITY_GROUPS_ATTRIBUTE);
    return node_addresses_of(worker) && !peer->host->subnet;
}

int find_unfiltered_workers(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &map_peer_table);
    const Network__Peer *peer;

    while (scan_next(&scan, &peer)) {
        scope(worker_record_free) State__Worker *worker = NULL;
        int r = table_worker(search->render->txn, peer->seq, &worker);

        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
        if (peer_is_remote(peer) && serves_unfiltered(worker, peer))
            upgrade_report(search, mem_format("worker %s", worker->name));
    }
    return err_up(scan.error);
}

/* ---- ports that are filtered at all addresses of a machine */

static bool has_bindings(const State__TaskStatus *status)
{
    for (size_t i = 0; i < status->n_containers; i++)
        if (status->containers[i]->n_bindings > 0)
            return true;
    return false;
}

static int check_host_task(void *search, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    struct worker_groups groups;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && (status->state == STATE__TASK_STATE__TASK_STOPPED || status->interface ||
                   !has_bindings(status)))
        return WALK_CONTINUE;
    if (r == 0)
        r = table_task(txn, seq, &task) ?: table_worker(txn, task->worker_seq, &worker)
            ?: table_task_definition(txn, task->family, task->revision, &definition);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    worker_groups_of(worker, &groups);
    if (groups.count > 0 && definition->spec->network_mode == ECS__NETWORK_MODE__VALUE__host)
        upgrade_report(search, mem_format("task of %s:%u on worker %s", task->family,
                                          task->revision, worker->name));
    return WALK_CONTINUE;
}

int find_ports_at_all_addresses(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &worker_table);
    const State__Worker *worker;

    while (scan_next(&scan, &worker))
        if (worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE && node_addresses_of(worker) &&
            node_addresses_contain(node_addresses_of(worker), "0.0.0.0"))
            upgrade_report(search, mem_format("worker %s", worker->name));
    return err_up(scan.error ?: table_all_tasks(search->render->txn, 0, check_host_task, search));
}

/* ---- what bridge and host tasks use */

/* The rules that the running tasks lack, in the inventory's arena. */
struct survey {
    struct inventory *inventory;
    size_t task_count;
    bool has_tasks; /* Of workers without groups. */
    bool is_partial;
    Network__Rule **ranges;
    size_t n_ranges;
    struct mount_rule **mounts;
    size_t n_mounts;
};

struct mount_rule {
    const char *file_system_id;
    const char *group_id; /* Of its mount target. */
    Network__Rule *rule;
};

static void add_range(struct survey *survey, const State__Binding *binding)
{
    const bool is_dynamic = binding->host_port >= PORT_DYNAMIC_FIRST;
    const int32_t first = is_dynamic ? PORT_DYNAMIC_FIRST : (int32_t)binding->host_port;
    const int32_t last =
        is_dynamic ? PORT_DYNAMIC_LAST : first + (uint16_t)(binding->count ?: 1) - 1;
    const int32_t protocol = binding->udp ? IPPROTO_UDP : IPPROTO_TCP;

    for (size_t i = 0; i < survey->n_ranges; i++)
        if (survey->ranges[i]->protocol == protocol && survey->ranges[i]->from_port == first &&
            survey->ranges[i]->to_port == last)
            return;
    survey->is_partial |= survey->n_ranges == RANGES_MAX;
    if (!survey->is_partial)
        APPEND(survey->inventory, survey, ranges,
               rule_new(survey->inventory, binding->udp ? "udp" : "tcp", &first, &last));
}

static void survey_ports(struct survey *survey, const State__Worker *worker,
                         const State__TaskStatus *status)
{
    struct worker_groups groups;

    worker_groups_of(worker, &groups);
    if (groups.count > 0 || !attribute_find(worker, SECURITY_GROUPS_ATTRIBUTE))
        return;
    survey->has_tasks = true;
    for (size_t i = 0; i < status->n_containers; i++)
        for (size_t j = 0; j < status->containers[i]->n_bindings; j++)
            add_range(survey, status->containers[i]->bindings[j]);
}

/* A rule cannot name a group of another VPC. */
static Network__Rule *rule_for_machine(struct inventory *inventory, const char *vpc_id,
                                       const State__Worker *worker)
{
    static const int32_t port = EFS_NFS_PORT;
    Network__Rule *rule = rule_new(inventory, "tcp", &port, &port);
    const Vpc__Resource *group;
    struct worker_groups groups;
    struct cidr block;
    char text[CIDR_TEXT_BYTES];

    worker_groups_of(worker, &groups);
    group = inventory_find(inventory, groups.count > 0 ? groups.ids[0] : DEFAULT_GROUP_ID);
    if (group && same(group->vpc_id, vpc_id))
        rule->group_id = group->id;
    else
        rule->cidr = inventory_text(
            inventory, "%s",
            cidr_of_address(worker->address, &block) ? cidr_print(&block, text) : ALL_IPV4);
    return rule;
}

static void add_mount(struct survey *survey, const struct mount_rule *mount)
{
    const ProtobufCAllocator memory = arena_allocator(&survey->inventory->arena);
    struct mount_rule *copy;

    for (size_t i = 0; i < survey->n_mounts; i++)
        if (same(survey->mounts[i]->group_id, mount->group_id) &&
            message_equals(&survey->mounts[i]->rule->base, &mount->rule->base))
            return;
    copy = memory.alloc(memory.allocator_data, sizeof *copy);
    *copy = *mount;
    APPEND(survey->inventory, survey, mounts, copy);
}

static int survey_mount(struct survey *survey, struct txn *txn, const State__Worker *worker,
                        const char *id)
{
    struct inventory *inventory = survey->inventory;
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &mount_target_table, efs_children(EFS_MOUNT_TARGET, id));
    const Vpc__Resource *group = NULL;
    const Fs__MountTarget *target;

    while (scan_next(&scan, &target)) {
        if (efs_target_admits(inventory, target, worker))
            return 0;
        if (!group && target->n_group_ids > 0)
            group = inventory_find(inventory, target->group_ids[0]);
    }
    if (group)
        add_mount(survey, &(struct mount_rule){inventory_text(inventory, "%s", id), group->id,
                                               rule_for_machine(inventory, group->vpc_id, worker)});
    return err_up(scan.error);
}

static int survey_mounts(struct survey *survey, struct txn *txn, const State__Worker *worker,
                         const Ecs__RegisterTaskDefinitionRequest *spec)
{
    int r = 0;

    for (size_t i = 0; i < spec->n_volumes && r >= 0; i++) {
        const Ecs__EFSVolumeConfiguration *volume = spec->volumes[i]->efs_volume_configuration;
        scope(file_system_record_free) Fs__FileSystem *file_system = NULL;

        if (volume && efs_id_is_pooled(volume->file_system_id))
            r = table_get(txn, &file_system_table, key_text(volume->file_system_id), &file_system);
        if (file_system)
            r = survey_mount(survey, txn, worker, file_system->id);
    }
    return r < 0 ? err_up(r) : 0;
}

static int survey_task(void *context, struct txn *txn, uint64_t seq)
{
    struct survey *survey = context;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r;

    if (survey->task_count++ == TASKS_MAX) {
        survey->is_partial = survey->has_tasks = true;
        return WALK_STOP;
    }
    r = table_task_status(txn, seq, &status);
    if (r == 0 && (status->state == STATE__TASK_STATE__TASK_STOPPED || status->interface))
        return WALK_CONTINUE;
    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r == 0)
        r = table_task_definition(txn, task->family, task->revision, &definition);
    if (r == 0)
        r = table_worker(txn, task->worker_seq, &worker);
    if (r != 0 || task_has_address(definition->spec))
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    survey_ports(survey, worker, status);
    return err_up(survey_mounts(survey, txn, worker, definition->spec));
}

static int default_openness(struct txn *txn, const State__Settings *settings,
                            struct vpc_openness *out)
{
    Network__Attachment attachment = NETWORK__ATTACHMENT__INIT;

    attachment.group_ids = (char *[]){UNCONST(DEFAULT_GROUP_ID)};
    attachment.n_group_ids = 1;
    return err_up(vpc_groups_are_open(txn, settings, &attachment, out));
}

/* A default group that admits everyone closes no port. */
static int survey_tasks(struct txn *txn, struct survey *survey, struct vpc_openness *out_default)
{
    int r = default_openness(txn, survey->inventory->settings, out_default);

    if (r == 0)
        r = table_all_tasks(txn, 0, survey_task, survey);
    if (r < 0)
        return err_up(r);
    if (out_default->inbound || survey->is_partial)
        survey->n_ranges = 0;
    if (!out_default->inbound && survey->is_partial)
        APPEND(survey->inventory, survey, ranges, rule_for_all(survey->inventory, ""));
    return 0;
}

/* ---- keeping it */

static void keep(struct ec2_change *c, const Vpc__Resource *group, bool egress, Network__Rule *rule)
{
    inventory_unpack_group(c->inventory, group->id);
    group_add_rule(c->inventory, &c->ids, group, egress, rule)->description = UNCONST(KEPT_RULE);
}

/* Rules in the default group would also open its awsvpc tasks and load balancers. */
static void keep_ports(struct ec2_change *c, const struct survey *survey, bool keeps_egress)
{
    const Vpc__Resource *group =
        group_add(c->inventory, UNCONST(KEPT_PORTS_GROUP_ID), inventory_find(c->inventory, VPC_ID),
                  "cais:kept-ports", "Applies to the workers that have no security groups");

    for (size_t i = 0; i < survey->n_ranges; i++) {
        Network__Rule *ipv6 =
            inventory_copy_as(c->inventory, &network__rule__descriptor, &survey->ranges[i]->base);

        survey->ranges[i]->cidr = UNCONST(ALL_IPV4);
        ipv6->cidr = UNCONST(ALL_IPV6);
        keep(c, group, false, survey->ranges[i]);
        keep(c, group, false, ipv6);
    }
    if (keeps_egress)
        keep(c, group, true, rule_for_all(c->inventory, ALL_IPV4));
}

/* The layout changes with the level, even if no rule does. */
int keep_ports_and_mounts_open(struct apply *a)
{
    scope(inventory_fini) struct inventory inventory = {0};
    struct ec2_change c = {
        .a = a, .inventory = &inventory, .ids = {VPC_USER_PREFIX, 0}, .ignores_quotas = true};
    struct survey survey = {.inventory = &inventory};
    struct vpc_openness open = {0};
    bool keeps_egress;
    int r = change_begin(&c);

    if (r == 0)
        r = survey_tasks(a->txn, &survey, &open);
    if (r < 0)
        return err_up(r);
    keeps_egress = survey.has_tasks && !open.outbound;
    if (survey.n_ranges > 0 || keeps_egress)
        keep_ports(&c, &survey, keeps_egress);
    for (size_t i = 0; i < survey.n_mounts; i++)
        keep(&c, inventory_find(&inventory, survey.mounts[i]->group_id), false,
             survey.mounts[i]->rule);
    if (survey.n_ranges + survey.n_mounts > 0 || keeps_egress)
        r = change_end(&c);
    return err_up(r ?: map_append_layout_change(a));
}

/* ---- naming it */

static int survey_for_doctor(const struct render *render, struct survey *survey)
{
    struct vpc_openness open;
    int r = inventory_read(survey->inventory, render->txn, render->settings);

    return err_up(r < 0 ? r : survey_tasks(render->txn, survey, &open));
}

int find_unfiltered_ports(struct upgrade_search *search)
{
    scope(inventory_fini) struct inventory inventory = {0};
    struct survey survey = {.inventory = &inventory};
    int r = survey_for_doctor(search->render, &survey);

    for (size_t i = 0; i < survey.n_ranges; i++) {
        const Network__Rule *range = survey.ranges[i];
        const char *protocol = protocol_name(&inventory, range->protocol);

        if (range->protocol == PROTOCOL_ALL)
            upgrade_report(search, mem_string("every host port"));
        else if (range->from_port == range->to_port)
            upgrade_report(search, mem_format("host port %d/%s", range->from_port, protocol));
        else
            upgrade_report(search, mem_format("host port range %d-%d/%s", range->from_port,
                                              range->to_port, protocol));
    }
    return err_up(r);
}

int find_unfiltered_mounts(struct upgrade_search *search)
{
    scope(inventory_fini) struct inventory inventory = {0};
    struct survey survey = {.inventory = &inventory};
    int r = survey_for_doctor(search->render, &survey);

    for (size_t i = 0; i < survey.n_mounts; i++)
        upgrade_report(search, mem_format("file system %s", survey.mounts[i]->file_system_id));
    return err_up(r);
}
