#include "server/api/operator/services/event_reasons.h"

#include "server/base/text.h"
#include "server/model/task/interruption.h"

enum { TASK_ID_CHARS = 32, OBSTACLE_EVENTS = 20 };

/* Return what follows `prefix`, or NULL if `text` does not start with it. */
static const char *after(const char *text, const char *prefix)
{
    return text_starts_with(text, prefix) ? text + strlen(prefix) : NULL;
}

/* Skip a leading "(KIND VALUE) ", given "(KIND ". */
static const char *skip(const char *text, const char *opening)
{
    const char *end = text_starts_with(text, opening) ? strstr(text, ") ") : NULL;

    return end ? end + 2 : text;
}

static const char *skip_subject(const char *message)
{
    return skip(skip(skip(skip(message, "(service "), "(task "), "(instance "), "(port ");
}

/* Return the reason in an event about a stopped task, given without its subject, or NULL. */
static const char *stop_reason(const char *what)
{
    const char *reason = after(what, "stopped: ");

    return reason ? reason : after(what, "failed to start: ");
}

/* ---- failures */

struct failure_search {
    struct txn *txn;
    struct task_failures *failures;
};

/* Return whether the event reports a failed task, and get that task's id. */
static bool is_failure(const char *message, char out_id[TASK_ID_CHARS + 1])
{
    const char *id = after(skip(message, "(service "), "(task "), *what = skip_subject(message);
    const char *reason = stop_reason(what);

    if (!id || strcspn(id, ")") != TASK_ID_CHARS)
        return false;
    memcpy(out_id, id, TASK_ID_CHARS);
    out_id[TASK_ID_CHARS] = '\0';
    return reason ? !is_interruption(reason)
                  : after(what, "failed ") || after(what, "is unhealthy ");
}

/* *out is untouched if the task's record has expired. */
static int find_deployment(struct txn *txn, const char *task_id, uint64_t *out)
{
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq;
    int r = table_task_seq(txn, task_id, &seq);

    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r == 0)
        *out = task->deployment_seq;
    return r < 0 ? err_up(r) : 0;
}

static int add_failure(void *context, const State__ServiceEvent *event)
{
    const struct failure_search *search = context;
    struct task_failures *failures = search->failures;
    uint64_t deployment_seq = failures->deployment_seq;
    char id[TASK_ID_CHARS + 1];
    int r;

    if (event->created_ms < failures->since_ms)
        return WALK_STOP;
    if (!is_failure(event->message, id))
        return WALK_CONTINUE;
    r = deployment_seq ? find_deployment(search->txn, id, &deployment_seq) : 0;
    if (r < 0 || deployment_seq != failures->deployment_seq)
        return err_up(r);
    if (failures->count++ == 0) {
        failures->newest = mem_string(event->message);
        failures->newest_ms = event->created_ms;
    }
    return failures->only_newest ? WALK_STOP : WALK_CONTINUE;
}

int events_find_failures(struct txn *txn, uint64_t service_seq, struct task_failures *failures)
{
    struct failure_search search = {txn, failures};

    return err_up(table_service_events(txn, service_seq, add_failure, &search));
}

/* ---- obstacles */

struct obstacle_search {
    size_t left;
    char **out;
};

static int match_obstacle(void *context, const State__ServiceEvent *event)
{
    struct obstacle_search *search = context;
    const char *what = skip(event->message, "(service ");

    if (after(what, "was unable to ")) {
        *search->out = mem_string(event->message);
        return WALK_STOP;
    }
    return after(what, "has reached a steady state") || --search->left == 0 ? WALK_STOP
                                                                            : WALK_CONTINUE;
}

int events_find_obstacle(struct txn *txn, uint64_t service_seq, char **out)
{
    struct obstacle_search search = {OBSTACLE_EVENTS, out};

    return err_up(table_service_events(txn, service_seq, match_obstacle, &search));
}

/* ---- wording */

/* Remove the first stretch from `first` to `last`, inclusive. */
static void cut(char *text, const char *first, const char *last)
{
    char *start = strstr(text, first);
    const char *end = start ? strstr(start, last) : NULL;

    if (end)
        memmove(start, end + strlen(last), strlen(end + strlen(last)) + 1);
}

char *event_gist(const char *message)
{
    const char *what = skip_subject(message), *rest;
    char *text;

    if ((rest = stop_reason(what)))
        return mem_string(rest);
    if ((rest = after(what, "is ")) || (rest = after(what, "was ")))
        what = rest;
    text = mem_string(what);
    cut(text, "in (target-group ", ") due to ");
    if (after(text, "unhealthy (reason "))
        cut(text, "reason", " ");
    cut(text, " because no container instance met", "requirements");
    cut(text, " For more information, see ", "Guide.");
    return text;
}
