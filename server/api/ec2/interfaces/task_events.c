/* Service events about subnets and security groups (task_attachment.h). */
#include <errno.h>
#include <string.h>

#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ec2/lookup.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/service.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/model/task/attributes.h"
#include "server/model/task/task_network.h"

/* ---- when a deployment starts */

static int report_foreign_group(struct apply *a, struct loaded *service,
                                const struct vpc_choice *choice)
{
    if (!choice->foreign_group)
        return 0;
    return err_up(service_add_event(
        a, service, "",
        apply_text(a,
                   "(service %s) the security group %s is not of this cluster, so the default "
                   "group of %s stands for it. Make a group with the rules that you mean, and "
                   "name that.",
                   service->service->name, choice->foreign_group, choice->vpc_id)));
}

static int report_private_subnet(struct apply *a, struct loaded *service,
                                 const struct vpc_choice *choice)
{
    size_t i = 0;

    while (i < choice->subnet_count && !choice->subnets[i].is_private)
        i++;
    if (i == choice->subnet_count)
        return 0;
    return err_up(service_add_event(
        a, service, "",
        apply_text(a,
                   "(service %s) tasks in %s are not reached at their public addresses: the subnet "
                   "has no route to an internet gateway. Add one, or name a public subnet.",
                   service->service->name, choice->subnets[i].name)));
}

static int report_other_vpc(struct apply *a, struct loaded *service, const char *group_arn,
                            const struct vpc_choice *choice)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = table_target_group_by_arn(a->txn, group_arn, &group);

    if (r != 0 || strcmp(target_group_vpc(group), choice->vpc_id) == 0)
        return r < 0 ? err_up(r) : 0;
    return err_up(service_add_event(
        a, service, "",
        apply_text(a,
                   "(service %s) the load balancer does not reach the tasks: they are in %s, and "
                   "the target group %s is in %s. Name subnets of that VPC.",
                   service->service->name, choice->vpc_id, group->spec->name,
                   target_group_vpc(group))));
}

static int report_private_balancer(struct apply *a, struct loaded *service, const char *group_arn)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(vpc_choice_fini) struct vpc_choice choice = {0};
    int r = apply_is_before(a, LEVEL_REPORTS_BALANCER)
                ? 0
                : table_target_group_by_arn(a->txn, group_arn, &group);

    if (group)
        r = table_get(a->txn, &load_balancer_table, key_number(group->load_balancer_seq),
                      &balancer);
    if (!balancer || text_equals(balancer->spec->scheme, "internal"))
        return r < 0 ? err_up(r) : 0;
    r = vpc_choice_read(a->txn, balancer_vpc_names(balancer), &choice);
    for (size_t i = 0; i < choice.subnet_count && r == 0; i++)
        if (choice.subnets[i].is_private)
            return err_up(service_add_event(
                a, service, "",
                apply_text(
                    a,
                    "(service %s) the load balancer %s is internet-facing, but %s has no route to "
                    "an internet gateway. Clients reach it here, but would not in AWS.",
                    service->service->name, balancer->spec->name, choice.subnets[i].name)));
    return err_up(r);
}

int attachment_report_revision(struct apply *a, struct loaded *service, uint64_t deployment_seq)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    scope(attaching_fini) struct attaching attaching = {0};
    int r = table_service_revision(a->txn, service->seq, deployment_seq, &revision);

    if (r == 0)
        r = attaching_init(a, revision_network(revision), &attaching);
    if (r != 0 || !attaching.applies)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = report_foreign_group(a, service, &attaching.choice);
    if (r == 0 && attaching.wants_public_address)
        r = report_private_subnet(a, service, &attaching.choice);
    for (size_t i = 0; i < load_balancers_of_revision(revision).count && r == 0; i++) {
        r = report_other_vpc(a, service, load_balancers_group(revision, i), &attaching.choice);
        if (r == 0)
            r = report_private_balancer(a, service, load_balancers_group(revision, i));
    }
    return err_up(r);
}

/* ---- when a task gets its address */

/* Name what should restrict the task's traffic. *out is NULL if nothing would. */
static int find_traffic_filter(struct apply *a, const Network__Attachment *attachment,
                               const char **out)
{
    const State__Settings *settings;
    struct vpc_openness groups = {0};
    bool acl_is_open = false;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = vpc_groups_are_open(a->txn, settings, attachment, &groups);
    if (r == 0)
        r = vpc_acl_is_open(a->txn, attachment, &acl_is_open);
    if (!groups.inbound || !groups.outbound)
        *out = "security groups";
    else
        *out = acl_is_open ? NULL : "network ACLs";
    return err_up(r);
}

