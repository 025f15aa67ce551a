/* What a member's jobs do to its disk and server, and what they find (member/job.h). Each function
 * is one stage, after which a fence or a power cut may end the job. */
#include <string.h>

#include "tests/sim/replication/model.h"

static void send_event(struct machine *machine, struct member_event event)
{
    machine->task.event = event;
    machine->task.has_event = true;
}

static void end_job(struct machine *machine, enum member_outcome outcome)
{
    machine->task.job = MEMBER_IDLE;
    send_event(machine, (struct member_event){MEMBER_JOB_ENDED, .outcome = outcome});
}

static struct machine *connect_to_primary(struct world *world, const struct machine *machine)
{
    return postgres_connect(world, machine, machine->task.forked.order.primary);
}

/* ---- the primary */

static void create(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;

    disk->system = ++world->serial;
    disk->control_timeline = world->first_timeline;
    postgres_start_timeline(world, disk, world->first_timeline);
    end_job(machine, MEMBER_JOB_DONE);
}

/* The new timeline's first record is durable before the control file has that timeline. */
static void promote(struct world *world, struct machine *machine)
{
    const uint32_t term = (uint32_t)machine->task.forked.order.term;

    if (machine->server.role != SERVER_STANDBY)
        return;
    if (machine->task.stage++ == 0) {
        postgres_start_timeline(world, &machine->disk, term);
        return;
    }
    machine->disk.control_timeline = term;
    machine->server.role = SERVER_PRIMARY;
    machine->task.job = MEMBER_LEADING;
}

static void watch_primary(struct world *world, struct machine *machine)
{
    struct member_primary_view view = {.timeline = wal_timeline(&machine->disk.wal),
                                       .lsn = machine->disk.flushed};

    if (machine->server.role != SERVER_PRIMARY)
        return;
    for (size_t i = 0; i < MACHINES; i++)
        view.acknowledges[i % DB_MEMBERS] |= postgres_counts(world, machine, &world->machines[i]);
    send_event(machine, (struct member_event){MEMBER_SAW_PRIMARY, .primary = view});
}

/* ---- a standby */

static uint64_t fork_of(const struct wal *wal, uint64_t timeline)
{
    for (size_t count = wal->count; count > 0; count--)
        if (wal->records[count - 1].timeline == timeline)
            return count + 1;
    return 0;
}

static void inspect(struct world *world, struct machine *machine)
{
    const struct member *member = &machine->task.forked;
    const struct machine *primary = connect_to_primary(world, machine);
    struct member_source source;

    if (!primary)
        return;
    source = (struct member_source){primary->disk.system, wal_timeline(&primary->disk.wal),
                                    primary->disk.oldest,
                                    fork_of(&primary->disk.wal, member->log.timeline)};
    if (member->order.term == 0 || source.timeline == member->order.term)
        send_event(machine, (struct member_event){MEMBER_INSPECTED, .source = source});
}

static void watch_standby(struct world *world, struct machine *machine)
{
    const struct machine *primary = connect_to_primary(world, machine);
    struct member_standby_view view = {.flushed = machine->disk.flushed};

    if (!primary || wal_timeline(&primary->disk.wal) != machine->task.forked.source.timeline)
        return;
    view.is_connected = view.is_streaming = machine->server.source == primary;
    view.primary_lsn = primary->disk.flushed;
    view.oldest = primary->disk.oldest;
    send_event(machine, (struct member_event){MEMBER_SAW_STANDBY, .standby = view});
}

static void withdraw(struct machine *machine, enum member_repair repair)
{
    struct member_disk *disk = &machine->disk;

    disk->repair = repair;
    disk->wal.count = disk->flushed = 0;
    send_event(machine, (struct member_event){MEMBER_WITHDREW, .repair = repair});
}

/* The data comes from whichever primary the name leads to now, and its log may end early. */
static void repair(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;
    const struct machine *primary = connect_to_primary(world, machine);
    const bool rewinds = machine->task.job == MEMBER_REWINDING;

    if (!primary) {
        end_job(machine, MEMBER_JOB_FAILED);
    } else if (machine->task.stage == 0 && rewinds && world_chance(world, 10)) {
        end_job(machine, MEMBER_JOB_REFUSED);
    } else if (machine->task.stage++ == 0) {
        withdraw(machine, rewinds ? MEMBER_WAS_REWOUND : MEMBER_WAS_COPIED);
    } else {
        const struct member_disk *source = &primary->disk;
        const size_t first = source->oldest > 0 ? source->oldest : 1;

        disk->system = source->system;
        disk->oldest = source->oldest;
        disk->wal.count = disk->flushed =
            first + rng_below(&world->rng, source->flushed - first + 1);
        memcpy(disk->wal.records, source->wal.records, disk->flushed * sizeof *disk->wal.records);
        disk->control_timeline = wal_timeline(&disk->wal);
        end_job(machine, MEMBER_JOB_DONE);
    }
}

void job_advance(struct world *world, struct machine *machine)
{
    static void (*const jobs[])(struct world *, struct machine *) = {
        [MEMBER_CREATING] = create,       [MEMBER_PROMOTING] = promote,
        [MEMBER_INSPECTING] = inspect,    [MEMBER_LEADING] = watch_primary,
        [MEMBER_COPYING] = repair,        [MEMBER_REWINDING] = repair,
        [MEMBER_JOINING] = watch_standby,
    };

    if (machine->task.job != MEMBER_IDLE && !machine->task.has_event)
        jobs[machine->task.job](world, machine);
}
