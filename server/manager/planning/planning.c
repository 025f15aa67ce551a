#include "server/manager/planning/planning.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "scheduler/schedule.h"
#include "server/base/endian.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/manager/dispatch/worker_timeouts.h"
#include "server/manager/planning/planning.h"

enum {
    SCHEDULE_BUDGET = 2048,
    /* Delay before replanning what apply has refused, in whole or in part. */
    RETRY_REFUSED_MS = 100,
};

/* A task id starts with its creation time in 48 bits and a counter in 16. So new tasks are appended
 * to the index of ids, and their network interfaces, which are named by the first 17 digits,
 * differ. The other 64 bits are random. */
static char *new_task_id(struct planning *planning)
{
    char id[33], prefix[17];
    uint8_t order[8];

    rng_id(planning->rng, id);
    be64_put(order, planning->turn->wall_ms << 16 | planning->id_counter++);
    memcpy(id, hex_put(order, sizeof order, prefix), sizeof prefix - 1);
    return mem_string(id);
}

static char *new_uuid(struct planning *planning)
{
    char uuid[37];

    rng_uuid(planning->rng, uuid);
    return mem_string(uuid);
}

Command__Placement **planning_placements(struct planning *planning, const uint64_t *worker_seqs,
                                         size_t count)
{
    Command__Placement **placements = mem_new_array(Command__Placement *, count);

    for (size_t i = 0; i < count; i++) {
        placements[i] = mem_new(Command__Placement);
        command__placement__init(placements[i]);
        placements[i]->task_id = new_task_id(planning);
        placements[i]->worker_seq = worker_seqs[i];
    }
    return placements;
}

/* Return NULL for a task that is not a member. */
static State__Member *member_of(uint32_t view_member)
{
    State__Member *member =
        view_member ? (State__Member *)message_new(&state__member__descriptor) : NULL;

    if (member)
        member->number = view_member - 1;
    return member;
}

static State__Waits *waits_of(const struct waits *from)
{
    State__Waits *waits = (State__Waits *)message_new(&state__waits__descriptor);

    waits->items = mem_new_array(State__Wait *, from->count);
    for (size_t i = 0; i < from->count; i++) {
        State__Wait *wait = (State__Wait *)message_new(&state__wait__descriptor);

        wait->reason = (State__WaitReason)from->items[i].reason;
        wait->worker_seq = from->items[i].worker_seq;
        wait->volume = mem_string(from->items[i].volume);
        wait->member = member_of(from->items[i].member);
        waits->items[waits->n_items++] = wait;
    }
    return waits;
}

static Command__Command *start_command(struct planning *planning, const struct plan_item *item)
{
    Command__Command *command = command_new(planning->core);
    Command__PlaceTasks *body = mem_new(Command__PlaceTasks);

    command__place_tasks__init(body);
    body->service_seq = item->service_seq;
    body->deployment_seq = item->deployment_seq;
    body->n_placements = item->count;
    body->placements = planning_placements(planning, item->seqs, item->count);
    body->placements[0]->member = member_of(item->member);
    body->event_id = new_uuid(planning);
    command->body_case = COMMAND__COMMAND__BODY_PLACE_TASKS;
    command->place_tasks = body;
    return command;
}

static Command__Command *stop_command(struct planning *planning, const struct plan_item *item)
{
    Command__Command *command = command_new(planning->core);
    Command__StopTasks *body = mem_new(Command__StopTasks);

    command__stop_tasks__init(body);
    body->service_seq = item->service_seq;
    body->n_task_seqs = item->count;
    body->task_seqs = mem_copy(item->seqs, item->count * sizeof *item->seqs);
    body->reason = mem_string(item->reason);
    body->event_id = new_uuid(planning);
    body->needs_all_members = item->needs_all_members;
    command->body_case = COMMAND__COMMAND__BODY_STOP_TASKS;
    command->stop_tasks = body;
    return command;
}

static Command__ShiftStep *shift_step(const struct plan_item *item)
{
    static const Command__ShiftEnd ends[] = {
        [SHIFT_IN_PROGRESS] = COMMAND__SHIFT_END__SHIFT_END_NONE,
        [SHIFT_SUCCEEDED] = COMMAND__SHIFT_END__SHIFT_END_SUCCEEDED,
        [SHIFT_ROLLED_BACK] = COMMAND__SHIFT_END__SHIFT_END_WENT_BACK,
        [SHIFT_ROLLBACK_FAILED] = COMMAND__SHIFT_END__SHIFT_END_BACK_FAILED,
        [SHIFT_STOPPED] = COMMAND__SHIFT_END__SHIFT_END_STOPPED,
    };
    Command__ShiftStep *step = mem_new(Command__ShiftStep);

    command__shift_step__init(step);
    step->from_step = item->from_step;
    step->end = ends[item->shift.end];
    /* The enum values match; see view_shift.c. */
    step->stage = (State__ShiftStage)item->shift.at.stage;
    step->production = item->shift.at.production;
    step->test = item->shift.at.test;
    step->back = item->shift.at.back;
    return step;
}

static Command__Command *move_command(struct planning *planning, const struct plan_item *item)
{
    Command__Command *command = command_new(planning->core);
    Command__MoveTasks *body = mem_new(Command__MoveTasks);

    command__move_tasks__init(body);
    body->service_seq = item->service_seq;
    body->n_task_seqs = item->count;
    body->task_seqs = mem_copy(item->seqs, item->count * sizeof *item->seqs);
    body->reason = mem_string(item->reason);
    body->event_id = new_uuid(planning);
    command->body_case = COMMAND__COMMAND__BODY_MOVE_TASKS;
    command->move_tasks = body;
    return command;
}

