/*
 * Statements that act on the cluster: faults, named as in the lab, and operator actions on
 * managers.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/faults.h"
#include "tests/sim/script_internal.h"

enum {
    DEAD_BY_NEXT_COMMIT_US = 1100 * SIM_MS,
    SPARED_CHANGES = 1000, /* Changes that a nearly full disk still accepts. */
};

/* ---- targets */

/* The nodes that a target names: "m1", "w2", "zone:a", "all", "leader", ... */
struct targets {
    size_t managers[PLAN_MANAGERS];
    size_t manager_count;
    struct sim_worker *workers[PLAN_WORKERS];
    size_t worker_count;
};

static void add_zone(struct script *script, const char *zone, struct targets *out)
{
    struct world *world = script->world;

    for (size_t i = 0; i < world->manager_count; i++)
        if (!zone || !strcmp(net_host_zone(world->net, world->manager_hosts[i]), zone))
            out->managers[out->manager_count++] = i;
    for (size_t i = 0; i < world->plan.workers; i++)
        if (!zone || !strcmp(net_host_zone(world->net, sim_worker_host(world->workers[i])), zone))
            out->workers[out->worker_count++] = world->workers[i];
}

static void add_managers(struct script *script, struct targets *out)
{
    for (size_t i = 0; i < script->world->manager_count; i++)
        out->managers[out->manager_count++] = i;
}

static struct targets targets_of(struct script *script, const char *word)
{
    struct targets targets = {.manager_count = 0};

    if (!strcmp(word, "*")) {
        add_zone(script, NULL, &targets);
    } else if (!strcmp(word, "managers")) {
        add_managers(script, &targets);
    } else if (!strncmp(word, "zone:", 5)) {
        add_zone(script, word + 5, &targets);
    } else if (script_is_manager(word)) {
        size_t index = script_manager(script, word);

        if (index != SIZE_MAX)
            targets.managers[targets.manager_count++] = index;
    } else if (script_worker(script, word)) {
        targets.workers[targets.worker_count++] = script_worker(script, word);
    } else {
        script_fail(script, "there is nobody called %s", word);
    }
    return targets;
}

static struct net_group hosts_of(struct script *script, const struct targets *targets)
{
    struct net_group group = {0};

    for (size_t i = 0; i < targets->manager_count; i++)
        group.has[script->world->manager_hosts[targets->managers[i]]] = true;
    for (size_t i = 0; i < targets->worker_count; i++)
        group.has[sim_worker_host(targets->workers[i])] = true;
    return group;
}

static struct sim_manager *manager_at(struct script *script, size_t index)
{
    return script->world->managers[index];
}

/* Tell the checkers whether workers may be legitimately unreachable from now on. */
static void hinder(struct script *script, bool hindered)
{
    if (script->is_hindered == hindered)
        return;
    script->is_hindered = hindered;
    for (uint32_t i = 0; i < script->world->plan.workers; i++)
        world_report_fact(
            script->world,
            &(struct fact){.kind = hindered ? FACT_HINDERED : FACT_FREE, .node = i + 1});
}

/* ---- processes */

static enum plan_moment moment_of(const struct statement *statement)
{
    if (statement->count < 4)
        return MOMENT_BETWEEN;
    return strcmp(statement->words[2], "before") == 0 ? MOMENT_BEFORE : MOMENT_AFTER;
}

static void kill_targets(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);
    enum plan_moment moment = moment_of(statement);

    for (size_t i = 0; i < targets.manager_count; i++)
        sim_manager_crash(manager_at(script, targets.managers[i]), moment, true);
    if (targets.worker_count > 0)
        hinder(script, true);
    for (size_t i = 0; i < targets.worker_count; i++)
        if (moment == MOMENT_BETWEEN)
            sim_worker_end_agent(targets.workers[i]);
        else
            sim_worker_doom_agent(targets.workers[i]);
}

static size_t any_host(struct world *world)
{
    for (size_t i = 0; i < world->manager_count; i++)
        if (sim_manager_is_up(world->managers[i]))
            return world->manager_hosts[i];
    return world->manager_hosts[0];
}

