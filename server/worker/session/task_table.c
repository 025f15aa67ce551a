#include "server/worker/session/task_table.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/bytes.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/worker/session/report.h"

enum { NO_PULL = 0 };

/* The last report is stored packed, to save memory and to compare it quickly. */
struct agent_task {
    char id[ARN_ID_CHARS + 1]; /* Must be first, because tasks are compared as strings. */
    State__TaskState state;
    struct buffer report; /* Empty: none yet. */
    char *member_report;  /* NULL: none. */
    bool stop_ordered;
    bool was_rebooted;
    bool is_ending;           /* See agent_mark_ending(). */
    uint64_t acknowledged_at; /* Number of the first Pull after STOPPED was acknowledged. */
    struct list link;         /* In agent.tasks. */
    struct list report_link;  /* In agent.dirty, agent.sent, or neither. */
    struct list forgettable;  /* In agent.forgettable, or unlinked. */
};

struct agent {
    uint64_t term;
    uint64_t pulls;
    void *by_id; /* A tsearch() tree of tasks. */
    size_t count;
    struct list tasks;
    struct list dirty;       /* To be reported, oldest first. */
    struct list sent;        /* In flight. */
    struct list forgettable; /* STOPPED and acknowledged. */
};

static int compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

static struct agent_task *find(const struct agent *agent, const char *task_id)
{
    void *const *node = tfind(task_id, &agent->by_id, compare);

    return node ? *node : NULL;
}

static struct agent_task *add(struct agent *agent, const char *task_id)
{
    struct agent_task *task = mem_new(struct agent_task);

    must(id_is_valid(task_id));
    memcpy(task->id, task_id, sizeof task->id);
    task->state = STATE__TASK_STATE__TASK_PENDING;
    list_append(&agent->tasks, &task->link);
    list_init(&task->report_link);
    list_init(&task->forgettable);
    must_do(tsearch(task, &agent->by_id, compare));
    agent->count++;
    return task;
}

static void drop(struct agent *agent, struct agent_task *task)
{
    tdelete(task, &agent->by_id, compare);
    list_remove(&task->link);
    list_remove(&task->report_link);
    list_remove(&task->forgettable);
    buffer_fini(&task->report);
    free(task->member_report);
    free(task);
    agent->count--;
}

struct agent *agent_new(uint64_t term)
{
    struct agent *agent = mem_new(struct agent);

    agent->term = term;
    list_init(&agent->tasks);
    list_init(&agent->dirty);
    list_init(&agent->sent);
    list_init(&agent->forgettable);
    return agent;
}

void agent_free(struct agent *agent)
{
    if (!agent)
        return;
    list_each (link, &agent->tasks)
        drop(agent, list_entry(link, struct agent_task, link));
    free(agent);
}

int agent_check_term(struct agent *agent, uint64_t term)
{
    if (term < agent->term)
        return AGENT_OLD_TERM;
    if (term == agent->term)
        return 0;
    agent->term = term;
    return AGENT_NEW_TERM;
}

size_t agent_task_count(const struct agent *agent)
{
    return agent->count;
}

/* ---- reports */

static bool is_stopped(const struct agent_task *task)
{
    return task->state == STATE__TASK_STATE__TASK_STOPPED;
}

static bool is_stale(const struct agent_task *task, State__TaskState state)
{
    return task->is_ending && state == STATE__TASK_STATE__TASK_RUNNING;
}

/* Queue the task's report. The task is not forgotten until it is acknowledged. */
static void queue_report(struct agent *agent, struct agent_task *task)
{
    list_remove(&task->forgettable);
    task->acknowledged_at = NO_PULL;
    list_remove(&task->report_link);
    list_append(&agent->dirty, &task->report_link);
}

static bool set_report(struct agent_task *task, const Command__TaskReport *report)
{
    size_t len = command__task_report__get_packed_size(report);
    struct buffer packed = {0};

    command__task_report__pack(report, buffer_extend(&packed, len));
    if (len == task->report.len && !memcmp(packed.base, task->report.base, len)) {
        buffer_fini(&packed);
        return false;
    }
    buffer_fini(&task->report);
    task->report = packed;
    task->state = report->state;
    return true;
}

bool agent_observe(struct agent *agent, const Command__TaskReport *report)
{
    struct agent_task *task = find(agent, report->task_id);

    if (!task || is_stopped(task) || report->state < task->state || is_stale(task, report->state) ||
        !set_report(task, report))
        return false;
    queue_report(agent, task);
    return true;
}

void agent_observe_member(struct agent *agent, const char *task_id, const char *line)
{
    struct agent_task *task = find(agent, task_id);

    if (!task || is_stopped(task))
        return;
    free(task->member_report);
    task->member_report = mem_string(line);
    if (task->report.len && !is_stale(task, task->state))
        queue_report(agent, task);
}

void agent_adopt(struct agent *agent, const char *task_id, const Command__TaskReport *report)
{
    struct agent_task *task = find(agent, task_id);

    if (!task)
        task = add(agent, task_id);
    if (report)
        set_report(task, report);
}

