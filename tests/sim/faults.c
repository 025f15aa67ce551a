#include "tests/sim/faults.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "tests/sim/world.h"

enum {
    WORKERS_ALL = UINT32_MAX,
    HURRY_ELECTIONS = 2,
    FLAPS = 3, /* Per election timeout. */
};

struct fault {
    struct list link;
    struct faults *faults;
    struct plan_fault plan;
    struct event begin, end;
    struct event flap; /* Drops the workers' connections again, so that they search for a leader. */
    size_t cuts[2];
    size_t cut_count;
    bool begun;
    bool hinders; /* Whether it disrupts the workers in the range below (indexes from 0). */
    uint32_t hindered_from, hindered_to;
    uint32_t unheard; /* Number of the manager that it isolates, also from workers; 0 if none. */
};

struct faults {
    struct world *world;
    struct list all;
    unsigned hindered[PLAN_WORKERS]; /* Number of faults that disrupt each worker. */
    unsigned unheard[PLAN_MANAGERS + 1];
    bool permanently_off[PLAN_WORKERS]; /* Permanently powered off. */
};

/* ---- facts */

static void report_fault(struct faults *faults, enum fact_kind kind, const struct plan_fault *plan)
{
    char text[96];
    struct fact fact = {.kind = kind};

    snprintf(text, sizeof text, "%s %u %u %llu", sim_plan_fault_name(plan->kind), plan->a + 1,
             plan->b + 1, (unsigned long long)plan->amount);
    fact.note.text = text;
    world_report_fact(faults->world, &fact);
}

static void report_worker(struct faults *faults, uint32_t worker, enum fact_kind kind)
{
    struct fact fact = {.kind = kind, .node = worker + 1};

    world_report_fact(faults->world, &fact);
}

static void hinder(struct fault *fault, uint32_t worker)
{
    size_t count = fault->faults->world->plan.workers;

    fault->hinders = true;
    fault->hindered_from = worker == WORKERS_ALL ? 0 : worker;
    fault->hindered_to = worker == WORKERS_ALL ? (uint32_t)count : worker + 1;
    for (uint32_t i = fault->hindered_from; i < fault->hindered_to && i < count; i++)
        if (fault->faults->hindered[i]++ == 0)
            report_worker(fault->faults, i, FACT_HINDERED);
}

static void mark_unheard(struct fault *fault, uint32_t manager)
{
    struct fact fact = {.kind = FACT_UNHEARD, .node = manager};

    fault->unheard = manager;
    if (fault->faults->unheard[manager]++ == 0)
        world_report_fact(fault->faults->world, &fact);
}

static void clear_unheard(struct fault *fault)
{
    struct fact fact = {.kind = FACT_HEARD, .node = fault->unheard};

    if (fault->unheard != 0 && --fault->faults->unheard[fault->unheard] == 0)
        world_report_fact(fault->faults->world, &fact);
    fault->unheard = 0;
}

static void unhinder(struct fault *fault)
{
    clear_unheard(fault);
    if (!fault->hinders)
        return;
    for (uint32_t i = fault->hindered_from;
         i < fault->hindered_to && i < fault->faults->world->plan.workers; i++)
        if (--fault->faults->hindered[i] == 0)
            report_worker(fault->faults, i, FACT_FREE);
    fault->hinders = false;
}

/* ---- fault targets */

static struct sim_manager *manager_of(const struct fault *fault, uint32_t index)
{
    return world_manager(fault->faults->world, index);
}

static struct sim_worker *worker_of(const struct fault *fault)
{
    struct world *world = fault->faults->world;

    return fault->plan.a < world->plan.workers ? world->workers[fault->plan.a] : NULL;
}

static bool is_in_zone(const struct fault *fault, size_t host, uint32_t zone)
{
    struct world *world = fault->faults->world;

    return strcmp(net_host_zone(world->net, host), world_zone(world, zone)) == 0;
}

static void cut(struct fault *fault, const struct net_group *a, const struct net_group *b,
                bool both_ways)
{
    struct net *net = fault->faults->world->net;

    fault->cuts[fault->cut_count++] = net_cut(net, a, b);
    if (both_ways)
        fault->cuts[fault->cut_count++] = net_cut(net, b, a);
}

