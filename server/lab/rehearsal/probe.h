/*
 * Asks a manager for its health, over a persistent connection.
 *
 * The owner calls probe_ask() at intervals. There is one request at a time, with a timeout.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

enum {
    PROBE_DEADLINE_MS = 1000, /* For three missed ticks, and a busy machine. */
    PROBE_ROLE_SIZE = 16,
};

struct probe;

/* The manager's last answer; all zeroes if it does not answer. */
struct health {
    bool answering;
    bool ready;      /* It leads and can serve. */
    uint64_t leader; /* The id of the leader that it knows; 0: none. */
    uint64_t term;
    size_t workers_awaited;     /* They count as connected, but have not reached this leader yet. */
    char role[PROBE_ROLE_SIZE]; /* leader, follower or candidate. */
    char member[PROBE_ROLE_SIZE]; /* voter, standby or none; "" if it does not say. */
};

struct probe_options {
    struct sockaddr_in at;      /* Of its API. */
    void (*heard)(void *owner); /* The health may have changed. */
    void *owner;
};

/* Does not ask yet. Gives. */
struct probe *probe_new(uv_loop_t *loop, const struct probe_options *options);

/* Takes the probe; freed by a later iteration of the loop. heard() is not called again. */
void probe_close(struct probe *probe);

/* Send a request unless one is under way; give up one that has timed out. */
void probe_ask(struct probe *probe);

/* The process has ended: forget its last answer. */
void probe_forget(struct probe *probe);

/* Borrowed until the next iteration of the loop. */
const struct health *probe_health(const struct probe *probe);

/* Parse the body of an answer. False: invalid. */
bool probe_read(const char *body, size_t len, struct health *out);