void agent_mark_ending(struct agent *agent, const char *task_id)
{
    struct agent_task *task = find(agent, task_id);

    if (task)
        task->is_ending = task->state == STATE__TASK_STATE__TASK_RUNNING;
}

void agent_mark_rebooted(struct agent *agent, const char *task_id)
{
    struct agent_task *task = find(agent, task_id);

    if (task)
        task->was_rebooted = true;
}

void agent_mark_all_rebooted(struct agent *agent)
{
    list_each (link, &agent->tasks)
        list_entry(link, struct agent_task, link)->was_rebooted = true;
}

bool agent_was_rebooted(const struct agent *agent, const char *task_id)
{
    const struct agent_task *task = find(agent, task_id);

    return task && task->was_rebooted;
}

bool agent_is_task_active(const struct agent *agent, const char *task_id)
{
    const struct agent_task *task = find(agent, task_id);

    return task && !is_stopped(task);
}

void agent_disown(struct agent *agent, const char *task_id)
{
    must(agent->pulls == 0);
    drop(agent, find(agent, task_id));
}

void agent_report_all(struct agent *agent)
{
    must(list_is_empty(&agent->sent));
    list_each (link, &agent->tasks) {
        struct agent_task *task = list_entry(link, struct agent_task, link);

        if (task->report.len && !is_stale(task, task->state))
            queue_report(agent, task);
    }
}

bool agent_has_reports(const struct agent *agent)
{
    return list_is_empty(&agent->sent) && !list_is_empty(&agent->dirty);
}

bool agent_has_unacked_reports(const struct agent *agent)
{
    return !list_is_empty(&agent->sent) || !list_is_empty(&agent->dirty);
}

size_t agent_take_reports(struct agent *agent, Command__TaskReport **out, size_t max)
{
    size_t count = 0;

    must(list_is_empty(&agent->sent));
    while (count < max && !list_is_empty(&agent->dirty)) {
        struct agent_task *task = list_entry(agent->dirty.next, struct agent_task, report_link);

        list_remove(&task->report_link);
        list_append(&agent->sent, &task->report_link);
        out[count] = command__task_report__unpack(&unpacking, task->report.len, task->report.base);
        must(out[count]);
        if (task->member_report)
            message_set_text(&out[count]->member_report, mem_string(task->member_report));
        count++;
    }
    return count;
}

/* A task that changed while its report was in flight is back in `dirty`, and stays there. */
void agent_reported(struct agent *agent, bool acknowledged)
{
    list_each (link, &agent->sent) {
        struct agent_task *task = list_entry(link, struct agent_task, report_link);

        list_remove(&task->report_link);
        if (!acknowledged) {
            list_append(&agent->dirty, &task->report_link);
        } else if (is_stopped(task)) {
            task->acknowledged_at = agent->pulls + 1;
            list_append(&agent->forgettable, &task->forgettable);
        }
    }
}

/* ---- orders */

static struct agent_action *plan_add(struct agent_plan *plan, enum agent_action_kind kind,
                                     const char *task_id)
{
    struct agent_action *action;

    mem_reserve(plan->actions, plan->count, plan->capacity);
    action = &plan->actions[plan->count++];
    *action = (struct agent_action){.kind = kind, .task_id = task_id};
    return action;
}

void agent_plan_keep_stops(struct agent_plan *plan)
{
    size_t kept = 0;

    for (size_t i = 0; i < plan->count; i++)
        if (plan->actions[i].kind == AGENT_STOP || plan->actions[i].kind == AGENT_DRAIN)
            plan->actions[kept++] = plan->actions[i];
    plan->count = kept;
}

void agent_plan_fini(struct agent_plan *plan)
{
    free(plan->actions);
    *plan = (struct agent_plan){0};
}

uint64_t agent_pull(struct agent *agent)
{
    return ++agent->pulls;
}

static const Worker__Definition *find_definition(const Worker__PullResponse *response,
                                                 const Worker__Assignment *assignment)
{
    for (size_t i = 0; i < response->n_definitions; i++) {
        const Worker__Definition *definition = response->definitions[i];

        if (definition->spec && definition->revision == assignment->revision &&
            !strcmp(definition->family, assignment->family))
            return definition;
    }
    return NULL;
}

static void decide_new(const Worker__PullResponse *response, const Worker__Assignment *assignment,
                       struct agent_plan *plan)
{
    const Worker__Definition *definition =
        assignment->stop || assignment->has_started ? NULL : find_definition(response, assignment);
    struct agent_action *action;

    if (text_in_array(assignment->task_id, response->deferred, response->n_deferred))
        return;
    action = plan_add(plan, definition ? AGENT_START : AGENT_REJECT, assignment->task_id);
    action->assignment = assignment;
    action->definition = definition;
}

