/* What a member's PostgreSQL does, and its clients. */
#include <string.h>

#include "tests/sim/replication/model.h"

enum { CLIENTS = 8 }; /* Each waits for its commit. */

/* ---- logs */

uint32_t wal_timeline(const struct wal *wal)
{
    return wal->count ? wal->records[wal->count - 1].timeline : 0;
}

static bool wal_contains(const struct wal *whole, const struct wal *part, size_t count)
{
    return count == 0 || (count <= whole->count &&
                          whole->records[count - 1].number == part->records[count - 1].number);
}

static void append(struct world *world, struct wal *wal, uint32_t timeline)
{
    if (wal->count < RECORDS_MAX)
        wal->records[wal->count++] = (struct wal_record){timeline, ++world->serial};
}

void postgres_start_timeline(struct world *world, struct member_disk *disk, uint32_t timeline)
{
    for (uint32_t term = 0; term < timeline; term++)
        if (!wal_contains(&disk->wal, &world->committed, world->terms[term].acknowledged))
            world_fail(world, "lost", "a new primary lacks an acknowledged commit");
    if (timeline <= wal_timeline(&disk->wal))
        world_fail(world, "timeline", "a promotion does not start a new timeline");
    append(world, &disk->wal, timeline);
    disk->flushed = disk->wal.count;
}

/* ---- connections */

void postgres_stop(struct world *world, struct machine *machine)
{
    struct server *server = &machine->server;

    for (size_t i = 0; i < MACHINES; i++)
        if (world->machines[i].server.source == machine)
            world->machines[i].server.source = NULL;
    server->role = SERVER_OFF;
    server->source = NULL;
    server->confirmed = server->acknowledged = 0;
}

static bool receives(const struct world *world, const struct machine *to,
                     const struct machine *from)
{
    return from->is_on && !from->is_paused && !to->is_cut_from[from - world->machines];
}

/* The name may still lead to the machine that the member had before. */
struct machine *postgres_connect(struct world *world, const struct machine *from, int number)
{
    struct machine *to = &world->machines[number + DB_MEMBERS];

    if (!to->is_on || world_chance(world, 70))
        to = &world->machines[number];
    return to->server.role == SERVER_PRIMARY && receives(world, from, to) ? to : NULL;
}

bool postgres_counts(const struct world *world, const struct machine *primary,
                     const struct machine *standby)
{
    const char *name = standby->server.name, *found = strstr(primary->server.voters, name);

    return standby->server.source == primary && receives(world, primary, standby) && found &&
           strchr(",", found[strlen(name)]);
}

/* ---- standbys */

/* A standby refuses a primary of an earlier timeline than it knows of, and does not get records
 * that were removed. It does not notice that its log has diverged before it reports its position.
 */
static struct machine *connect_receiver(struct world *world, const struct machine *machine)
{
    const struct server *server = &machine->server;
    struct machine *source = postgres_connect(world, machine, server->primary);

    return source && source->disk.system == machine->disk.system &&
                   wal_timeline(&source->disk.wal) >= server->timeline &&
                   source->disk.oldest <= machine->disk.wal.count + 1
               ? source
               : NULL;
}

void postgres_receive(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;
    struct server *server = &machine->server;
    struct machine *source = server->source;

    if (server->role != SERVER_STANDBY || !server->may_connect)
        return;
    if (!source || !receives(world, machine, source))
        source = server->source = connect_receiver(world, machine);
    if (!source)
        return;
    while (disk->wal.count < source->disk.flushed &&
           wal_contains(&source->disk.wal, &disk->wal, disk->wal.count) &&
           world_chance(world, 80)) {
        disk->wal.records[disk->wal.count] = source->disk.wal.records[disk->wal.count];
        disk->wal.count++;
    }
    if (world_chance(world, 70))
        disk->flushed = disk->wal.count;
    if (world_chance(world, 30))
        disk->control_timeline = disk->wal.records[disk->flushed - 1].timeline;
    if (postgres_counts(world, source, machine) && disk->flushed > source->server.confirmed)
        source->server.confirmed = disk->flushed;
}

/* ---- primaries. Clients reach every one of them, whatever the route says. */

void postgres_write(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;
    const uint32_t timeline = wal_timeline(&disk->wal);
    const size_t count = disk->wal.count;

    if (machine->server.role != SERVER_PRIMARY || timeline == world->first_timeline)
        return;
    if (count < machine->server.confirmed + CLIENTS || count <= CLIENTS ||
        disk->wal.records[count - CLIENTS].timeline != timeline)
        append(world, &disk->wal, timeline);
    if (world_chance(world, 70))
        disk->flushed = disk->wal.count;
}

/* A deposed primary may still acknowledge what a standby had confirmed before it was fenced. */
void postgres_acknowledge(struct world *world, struct machine *machine)
{
    const struct wal *wal = &machine->disk.wal;
    struct wal *committed = &world->committed;
    struct server *server = &machine->server;
    const size_t count = server->confirmed < wal->count ? server->confirmed : wal->count;
    struct wal_record last;

    if (count <= server->acknowledged || wal->records[count - 1].timeline != wal_timeline(wal))
        return;
    last = wal->records[count - 1];
    server->acknowledged = world->terms[last.timeline].acknowledged = count;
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