static void start_targets(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);

    for (size_t i = 0; i < targets.manager_count; i++)
        sim_manager_start(manager_at(script, targets.managers[i]), any_host(script->world));
    for (size_t i = 0; i < targets.worker_count; i++)
        sim_worker_start(targets.workers[i]);
}

static void stop_targets(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);

    for (size_t i = 0; i < targets.manager_count; i++)
        sim_manager_pause(manager_at(script, targets.managers[i]));
    if (targets.worker_count > 0)
        hinder(script, true);
    for (size_t i = 0; i < targets.worker_count; i++)
        sim_worker_pause(targets.workers[i]);
}

static void continue_targets(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);

    for (size_t i = 0; i < targets.manager_count; i++)
        sim_manager_resume(manager_at(script, targets.managers[i]));
    for (size_t i = 0; i < targets.worker_count; i++)
        sim_worker_resume(targets.workers[i]);
}

/* Cut the power of all targets. */
static void power_off(struct script *script, const struct targets *targets)
{
    hinder(script, true);
    for (size_t i = 0; i < targets->manager_count; i++)
        sim_manager_crash(manager_at(script, targets->managers[i]), MOMENT_BETWEEN, false);
    for (size_t i = 0; i < targets->worker_count; i++)
        sim_worker_power_off(targets->workers[i]);
}

static void fail_power(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);

    power_off(script, &targets);
}

static void fail_zone(struct script *script, const struct statement *statement)
{
    struct targets targets = {.manager_count = 0};

    add_zone(script, statement->words[1], &targets);
    power_off(script, &targets);
}

static void restore_zone(struct script *script, const struct statement *statement)
{
    struct targets targets = {.manager_count = 0};

    add_zone(script, statement->words[1], &targets);
    for (size_t i = 0; i < targets.manager_count; i++)
        sim_manager_start(manager_at(script, targets.managers[i]), any_host(script->world));
    for (size_t i = 0; i < targets.worker_count; i++)
        sim_worker_start(targets.workers[i]);
}

/* The entry is fatal to one manager, or to all. */
static void plant_fatal_entry(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);

    world_add_fatal_entry(script->world,
                          targets.manager_count == 1 ? (uint32_t)targets.managers[0] + 1 : 0);
}

static void exit_task(struct script *script, const struct statement *statement)
{
    const char *id = transcript_task(&script->transcript, statement->words[1]);

    for (size_t i = 0; id && i < script->world->plan.workers; i++)
        if (sim_worker_exit_task(script->world->workers[i], id))
            return;
    script_fail(script, "%s runs nowhere", statement->words[1]);
}

/* "sicken t1|tasks", "cure", "hush", "speak": control the health that load balancer nodes detect,
 * and whether they report it. */
static void balance(struct script *script, const struct statement *statement)
{
    struct balance *balance = script->world->balance;
    const char *word = statement->words[0], *who = statement->count > 1 ? statement->words[1] : "";
    const char *id = *who == 't' ? transcript_task(&script->transcript, who) : NULL;
    struct fact_id parsed;

    if (!balance)
        script_fail(script, "%s: there are no load balancers", word);
    else if (!strcmp(word, "sicken"))
        balance_set_unhealthy(balance, id && fact_id_parse(id, &parsed) ? &parsed : NULL);
    else if (!strcmp(word, "cure"))
        balance_set_healthy(balance);
    else
        balance_set_silent(balance, !strcmp(word, "hush"));
}

/* ---- links */

/* "cut A B [one-way]": B defaults to all other hosts. */
static void cut(struct script *script, const struct statement *statement)
{
    bool is_one_way = !strcmp(statement->words[statement->count - 1], "one-way");
    size_t given = statement->count - is_one_way;
    struct targets from = targets_of(script, statement->words[1]);
    struct net_group a = hosts_of(script, &from), b;
    struct targets to = {.manager_count = 0};

    if (given > 2)
        to = targets_of(script, statement->words[2]);
    b = hosts_of(script, &to);
    if (given <= 2 || !strcmp(statement->words[2], "*"))
        for (size_t i = 0; i < NET_HOSTS; i++)
            b.has[i] = !a.has[i];
    if (given <= 2 || from.worker_count > 0 || to.worker_count > 0)
        hinder(script, true);
    net_cut(script->world->net, &a, &b);
    if (!is_one_way)
        net_cut(script->world->net, &b, &a);
}