static void decide_known(const struct agent_task *task, const Worker__Assignment *assignment,
                         struct agent_plan *plan)
{
    if (is_stopped(task)) {
        if (list_is_empty(&task->report_link)) /* Otherwise its report is pending anyway. */
            plan_add(plan, AGENT_REPORT_AGAIN, task->id);
    } else if (assignment->stop && !task->stop_ordered) {
        plan_add(plan, AGENT_STOP, task->id)->after_ms = assignment->stop_after_ms;
    } else if (assignment->drains && !task->stop_ordered) {
        plan_add(plan, AGENT_DRAIN, task->id);
    }
}

size_t agent_decide_stop_all(const struct agent *agent, struct agent_plan *out)
{
    size_t count = 0;

    list_each (link, &agent->tasks) {
        const struct agent_task *task = list_entry(link, struct agent_task, link);

        count += !is_stopped(task);
        if (!is_stopped(task) && !task->stop_ordered)
            plan_add(out, AGENT_STOP, task->id);
    }
    return count;
}

/* The task ids in a response, sorted. */
struct listed {
    const char **ids;
    size_t count;
};

static struct listed list_ids(const Worker__PullResponse *response)
{
    struct listed listed = {mem_new_array(const char *, response->n_assignments), 0};

    for (size_t i = 0; i < response->n_assignments; i++)
        listed.ids[listed.count++] = response->assignments[i]->task_id;
    if (listed.count > 1)
        qsort(listed.ids, listed.count, sizeof *listed.ids, text_compare_indirect);
    return listed;
}

static bool is_listed(const struct listed *listed, const char *task_id)
{
    return listed->count && bsearch(&task_id, listed->ids, listed->count, sizeof *listed->ids,
                                    text_compare_indirect);
}

static bool is_repeated(const struct listed *listed, const char *task_id)
{
    const char **at =
        bsearch(&task_id, listed->ids, listed->count, sizeof *listed->ids, text_compare_indirect);

    must(at);
    return (at > listed->ids && !strcmp(at[-1], task_id)) ||
           (at + 1 < listed->ids + listed->count && !strcmp(at[1], task_id));
}

static void decide_missing(const struct agent *agent, const struct listed *listed,
                           struct agent_plan *plan)
{
    list_each (link, &agent->tasks) {
        const struct agent_task *task = list_entry(link, struct agent_task, link);

        if (!is_stopped(task) && !task->stop_ordered && !is_listed(listed, task->id))
            plan_add(plan, AGENT_STOP, task->id);
    }
}

static void decide_forgettable(const struct agent *agent, uint64_t pull,
                               const struct listed *listed, struct agent_plan *plan)
{
    list_each (link, &agent->forgettable) {
        const struct agent_task *task = list_entry(link, struct agent_task, forgettable);

        if (pull >= task->acknowledged_at && !is_listed(listed, task->id))
            plan_add(plan, AGENT_FORGET, task->id);
    }
}

void agent_decide(const struct agent *agent, uint64_t pull, const Worker__PullResponse *response,
                  struct agent_plan *out)
{
    struct listed listed = list_ids(response);

    for (size_t i = 0; i < response->n_assignments; i++) {
        const Worker__Assignment *assignment = response->assignments[i];
        const struct agent_task *task;

        if (!id_is_valid(assignment->task_id) || is_repeated(&listed, assignment->task_id)) {
            out->malformed++;
            continue;
        }
        task = find(agent, assignment->task_id);
        if (task)
            decide_known(task, assignment, out);
        else
            decide_new(response, assignment, out);
    }
    if (response->complete)
        decide_missing(agent, &listed, out);
    decide_forgettable(agent, pull, &listed, out);
    free(listed.ids);
}

static Command__TaskReport *rejection(const Worker__Assignment *assignment, uint64_t now_ms)
{
    const char *id = assignment->task_id;

    if (assignment->stop)
        return report_stopped(id, STATE__STOP_CODE__STOP_NONE, "", now_ms);
    if (assignment->has_started)
        return report_stopped(id, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED,
                              "The worker no longer has the task", now_ms);
    return report_stopped(
        id, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
        "CannotStartContainerError: the task definition was missing from the assignment", now_ms);
}

static void reject(struct agent *agent, const struct agent_action *action, uint64_t now_ms)
{
    Command__TaskReport *report = rejection(action->assignment, now_ms);

    add(agent, action->task_id);
    agent_observe(agent, report);
    report_free(report);
}

void agent_apply_plan(struct agent *agent, const struct agent_plan *plan, uint64_t now_ms)
{
    for (size_t i = 0; i < plan->count; i++) {
        const struct agent_action *action = &plan->actions[i];

        switch (action->kind) {
        case AGENT_START:
            add(agent, action->task_id);
            break;
        case AGENT_STOP:
            find(agent, action->task_id)->stop_ordered = true;
            break;
        case AGENT_DRAIN:
            break;
        case AGENT_REJECT:
            reject(agent, action, now_ms);
            break;
        case AGENT_REPORT_AGAIN:
            queue_report(agent, find(agent, action->task_id));
            break;
        case AGENT_FORGET:
            drop(agent, find(agent, action->task_id));
            break;
        }
    }
}
