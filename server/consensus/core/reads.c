#include "server/consensus/core/reads.h"

#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/forward.h"

void reads_add(struct core *core, struct call *call)
{
    list_append(&core->calls.reading, &call->link);
}

static int begin_round(struct core *core)
{
    struct read_round *round;
    uint64_t number, index;
    int r;

    if (list_is_empty(&core->calls.reading))
        return 0;
    r = raft_node_read(core->turn.raft, &number, &index);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    round = mem_new(struct read_round);
    round->round = number;
    round->index = index;
    round->term = core->turn.term;
    list_init(&round->calls);
    list_splice(&round->calls, &core->calls.reading);
    list_append(&core->calls.rounds, &round->link);
    return 0;
}

void reads_finish(struct core *core, struct call *call)
{
    if (!forward_is_remote(call) && !call->in_turn && call->index > core->visible_index)
        core->reader_waits = true;
    call_finish(core, call, CALL_DONE);
}

static void finish_round(struct core *core, struct read_round *round)
{
    list_each (link, &round->calls) {
        struct call *call = list_entry(link, struct call, link);

        list_remove(link);
        call->index = round->index;
        forward_notify_commit(core, call, round->index);
        reads_finish(core, call);
    }
    list_remove(&round->link);
    free(round);
}

/* Confirming a later round also confirms the earlier ones, whose seq is lower. */
static void check_rounds(struct core *core)
{
    list_each (link, &core->calls.rounds) {
        struct read_round *round = list_entry(link, struct read_round, link);

        if (!raft_node_read_confirmed(core->turn.raft, round->round) ||
            raft_node_applied_index(core->turn.raft) < round->index)
            return;
        finish_round(core, round);
    }
}

int reads_turn(struct core *core)
{
    int r = begin_round(core);

    if (r < 0)
        return err_up(r);
    check_rounds(core);
    return 0;
}

void reads_requeue(struct core *core)
{
    list_each (link, &core->calls.rounds) {
        struct read_round *round = list_entry(link, struct read_round, link);

        list_splice(&core->calls.parked, &round->calls);
        list_remove(link);
        free(round);
    }
    list_splice(&core->calls.parked, &core->calls.reading);
}