/* A plain process has a loopback address of its machine instead. */
static bool is_container_address(const char *address)
{
    uint32_t parsed;

    return ipv4_parse(address, &parsed) && vpc_has_address(parsed);
}

/* Return why the task's traffic is not filtered and how to fix that, or NULL if the worker filters
 * it. */
static const char *unfiltered_reason(struct apply *a, const State__Worker *worker,
                                     const State__NetworkInterface *interface)
{
    if (!is_container_address(interface->address))
        return "it is a plain process. Run it from an image, on a worker that runs containers.";
    if (attribute_find(worker, SECURITY_GROUPS_ATTRIBUTE))
        return NULL;
    return apply_text(a,
                      "the worker %s cannot filter. Upgrade it, or ask `cais worker --check` there "
                      "what it lacks.",
                      worker->name);
}

static int report_unfiltered(struct apply *a, const State__Task *task, struct loaded *deployment,
                             const char *filter_name, const char *reason)
{
    struct loaded *service;
    int r = load_service(a, task->service_seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    deployment->deployment->unfiltered_told = true;
    deployment->counted = true;
    return err_up(service_add_event(
        a, service, "",
        apply_text(a, "(service %s) %s do not filter the traffic of (task %s): %s",
                   service->service->name, filter_name, task->id, reason)));
}

int attachment_report_unfiltered(struct apply *a, const State__Task *task,
                                 const State__NetworkInterface *interface)
{
    const State__Worker *worker;
    struct loaded *deployment;
    const char *filter_name, *reason;
    int r;

    if (!task->attachment || task->service_seq == 0)
        return 0;
    r = load_deployment(a, task->service_seq, task->deployment_seq, &deployment);
    if (r == 0 && deployment->deployment->unfiltered_told)
        return 0;
    if (r == 0)
        r = read_worker(a, task->worker_seq, &worker);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    reason = unfiltered_reason(a, worker, interface);
    if (!reason)
        return 0;
    r = find_traffic_filter(a, task->attachment, &filter_name);
    return err_up(
        r < 0 || !filter_name ? r : report_unfiltered(a, task, deployment, filter_name, reason));
}

/* ---- when a task does not respond to its load balancer */

static void append_ids(struct buffer *out, char *const *ids, size_t count)
{
    for (size_t i = 0; i < count; i++)
        buffer_append_format(out, "%s%s", i > 0 ? ", " : "", ids[i]);
}

static int append_required_rule(struct txn *txn, const Network__Attachment *attachment,
                                const State__TargetGroup *group, uint32_t port, struct buffer *out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(vpc_choice_fini) struct vpc_choice network = {0};
    const char *checked = group->spec->health_check_port;
    int r = table_get(txn, &load_balancer_table, key_number(group->load_balancer_seq), &balancer);

    if (r == 0)
        r = vpc_choice_read(txn, balancer_vpc_names(balancer), &network);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    buffer_append_text(out, ". The task's security groups (");
    append_ids(out, attachment->group_ids, attachment->n_group_ids);
    buffer_append_text(out, ") have to admit one of the load balancer's (");
    append_ids(out, network.group_ids, network.group_count);
    buffer_append_format(out, ") at port %u", port);
    if (checked && strcmp(checked, "traffic-port") != 0)
        buffer_append_format(out, ", and at port %s for health checks", checked);
    buffer_append_text(out, ".");
    return 0;
}

int attachment_explain_unhealthy(struct apply *a, const State__Task *task,
                                 const State__TaskTarget *target, const State__TargetGroup *group,
                                 struct buffer *event)
{
    const State__Settings *settings;
    struct vpc_openness groups;
    int r;

    if (!task->attachment || group->load_balancer_seq == 0 ||
        !is_container_address(target->address) ||
        strcmp(target->health->reason, "Target.Timeout") != 0)
        return 0;
    r = apply_settings(a, &settings);
    if (r == 0)
        r = vpc_groups_are_open(a->txn, settings, task->attachment, &groups);
    if (r != 0 || groups.inbound)
        return err_up(r);
    return err_up(append_required_rule(a->txn, task->attachment, group, target->port, event));
}
