/*
 * Runs seeded histories of a replicated PostgreSQL instance (docs/dev/rds.md#tests). Each has a
 * phase with faults, and then a calm one in which the instance must serve again.
 *
 *   sim_replication [--first SEED] [--seeds COUNT]
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "tests/sim/replication/model.h"

enum {
    HISTORIES_PER_SEED = 100,
    FAULTY_STEPS = 6000,
    CALM_STEPS = 40000,
    STEP_MS = 10,
};

/* Which faults a history has. */
enum weather {
    WEATHER_AGENTS,   /* Only agents and managers fail, so the first primary must stay. */
    WEATHER_SURVIVED, /* A disk is lost only if the status says that this would be survived. */
    WEATHER_RECKLESS, /* Any disks are lost. The instance may wait for ever, but stays safe. */
};

struct history {
    struct world world;
    enum weather weather;
    unsigned fault_permille;
    bool is_calm;
    unsigned elections;
};

void world_fail(struct world *world, const char *check, const char *violation)
{
    if (!world->check) {
        world->check = check;
        world->violation = violation;
    }
}

static bool runs(const struct machine *machine)
{
    return machine->is_on && !machine->is_paused;
}

/* ---- the managers */

static void receive_report(struct world *world, int number)
{
    struct machine *machine = &world->machines[number];

    if (!machine->has_agent || machine->report_count == 0)
        return;
    world->members[number].report = machine->reports[0];
    memmove(machine->reports, machine->reports + 1,
            --machine->report_count * sizeof *machine->reports);
}

static void detect(struct history *h, int number)
{
    struct world *world = &h->world;
    const struct machine *machine = &world->machines[number];
    struct db_member *member = &world->members[number];

    member->presence = !runs(machine) ? DB_DOWN : machine->has_agent ? DB_PRESENT : DB_AGENT_LOST;
    member->is_leaving = machine->is_draining;
    if (!h->is_calm && h->weather != WEATHER_AGENTS && world_chance(world, 3))
        member->presence = (enum db_presence)rng_below(&world->rng, DB_PRESENT + 1);
}

static void send_order(struct world *world)
{
    scope(text_free) char *line = db_order_format(&world->election, NULL);

    must_do(db_order_parse(line, &world->orders[world->order_count++]));
}

/* Only the term and the primary are part of an order. */
static void decide(struct history *h)
{
    struct world *world = &h->world;
    const struct db_order *last = &world->orders[world->order_count - 1];
    struct db_election next;

    if (!db_election_decide(&world->election, world->members, world->now_ms, &next))
        return;
    if (next.term > last->term && last->term > 0 && h->weather == WEATHER_AGENTS)
        world_fail(world, "needless", "a primary that works is deposed");
    if (world->order_count == ORDERS_MAX - 1)
        world_fail(world, "unavailable", "the elections never end");
    h->elections += next.term > last->term;
    world->election = next;
    if (next.term != last->term ||
        (next.stage == DB_STAGE_ELECTING) != (last->primary == DB_NO_MEMBER))
        send_order(world);
}

/* ---- faults */

static bool is_protected(const struct world *world)
{
    bool is_relied_on = db_election_outage(&world->election, world->members) == DB_SERVES;

    db_each_member (number)
        is_relied_on &= db_election_relies_on(&world->election, world->members, number);
    return is_relied_on;
}

static bool needs_copy(const struct world *world, const struct machine *machine)
{
    for (size_t i = 0; i < MACHINES; i++)
        if (world->machines[i].disk.oldest > machine->disk.flushed)
            return true;
    return machine->disk.repair != MEMBER_IS_WHOLE || machine->task.member.phase == MEMBER_COPYING;
}

