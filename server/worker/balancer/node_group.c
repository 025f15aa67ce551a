#include "server/worker/balancer/node_group.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/haproxy/proxy_settings.h"
#include "server/worker/balancer/health/target_checks.h"

enum {
    HEALTHY = STATE__HEALTH_STATE__HEALTH_HEALTHY,
    UNHEALTHY = STATE__HEALTH_STATE__HEALTH_UNHEALTHY
};

/* ---- assigning targets to slots */

static void grow(struct node_group *group, size_t count)
{
    slots_grow(&group->slots, count);
    group->checks = mem_resize(group->checks, group->slots.count + 1, sizeof *group->checks);
    for (; group->checks_count < group->slots.count; group->checks_count++)
        group->checks[group->checks_count] = NULL;
}

/* Claim the slot in which HAProxy already has this target, where a previous agent put it. */
static struct slot *claim_existing_slot(struct node_group *group, const Balancer__Target *target)
{
    for (size_t i = 0; i < group->slots.count; i++) {
        struct slot *slot = &group->slots.items[i];

        if (!slot->target && slot->found.port == target->port &&
            strcmp(slot->found.address, target->address) == 0) {
            slot->target = target->number;
            slot->wanted = slot->found;
            return slot;
        }
    }
    return NULL;
}

static struct slot *slot_for(struct node_group *group, const Balancer__TargetGroup *wanted,
                             const Balancer__Target *target)
{
    struct slot *slot = claim_existing_slot(group, target);
    size_t needed = wanted->n_targets > group->slots.count ? wanted->n_targets : group->slots.count;

    if (!slot)
        slot = slots_assign(&group->slots, target->number, target->address, target->port);
    if (slot)
        return slot;
    grow(group, slots_for(needed));
    return slots_assign(&group->slots, target->number, target->address, target->port);
}

static struct target_checks *checks_for(const struct node_group_config *config,
                                        const Balancer__TargetGroup *wanted,
                                        const Balancer__Target *target, const struct slot *slot)
{
    const struct target_checks_config checks = {
        .group = wanted,
        .address = target->address,
        .port = target->port,
        .dir = config->dir,
        .source = config->source,
        .health = slot->found.is_open ? STATE__HEALTH_STATE__HEALTH_HEALTHY : target->health,
        .changed = config->changed,
        .context = config->context,
    };

    return target_checks_new(config->loop, &checks);
}

/* Find the slots of existing targets. Slots are mostly in target order, so each search starts after
 * the previous match. */
static void find_slots(struct node_group *group, const Balancer__TargetGroup *wanted)
{
    size_t at = 0;

    group->slot_indexes =
        mem_resize(group->slot_indexes, wanted->n_targets + 1, sizeof *group->slot_indexes);
    for (size_t i = 0; i < wanted->n_targets; i++) {
        group->slot_indexes[i] = slots_find(&group->slots, wanted->targets[i]->number, at);
        if (group->slot_indexes[i] != NO_SLOT)
            at = group->slot_indexes[i] + 1;
    }
}

static void release_removed_targets(struct node_group *group, const Balancer__TargetGroup *wanted)
{
    bool *stays = mem_new_array(bool, group->slots.count + 1);

    for (size_t i = 0; i < wanted->n_targets; i++)
        if (group->slot_indexes[i] != NO_SLOT)
            stays[group->slot_indexes[i]] = true;
    for (size_t i = 0; i < group->slots.count; i++) {
        if (!group->slots.items[i].target || stays[i])
            continue;
        slot_leave(&group->slots.items[i]);
        target_checks_close(steal(group->checks[i]));
    }
    free(stays);
}

void node_group_use(struct node_group *group, const struct node_group_config *config,
                    const Balancer__TargetGroup *wanted)
{
    group->slots.group = wanted->seq;
    if (group->slots.count == 0)
        grow(group, slots_for(wanted->n_targets));
    find_slots(group, wanted);
    release_removed_targets(group, wanted);
    for (size_t i = 0; i < wanted->n_targets; i++) {
        const Balancer__Target *target = wanted->targets[i];
        struct slot *slot;

        if (group->slot_indexes[i] == NO_SLOT)
            group->slot_indexes[i] = (size_t)(slot_for(group, wanted, target) - group->slots.items);
        slot = &group->slots.items[group->slot_indexes[i]];
        slot->is_leaving = false; /* The target may have been registered again. */
        if (group->checks[group->slot_indexes[i]])
            target_checks_use(group->checks[group->slot_indexes[i]], wanted);
        else
            group->checks[group->slot_indexes[i]] = checks_for(config, wanted, target, slot);
    }
}

/* ---- choosing the targets that get requests */

/* How suitable a target is; only the best ones get requests. */
enum suitability {
    UNSUITABLE,
    LAST_RESORT,
    ON_LOST_WORKER, /* It has not failed its health checks yet. */
    ON_FLAPPING_WORKER,
    HEALTHY_ELSEWHERE,
    HEALTHY_HERE
};

