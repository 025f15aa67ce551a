/*
 * One direction of a relay: the bytes in flight, and how the stream ends. No I/O: this module
 * computes what is due when, and the relay moves the bytes.
 *
 * A stream never loses bytes. A lost packet is retransmitted after 200 ms, as Linux does, and the
 * timeout doubles each time it is lost again. Everything behind it waits.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/list.h"
#include "server/lab/network/conditions/impairment.h"

struct rng;

enum flow_end {
    END_NONE,
    END_EOF,   /* Arrives after all bytes before it. */
    END_RESET, /* Arrives when due, even if the receiver has not read everything. */
};

/* The current time and a random source. `rng` may be NULL if there is no jitter or loss. */
struct flow_moment {
    uint64_t now_us;
    struct rng *rng;
};

struct flow {
    struct impairment line;
    struct list chunks;
    size_t queued; /* Bytes in flight. */
    /* Due time of the last item. Later items are never due earlier, which preserves the order. */
    uint64_t due_us;
    uint64_t *busy_us; /* Time until which a rate-limited line is busy. Flows may share it. */
    enum flow_end end;
    bool ended;   /* The end has arrived. */
    bool blocked; /* Set by the relay while the receiver accepts nothing. */
};

/* Borrows `busy_us` until flow_fini(). It may be NULL if no line will be rate-limited. */
void flow_init(struct flow *flow, struct impairment line, uint64_t *busy_us);
void flow_fini(struct flow *flow);

/* Change the line. A line that loses all packets counts as cut. Bytes in flight keep their due
 * time, but stop waiting for a rate limit that has been raised. */
void flow_set_line(struct flow *flow, struct impairment line, uint64_t now_us);

/* Return the latency of a packet sent now, excluding its wait for a rate-limited line. */
uint64_t flow_latency_us(struct impairment line, struct rng *rng);

/* Return whether more bytes can be added, which is false while the line is cut, after the end, or
 * when too much is in flight. */
bool flow_accepts(const struct flow *flow);

/* Return the maximum number of bytes to add at once, so that a rate-limited line delivers
 * evenly. */
size_t flow_max_chunk(const struct flow *flow);

/* Return whether bytes would arrive immediately, and so need not be queued. */
bool flow_is_passthrough(const struct flow *flow);

/* Queue a copy of `bytes`, or the end of the stream. */
void flow_queue(struct flow *flow, struct bytes bytes, struct flow_moment at);
void flow_finish(struct flow *flow, enum flow_end end, struct flow_moment at);

/* Drop all bytes and end the flow, because the receiver is gone. */
void flow_abort(struct flow *flow);

/* Return the next contiguous bytes that are due, with len 0 if there are none. They are valid until
 * the next call. */
struct bytes flow_head(const struct flow *flow, uint64_t now_us);
void flow_advance(struct flow *flow, size_t len);

/* Return the end of the stream, if it is due. */
enum flow_end flow_end_due(const struct flow *flow, uint64_t now_us);

/* Return when the next item is due, or UINT64_MAX if there is none. */
uint64_t flow_next_us(const struct flow *flow);