/* Reset the connections if the fault asks for it. Both ends notice a reset; a connection that is
 * only cut goes silent. */
static void break_between(struct fault *fault, const struct net_group *a, const struct net_group *b)
{
    struct world *world = fault->faults->world;

    if (fault->plan.amount == 0)
        return;
    for (size_t i = 0; i < world->manager_count; i++)
        for (size_t j = 0; j < world->manager_count; j++)
            if (world->managers[i] && world->managers[j] &&
                a->has[sim_manager_host(world->managers[i])] &&
                b->has[sim_manager_host(world->managers[j])])
                net_break(world->net, sim_manager_host(world->managers[i]),
                          sim_manager_host(world->managers[j]));
}

static void add_host(struct net_group *group, const struct sim_manager *manager)
{
    if (manager)
        group->has[sim_manager_host(manager)] = true;
}

static void add_managers(struct world *world, struct net_group *group)
{
    for (size_t i = 0; i < world->manager_count; i++)
        add_host(group, world->managers[i]);
}

/* Set `out` to all hosts that are not in `group`. */
static void complement_group(const struct net_group *group, struct net_group *out)
{
    for (size_t i = 0; i < NET_HOSTS; i++)
        out->has[i] = !group->has[i];
}

/* ---- cuts */

static void cut_pair(struct fault *fault, bool both_ways)
{
    struct net_group a = {0}, b = {0};

    add_host(&a, manager_of(fault, fault->plan.a));
    add_host(&b, manager_of(fault, fault->plan.b));
    break_between(fault, &a, &b);
    cut(fault, &a, &b, both_ways);
}

static void cut_manager(struct fault *fault)
{
    struct net_group a = {0}, b = {0};

    add_host(&a, manager_of(fault, fault->plan.a));
    if (fault->plan.b == 0) {
        complement_group(&a, &b);
        mark_unheard(fault, fault->plan.a + 1); /* It may be the only voter and remain leader. */
    } else {
        add_managers(fault->faults->world, &b);
        b.has[sim_manager_host(manager_of(fault, fault->plan.a))] = false;
    }
    break_between(fault, &a, &b);
    cut(fault, &a, &b, true);
    if (fault->plan.b != 0 && fault->plan.amount != 0)
        sim_set(&fault->faults->world->sim, &fault->flap, 0);
}

static void cut_group(struct fault *fault)
{
    struct world *world = fault->faults->world;
    struct net_group a = {0}, b = {0};

    for (size_t i = 0; i < world->manager_count; i++)
        add_host(fault->plan.a >> i & 1 ? &a : &b, world->managers[i]);
    break_between(fault, &a, &b);
    cut(fault, &a, &b, true);
}

static void cut_zone(struct fault *fault)
{
    struct world *world = fault->faults->world;
    struct net_group a = {0}, b = {0};

    for (size_t i = 0; i < world->manager_count; i++)
        if (is_in_zone(fault, sim_manager_host(world->managers[i]), fault->plan.a))
            add_host(&a, world->managers[i]);
    for (size_t i = 0; i < world->plan.workers; i++)
        a.has[sim_worker_host(world->workers[i])] =
            is_in_zone(fault, sim_worker_host(world->workers[i]), fault->plan.a);
    complement_group(&a, &b);
    hinder(fault, WORKERS_ALL); /* The leader may be on either side. */
    cut(fault, &a, &b, true);
}

static void cut_worker(struct fault *fault)
{
    struct net_group a = {0}, b = {0};
    struct sim_worker *worker = worker_of(fault);

    if (!worker)
        return;
    a.has[sim_worker_host(worker)] = true;
    add_managers(fault->faults->world, &b);
    hinder(fault, fault->plan.a);
    cut(fault, &a, &b, true);
}

/* ---- processes */

static size_t any_host(struct world *world)
{
    for (size_t i = 0; i < world->manager_count; i++)
        if (sim_manager_is_up(world->managers[i]))
            return sim_manager_host(world->managers[i]);
    return world->manager_hosts[0];
}

static void start_manager(struct world *world, struct sim_manager *manager)
{
    if (!manager)
        return;
    sim_manager_start(manager, any_host(world));
    sim_manager_resume(manager);
}

static void crash_all(struct fault *fault)
{
    struct world *world = fault->faults->world;

    for (size_t i = 0; i < world->manager_count; i++)
        sim_manager_crash(world->managers[i], MOMENT_BETWEEN, fault->plan.b == 0);
}

