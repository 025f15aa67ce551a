/*
 * Sends requests to a service at a rate, from a thread of its own, and tallies how each ends.
 *
 * The loop is open: a request is sent when it is due, whatever has become of the earlier ones. Each
 * has a connection of its own, like a new user. If a connection fails before any byte of an answer
 * and there are several addresses, the next one is tried, as a load balancer would do. A request
 * that hangs or gets an error status is never repeated.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/lab/load/tally.h"

enum {
    LOAD_RATE_MAX = 5000,
    LOAD_FLIGHTS_MAX = 8192, /* Requests under way; those beyond are TALLY_UNSENT. */
    LOAD_PATH_SIZE = 256,
};

struct load;

struct load_options {
    int64_t began_ms; /* The tally's time 0, by CLOCK_MONOTONIC. */
    /* Sets the address for this turn, and returns how many there are; 0: none. Called by the load's
     * thread, and may not block. */
    size_t (*where)(void *owner, size_t turn, struct sockaddr_in *out);
    void *owner;
    /* Above 0: each request is `PUT /KEY`, where the key is this plus its due_us. */
    uint64_t first_key;
};

struct load_plan {
    unsigned rate; /* Requests a second; 0: none. */
    unsigned timeout_ms;
    char path[LOAD_PATH_SIZE];
};

/* Sends nothing yet. Borrows the owner until load_close(). Gives *out. */
int load_open(const struct load_options *options, struct load **out);

/* Takes the load, and gives its tally. Requests that are still under way are in no tally. */
void load_close(struct load *load, struct tally *out);

/* Follow this plan from now on. Returns that time: the requests of earlier plans were due before
 * it, and this one's first is due then. Waits until the plan before has begun. */
uint64_t load_follow(struct load *load, const struct load_plan *plan);

/* The time, as the tally counts it. */
uint64_t load_now_us(const struct load *load);

/* Whether all requests that were due before this time have ended. */
bool load_is_settled(struct load *load, uint64_t until_us);

/* Gives a copy of the tally so far. */
struct tally load_tally(struct load *load);
