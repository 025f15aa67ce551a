/*
 * Commands on their way into the log, and the delivery of their results to waiting callers.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/list.h"

struct call;
struct core;

struct proposal;

/* Called at the end of the turn with the borrowed result. The result is NULL if leadership was lost
 * or the log did not accept the command; if it was `submitted`, it may still be applied. */
typedef void proposal_applied(void *context, struct proposal *proposal,
                              const Command__CommandResult *result);

/* A command on its way into the log, and whoever waits for its result. */
struct proposal {
    /* In proposals.proposed, by ascending index, and later in proposals.finished. */
    struct list link;
    uint64_t index; /* 0 until submitted. */
    struct buffer command;
    proposal_applied *applied;
    void *context;
    bool submitted;
    size_t max_bytes; /* Size limit for a command of this kind. */
    /* This and the following fields are for the callback; NULL, 0 or empty if unused. */
    struct call *call;
    struct list rpcs;
    uint64_t token;
    size_t task_count; /* Number of tasks requested; the result lists fewer if some were refused. */
    size_t weight;     /* Its contribution to proposals.ahead. */
    uint64_t *worker_seqs;
    size_t worker_count;
    Command__CommandResult *result;
};

struct proposals {
    struct list proposing; /* Built in this turn, not yet in the log. */
    struct list proposed;  /* In the log, not yet applied. */
    struct list finished;  /* Proposals whose callback is due after the commit. */
    /* Number of tasks changed by the leader's own commands that are not applied yet. */
    size_t ahead;
};

/* Queue a command for this turn's submission. Takes ownership of `command`. The core owns the
 * returned proposal; the caller sets who waits for it. */
struct proposal *propose(struct core *core, Command__Command *command, proposal_applied *applied,
                         void *context);
/* Like propose(), but the caller keeps `command`. */
struct proposal *propose_copy(struct core *core, const Command__Command *command,
                              proposal_applied *applied, void *context);
/* Create a command with the current time. The caller frees the result. */
Command__Command *command_new(const struct core *core);
enum { PROPOSE_AHEAD_TASKS = 6000 };
/* Return whether the leader's own commands should wait, because those in flight already change
 * enough tasks and other requests queue behind them. propose_set_weight() records how many tasks a
 * proposal changes. */
bool propose_should_wait(const struct core *core);
void propose_set_weight(struct core *core, struct proposal *proposal, size_t tasks);
/* Submit this turn's commands to Raft as one batch. */
int proposals_submit(struct core *core);
/* Store the result of an applied entry for its proposer. Takes ownership of `result`. */
void proposals_applied(struct core *core, uint64_t index, Command__CommandResult *result);
/* Move the workers' calls that still wait for their entry at their deadline to `out`. */
void proposals_take_overdue_rpcs(struct core *core, struct list *out);
/* Finish all proposals without results, because leadership was lost. */
void proposals_abandon(struct core *core);
/* After the commit, call `applied` for each finished proposal. */
void proposals_finish(struct core *core);
/* The same before the commit, up to the first that is not an applied call of this manager. Return
 * whether there were any. */
bool proposals_finish_calls(struct core *core);