/* The status is only as new as the reports, so a lost disk or log must have been reported. */
static bool may_lose_disk(const struct history *h)
{
    const struct world *world = &h->world;

    if (h->weather == WEATHER_RECKLESS)
        return true;
    db_each_member (number)
        if (strcmp(world->machines[number].disk.id, world->election.voters[number].id) != 0 ||
            needs_copy(world, &world->machines[number]))
            return false;
    return is_protected(world);
}

/* A machine that the operator has removed may go on running, without its agent. */
static void replace_machine(struct world *world, int number)
{
    struct machine *machine = &world->machines[number], *old = machine + DB_MEMBERS;

    postgres_stop(world, old);
    *old = *machine;
    old->has_agent = false;
    old->is_on &= world_chance(world, 70);
    postgres_stop(world, machine);
    *machine = (struct machine){.is_on = true, .has_agent = true};
    machine->order_index = rng_below(&world->rng, world->order_count);
    if (world_chance(world, 50))
        world->members[number].report = (struct db_report){0};
}

static void heal(struct machine *machine)
{
    machine->is_on = machine->has_agent = true;
    machine->is_paused = machine->is_draining = false;
    machine->disk.percent = 0;
    memset(machine->is_cut_from, 0, sizeof machine->is_cut_from);
}

static void change_weather(struct history *h)
{
    struct world *world = &h->world;
    int number = (int)rng_below(&world->rng, DB_MEMBERS);
    struct machine *machine = &world->machines[number];

    if (h->weather == WEATHER_AGENTS && !is_protected(world))
        number = -1;
    switch (number < 0 ? 0 : rng_below(&world->rng, h->weather == WEATHER_AGENTS ? 10 : 20)) {
    case 0 ... 7:
        heal(machine);
        world->has_leader = true;
        break;
    case 8:
        machine->has_agent = false;
        break;
    case 9:
        world->has_leader = false;
        break;
    case 10:
    case 11:
        machine_lose_power(world, machine);
        break;
    case 12:
        machine->is_paused = true;
        break;
    case 13:
    case 14:
        machine->is_cut_from[rng_below(&world->rng, MACHINES)] = true;
        break;
    case 15:
        machine->is_draining = world_chance(world, 50);
        machine->disk.percent = machine->is_draining ? 0 : DB_DISK_FULL_PERCENT;
        break;
    case 16:
        world->now_ms += rng_below(&world->rng, 200000) - 100000;
        break;
    case 17:
        machine_crash_server(world, machine);
        break;
    case 18:
        machine->disk.oldest = machine->disk.flushed;
        break;
    default:
        if (may_lose_disk(h))
            replace_machine(world, number);
    }
}

/* ---- histories */

static void step(struct history *h)
{
    static void (*const steps[])(struct world *, struct machine *) = {
        machine_receive_order, machine_run_member, machine_run_member, job_advance,
        postgres_receive,      postgres_receive,   postgres_write,     postgres_acknowledge,
    };
    struct world *world = &h->world;
    size_t index = rng_below(&world->rng, MACHINES);
    int number = (int)(index % DB_MEMBERS);
    struct machine *machine = &world->machines[world->machines[index].is_on ? (int)index : number];

    world->now_ms += STEP_MS;
    world->steady_ms += STEP_MS;
    if (runs(machine))
        steps[rng_below(&world->rng, sizeof steps / sizeof *steps)](world, machine);
    if (!world->has_leader)
        return;
    if (world_chance(world, 30))
        receive_report(world, number);
    if (world_chance(world, 20))
        detect(h, number);
    if (world_chance(world, 30))
        decide(h);
}

static bool has_committed_since(const struct world *world, uint32_t serial)
{
    const struct wal *committed = &world->committed;

    return committed->count > 0 && committed->records[committed->count - 1].number > serial;
}

/* Return whether each member has the data that it had in the first term. */
static bool has_first_voters(const struct world *world)
{
    db_each_member (number) {
        const struct member_disk *disk = &world->machines[number].disk;
        const char *id = world->orders[1].voters[number];

        if (disk->repair != MEMBER_IS_WHOLE || !*id || strcmp(disk->id, id) != 0 ||
            strcmp(world->election.voters[number].id, id) != 0)
            return false;
    }
    return true;
}