static void power_zone(struct fault *fault, bool off)
{
    struct world *world = fault->faults->world;

    if (off)
        hinder(fault, WORKERS_ALL);
    for (size_t i = 0; i < world->manager_count; i++) {
        if (!is_in_zone(fault, sim_manager_host(world->managers[i]), fault->plan.a))
            continue;
        if (off)
            sim_manager_crash(world->managers[i], MOMENT_BETWEEN, false);
        else
            start_manager(world, world->managers[i]);
    }
    for (size_t i = 0; i < world->plan.workers; i++) {
        if (!is_in_zone(fault, sim_worker_host(world->workers[i]), fault->plan.a))
            continue;
        if (off)
            sim_worker_power_off(world->workers[i]);
        else if (!fault->faults->permanently_off[i])
            sim_worker_start(world->workers[i]);
    }
}

static void start_all(struct world *world)
{
    for (size_t i = 0; i < world->manager_count; i++)
        start_manager(world, world->managers[i]);
}

/* ---- injecting faults */

static void begin_manager(struct fault *fault, struct sim_manager *manager)
{
    const struct plan_fault *plan = &fault->plan;
    struct disk *disk = sim_manager_disk(manager);

    switch (plan->kind) {
    case FAULT_CRASH:
        sim_manager_crash(manager, (enum plan_moment)(plan->b % MOMENTS), plan->amount == 0);
        break;
    case FAULT_PAUSE:
        sim_manager_pause(manager);
        break;
    case FAULT_SLOW:
        net_slow(fault->faults->world->net, sim_manager_host(manager), plan->amount);
        break;
    case FAULT_DISK_SLOW:
        disk->slow_us = plan->amount;
        break;
    case FAULT_DISK_FULL:
        disk->full = true;
        disk->spared = (unsigned)plan->amount;
        break;
    case FAULT_DISK_FAILS:
        disk->fails = true;
        break;
    case FAULT_WALL_JUMP:
        sim_manager_wall_jump(manager, plan->b ? -(int64_t)plan->amount : (int64_t)plan->amount);
        break;
    default:
        break;
    }
}

static void power_off_worker(struct fault *fault, struct sim_worker *worker)
{
    if (fault->plan.amount == 1)
        fault->faults->permanently_off[fault->plan.a] = true;
    sim_worker_power_off(worker);
}

static void begin_worker(struct fault *fault, struct sim_worker *worker)
{
    hinder(fault, fault->plan.a);
    if (fault->plan.kind == FAULT_KILL_AGENT)
        sim_worker_kill_agent(worker);
    else if (fault->plan.kind == FAULT_POWER_WORKER)
        power_off_worker(fault, worker);
    else if (fault->plan.kind == FAULT_WORKER_DISK)
        sim_worker_disk(worker)->full = true;
    else
        sim_worker_pause(worker);
}

static void begin_world(struct fault *fault)
{
    struct world *world = fault->faults->world;
    const struct plan_fault *plan = &fault->plan;

    switch (plan->kind) {
    case FAULT_CRASH_ALL:
        crash_all(fault);
        break;
    case FAULT_POWER_ZONE:
        power_zone(fault, true);
        break;
    case FAULT_CUT:
    case FAULT_CUT_ONE_WAY:
        cut_pair(fault, plan->kind == FAULT_CUT);
        break;
    case FAULT_CUT_MANAGER:
        if (manager_of(fault, plan->a))
            cut_manager(fault);
        break;
    case FAULT_CUT_GROUP:
        cut_group(fault);
        break;
    case FAULT_CUT_ZONE:
        cut_zone(fault);
        break;
    case FAULT_CUT_WORKER:
        cut_worker(fault);
        break;
    case FAULT_BREAK:
        if (manager_of(fault, plan->a) && manager_of(fault, plan->b))
            net_break(world->net, sim_manager_host(manager_of(fault, plan->a)),
                      sim_manager_host(manager_of(fault, plan->b)));
        break;
    case FAULT_JOIN:
        world_join(world, plan->a);
        break;
    case FAULT_REMOVE:
        world_operate(world, "RemoveManager", plan->a, false);
        break;
    case FAULT_PROMOTE:
        world_operate(world, "PromoteManager", plan->a, false);
        break;
    case FAULT_DEMOTE:
        world_operate(world, "DemoteManager", plan->a, false);
        break;
    case FAULT_TRANSFER:
        world_operate(world, "TransferLeadership", plan->a, false);
        break;
    case FAULT_FATAL_ENTRY:
        world_add_fatal_entry(world, plan->b ? 0 : plan->a + 1);
        break;
    case FAULT_UPGRADE:
        if (manager_of(fault, plan->a))
            sim_manager_upgrade(manager_of(fault, plan->a), any_host(world));
        break;
    default:
        break;
    }
}