static enum suitability limit_by_worker(const Balancer__Target *target, enum suitability healthy)
{
    if (target->is_on_lost_worker)
        return ON_LOST_WORKER;
    return target->is_on_flapping_worker ? ON_FLAPPING_WORKER : healthy;
}

/* A deployment can shift all of a group's requests to new targets at once. By then another node has
 * found them healthy, but this node may not have yet. */
static enum suitability suitability(const struct node_group *group,
                                    const Balancer__TargetGroup *wanted, size_t i)
{
    const Balancer__Target *target = wanted->targets[i];

    if (target->draining)
        return UNSUITABLE;
    switch ((int)target_health(group->checks[group->slot_indexes[i]])) {
    case HEALTHY:
        return limit_by_worker(target, HEALTHY_HERE);
    case UNHEALTHY:
        return LAST_RESORT;
    default:
        if ((int)target->health != HEALTHY)
            return UNSUITABLE;
        return limit_by_worker(target, HEALTHY_ELSEWHERE);
    }
}

/* Between equally suitable targets, the one in the node's own zone ranks higher. */
static int rank(const struct node_group *group, const Balancer__TargetGroup *wanted, size_t i)
{
    enum suitability how = suitability(group, wanted, i);

    return how == UNSUITABLE ? 0 : 2 * (int)how - wanted->targets[i]->is_in_other_zone;
}

/* Application load balancers have neither attribute: they cut the remaining sessions of a
 * deregistered target, and none of an unhealthy one. */
static bool cuts_deregistered(const Balancer__TargetGroup *wanted)
{
    return !SETTING_IS(wanted, "deregistration_delay.connection_termination.enabled", "false");
}

static bool cuts_unhealthy(const Balancer__TargetGroup *wanted)
{
    return SETTING_IS(wanted, "target_health_state.unhealthy.connection_termination.enabled",
                      "true");
}

/* HTTP requests at a lost worker get their 502 once another target has taken over. */
static bool cuts_lost(const Balancer__TargetGroup *wanted, size_t i, int best)
{
    return wanted->targets[i]->is_on_lost_worker && best > 2 * ON_LOST_WORKER &&
           !protocol_is_opaque(wanted->protocol);
}

void node_group_decide(struct node_group *group, const Balancer__TargetGroup *wanted)
{
    int best = 1;
    bool cuts;

    for (size_t i = 0; i < wanted->n_targets; i++)
        if (rank(group, wanted, i) > best)
            best = rank(group, wanted, i);
    cuts = best > 2 * LAST_RESORT && cuts_unhealthy(wanted);
    for (size_t i = 0; i < wanted->n_targets; i++) {
        struct slot *slot = &group->slots.items[group->slot_indexes[i]];

        slot->wanted.is_open = rank(group, wanted, i) == best;
        slot->must_cut =
            (cuts && suitability(group, wanted, i) == LAST_RESORT) || cuts_lost(wanted, i, best);
    }
    cuts = cuts_deregistered(wanted);
    for (size_t i = 0; i < group->slots.count; i++)
        group->slots.items[i].must_cut |= cuts && group->slots.items[i].is_leaving;
}

Balancer__UdpGroup *node_group_for_relay(const struct node_group *group,
                                         const Balancer__TargetGroup *wanted)
{
    Balancer__UdpGroup *out = mem_new(Balancer__UdpGroup);

    balancer__udp_group__init(out);
    out->seq = wanted->seq;
    out->is_sticky = SETTING_IS(wanted, "stickiness.enabled", "true");
    out->sends_proxy = SETTING_IS(wanted, "proxy_protocol_v2.enabled", "true");
    out->ends_flows_at_gone = cuts_deregistered(wanted);
    out->targets = mem_new_array(Balancer__UdpTarget *, wanted->n_targets + 1);
    for (size_t i = 0; i < wanted->n_targets; i++) {
        const struct slot *slot = &group->slots.items[group->slot_indexes[i]];
        Balancer__UdpTarget *target = mem_new(Balancer__UdpTarget);

        balancer__udp_target__init(target);
        target->number = slot->target;
        target->address = mem_string(slot->wanted.address);
        target->port = slot->wanted.port;
        target->is_open = slot->wanted.is_open;
        target->ends_flows = slot->must_cut;
        out->targets[out->n_targets++] = target;
    }
    return out;
}

static bool matches_row(const struct slot *slot, const struct server_row *row)
{
    return slot->target && slot->wanted.port == row->port &&
           strcmp(slot->wanted.address, row->address) == 0;
}

/* An address has no slot if its target was removed while no agent was running, and two slots if the
 * target came back. */
bool node_group_cuts(const struct node_group *group, const Balancer__TargetGroup *wanted,
                     const struct server_row *row)
{
    bool has_slot = false;

    for (size_t i = 0; i < group->slots.count; i++) {
        if (!matches_row(&group->slots.items[i], row))
            continue;
        if (group->slots.items[i].must_cut)
            return true;
        has_slot = true;
    }
    return !has_slot && cuts_deregistered(wanted);
}