static void heal(struct script *script, const struct statement *statement)
{
    (void)statement;
    net_heal_all(script->world->net);
}

/* "delay A DURATION": 0ms removes the delay. */
static void delay(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);
    uint64_t us = script_duration_us(script, statement->words[2]);
    struct net_group group = hosts_of(script, &targets);

    if (targets.worker_count > 0)
        hinder(script, true);
    for (size_t i = 0; i < NET_HOSTS; i++)
        if (group.has[i])
            net_slow(script->world->net, i, us);
}

static void reset(struct script *script, const struct statement *statement)
{
    struct targets a = targets_of(script, statement->words[1]);
    struct targets b = targets_of(script, statement->words[2]);
    struct net_group from = hosts_of(script, &a), to = hosts_of(script, &b);

    for (size_t i = 0; i < NET_HOSTS; i++)
        for (size_t j = 0; from.has[i] && j < NET_HOSTS; j++)
            if (to.has[j] && i != j)
                net_break(script->world->net, i, j);
}

/* "firewall WORKER accepts|rejects|drops" */
static void firewall(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);
    const char *how = statement->words[2];

    for (size_t i = 0; i < targets.worker_count; i++)
        net_set_firewall(script->world->net, sim_worker_host(targets.workers[i]),
                         !strcmp(how, "rejects") ? NET_REJECTS
                         : !strcmp(how, "drops") ? NET_DROPS
                                                 : NET_ACCEPTS);
}

/* ---- disks and clocks */

/* "disk NODE full|nearly-full|fails|good|slow DURATION" */
static void disk(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);
    const char *how = statement->words[2];
    uint64_t slow_us = statement->count > 3 ? script_duration_us(script, statement->words[3]) : 0;

    for (size_t i = 0; i < targets.manager_count; i++) {
        struct disk *disk = sim_manager_disk(manager_at(script, targets.managers[i]));

        disk->full = !strcmp(how, "full") || !strcmp(how, "nearly-full");
        disk->spared = !strcmp(how, "nearly-full") ? SPARED_CHANGES : 0;
        disk->fails = !strcmp(how, "fails");
        disk->slow_us = slow_us;
    }
    if (targets.worker_count > 0)
        hinder(script, true);
    for (size_t i = 0; i < targets.worker_count; i++) {
        sim_worker_disk(targets.workers[i])->full = !strcmp(how, "full");
        sim_worker_volumes(targets.workers[i])->is_unmounted = !strcmp(how, "unmounted");
    }
}

/* "clock NODE forward|back DURATION" */
static void jump(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);
    int64_t ms = (int64_t)(script_duration_us(script, statement->words[3]) / SIM_MS);

    if (strcmp(statement->words[2], "back") == 0)
        ms = -ms;
    for (size_t i = 0; i < targets.manager_count; i++)
        sim_manager_wall_jump(manager_at(script, targets.managers[i]), ms);
    for (size_t i = 0; i < targets.worker_count; i++)
        sim_worker_wall_jump(targets.workers[i], ms);
}

/* ---- members */

/* "join [in ZONE]" */
static void join(struct script *script, const struct statement *statement)
{
    struct world *world = script->world;

    if (world->manager_count == PLAN_MANAGERS) {
        script_fail(script, "there are too many managers");
        return;
    }
    if (statement->count > 2)
        world->plan.manager_zones[world->manager_count] =
            (uint8_t)((statement->words[2][0] - 'a') % PLAN_ZONES);
    for (size_t i = 0; i < world->manager_count; i++)
        if (sim_manager_is_up(world->managers[i])) {
            world_join(world, i);
            return;
        }
    script_fail(script, "there is no manager to ask");
}