static bool is_manager_fault(enum plan_fault_kind kind)
{
    return kind == FAULT_CRASH || kind == FAULT_PAUSE || kind == FAULT_SLOW ||
           kind == FAULT_DISK_SLOW || kind == FAULT_DISK_FULL || kind == FAULT_DISK_FAILS ||
           kind == FAULT_WALL_JUMP;
}

static bool is_worker_fault(enum plan_fault_kind kind)
{
    return kind == FAULT_KILL_AGENT || kind == FAULT_POWER_WORKER || kind == FAULT_PAUSE_AGENT ||
           kind == FAULT_WORKER_DISK;
}

/* Point the fault at the current leader, or at the first manager if there is no leader. */
static void find_leader(struct fault *fault)
{
    struct world *world = fault->faults->world;
    const struct sim_manager *leader = world_leader(world);

    fault->plan.a = 0;
    for (uint32_t i = 0; leader && i < world->manager_count; i++)
        if (world->managers[i] == leader)
            fault->plan.a = i;
}

/* Make clients send more requests, since a fault's effects show only in requests made during it. */
static void hurry_clients(struct fault *fault)
{
    struct world *world = fault->faults->world;
    uint64_t for_us = HURRY_ELECTIONS * (uint64_t)world->plan.election_ms * SIM_MS;

    for (size_t i = 0; i < world->plan.clients; i++)
        sim_client_hurry(world->clients[i], world->sim.now_us + for_us);
}

static bool hurries(enum plan_fault_kind kind)
{
    return kind == FAULT_CRASH || kind == FAULT_PAUSE || kind == FAULT_CUT_MANAGER ||
           kind == FAULT_CUT_GROUP || kind == FAULT_DISK_FULL || kind == FAULT_TRANSFER ||
           kind == FAULT_UPGRADE || kind == FAULT_FATAL_ENTRY;
}

static void begin(struct fault *fault)
{
    fault->begun = true;
    if (fault->plan.a == PLAN_LEADER)
        find_leader(fault);
    if (hurries(fault->plan.kind))
        hurry_clients(fault);
    report_fault(fault->faults, FACT_FAULT, &fault->plan);
    if (is_worker_fault(fault->plan.kind)) {
        if (worker_of(fault))
            begin_worker(fault, worker_of(fault));
    } else if (is_manager_fault(fault->plan.kind)) {
        if (manager_of(fault, fault->plan.a))
            begin_manager(fault, manager_of(fault, fault->plan.a));
    } else {
        begin_world(fault);
    }
}

/* ---- repairing faults */

static void repair_manager(struct fault *fault, struct sim_manager *manager)
{
    struct disk *disk = sim_manager_disk(manager);

    disk->slow_us = 0;
    disk->full = disk->fails = false;
    disk->spared = 0;
    net_slow(fault->faults->world->net, sim_manager_host(manager), 0);
    if (fault->plan.kind == FAULT_CRASH)
        start_manager(fault->faults->world, manager);
    sim_manager_resume(manager);
}

static void repair_worker(struct faults *faults, uint32_t index)
{
    struct sim_worker *worker = faults->world->workers[index];

    if (faults->permanently_off[index])
        return;
    sim_worker_disk(worker)->full = false;
    sim_worker_start(worker);
    sim_worker_resume(worker);
}

