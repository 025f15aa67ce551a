/*
 * Commands on their way into the log. Raft gets all commands of a turn as one batch. When an entry
 * has been applied, its proposer gets the result.
 */
#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/core_internal.h"
#include "server/consensus/core/forward.h"

Command__Command *command_new(const struct core *core)
{
    Command__Command *command = mem_new(Command__Command);

    command__command__init(command);
    command->time_ms = core->turn.wall_ms;
    return command;
}

struct proposal *propose_copy(struct core *core, const Command__Command *command,
                              proposal_applied *applied, void *context)
{
    struct proposal *proposal = mem_new(struct proposal);
    Command__Command *trimmed = core_level_trimmed(core, command);
    const Command__Command *fitting = trimmed ? trimmed : command;
    bool has_body = fitting->body_case != COMMAND__COMMAND__BODY__NOT_SET;
    size_t len = command__command__get_packed_size(fitting);

    command__command__pack(fitting, buffer_extend(&proposal->command, len));
    command__command__free_unpacked(trimmed, NULL);
    proposal->max_bytes = command_max_bytes(command);
    proposal->applied = applied;
    proposal->context = context;
    list_init(&proposal->rpcs);
    list_append(has_body ? &core->proposals.proposing : &core->proposals.finished, &proposal->link);
    return proposal;
}

struct proposal *propose(struct core *core, Command__Command *command, proposal_applied *applied,
                         void *context)
{
    struct proposal *proposal = propose_copy(core, command, applied, context);

    command__command__free_unpacked(command, NULL);
    return proposal;
}

bool propose_should_wait(const struct core *core)
{
    return core->proposals.ahead >= PROPOSE_AHEAD_TASKS;
}

void propose_set_weight(struct core *core, struct proposal *proposal, size_t tasks)
{
    proposal->weight = tasks;
    core->proposals.ahead += tasks;
}

static void proposal_free(struct proposal *proposal)
{
    buffer_fini(&proposal->command);
    free(proposal->worker_seqs);
    if (proposal->result)
        command__command_result__free_unpacked(proposal->result, NULL);
    free(proposal);
}

/* Move as many proposals as the log accepts to `fitting`, and finish the others. A command over its
 * size limit would not fit in a frame, so no follower could ever receive it. */
static size_t choose(struct core *core, struct list *fitting)
{
    size_t capacity = raft_node_capacity(core->turn.raft), count = 0;

    list_each (link, &core->proposals.proposing) {
        struct proposal *proposal = list_entry(link, struct proposal, link);
        bool fits = count < capacity && proposal->command.len <= proposal->max_bytes &&
                    !core_quarantines(core, proposal);

        list_remove(link);
        list_append(fits ? fitting : &core->proposals.finished, link);
        count += fits;
    }
    return count;
}

static int submit(struct core *core, struct list *fitting, size_t count)
{
    struct bytes *commands = mem_new_array(struct bytes, count);
    uint64_t first = 0;
    size_t i = 0;
    int r;

    list_each (link, fitting) {
        struct proposal *proposal = list_entry(link, struct proposal, link);

        commands[i++] = (struct bytes){proposal->command.base, proposal->command.len};
    }
    r = raft_node_submit(core->turn.raft, commands, count, &first);
    free(commands);
    if (r != 0) { /* No longer the leader, so nothing was submitted. */
        list_splice(&core->proposals.finished, fitting);
        return r < 0 ? err_up(r) : 0;
    }
    list_each (link, fitting) {
        struct proposal *proposal = list_entry(link, struct proposal, link);

        proposal->index = first++;
        proposal->submitted = true;
        buffer_fini(&proposal->command);
        proposal->command = (struct buffer){0};
    }
    list_splice(&core->proposals.proposed, fitting);
    return 0;
}

int proposals_submit(struct core *core)
{
    struct list fitting;
    size_t count;

    list_init(&fitting);
    count = choose(core, &fitting);
    return count > 0 ? err_up(submit(core, &fitting, count)) : 0;
}

void proposals_applied(struct core *core, uint64_t index, Command__CommandResult *result)
{
    struct proposal *first;

    if (!list_is_empty(&core->proposals.proposed)) {
        first = list_entry(core->proposals.proposed.next, struct proposal, link);
        /* Entries are applied in order, and proposals are abandoned when leadership is lost. */
        must(first->index >= index);
        if (first->index == index) {
            first->result = result;
            if (first->call) {
                forward_notify_commit(core, first->call, index);
                call_collect(core, first->call, result);
            }
            list_remove(&first->link);
            list_append(&core->proposals.finished, &first->link);
            return;
        }
    }
    if (result)
        command__command_result__free_unpacked(result, NULL);
}

void proposals_take_overdue_rpcs(struct core *core, struct list *out)
{
    list_each (link, &core->proposals.proposed) {
        struct proposal *proposal = list_entry(link, struct proposal, link);

        list_each (waiting, &proposal->rpcs) {
            if (core->turn.now_ms < list_entry(waiting, struct rpc, link)->deadline_ms)
                continue;
            list_remove(waiting);
            list_append(out, waiting);
        }
    }
}

void proposals_abandon(struct core *core)
{
    list_splice(&core->proposals.finished, &core->proposals.proposed);
    list_splice(&core->proposals.finished, &core->proposals.proposing);
}

static void finish(struct core *core, struct proposal *proposal)
{
    list_remove(&proposal->link);
    core->proposals.ahead -= proposal->weight;
    proposal->applied(proposal->context, proposal,
                      core->shutting && !list_is_empty(&proposal->rpcs) ? NULL : proposal->result);
    proposal_free(proposal);
}

void proposals_finish(struct core *core)
{
    list_each (link, &core->proposals.finished)
        finish(core, list_entry(link, struct proposal, link));
}

bool proposals_finish_calls(struct core *core)
{
    bool has_finished = false;

    list_each (link, &core->proposals.finished) {
        struct proposal *proposal = list_entry(link, struct proposal, link);

        if (!proposal->result || !proposal->call || forward_is_remote(proposal->call))
            break;
        finish(core, proposal);
        has_finished = true;
    }
    return has_finished;
}
