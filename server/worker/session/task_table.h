/*
 * The agent's table of its tasks: decides what to do about a manager's orders, and what to report.
 * Uses no clock, file or socket.
 *
 * Orders are handled in three steps: agent_decide() builds a plan, the caller stores it durably,
 * and then executes it and calls agent_apply_plan(). A plan that cannot be stored is dropped
 * without effect.
 *
 * The lifecycle of a task:
 *
 *   assigned ──> known ──> STOPPED ──> reported ──> acknowledged ──> no longer listed ──> forgotten
 *
 * A task is only forgotten on the response to a Pull that was sent after the managers acknowledged
 * STOPPED. So an older order that is still in flight cannot restart the task.
 *
 * Fencing: each response carries the leader's term, and terms older than the highest one seen are
 * refused.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/worker.pb-c.h"
#include "server/base/scope.h"

struct agent;
struct agent_task;

enum agent_outcome {
    AGENT_OLD_TERM = 1, /* The response is from a former leader: ignore it. */
    AGENT_NEW_TERM = 2, /* Store the term before acting on the response. */
};

/* `term` is the highest term seen before the restart. */
struct agent *agent_new(uint64_t term);
void agent_free(struct agent *agent);

/* Check the term of a response. Returns 0 or an agent_outcome. */
int agent_check_term(struct agent *agent, uint64_t term);

size_t agent_task_count(const struct agent *agent);

/* Return whether the task is known and not STOPPED. It may not have started yet. */
bool agent_is_task_active(const struct agent *agent, const char *task_id);

/* Add a task that was known before the restart, with its last report or NULL. Copies the
 * arguments. */
void agent_adopt(struct agent *agent, const char *task_id, const Command__TaskReport *report);

/* Record that an adopted task no longer runs. If its last report says RUNNING, that is not sent
 * again: the managers would stop the task's replacement. */
void agent_mark_ending(struct agent *agent, const char *task_id);

/* Record, and query, that a task was assigned before the machine's last boot. */
void agent_mark_rebooted(struct agent *agent, const char *task_id);
void agent_mark_all_rebooted(struct agent *agent);
bool agent_was_rebooted(const struct agent *agent, const char *task_id);

/* Remove an adopted task that did not start and cannot be started from local state. The next
 * response that assigns it treats it as new. Call only between agent_adopt() and the first Pull. */
void agent_disown(struct agent *agent, const char *task_id);

/* ---- orders */

enum agent_action_kind {
    AGENT_START,        /* Run a new task. */
    AGENT_STOP,         /* Stop a task. */
    AGENT_DRAIN,        /* The task keeps running, and will be stopped later (Assignment.drains). */
    AGENT_REJECT,       /* A new task that cannot be started becomes STOPPED immediately. */
    AGENT_REPORT_AGAIN, /* The managers think that a STOPPED task is running, so report it again. */
    AGENT_FORGET,       /* The managers no longer list the task. */
};

struct agent_action {
    enum agent_action_kind kind;
    const char *task_id;
    const Worker__Assignment *assignment; /* For START and DENY; borrowed from the response. */
    const Worker__Definition *definition; /* For START; borrowed from the response. */
    uint32_t after_ms;                    /* For STOP: the delay before stopping. */
};

struct agent_plan {
    struct agent_action *actions;
    size_t count, capacity;
    size_t malformed; /* Assignments without a valid id, ignored. */
};

void agent_plan_fini(struct agent_plan *plan);

/* Drop all actions but stops and drains, which store nothing and are never revoked. */
void agent_plan_keep_stops(struct agent_plan *plan);

/* Call before each Pull; returns its number. */
uint64_t agent_pull(struct agent *agent);

/* Plan the actions for a Pull response whose outcome and term have been checked. The plan borrows
 * from the response and the agent. */
void agent_decide(const struct agent *agent, uint64_t pull, const Worker__PullResponse *response,
                  struct agent_plan *out);

/* Plan to stop all tasks, without orders. Returns the number of tasks that are not STOPPED. */
size_t agent_decide_stop_all(const struct agent *agent, struct agent_plan *out);

/* Record that the plan is being executed. This frees the tasks of AGENT_FORGET actions, and with
 * them the action's task_id, so execute those actions first. */
void agent_apply_plan(struct agent *agent, const struct agent_plan *plan, uint64_t now_ms);

/* ---- reports */

/* Record a copy of a task's report. Returns false if nothing is new: an equal report, an unknown
 * task, or an earlier state. */
bool agent_observe(struct agent *agent, const Command__TaskReport *report);

/* Record a copy of the line from a member's channel. It is added to each report of the task when
 * that is sent. Unlike the report it need not be stored, because the runtime keeps it. */
void agent_observe_member(struct agent *agent, const char *task_id, const char *line);

/* Report all tasks again, because a new manager does not know of earlier acknowledgements. */
void agent_report_all(struct agent *agent);

/* Return whether reports are queued and none are in flight. */
bool agent_has_reports(const struct agent *agent);

/* Return whether reports are queued or in flight. */
bool agent_has_unacked_reports(const struct agent *agent);

/* Take at most `max` reports to send. They count as in flight until agent_reported(). The caller
 * frees each. */
size_t agent_take_reports(struct agent *agent, Command__TaskReport **out, size_t max);

/* Mark the reports in flight as acknowledged, or queue them again. */
void agent_reported(struct agent *agent, bool acknowledged);

SCOPED(struct agent *, agent_free);
