/* Waits until a change to a service has worked or has failed. */
#include <stdio.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/cli/services/named.h"
#include "server/system/clock.h"

enum {
    POLL_MS = 200,
    FAILURES_MAX = 3, /* Without a circuit breaker, ECS would try for ever. */
    /* A task without health checks counts as healthy once it runs, even if it is about to exit. */
    UNCHECKED_HOLD_MS = 5000,
};

struct settling {
    const struct named_service *named;
    const struct goal *goal;
    json_t *service;     /* The last response, or NULL. */
    json_int_t failures; /* Tasks that failed during the wait. */
    uint64_t reached_ms; /* Since when the goal has held, or 0. */
    char *progress;      /* The last line printed. */
};

/* ---- judging */

static bool has_problem(const json_t *service, const char *kind)
{
    const json_t *problems = json_object_get(service, "problems");

    for (size_t i = 0; i < json_array_size(problems); i++)
        if (text_equals(reply_text(json_array_get(problems, i), "kind"), kind))
            return true;
    return false;
}

/* A blue/green rollback returns its traffic before the primary deployment changes. */
static bool has_started(const struct goal *goal, const json_t *service)
{
    return !goal->task_definition ||
           text_equals(reply_text(service, "taskDefinition"), goal->task_definition);
}

static bool is_reached(const struct goal *goal, const json_t *service)
{
    if (goal->count == 0 && has_problem(service, "DEPLOYMENT_FAILED")) /* It never settles. */
        return reply_number(service, "runningCount") + reply_number(service, "pendingCount") == 0;
    return has_started(goal, service) && json_is_true(json_object_get(service, "settled"));
}

/* Return why the goal will not be reached, or NULL. */
static const char *obstacle_of(const struct settling *settling)
{
    const struct goal *goal = settling->goal;
    const json_t *service = settling->service;

    if (goal->count >= 0 && reply_number(service, "desiredCount") != goal->count)
        return "was scaled again meanwhile, by somebody else or by autoscaling";
    if (goal->deployment_id &&
        !text_equals(reply_text(service, "deploymentId"), goal->deployment_id))
        return has_problem(service, "ROLLED_BACK") ? "returns to its previous deployment"
                                                   : "got another deployment meanwhile";
    if (goal->count == 0)
        return NULL;
    if (has_problem(service, "DEPLOYMENT_FAILED"))
        return "starts no more tasks until it is restarted or rolled back";
    return settling->failures >= FAILURES_MAX ? "keeps starting tasks that fail" : NULL;
}

static bool has_held(struct settling *settling)
{
    bool is_checked = settling->goal->only_stops ||
                      json_array_size(json_object_get(settling->service, "targetGroupArns")) > 0;

    if (!is_reached(settling->goal, settling->service)) {
        settling->reached_ms = 0;
        return false;
    }
    if (settling->reached_ms == 0)
        settling->reached_ms = clock_steady_ms();
    return is_checked || clock_steady_ms() - settling->reached_ms >= UNCHECKED_HOLD_MS;
}

static void update(struct settling *settling, json_t *service)
{
    const json_t *before = settling->service;
    json_int_t failed = reply_number(service, "failedTasks") - reply_number(before, "failedTasks");

    if (before && has_started(settling->goal, before) && failed > 0) {
        settling->failures += failed;
        settling->reached_ms = 0;
    }
    json_decref(settling->service);
    settling->service = json_incref(service);
}

/* ---- printing */

/* The caller frees the result. */
static char *state_text(const json_t *service)
{
    const char *problem = service_problem(service);
    scope(text_free) char *tasks = service_tasks_text(service);
    scope(text_free) char *text =
        problem ? mem_format("%s; %s", tasks, problem) : mem_string(tasks);

    return safe_text_masked(text);
}

/* Takes ownership of `line`. */
static void print_progress(struct settling *settling, char *line)
{
    if (!text_equals(settling->progress, line))
        advice_print(stderr, "waiting for %s: %s\n", settling->named->name, line);
    free(settling->progress);
    settling->progress = line;
}

static void print_outcome(const struct named_service *named, const json_t *service)
{
    scope(text_free) char *condition = service_condition_text(service);
    scope(text_free) char *state = state_text(service);

    if (named->json)
        reply_print(service);
    else
        printf("%s is %s: %s\n", named->name, condition, state);
}

/* ---- waiting */

/* Return NULL, or what went wrong. Failed reads are retried, since the leader may be changing. */
static const char *poll_until_settled(struct settling *settling)
{
    const struct timespec pause = {0, POLL_MS * 1000000L};
    const struct named_service *named = settling->named;
    uint64_t until_ms = clock_steady_ms() + (uint64_t)named->timeout_s * 1000;

    for (; clock_steady_ms() < until_ms || settling->reached_ms; nanosleep(&pause, NULL)) {
        json_auto_t *found = services_read(NULL, named->contact, named->cluster, &named->name, 1);
        const char *obstacle;

        if (!found) {
            settling->reached_ms = 0;
            print_progress(settling, mem_string(contact_problem(named->contact)));
            continue;
        }
        update(settling, json_array_get(found, 0));
        obstacle = settling->service ? obstacle_of(settling) : "was removed meanwhile";
        if (obstacle || has_held(settling))
            return obstacle;
        print_progress(settling, state_text(settling->service));
    }
    return "did not settle within the --timeout; the change remains in effect";
}

int service_wait_for_goal(const struct named_service *named, const struct goal *goal)
{
    struct settling settling = {.named = named, .goal = goal};
    const char *error = NULL;
    bool is_known;

    if (named->timeout_s > 0)
        error = poll_until_settled(&settling);
    else
        settling.service = named_read(named);
    is_known = settling.service != NULL;
    if (is_known)
        print_outcome(named, settling.service);
    fflush(stdout);
    if (has_problem(settling.service, "ERRORS") || has_problem(settling.service, "ALARM"))
        advice_print(stderr,
                     "failed requests and alarms may be from before this change: check `cais "
                     "services` again in a minute\n");
    json_decref(settling.service);
    free(settling.progress);
    if (error)
        return cli_failed(named->program, "%s %s", named->name, error);
    return is_known ? EXIT_DONE : EXIT_FAILED;
}