static void repair(struct fault *fault)
{
    if (!fault->begun)
        return;
    fault->begun = false;
    for (size_t i = 0; i < fault->cut_count; i++)
        net_heal(fault->faults->world->net, fault->cuts[i]);
    fault->cut_count = 0;
    if (is_worker_fault(fault->plan.kind) && worker_of(fault))
        repair_worker(fault->faults, fault->plan.a);
    else if (is_manager_fault(fault->plan.kind) && manager_of(fault, fault->plan.a))
        repair_manager(fault, manager_of(fault, fault->plan.a));
    else if (fault->plan.kind == FAULT_CRASH_ALL)
        start_all(fault->faults->world);
    else if (fault->plan.kind == FAULT_POWER_ZONE)
        power_zone(fault, false);
    report_fault(fault->faults, FACT_FAULT_ENDED, &fault->plan);
    if (fault->plan.kind != FAULT_POWER_WORKER || fault->plan.amount != 1)
        unhinder(fault);
}

/* ---- timers */

static void begin_due(struct event *event)
{
    struct fault *fault = list_entry(event, struct fault, begin);
    struct sim *sim = &fault->faults->world->sim;

    sim_set(sim, &fault->end, sim->now_us + fault->plan.for_us);
    begin(fault);
}

static void end_due(struct event *event)
{
    repair(list_entry(event, struct fault, end));
}

static void flap_due(struct event *event)
{
    struct fault *fault = list_entry(event, struct fault, flap);
    struct world *world = fault->faults->world;
    uint64_t election_us = (uint64_t)world->plan.election_ms * SIM_MS;

    if (!fault->begun)
        return;
    for (size_t i = 0; i < world->plan.workers; i++)
        for (size_t j = 0; j < world->manager_count; j++)
            if (world->managers[j])
                net_break(world->net, sim_worker_host(world->workers[i]),
                          sim_manager_host(world->managers[j]));
    sim_set(&world->sim, &fault->flap, world->sim.now_us + election_us / FLAPS);
}

static struct fault *add(struct faults *faults, const struct plan_fault *plan)
{
    struct fault *fault = mem_new(struct fault);

    fault->faults = faults;
    fault->plan = *plan;
    fault->begin.due = begin_due;
    fault->end.due = end_due;
    fault->flap.due = flap_due;
    list_append(&faults->all, &fault->link);
    return fault;
}

void faults_begin(struct faults *faults, const struct plan_fault *plan)
{
    struct fault *fault = add(faults, plan);
    struct sim *sim = &faults->world->sim;

    sim_set(sim, &fault->end, sim->now_us + plan->for_us);
    begin(fault);
}

/* Restart the agents with the current list of managers, as an operator would. A worker that was cut
 * off or down while all managers were replaced knows none of the new ones. */
static void restart_agents(struct world *world)
{
    bool managers_removed = false;

    for (size_t i = 0; i < world->plan.fault_count; i++)
        managers_removed = managers_removed || (world->plan.faults[i].kind == FAULT_REMOVE &&
                                                !world->plan.faults[i].off);
    for (size_t i = 0; managers_removed && i < world->plan.workers; i++) {
        sim_worker_name_managers(world->workers[i]);
        sim_worker_kill_agent(world->workers[i]);
    }
}

void faults_end_all(struct faults *faults)
{
    struct world *world = faults->world;

    list_each (link, &faults->all) {
        struct fault *fault = list_entry(link, struct fault, link);

        sim_unset(&world->sim, &fault->begin);
        sim_unset(&world->sim, &fault->end);
        sim_unset(&world->sim, &fault->flap);
        repair(fault);
    }
    net_heal_all(world->net);
    start_all(world);
    restart_agents(world);
    for (uint32_t i = 0; i < world->plan.workers; i++)
        repair_worker(faults, i);
}

struct faults *faults_new(struct world *world)
{
    struct faults *faults = mem_new(struct faults);

    faults->world = world;
    list_init(&faults->all);
    for (size_t i = 0; i < world->plan.fault_count; i++)
        if (!world->plan.faults[i].off)
            sim_set(&world->sim, &add(faults, &world->plan.faults[i])->begin,
                    world->plan.faults[i].at_us);
    return faults;
}

void faults_free(struct faults *faults)
{
    if (!faults)
        return;
    list_each (link, &faults->all) {
        struct fault *fault = list_entry(link, struct fault, link);

        sim_unset(&faults->world->sim, &fault->begin);
        sim_unset(&faults->world->sim, &fault->end);
        sim_unset(&faults->world->sim, &fault->flap);
        list_remove(link);
        free(fault);
    }
    free(faults);
}