static Command__Command *lose_workers_command(struct planning *planning,
                                              const struct plan_item *item)
{
    Command__Command *command = command_new(planning->core);
    Command__LoseWorkers *body = mem_new(Command__LoseWorkers);

    command__lose_workers__init(body);
    body->n_worker_seqs = item->count;
    body->worker_seqs = mem_copy(item->seqs, item->count * sizeof *item->seqs);
    body->reason = mem_string("not heard of for as long as its service waits");
    body->grace_ms = planning->config->worker_grace_ms; /* It may have just returned. */
    command->body_case = COMMAND__COMMAND__BODY_LOSE_WORKERS;
    command->lose_workers = body;
    return command;
}

static Command__Command *note_command(struct planning *planning, const struct plan_item *item)
{
    Command__Command *command = command_new(planning->core);
    Command__NoteService *body = mem_new(Command__NoteService);

    command__note_service__init(body);
    body->service_seq = item->service_seq;
    body->n_events = item->event_count;
    body->events = mem_new_array(State__ServiceEvent *, item->event_count);
    for (size_t i = 0; i < item->event_count; i++) {
        body->events[i] = mem_new(State__ServiceEvent);
        state__service_event__init(body->events[i]);
        body->events[i]->id = new_uuid(planning);
        body->events[i]->message = mem_string(item->events[i]);
    }
    body->completed_deployment_seq = item->deployment_seq;
    body->steady = item->steady;
    body->gone = item->gone;
    body->desired_count = item->desired_count;
    body->healthy_deployment_seq = item->healthy_seq;
    if (item->sets_waits)
        body->waits = waits_of(&item->waits);
    if (item->shifts)
        body->shift = shift_step(item);
    body->n_drained_task_set_seqs = item->count;
    body->drained_task_set_seqs = mem_copy(item->seqs, item->count * sizeof *item->seqs);
    command->body_case = COMMAND__COMMAND__BODY_NOTE_SERVICE;
    command->note_service = body;
    return command;
}

/* If the command was refused, lost, or only partly applied, plan again after a delay. */
static void plan_applied(void *context, struct proposal *proposal,
                         const Command__CommandResult *result)
{
    struct planning *planning = context;
    bool whole = result && !result->problem && result->n_task_ids >= proposal->task_count;

    view_release(planning->turn->view, proposal->token,
                 whole ? 0 : planning->turn->wall_ms + RETRY_REFUSED_MS);
    planning->view_changed = true;
}

static void propose_item(struct planning *planning, const struct plan_item *item)
{
    struct proposal *proposal;

    switch (item->kind) {
    case PLAN_START:
        proposal = propose(planning->core, start_command(planning, item), plan_applied, planning);
        proposal->task_count = item->count;
        propose_set_weight(planning->core, proposal, item->count);
        break;
    case PLAN_STOP:
        proposal = propose(planning->core, stop_command(planning, item), plan_applied, planning);
        propose_set_weight(planning->core, proposal, item->count);
        break;
    case PLAN_MOVE:
        proposal = propose(planning->core, move_command(planning, item), plan_applied, planning);
        propose_set_weight(planning->core, proposal, item->count);
        break;
    case PLAN_LOSE:
        proposal =
            propose(planning->core, lose_workers_command(planning, item), plan_applied, planning);
        break;
    case PLAN_NOTE:
    default:
        proposal = propose(planning->core, note_command(planning, item), plan_applied, planning);
        break;
    }
    proposal->token = item->token;
}

static bool may_plan(const struct planning *planning)
{
    return !propose_should_wait(planning->core) && !zone_loss_suspected(planning->dispatch);
}

void planning_turn(struct planning *planning)
{
    scope(plan_fini) struct plan plan = {0};

    if (planning->turn->wall_ms + SCHEDULE_SKEW_MS < planning->last_wall_ms) {
        schedule_on_clock_set_back(planning->turn->view);
        planning->view_changed = true;
    }
    planning->last_wall_ms = planning->turn->wall_ms;
    if (!may_plan(planning) ||
        (!planning->view_changed && planning->turn->wall_ms < planning->schedule_at_ms))
        return;
    planning->view_changed = false;
    schedule(planning->turn->view, planning->turn->wall_ms, SCHEDULE_BUDGET, &plan);
    for (size_t i = 0; i < plan.count; i++)
        propose_item(planning, &plan.items[i]);
    planning->schedule_at_ms = plan.next_wakeup_ms;
}

uint64_t planning_deadline(const struct planning *planning)
{
    uint64_t at_ms = planning->schedule_at_ms;

    if (!may_plan(planning))
        return UINT64_MAX; /* The next applied entry triggers a turn. */
    if (planning->view_changed || at_ms <= planning->turn->wall_ms)
        return planning->turn->now_ms;
    return at_ms == PLAN_NEVER ? UINT64_MAX
                               : planning->turn->now_ms + (at_ms - planning->turn->wall_ms);
}

void planning_view_changed(struct planning *planning)
{
    planning->view_changed = true;
}

void planning_on_leadership_lost(struct planning *planning)
{
    view_release_all(planning->turn->view);
    reservations_forget(planning);
    planning->view_changed = true;
}

void planning_init(struct planning *planning, struct core *core, const struct core_config *config,
                   const struct turn *turn, struct rng *rng, const struct dispatch *dispatch)
{
    *planning = (struct planning){
        .core = core, .config = config, .turn = turn, .rng = rng, .dispatch = dispatch};
    pthread_mutex_init(&planning->pools_lock, NULL);
}

void planning_fini(struct planning *planning)
{
    pthread_mutex_destroy(&planning->pools_lock);
    free(planning->pools);
}
