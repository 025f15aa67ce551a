/*
 * Monitors one service: its desired and running task counts, and whether each task and the load
 * balancer answer `GET /` within a second.
 *
 * Each poll probes the tasks that did not answer last time, plus twelve of the others, round-robin.
 * A task that is not probed keeps its previous state.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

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
};

/* Request counts so far. Requests during the startup of a task or load balancer are omitted if it
 * started in time. */
struct watch_requests {
    size_t to_tasks, tasks_failed;
    size_t to_balancer, balancer_failed;
};

struct service_watch;

/* Borrows the strings until service_watch_free(). The caller frees the result. */
struct service_watch *service_watch_new(const char *endpoint, const char *name);
void service_watch_free(struct service_watch *watch);

/* Poll once, blocking. Times are relative to `start_ms`, a value of timeline_now_ms(). */
struct service_observation service_watch_poll(struct service_watch *watch, int64_t start_ms);

struct watch_requests service_watch_requests(const struct service_watch *watch);
