#include "server/worker/balancer/udp/plan.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/rng.h"

/* ---- lookups */

static int compare_groups(const void *a, const void *b)
{
    const Balancer__UdpGroup *const *one = a, *const *other = b;

    return ((*one)->seq > (*other)->seq) - ((*one)->seq < (*other)->seq);
}

static int compare_targets(const void *a, const void *b)
{
    const Balancer__UdpTarget *const *one = a, *const *other = b;

    return ((*one)->number > (*other)->number) - ((*one)->number < (*other)->number);
}

void udp_plan_sort(Balancer__UdpPlan *plan)
{
    if (plan->n_groups > 0)
        qsort(plan->groups, plan->n_groups, sizeof(Balancer__UdpGroup *), compare_groups);
    for (size_t i = 0; i < plan->n_groups; i++) {
        Balancer__UdpGroup *group = plan->groups[i];

        if (group->n_targets > 0)
            qsort(group->targets, group->n_targets, sizeof(Balancer__UdpTarget *), compare_targets);
    }
}

const Balancer__UdpGroup *udp_plan_group(const Balancer__UdpPlan *plan, uint64_t seq)
{
    const Balancer__UdpGroup wanted = {.seq = seq}, *key = &wanted, *const * found;

    if (plan->n_groups == 0)
        return NULL;
    found =
        bsearch(&key, plan->groups, plan->n_groups, sizeof(Balancer__UdpGroup *), compare_groups);
    return found ? *found : NULL;
}

const Balancer__UdpTarget *udp_plan_target(const Balancer__UdpGroup *group, uint64_t number)
{
    const Balancer__UdpTarget wanted = {.number = number}, *key = &wanted, *const * found;

    if (!group || group->n_targets == 0)
        return NULL;
    found = bsearch(&key, group->targets, group->n_targets, sizeof(Balancer__UdpTarget *),
                    compare_targets);
    return found ? *found : NULL;
}

/* ---- choosing a target */

static uint64_t hash(uint64_t value)
{
    struct rng rng;

    rng_seed(&rng, value);
    return rng_next(&rng);
}

static const Balancer__UdpGroup *choose_group(const Balancer__UdpPlan *plan,
                                              const Balancer__UdpPort *port, uint64_t client_hash)
{
    uint64_t total = 0, point;
    size_t i = 0;

    for (size_t j = 0; j < port->n_shares; j++)
        total += port->shares[j]->weight;
    if (total == 0)
        return NULL;
    for (point = client_hash % total; point >= port->shares[i]->weight; i++)
        point -= port->shares[i]->weight;
    return udp_plan_group(plan, port->shares[i]->group_seq);
}

/* Rendezvous hashing: the open target with the highest score for this client. */
static const Balancer__UdpTarget *choose_target(const Balancer__UdpGroup *group,
                                                uint64_t client_hash)
{
    const Balancer__UdpTarget *best = NULL;
    uint64_t best_score = 0;

    for (size_t i = 0; i < group->n_targets; i++) {
        uint64_t score = hash(client_hash ^ group->targets[i]->number);

        if (group->targets[i]->is_open && score >= best_score) {
            best = group->targets[i];
            best_score = score;
        }
    }
    return best;
}

struct udp_plan_choice udp_plan_choose(const Balancer__UdpPlan *plan, const Balancer__UdpPort *port,
                                       uint32_t client_address, uint16_t client_port)
{
    uint64_t flow_hash = hash((uint64_t)client_port << 32 | client_address);
    struct udp_plan_choice choice = {.group = choose_group(plan, port, flow_hash)};

    if (choice.group)
        choice.target =
            choose_target(choice.group, choice.group->is_sticky ? hash(client_address) : flow_hash);
    return choice;
}

/* ---- targets that have flows, sorted by group and number */

/* Return whether the target is in the set. *out_index is its position, or where it would be
 * inserted. */
static bool find_busy(const Balancer__UdpStatus *status, uint64_t group_seq, uint64_t number,
                      size_t *out_index)
{
    size_t low = 0, high = status->n_busy;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const Balancer__UdpBusyTarget *busy = status->busy[middle];

        if (busy->group_seq != group_seq ? busy->group_seq < group_seq : busy->number < number)
            low = middle + 1;
        else
            high = middle;
    }
    *out_index = low;
    return low < status->n_busy && status->busy[low]->group_seq == group_seq &&
           status->busy[low]->number == number;
}

void udp_status_add_busy(Balancer__UdpStatus *status, uint64_t group_seq, uint64_t number)
{
    Balancer__UdpBusyTarget *busy;
    size_t at;

    if (find_busy(status, group_seq, number, &at))
        return;
    busy = mem_new(Balancer__UdpBusyTarget);
    balancer__udp_busy_target__init(busy);
    busy->group_seq = group_seq;
    busy->number = number;
    status->busy = mem_resize(status->busy, status->n_busy + 1, sizeof *status->busy);
    memmove(status->busy + at + 1, status->busy + at,
            (status->n_busy++ - at) * sizeof *status->busy);
    status->busy[at] = busy;
}

bool udp_status_is_busy(const Balancer__UdpStatus *status, uint64_t group_seq, uint64_t number)
{
    size_t at;

    return find_busy(status, group_seq, number, &at);
}
