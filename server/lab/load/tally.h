/*
 * What the load on a service has measured: each request, and sums over a span of time. Pure.
 *
 * Times are counted from the beginning of the rehearsal. A request belongs to the moment at which
 * it was due, and its latency is counted from then, so a client that is held up hides nothing.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    TALLY_BUCKET_MS = 100,
    TALLY_REQUESTS_MAX = 4 << 20,
    TALLY_LATE_MS =
        50, /* A request that is sent later than this shows that the load fell behind. */
};

enum tally_outcome {
    TALLY_AT_ONCE, /* Answered at the first attempt. */
    TALLY_RETRIED, /* Answered by another task, after the first attempt had failed. */
    TALLY_REFUSED, /* From here on, not answered: no connection, or it broke. */
    TALLY_ERROR,   /* The status was 400 or more. */
    TALLY_HUNG,    /* Nothing came within the timeout. */
    TALLY_UNSENT,  /* The load itself had no room or no descriptor for it. */
    TALLY_OUTCOMES,
};

struct tally_request {
    uint64_t due_us;
    uint32_t took_us; /* From due_us until the answer, or until it was given up. */
    uint16_t late_ms; /* From due_us until it was sent. */
    uint8_t outcome;  /* enum tally_outcome */
};

/* All zeroes: the service had no load. */
struct tally {
    struct tally_request *requests; /* In the order in which they ended. */
    size_t count, capacity;
    size_t dropped;  /* Requests beyond TALLY_REQUESTS_MAX, which no sum includes. */
    uint64_t off_us; /* When a statement switched the load off for good; 0: it ran to the end. */
    bool is_direct;  /* There was no load balancer: the requests went to the tasks in turn. */
};

/* The requests that were due from from_us on, and before until_us. */
struct tally_span {
    uint64_t from_us, until_us;
};

#define TALLY_ALL ((struct tally_span){0, UINT64_MAX})

struct tally_sum {
    size_t requests;
    size_t answered; /* At once or by another task. */
    size_t outcomes[TALLY_OUTCOMES];
    uint32_t p50_us, p90_us, p99_us, most_us; /* Latencies of the answered ones; 0 without any. */
    uint64_t gap_us; /* The longest time from when a request was due until any answer came. */
    size_t late;     /* Requests that were sent more than TALLY_LATE_MS after they were due, */
    unsigned most_late_ms; /* and the worst of them. */
};

static inline bool tally_is_answered(const struct tally_request *request)
{
    return request->outcome <= TALLY_RETRIED;
}

void tally_add(struct tally *tally, struct tally_request request);
void tally_fini(struct tally *tally);

struct tally_sum tally_sum(const struct tally *tally, struct tally_span span);

/* The latencies of the span's answered requests, the shortest first. Gives. */
uint32_t *tally_latencies(const struct tally *tally, struct tally_span span, size_t *out_count);

/* The place, from 0, of a percentile among `count` sorted values, by the nearest rank. The share is
 * in millionths: 990000 for p99. The count is above 0. */
size_t tally_rank(size_t count, unsigned millionths);

/* "431 requests, 412 answered at once, 12 by another task, 7 not (5 hung, 2 refused); p99 38 ms;
 * longest gap 0.6 s", and a clause if the load fell behind. Gives. */
char *tally_text(const struct tally_sum *sum);

/* A latency as people say it: "0.4 ms", "38 ms", "1.2 s". Returns `out`. */
enum { TALLY_TIME_SIZE = 24 };
const char *tally_time(uint64_t us, char out[TALLY_TIME_SIZE]);