static void operate(struct script *script, const struct statement *statement)
{
    static const struct {
        const char *word, *action;
        bool force;
    } actions[] = {
        {"remove", "RemoveManager", false},        {"promote", "PromoteManager", false},
        {"demote", "DemoteManager", false},        {"force-demote", "DemoteManager", true},
        {"transfer", "TransferLeadership", false},
    };
    size_t target = script_manager(script, statement->words[1]);

    for (size_t i = 0; target != SIZE_MAX && i < sizeof actions / sizeof *actions; i++)
        if (!strcmp(actions[i].word, statement->words[0]) &&
            !world_operate(script->world, actions[i].action, target, actions[i].force))
            script_fail(script, "nobody leads who could %s", actions[i].word);
}

/* "upgrade m1": the manager continues with the current release. */
static void upgrade(struct script *script, const struct statement *statement)
{
    struct targets targets = targets_of(script, statement->words[1]);

    for (size_t i = 0; i < targets.manager_count; i++)
        sim_manager_upgrade(manager_at(script, targets.managers[i]), any_host(script->world));
}

/* ---- final phase */

/* "quiet DURATION": repair all faults; the cluster must then recover. */
static void quiet(struct script *script, const struct statement *statement)
{
    struct world *world = script->world;
    uint64_t us = script_duration_us(script, statement->words[1]);

    world_calm(world);
    script_advance(script, world->sim.now_us + CLIENTS_CALM_US);
    hinder(script, false);
    world_quiet(world);
    script_advance(script, world->sim.now_us + us);
}

static void calm(struct script *script, const struct statement *statement)
{
    (void)statement;
    world_calm(script->world);
    script_advance(script, script->world->sim.now_us + CLIENTS_CALM_US);
}

/* ---- statement table */

static const struct {
    const char *word;
    size_t min_words, max_words;
    void (*run)(struct script *script, const struct statement *statement);
} orders[] = {
    {"kill", 2, 4, kill_targets},
    {"start", 2, 2, start_targets},
    {"stop", 2, 2, stop_targets},
    {"cont", 2, 2, continue_targets},
    {"fail-power", 2, 2, fail_power},
    {"fail-zone", 2, 2, fail_zone},
    {"restore-zone", 2, 2, restore_zone},
    {"exit", 2, 2, exit_task},
    {"cut", 2, 4, cut},
    {"heal", 1, 1, heal},
    {"delay", 3, 3, delay},
    {"reset", 3, 3, reset},
    {"firewall", 3, 3, firewall},
    {"disk", 3, 4, disk},
    {"clock", 4, 4, jump},
    {"join", 1, 3, join},
    {"remove", 2, 2, operate},
    {"promote", 2, 2, operate},
    {"demote", 2, 2, operate},
    {"force-demote", 2, 2, operate},
    {"transfer", 2, 2, operate},
    {"upgrade", 2, 2, upgrade},
    {"sicken", 2, 2, balance},
    {"cure", 1, 1, balance},
    {"hush", 1, 1, balance},
    {"speak", 1, 1, balance},
    {"fatal", 2, 2, plant_fatal_entry},
    {"quiet", 2, 2, quiet},
    {"calm", 1, 1, calm},
};

/* Add the statement to the transcript with any alias resolved: "kill leader (m2)". */
static void record_statement(struct script *script, const struct statement *statement)
{
    const char *word = statement->count > 1 ? statement->words[1] : "";
    size_t index = SIZE_MAX;

    if (!strcmp(word, "leader") || !strcmp(word, "old") || !strcmp(word, "follower"))
        index = script_manager(script, word);
    if (index == SIZE_MAX)
        transcript_add_line(&script->transcript, "-- %s", statement->shown);
    else
        transcript_add_line(&script->transcript, "-- %s (m%zu)", statement->shown, index + 1);
}

bool script_order(struct script *script, const struct statement *statement)
{
    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
        if (strcmp(orders[i].word, statement->words[0]) != 0)
            continue;
        if (statement->count < orders[i].min_words || statement->count > orders[i].max_words) {
            script_fail(script, "%s: too few words, or too many", statement->words[0]);
            return true;
        }
        record_statement(script, statement);
        script_note_term(script);
        if (!*script->failure)
            orders[i].run(script, statement);
        return true;
    }
    return false;
}
