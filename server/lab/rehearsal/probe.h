/*
 * Polls a manager's health over a persistent connection.
 *
 * The owner calls probe_poll() periodically. One request is in flight at a time, with a timeout.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

enum {
    PROBE_DEADLINE_MS = 1000, /* Allows for three missed ticks and a busy machine. */
    PROBE_ROLE_SIZE = 16,
};

struct probe;

/* The manager's last response; all zeroes if it does not respond. */
struct health {
    bool answering;
    bool ready;      /* It is the leader and can serve requests. */
    uint64_t leader; /* Id of the leader that it knows, or 0. */
    uint64_t term;
    /* Workers that count as connected but have not reached this leader yet. */
    size_t workers_awaited;
    char role[PROBE_ROLE_SIZE];   /* leader, follower or candidate. */
    char member[PROBE_ROLE_SIZE]; /* voter, standby or none; "" if not reported. */
    char other_region[32];        /* A wrong region that a client has signed for, or "". */
    bool failed_over;             /* It leads because it lost its predecessor. */
};

struct probe_options {
    struct sockaddr_in address;     /* Address of the manager's API. */
    void (*on_update)(void *owner); /* Called when the health may have changed. */
    void *owner;
};

/* Create a probe, without sending a request yet. The caller closes the result. */
struct probe *probe_new(uv_loop_t *loop, const struct probe_options *options);

/* Close the probe. Its connection is freed in a later loop iteration. on_update() is not called
 * again. */
void probe_close(struct probe *probe);

/* Send a request unless one is in flight; abandon one that has timed out. */
void probe_poll(struct probe *probe);

/* Clear the last response, because the manager's process has exited. */
void probe_forget(struct probe *probe);

/* The result is valid until the next loop iteration. */
const struct health *probe_health(const struct probe *probe);

/* Return whether a request is in flight, and has been for less than `within_ms`. */
bool probe_expects_response(const struct probe *probe, uint64_t within_ms);

/* Parse a response body. Returns false if it is invalid. */
bool probe_parse(const char *body, size_t len, struct health *out);
