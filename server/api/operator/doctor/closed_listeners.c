#include "server/api/operator/doctor/closed_listeners.h"

#include <netinet/in.h>

#include "proto/codec/message.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/map/map.h"
#include "server/api/elbv2/balancer/own_group.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/text.h"
#include "server/model/network/map_merge.h"
#include "server/model/task/task_network.h"

enum admitted { ADMITS_NOBODY, ADMITS_GROUPS, ADMITS_ADDRESSES };

struct search {
    const struct render *render;
    Network__Layout *layout; /* Read when the first load balancer needs it. */
    Operator__Inspection *inspection;
};

static bool rule_has_port(const Network__Rule *rule, int32_t protocol, int32_t port)
{
    return rule->protocol == PROTOCOL_ALL ||
           (rule->protocol == protocol &&
            (rule->from_port == PORT_ANY || (rule->from_port <= port && port <= rule->to_port)));
}

static enum admitted admitted_by(const Network__Layout *layout, const struct vpc_choice *choice,
                                 int32_t protocol, int32_t port)
{
    enum admitted admitted = ADMITS_NOBODY;

    for (size_t i = 0; i < choice->group_count; i++) {
        const Network__Group *group = layout_group(layout, choice->group_ids[i]);

        for (size_t j = 0; group && j < group->n_ingress && admitted != ADMITS_ADDRESSES; j++)
            if (rule_has_port(group->ingress[j], protocol, port))
                admitted = *group->ingress[j]->cidr ? ADMITS_ADDRESSES : ADMITS_GROUPS;
    }
    return admitted;
}

/* A rule in the default group would also open the port of every other member. */
static const char *group_to_open(const struct vpc_choice *choice)
{
    for (size_t i = 0; i < choice->group_count; i++)
        if (!text_equals(choice->group_ids[i], DEFAULT_GROUP_ID))
            return choice->group_ids[i];
    return DEFAULT_GROUP_ID;
}

static void inspect_port(const struct search *search, const State__LoadBalancer *balancer,
                         const struct vpc_choice *choice, bool udp, int32_t port)
{
    const enum admitted admitted =
        admitted_by(search->layout, choice, udp ? IPPROTO_UDP : IPPROTO_TCP, port);
    const bool is_internal = balancer_is_internal(balancer);
    const char *protocol = udp ? "udp" : "tcp";

    if (admitted == ADMITS_ADDRESSES || (admitted == ADMITS_GROUPS && is_internal))
        return;
    scope(text_free) char *subject = mem_format("load balancer %s", balancer->spec->name);
    scope(text_free) char *fix = mem_format(
        "Add a rule for its clients. To admit everyone, run `aws ec2 "
        "authorize-security-group-ingress --group-id %s --protocol %s --port %d --cidr 0.0.0.0/0`.",
        group_to_open(choice), protocol, port);

    if (admitted == ADMITS_NOBODY)
        inspection_add(search->inspection,
                       &(struct finding_kind){SEVERITY_PROBLEM, "listener", fix}, subject,
                       "its security groups admit nobody to port %d/%s", port, protocol);
    else
        inspection_add(search->inspection, &(struct finding_kind){SEVERITY_RISK, "listener", fix},
                       subject,
                       "it is internet-facing, but its security groups admit nobody outside the "
                       "cluster to port %d/%s",
                       port, protocol);
}

static int inspect_balancer(struct search *search, const State__LoadBalancer *balancer)
{
    struct txn *txn = search->render->txn;
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer->seq);
    scope(vpc_choice_fini) struct vpc_choice choice = {0};
    const State__Listener *listener;
    bool is_guarded = false;
    int r = balancer_is_guarded(txn, search->render->settings, balancer, &is_guarded);

    if (r < 0 || !is_guarded)
        return err_up(r);
    scan.error = vpc_choice_read(txn, balancer_vpc_names(balancer), &choice);
    if (scan.error == 0 && !search->layout)
        scan.error = layout_read(txn, &search->layout);
    while (scan_next(&scan, &listener)) {
        const char *protocol = listener->spec->protocol;

        if (!text_equals(protocol, "UDP"))
            inspect_port(search, balancer, &choice, false, listener->spec->port);
        if (text_equals(protocol, "UDP") || text_equals(protocol, "TCP_UDP"))
            inspect_port(search, balancer, &choice, true, listener->spec->port);
    }
    return err_up(scan.error);
}

int inspect_closed_listeners(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &load_balancer_table);
    struct search search = {.render = render, .inspection = inspection};
    const State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer))
        scan.error = inspect_balancer(&search, balancer);
    message_free((ProtobufCMessage *)search.layout);
    return err_up(scan.error);
}
