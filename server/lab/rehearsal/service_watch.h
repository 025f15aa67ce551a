/*
 * Monitors one service: its desired and running task counts, and whether each task and the load
 * balancer respond (task_check.h). By default, a service that has never responded to HTTP is judged
 * by its container health check, if it has one, and else by whether it still rejects `GET /`.
 *
 * Each poll probes the tasks that did not answer last time, plus twelve of the others, round-robin.
 * A task that is not probed keeps its previous state.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/lab/rehearsal/scenario.h"

enum watch_answer {
    WATCH_NO_TARGET, /* There is nothing to probe yet. */
    WATCH_SILENT,    /* The load balancer does not answer or, without one, no task does. */
    WATCH_PARTIAL,   /* The service answers, but some of its tasks do not. */
    WATCH_ANSWERED,  /* Everything that was probed answered. */
};

enum watch_balancer {
    WATCH_NO_BALANCER,
    WATCH_BALANCER_STARTS, /* A new load balancer has ten seconds for all its nodes to answer. */
    WATCH_BALANCER_FAILS,
    WATCH_BALANCER_ANSWERS,
};

struct service_observation {
    unsigned at_ms, done_ms; /* When the requests were sent, and when all had finished. */
    enum watch_answer answer;
    enum watch_balancer balancer;
    unsigned desired, running; /* As reported by the API. */
    unsigned failing;          /* Running tasks that do not answer, excluding starting ones. */
    unsigned starting;         /* New tasks, which have two seconds for their first answer. */
    unsigned dead; /* Running tasks that have exited. Counted only until a task has responded. */
};

/* Request counts so far. Requests during the startup of a task or load balancer are omitted if it
 * started in time. */
struct watch_requests {
    size_t to_tasks, tasks_failed;
    size_t to_balancer, balancer_failed;
    size_t server_errors; /* Responses of tasks with a status 5xx, also during startup. */
    bool uses_health_check;
    bool accepts_rejections; /* Such as 404, which shows that a task is alive but not that it works.
                              */
    bool has_worked;         /* A task has passed the probe or its health check. */
    bool ends_in_errors;     /* In the last poll, a task that was not healthy responded with 5xx. */
    char path[LOAD_PATH_SIZE]; /* As in struct scenario_watch. */
};

enum { SERVICE_WATCH_STARTING_MS = 2000 }; /* Grace period for a task's first answer. */

struct service_watch;

/* Borrows the arguments until service_watch_free(). `dir` is the lab's, or NULL if tasks have no
 * processes. The caller frees the result. */
struct service_watch *service_watch_new(const char *endpoint, const char *dir,
                                        const struct scenario *scenario, size_t service);
void service_watch_free(struct service_watch *watch);

/* Poll once, blocking. Times are relative to `start_ms`, a value of timeline_now_ms(). */
struct service_observation service_watch_poll(struct service_watch *watch, int64_t start_ms);

struct watch_requests service_watch_requests(const struct service_watch *watch);