/* Two members are enough to serve, unless a rewind has lost its source. */
static void serve_without(struct history *h, int absent)
{
    struct world *world = &h->world;
    uint32_t serial = world->serial;

    machine_lose_power(world, &world->machines[absent]);
    for (unsigned i = 0; i < CALM_STEPS && !world->check && !has_committed_since(world, serial);
         i++)
        step(h);
    if (!has_committed_since(world, serial) && has_first_voters(world))
        world_fail(world, "unavailable", "two members do not serve without the third");
    heal(&world->machines[absent]);
}

/* The instance must acknowledge a new commit, and be ready for the next failure. */
static void recover(struct history *h)
{
    struct world *world = &h->world;
    unsigned steps = h->weather == WEATHER_RECKLESS ? FAULTY_STEPS : CALM_STEPS;
    uint32_t serial = world->serial;

    for (unsigned i = 0; i < steps && !world->check; i++) {
        step(h);
        if (has_committed_since(world, serial) && is_protected(world))
            return;
    }
    if (h->weather != WEATHER_RECKLESS)
        world_fail(world, "unavailable", "the instance does not recover when the faults end");
}

static void calm_down(struct history *h)
{
    struct world *world = &h->world;

    h->is_calm = world->has_leader = true;
    db_each_member (number) {
        heal(&world->machines[number]);
        world->machines[number + DB_MEMBERS].is_on = false;
    }
    if (h->weather != WEATHER_AGENTS && has_first_voters(world))
        serve_without(h, (int)rng_below(&world->rng, DB_MEMBERS));
    recover(h);
}

static void run_history(struct history *h, uint64_t seed)
{
    struct world *world = &h->world;

    *h = (struct history){.world = {.now_ms = UINT32_MAX, .has_leader = true}};
    send_order(world);
    rng_seed(&world->rng, seed);
    h->weather = world_chance(world, 10)   ? WEATHER_AGENTS
                 : world_chance(world, 50) ? WEATHER_SURVIVED
                                           : WEATHER_RECKLESS;
    h->fault_permille = 2U << rng_below(&world->rng, 6);
    world->first_timeline = world_chance(world, 70) ? 1 : 5;
    db_each_member (number)
        heal(&world->machines[number]);
    for (unsigned i = 0; i < FAULTY_STEPS && !world->check; i++) {
        if (rng_below(&world->rng, 1000) < h->fault_permille)
            change_weather(h);
        step(h);
    }
    calm_down(h);
}

static uint64_t option(char **argv, const char *name, uint64_t value)
{
    for (; *argv; argv++)
        if (text_equals(*argv, name) && argv[1])
            return number_prefix(argv[1]);
    return value;
}

/* A failure is printed as sim_run does it, for tests/sim/mutants/run. */
int main(int argc, char **argv)
{
    uint64_t first = option(argv, "--first", 1), count = option(argv, "--seeds", 25);
    uint64_t elections = 0, commits = 0;
    static struct history history;

    (void)argc;
    for (uint64_t i = first * HISTORIES_PER_SEED; i < (first + count) * HISTORIES_PER_SEED; i++) {
        run_history(&history, i);
        if (history.world.check) {
            printf("sim: seed %" PRIu64 " fails in history %" PRIu64 "\n  %s at term %" PRIu64
                   ": %s\n",
                   i / HISTORIES_PER_SEED, i, history.world.check, history.world.election.term,
                   history.world.violation);
            return 1;
        }
        elections += history.elections;
        commits += history.world.committed.count;
    }
    printf("histories: %" PRIu64 "\nelections: %" PRIu64 "\ncommits: %" PRIu64 "\n",
           count * HISTORIES_PER_SEED, elections, commits);
    return 0;
}
