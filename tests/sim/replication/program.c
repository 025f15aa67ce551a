/* Runs the real decisions of a member, as member/main.c does, and performs their actions on the
 * model. Anything can happen between two actions. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/replication/model.h"

static void feed(struct world *world, struct machine *machine, struct member_event event)
{
    event.now_ms = world->steady_ms;
    machine->task.actions = member_step(&machine->task.member, &event);
}

/* ---- tasks */

static void end_task(struct world *world, struct machine *machine)
{
    postgres_stop(world, machine);
    machine->server = (struct server){0};
    machine->task = (struct task){0};
    machine->report_count = 0;
}

/* A new task may get its first order from a deposed leader. */
void machine_lose_power(struct world *world, struct machine *machine)
{
    end_task(world, machine);
    machine->is_on = false;
    machine->disk.wal.count = machine->disk.flushed;
    machine->order_index = rng_below(&world->rng, machine->order_index + 1);
}

void machine_crash_server(struct world *world, struct machine *machine)
{
    machine->task.has_lost_server |= machine->server.role != SERVER_OFF;
    postgres_stop(world, machine);
}

static void start_task(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;
    struct member *member = &machine->task.member;

    if (!*disk->id)
        snprintf(disk->id, sizeof disk->id, "%x", ++world->serial);
    *member = (struct member){.number = (int)(machine - world->machines) % DB_MEMBERS,
                              .may_create = true,
                              .has_order = disk->has_order,
                              .order = disk->order};
    memcpy(member->id, disk->id, sizeof member->id);
    feed(world, machine, (struct member_event){.kind = MEMBER_STARTED});
}

/* ---- actions */

static void measure(struct world *world, struct machine *machine)
{
    struct member_disk *disk = &machine->disk;
    const size_t count = disk->flushed = disk->wal.count;
    const struct member_log log = {
        .has_data = count > 0,
        .repair = disk->repair,
        .system = disk->system,
        .control_timeline = disk->control_timeline,
        .redo = count / 2,
        .timeline = wal_timeline(&disk->wal),
        .lsn = count,
    };

    feed(world, machine, (struct member_event){MEMBER_MEASURED, .log = log});
}

static void start_server(struct machine *machine, enum server_role role)
{
    member_voter_names(&machine->task.member, machine->server.voters);
    if (machine->server.role == SERVER_OFF && !machine->task.has_lost_server)
        machine->server.role = role;
}

static void perform(struct world *world, struct machine *machine, enum member_action action)
{
    struct server *server = &machine->server;
    struct task *task = &machine->task;

    switch (action) {
    case MEMBER_STORE_ORDER:
        machine->disk.has_order = true;
        machine->disk.order = task->member.order;
        break;
    case MEMBER_DRAIN_RECEIVER:
        postgres_receive(world, machine);
        break;
    case MEMBER_STOP_JOB:
        task->job = MEMBER_IDLE;
        task->has_event = false;
        break;
    case MEMBER_KILL_ENGINE:
    case MEMBER_STOP_ENGINE:
        postgres_stop(world, machine);
        task->has_lost_server = false;
        break;
    case MEMBER_STOP_RECEIVER:
        server->may_connect = false;
        server->source = NULL;
        break;
    case MEMBER_END_REPAIR:
        machine->disk.repair = MEMBER_IS_WHOLE;
        break;
    case MEMBER_MEASURE:
        measure(world, machine);
        break;
    case MEMBER_START_PRIMARY:
        start_server(machine, SERVER_PRIMARY);
        break;
    case MEMBER_START_RECEIVER:
        member_standby_name(&task->member, server->name);
        server->primary = task->member.order.primary;
        server->timeline = task->member.source.timeline;
        server->may_connect = true;
        break;
    case MEMBER_START_STANDBY:
        start_server(machine, SERVER_STANDBY);
        break;
    case MEMBER_START_JOB:
        task->job = task->member.phase;
        task->forked = task->member;
        task->stage = 0;
        break;
    case MEMBER_FAIL:
        end_task(world, machine);
        break;
    }
}

/* ---- the loop */

static void send_report(struct machine *machine)
{
    struct db_report report = member_report(&machine->task.member);

    report.disk_percent = machine->disk.percent;
    machine->report_count -= machine->report_count == REPORTS_MAX;
    machine->reports[machine->report_count++] = report;
}

/* A job polls at least as often as the loop runs, so only a real silence shows as one. */
static void continue_loop(struct world *world, struct machine *machine)
{
    struct task *task = &machine->task;

    switch (task->turn++) {
    case 0:
        feed(world, machine,
             (struct member_event){MEMBER_ORDERED, .order = world->orders[machine->order_index]});
        break;
    case 1:
        if (task->has_lost_server)
            feed(world, machine, (struct member_event){.kind = MEMBER_ENGINE_EXITED});
        break;
    case 2:
        job_advance(world, machine);
        if (task->has_event)
            feed(world, machine, task->event);
        task->has_event = false;
        break;
    case 3:
        feed(world, machine, (struct member_event){.kind = MEMBER_TICK});
        break;
    default:
        send_report(machine);
        task->turn = 0;
    }
}

void machine_run_member(struct world *world, struct machine *machine)
{
    struct task *task = &machine->task;

    if (!*task->member.id)
        start_task(world, machine);
    do {
        const unsigned action = task->actions & -task->actions;

        task->actions -= action;
        if (action == 0)
            continue_loop(world, machine);
        else
            perform(world, machine, (enum member_action)action);
    } while (task->actions != 0 ? world_chance(world, 70) : task->turn != 0);
}

void machine_receive_order(struct world *world, struct machine *machine)
{
    if (machine->has_agent)
        machine->order_index += rng_below(&world->rng, world->order_count - machine->order_index);
}
