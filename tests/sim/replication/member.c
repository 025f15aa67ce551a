/* What a member's script and its PostgreSQL do. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/replication/model.h"

enum { CLIENTS = 8 }; /* Each waits for its commit. */

static int number_of(const struct world *world, const struct machine *machine)
{
    return (int)(machine - world->machines) % DB_MEMBERS;
}

static bool is_voter(const struct world *world, const struct db_election *order,
                     const struct machine *machine)
{
    return *machine->disk.id &&
           strcmp(order->voters[number_of(world, machine)].id, machine->disk.id) == 0;
}

static uint32_t timeline_of(const struct wal *wal)
{
    return wal->count ? wal->records[wal->count - 1].timeline : 0;
}

bool wal_contains(const struct wal *whole, const struct wal *part, size_t count)
{
    return count == 0 || (count <= whole->count &&
                          whole->records[count - 1].number == part->records[count - 1].number);
}

static void append(struct world *world, struct wal *wal, uint32_t timeline)
{
    if (wal->count < RECORDS_MAX)
        wal->records[wal->count++] = (struct wal_record){timeline, ++world->serial};
}

static void new_incarnation(struct world *world, struct member_disk *disk)
{
    snprintf(disk->id, sizeof disk->id, "%x", ++world->serial);
}

static void end_streams_from(struct world *world, const struct machine *machine)
{
    for (size_t i = 0; i < MACHINES; i++)
        if (world->machines[i].source == machine)
            world->machines[i].source = NULL;
}

/* A new task may get its first order from a deposed leader. */
void member_lose_power(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;

    disk->is_stuck |= !disk->is_primary && disk->order.term > 0 && world_chance(world, 50);
    machine->is_on = false;
    disk->wal.count = disk->flushed;
    machine->source = NULL;
    machine->confirmed = machine->acknowledged = machine->report_count = 0;
    machine->order_index = rng_below(&world->rng, machine->order_index + 1);
}

/* ---- orders */

void member_receive_order(struct world *world, struct machine *machine)
{
    if (machine->has_agent)
        machine->order_index += rng_below(&world->rng, world->order_count - machine->order_index);
}

static void fence(struct world *world, struct machine *machine)
{
    end_streams_from(world, machine);
    machine->source = NULL;
    machine->confirmed = machine->acknowledged = 0;
    machine->disk.is_primary = machine->disk.is_stuck = false;
    machine->disk.flushed = machine->disk.wal.count;
}

static void promote(struct world *world, struct member_disk *disk, uint32_t timeline)
{
    for (uint32_t term = 0; term < timeline; term++)
        if (!wal_contains(&disk->wal, &world->committed, world->terms[term].acknowledged))
            world_fail(world, "lost", "a new primary lacks an acknowledged commit");
    if (timeline <= timeline_of(&disk->wal))
        world_fail(world, "timeline", "a promotion does not start a new timeline");
    append(world, &disk->wal, timeline);
    disk->flushed = disk->wal.count;
    disk->is_primary = true;
}

void member_obey(struct world *world, struct machine *machine)
{
    const struct db_election *order = &world->orders[machine->order_index];
    struct member_disk *disk = &machine->disk;

    if (!disk->has_order || order->term > disk->order.term) {
        fence(world, machine);
        disk->order = *order;
        disk->has_order = true;
        return;
    }
    if (order->term == disk->order.term && order->stage != DB_STAGE_ELECTING)
        disk->order = *order;
    order = &disk->order;
    if (order->stage == DB_STAGE_ELECTING || order->primary != number_of(world, machine) ||
        disk->is_primary || disk->is_stuck)
        return;
    if (order->term == 0 && !*disk->id) {
        new_incarnation(world, disk);
        promote(world, disk, world->first_timeline);
    } else if (is_voter(world, order, machine)) {
        promote(world, disk, (uint32_t)order->term);
    }
}

/* ---- standbys */

static bool receives(const struct world *world, const struct machine *to,
                     const struct machine *from)
{
    return from->is_on && !from->is_paused && !to->is_cut_from[from - world->machines];
}

/* The primary's name may still lead to the machine that it had before. */
static struct machine *find_source(struct world *world, const struct machine *machine)
{
    const struct db_election *order = &machine->disk.order;
    struct machine *source;

    if (!machine->disk.has_order || order->stage == DB_STAGE_ELECTING ||
        order->primary == number_of(world, machine))
        return NULL;
    source = &world->machines[order->primary + DB_MEMBERS];
    if (!source->is_on || world_chance(world, 70))
        source = &world->machines[order->primary];
    return source->disk.is_primary && receives(world, machine, source) ? source : NULL;
}

