#include "server/worker/network/routes/redirects.h"

#include <netinet/in.h>
#include <sys/param.h>

#include "proto/limits/ports.h"
#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/shared_listeners.h"

enum rank { RANK_NONE, RANK_SILENT, RANK_ANSWERING, RANK_OWN };

/* A node, as this worker reaches it. */
struct candidate {
    const struct machine_addresses *machine;
    const Network__Host *host;
    enum rank rank;
    bool is_behind_overlay;
};

struct choice {
    struct redirect redirect;
    enum rank rank;
    bool is_needed; /* The overlay does not lead to the address, though it leads to its node. */
};

struct choices {
    struct choice *list;
    size_t count;
};

static struct candidate candidate_of(const Network__Node *node, const Network__Peer *own,
                                     const struct subnet_set *answering,
                                     const struct route_plan *plan)
{
    const struct peer_route *route = route_plan_find(plan, node->worker_seq);

    if (node->worker_seq == own->seq)
        return (struct candidate){&plan->machine, own->host, .rank = RANK_OWN};
    if (!route || (route->kind != PEER_ROUTE_OVERLAY && route->kind != PEER_ROUTE_DIRECT))
        return (struct candidate){0};
    return (struct candidate){&route->machine, route->peer->host,
                              subnet_set_has(answering, route->peer->host->subnet) ? RANK_ANSWERING
                                                                                   : RANK_SILENT,
                              route->kind == PEER_ROUTE_OVERLAY};
}

static struct choice *choice_for(struct choices *choices, struct redirect wanted)
{
    for (struct choice *each = choices->list; each < choices->list + choices->count; each++)
        if (each->redirect.shared == wanted.shared && each->redirect.is_udp == wanted.is_udp &&
            each->redirect.ports.first == wanted.ports.first &&
            each->redirect.ports.last == wanted.ports.last)
            return each;
    choices->list = mem_grow(choices->list, choices->count, sizeof *choices->list);
    choices->list[choices->count] = (struct choice){.redirect = wanted};
    return &choices->list[choices->count++];
}

static void offer(struct choices *choices, const struct candidate *candidate,
                  struct redirect redirect)
{
    struct choice *choice = choice_for(choices, redirect);

    choice->is_needed |=
        candidate->is_behind_overlay && !machine_has_address(candidate->machine, redirect.shared);
    if (candidate->rank > choice->rank && machine_has_address(candidate->machine, redirect.node)) {
        choice->redirect = redirect;
        choice->rank = candidate->rank;
    }
}

static void offer_listener(struct choices *choices, const struct candidate *candidate,
                           uint32_t shared, const Network__Listener *own)
{
    const uint16_t port = (uint16_t)listener_known_port(own);
    struct redirect redirect = {shared, .ports = {port, port}, .is_udp = own->udp};

    if (!ipv4_parse(own->address, &redirect.node))
        return;
    if (redirect.node == INADDR_ANY)
        redirect.node = candidate->machine->list[0];
    offer(choices, candidate, redirect);
}

/* A `host` task has no dynamic ports. */
static void offer_task_ports(struct choices *choices, const struct candidate *candidate,
                             uint32_t shared)
{
    for (size_t i = 0; i < candidate->host->n_ports; i++) {
        const Network__PortRange *range = candidate->host->ports[i];
        struct redirect redirect = {
            shared, candidate->machine->list[0],
            .ports = {(uint16_t)range->first, (uint16_t)MIN(range->last, PORT_DYNAMIC_FIRST - 1)}};

        if (range->first == 0 || range->first > redirect.ports.last)
            continue;
        offer(choices, candidate, redirect);
        redirect.is_udp = true;
        offer(choices, candidate, redirect);
    }
}

static void take_needed(struct choices *choices, struct route_plan *plan)
{
    for (size_t i = 0; i < choices->count; i++) {
        if (!choices->list[i].is_needed || choices->list[i].rank == RANK_NONE)
            continue;
        plan->redirects = mem_grow(plan->redirects, plan->redirect_count, sizeof *plan->redirects);
        plan->redirects[plan->redirect_count++] = choices->list[i].redirect;
    }
    free(choices->list);
}

void redirects_plan(const Network__Layout *layout, const Network__Peer *own,
                    const struct subnet_set *answering, struct route_plan *plan)
{
    struct choices listeners = {0}, task_ports = {0};

    for (size_t i = 0; i < layout->n_nodes; i++) {
        const Network__Node *node = layout->nodes[i];
        const struct candidate candidate = candidate_of(node, own, answering, plan);

        for (size_t j = 0;
             candidate.machine && candidate.machine->count > 0 && j < node->n_listeners; j++) {
            const Network__Listener *behind = node_own_listener(node, node->listeners[j]);
            uint32_t shared;

            if (!behind || !ipv4_parse(node->listeners[j]->address, &shared))
                continue;
            offer_listener(&listeners, &candidate, shared, behind);
            offer_task_ports(&task_ports, &candidate, shared);
        }
    }
    take_needed(&listeners, plan); /* The first redirect that matches applies. */
    take_needed(&task_ports, plan);
}
