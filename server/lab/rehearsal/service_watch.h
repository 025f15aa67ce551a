/*
 * Looks at one service: how many tasks it is to have and has, and whether each of them and its load
 * balancer answer `GET /` within a second.
 *
 * A look asks the tasks that have not answered last time, and twelve of the others in turn. A task
 * that is not asked counts as it did before.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

enum watch_answer {
    WATCH_NOBODY,   /* There is nobody to ask yet. */
    WATCH_SILENT,   /* Its load balancer does not answer; without one, none of its tasks. */
    WATCH_IN_PART,  /* It answers, but some of its tasks do not. */
    WATCH_ANSWERED, /* All that were asked have answered. */
};

enum watch_balancer {
    WATCH_NO_BALANCER,
    WATCH_BALANCER_STARTS, /* A new one has ten seconds until all its nodes answer. */
    WATCH_BALANCER_FAILS,
    WATCH_BALANCER_ANSWERS,
};

struct service_look {
    unsigned at_ms, done_ms; /* When the requests were sent, and when all had ended. */
    enum watch_answer answer;
    enum watch_balancer balancer;
    unsigned wanted, running; /* By the word of the API. */
    unsigned failing;         /* Running tasks that do not answer, */
    unsigned starting;        /* but for new ones, which have two seconds for their first answer. */
};

/* Requests so far, without those before the timely first answer of a task or load balancer. */
struct watch_requests {
    size_t to_tasks, tasks_failed;
    size_t to_balancer, balancer_failed;
};

struct service_watch;

/* Borrows the texts until service_watch_free(). Gives. */
struct service_watch *service_watch_new(const char *endpoint, const char *name);
void service_watch_free(struct service_watch *watch);

/* Look once. Blocks. Times are counted from began_ms, which is by account_now_ms(). */
struct service_look service_watch_look(struct service_watch *watch, int64_t began_ms);

struct watch_requests service_watch_requests(const struct service_watch *watch);