/* A rewind first removes more than it must, and takes another step to make the log whole. */
static void repair(struct world *world, struct member_disk *disk, const struct member_disk *source)
{
    if (*disk->id && !disk->is_torn) {
        disk->is_torn = true;
        disk->wal.count = disk->flushed = 1;
        return;
    }
    if (!*disk->id)
        new_incarnation(world, disk);
    memcpy(disk->wal.records, source->wal.records, source->flushed * sizeof *source->wal.records);
    disk->wal.count = disk->flushed = source->flushed;
    disk->is_torn = false;
}

/* A standby's name has its id and its term, and a primary waits only for the names of its order. */
static bool counts_for(const struct world *world, const struct machine *standby,
                       const struct machine *primary)
{
    return is_voter(world, &primary->disk.order, standby) &&
           standby->disk.order.term == primary->disk.order.term;
}

static void stream(struct world *world, struct machine *machine, struct machine *source)
{
    struct member_disk *disk = &machine->disk;

    machine->source = source;
    while (disk->wal.count < source->disk.flushed && world_chance(world, 80)) {
        disk->wal.records[disk->wal.count] = source->disk.wal.records[disk->wal.count];
        disk->wal.count++;
    }
    if (world_chance(world, 70))
        disk->flushed = disk->wal.count;
    if (counts_for(world, machine, source) && receives(world, source, machine) &&
        disk->flushed > source->confirmed)
        source->confirmed = disk->flushed;
}

void member_follow(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;
    struct machine *source = find_source(world, machine);

    if (machine->source && !receives(world, machine, machine->source))
        machine->source = NULL;
    if (!source)
        return;
    if (*disk->id && !disk->is_torn && wal_contains(&source->disk.wal, &disk->wal, disk->wal.count))
        stream(world, machine, source);
    else if (source->disk.order.term == disk->order.term)
        repair(world, disk, &source->disk);
}

/* ---- primaries. Clients reach every one of them, whatever the route says. */

void member_write(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;
    size_t count = disk->wal.count;

    if (!disk->is_primary || disk->order.term == 0)
        return;
    if (count < machine->confirmed + CLIENTS || count <= CLIENTS ||
        disk->wal.records[count - CLIENTS].timeline != disk->order.term)
        append(world, &disk->wal, (uint32_t)disk->order.term);
    if (world_chance(world, 70))
        disk->flushed = disk->wal.count;
}

/* A deposed primary may still acknowledge what a standby had confirmed before it was fenced. */
void member_acknowledge(struct world *world, struct machine *machine)
{
    const struct wal *wal = &machine->disk.wal;
    struct wal *committed = &world->committed;
    size_t count = machine->confirmed;
    struct wal_record last;

    if (count <= machine->acknowledged ||
        wal->records[count - 1].timeline != machine->disk.order.term)
        return;
    last = wal->records[count - 1];
    machine->acknowledged = world->terms[last.timeline].acknowledged = count;
    if (last.timeline < world->newest_timeline &&
        last.number > world->terms[last.timeline].last_serial)
        world_fail(world, "two_primaries", "a deposed primary acknowledges a new commit");
    for (; world->newest_timeline < last.timeline; world->newest_timeline++)
        world->terms[world->newest_timeline].last_serial = world->serial;
    if (!wal_contains(wal, committed, count < committed->count ? count : committed->count))
        world_fail(world, "lost", "two acknowledged commits are in different histories");
    for (; committed->count < count; committed->count++)
        committed->records[committed->count] = wal->records[committed->count];
}

/* ---- reports */

static enum db_member_state state_of(const struct machine *machine)
{
    const struct member_disk *disk = &machine->disk;

    if (!*disk->id)
        return DB_MEMBER_EMPTY;
    if (disk->is_torn)
        return DB_MEMBER_REWINDING;
    if (disk->order.stage == DB_STAGE_ELECTING)
        return DB_MEMBER_FENCED;
    if (disk->is_primary)
        return DB_MEMBER_PRIMARY;
    return machine->source ? DB_MEMBER_STANDBY : DB_MEMBER_WAITING;
}

void member_report(struct world *world, struct machine *machine)
{
    const struct member_disk *disk = &machine->disk;
    struct db_report report = {
        .state = state_of(machine),
        .term = disk->order.term,
        .timeline = disk->flushed ? disk->wal.records[disk->flushed - 1].timeline : 0,
        .lsn = disk->flushed,
        .disk_percent = disk->percent,
    };

    memcpy(report.id, disk->id, sizeof report.id);
    for (const struct machine *other = world->machines; other < world->machines + MACHINES; other++)
        if (other->source == machine && counts_for(world, other, machine) &&
            receives(world, machine, other))
            report.acknowledges[number_of(world, other)] = true;
    machine->report_count -= machine->report_count == REPORTS_MAX;
    machine->reports[machine->report_count++] = report;
}