/* ---- HAProxy's state */

static void observe_slot(struct node_group *group, const struct server_row *row)
{
    struct slot *slot;

    if (row->slot >= group->slots.count)
        grow(group, row->slot + 1);
    slot = &group->slots.items[row->slot];
    memcpy(slot->found.address, row->address, sizeof slot->found.address);
    slot->found.port = row->port;
    slot->found.is_open = row->is_open;
    slot->sessions = row->sessions;
    slot->is_polled = true;
}

/* A replaced process has the same targets, possibly in other slots, and cannot be told to close
 * one. While its clients may still send it requests, an open server there counts as one session. */
static void observe_old_server(struct node_group *group, const struct server_row *row,
                               bool may_get_requests)
{
    uint32_t sessions = row->sessions + (may_get_requests && row->is_open);

    for (size_t i = 0; i < group->slots.count && sessions > 0; i++) {
        struct slot *slot = &group->slots.items[i];

        if (matches_row(slot, row))
            slot->sessions += sessions;
    }
}

void node_group_observe(struct node_group *group, const struct poll_result *polled)
{
    traffic_observe(&group->traffic, TRAFFIC_OF_GROUP, group->slots.group, polled);
    for (size_t i = 0; i < polled->count; i++)
        if (polled->rows[i].server.group == group->slots.group &&
            polled->rows[i].pid == polled->processes.worker && !polled->rows[i].server.is_fallback)
            observe_slot(group, &polled->rows[i].server);
    for (size_t i = 0; i < polled->count; i++) {
        const struct server_row *row = &polled->rows[i].server;

        if (row->group != group->slots.group)
            continue;
        if (polled->rows[i].pid != polled->processes.worker)
            observe_old_server(group, row, polled->old_may_get_requests);
        else if (row->is_fallback && row->slot < group->slots.count)
            group->slots.items[row->slot].sessions += row->sessions;
    }
    for (size_t i = 0; i < group->slots.count; i++) {
        group->slots.items[i].is_polled &= !polled->is_partial;
        slot_free_if_idle(&group->slots.items[i]);
    }
}

/* ---- reports */

static bool is_idle(const struct slot *slot)
{
    return !slot->found.is_open && slot->is_polled && slot->sessions == 0;
}

bool node_group_is_draining(const struct node_group *group, const Balancer__TargetGroup *wanted)
{
    for (size_t i = 0; i < group->slots.count; i++) {
        const struct slot *slot = &group->slots.items[i];

        if (slot->must_cut && (slot->is_leaving || slot->sessions > 0))
            return true;
    }
    for (size_t i = 0; i < wanted->n_targets; i++)
        if (wanted->targets[i]->draining && !is_idle(&group->slots.items[group->slot_indexes[i]]))
            return true;
    return false;
}

/* Return the health to report. A target that should get requests is reported healthy only once it
 * does get them; until then the leader must not rely on it. */
static State__HealthState reported_health(const struct target_checks *checks,
                                          const struct slot *slot, const Balancer__Target *target)
{
    State__HealthState health = target_health(checks);
    bool is_second_choice =
        target->is_in_other_zone || target->is_on_lost_worker || target->is_on_flapping_worker;
    bool is_spare = target->draining || (is_second_choice && !slot->wanted.is_open);

    return health == STATE__HEALTH_STATE__HEALTH_HEALTHY && !slot->found.is_open && !is_spare
               ? STATE__HEALTH_STATE__HEALTH_UNKNOWN
               : health;
}

static Balancer__TargetReport *report_new(const struct node_group *group,
                                          const Balancer__Target *target, size_t slot_index,
                                          enum node_proxy_state service)
{
    Balancer__TargetReport *report = mem_new(Balancer__TargetReport);
    const struct target_checks *checks = group->checks[slot_index];

    balancer__target_report__init(report);
    report->group_seq = group->slots.group;
    report->number = target->number;
    report->health = service == NODE_PROXY_SERVING
                         ? reported_health(checks, &group->slots.items[slot_index], target)
                         : STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    report->reason = mem_string(target_reason(checks));
    report->description = mem_string(target_health_description(checks));
    report->idle = target->draining &&
                   (service == NODE_PROXY_DOWN || is_idle(&group->slots.items[slot_index]));
    return report;
}

void node_group_report(const struct node_group *group, const Balancer__TargetGroup *wanted,
                       enum node_proxy_state service, Balancer__BalanceRequest *request)
{
    size_t count = request->n_targets + wanted->n_targets;

    request->targets = mem_resize(request->targets, count + 1, sizeof *request->targets);
    for (size_t i = 0; i < wanted->n_targets; i++)
        request->targets[request->n_targets++] =
            report_new(group, wanted->targets[i], group->slot_indexes[i], service);
}

void node_group_fini(struct node_group *group)
{
    for (size_t i = 0; i < group->checks_count; i++)
        target_checks_close(group->checks[i]);
    free(group->checks);
    free(group->slot_indexes);
    traffic_fini(&group->traffic);
    slots_fini(&group->slots);
}
