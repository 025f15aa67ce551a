#include "server/lab/network/nodes/flow.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"

enum {
    QUEUE_BYTES = 1 << 20, /* Maximum bytes in flight. Beyond this the sender is no longer read. */
    /* The same for a line with delay: the most that Linux sends unacknowledged. */
    WINDOW_BYTES = 4 << 20,
    PACKET_BYTES = 1448,
    PORTION_US = 2000,  /* Delivery interval of a rate-limited line. */
    BACKLOG_US = 20000, /* Backlog allowed for a rate-limited line, in transmission time. */
    RESEND_US = 200 * 1000,
    RESENDS_MAX = 5, /* Bounds how long anything still waits after the line is healed. */
};

struct chunk {
    struct list link;
    uint64_t due_us;
    size_t sent;
    size_t len;
    uint8_t bytes[];
};

static struct chunk *first(const struct flow *flow)
{
    if (list_is_empty(&flow->chunks))
        return NULL;
    return list_entry(flow->chunks.next, struct chunk, link);
}

static void drop(struct chunk *chunk)
{
    list_remove(&chunk->link);
    free(chunk);
}

void flow_init(struct flow *flow, struct impairment line, uint64_t *busy_us)
{
    *flow = (struct flow){0};
    flow->busy_us = busy_us;
    list_init(&flow->chunks);
    flow_set_line(flow, line, 0);
}

/* Many flows that share a rate-limited line may have reserved it for minutes. */
static void cancel_reservations(struct flow *flow, uint64_t now_us)
{
    uint64_t latest_us = now_us + flow->line.delay_us + flow->line.jitter_us;

    list_each (link, &flow->chunks) {
        struct chunk *chunk = list_entry(link, struct chunk, link);

        if (chunk->due_us > latest_us)
            chunk->due_us = latest_us;
    }
    if (flow->due_us > latest_us)
        flow->due_us = latest_us;
    *flow->busy_us = now_us;
}

void flow_set_line(struct flow *flow, struct impairment line, uint64_t now_us)
{
    if (flow->line.rate_bps > 0 && (line.rate_bps == 0 || line.rate_bps > flow->line.rate_bps))
        cancel_reservations(flow, now_us);
    flow->line = line;
    flow->line.cut = impairment_blocks_all(line);
}

void flow_fini(struct flow *flow)
{
    list_each (link, &flow->chunks)
        drop(list_entry(link, struct chunk, link));
    flow->queued = 0;
}

/* Return how many bytes a rate-limited line carries in this time, at least one packet. */
static size_t bytes_in(struct impairment line, uint64_t time_us)
{
    uint64_t bytes = line.rate_bps / 8 * (time_us / 1000) / 1000;

    return bytes < PACKET_BYTES ? PACKET_BYTES : bytes < WINDOW_BYTES ? bytes : WINDOW_BYTES;
}

static size_t capacity(const struct flow *flow)
{
    struct impairment line = flow->line;

    if (line.rate_bps > 0)
        return bytes_in(line, line.delay_us + line.jitter_us + BACKLOG_US);
    return line.delay_us > 0 && !flow->blocked ? WINDOW_BYTES : QUEUE_BYTES;
}

bool flow_accepts(const struct flow *flow)
{
    return flow->end == END_NONE && !flow->line.cut && flow->queued < capacity(flow);
}

size_t flow_max_chunk(const struct flow *flow)
{
    return flow->line.rate_bps > 0 ? bytes_in(flow->line, PORTION_US) : WINDOW_BYTES;
}

bool flow_is_passthrough(const struct flow *flow)
{
    return impairment_is_none(flow->line) && list_is_empty(&flow->chunks);
}

/* Return the extra delay of a packet due to loss. */
static uint64_t stall_us(struct impairment line, struct rng *rng)
{
    unsigned lost = 0;

    while (line.loss_ppm > 0 && lost < RESENDS_MAX &&
           rng_below(rng, IMPAIRMENT_LOSS_ALL) < line.loss_ppm)
        lost++;
    return RESEND_US * ((UINT64_C(1) << lost) - 1);
}

static uint64_t travel_us(struct impairment line, struct rng *rng)
{
    return line.delay_us + (line.jitter_us > 0 ? rng_below(rng, line.jitter_us + 1) : 0);
}

uint64_t flow_latency_us(struct impairment line, struct rng *rng)
{
    return travel_us(line, rng) + stall_us(line, rng);
}

/* Return when the last of `len` bytes has been sent. */
static uint64_t departure_us(struct flow *flow, size_t len, uint64_t now_us)
{
    uint64_t rate = flow->line.rate_bps;

    if (rate == 0)
        return now_us;
    if (*flow->busy_us < now_us)
        *flow->busy_us = now_us;
    *flow->busy_us += ((uint64_t)len * 8 * 1000000 + rate - 1) / rate;
    return *flow->busy_us;
}

/* Return the arrival time of `len` bytes, or of an end, added now. */
static uint64_t due(struct flow *flow, size_t len, struct flow_moment at)
{
    uint64_t when = departure_us(flow, len, at.now_us) + travel_us(flow->line, at.rng);

    for (size_t sent = 0; sent == 0 || sent < len; sent += PACKET_BYTES) {
        uint64_t arrival = when + stall_us(flow->line, at.rng);

        if (arrival > flow->due_us)
            flow->due_us = arrival;
    }
    return flow->due_us;
}

void flow_queue(struct flow *flow, struct bytes bytes, struct flow_moment at)
{
    struct chunk *chunk = mem_resize(NULL, 1, sizeof *chunk + bytes.len);

    must(flow->end == END_NONE);
    *chunk = (struct chunk){.due_us = due(flow, bytes.len, at), .len = bytes.len};
    memcpy(chunk->bytes, bytes.base, bytes.len);
    list_append(&flow->chunks, &chunk->link);
    flow->queued += bytes.len;
}

void flow_finish(struct flow *flow, enum flow_end end, struct flow_moment at)
{
    flow->end = end;
    due(flow, 0, at);
}

void flow_abort(struct flow *flow)
{
    flow_fini(flow);
    flow->end = END_EOF;
    flow->ended = true;
}

struct bytes flow_head(const struct flow *flow, uint64_t now_us)
{
    const struct chunk *chunk = first(flow);

    if (!chunk || flow->line.cut || flow->ended || chunk->due_us > now_us)
        return (struct bytes){NULL, 0};
    return (struct bytes){chunk->bytes + chunk->sent, chunk->len - chunk->sent};
}

void flow_advance(struct flow *flow, size_t len)
{
    struct chunk *chunk = first(flow);

    must(chunk);
    must(len <= chunk->len - chunk->sent);
    chunk->sent += len;
    flow->queued -= len;
    if (chunk->sent == chunk->len)
        drop(chunk);
}

enum flow_end flow_end_due(const struct flow *flow, uint64_t now_us)
{
    if (flow->line.cut || flow->ended || flow->due_us > now_us)
        return END_NONE;
    if (flow->end == END_EOF && !list_is_empty(&flow->chunks))
        return END_NONE;
    return flow->end;
}

uint64_t flow_next_us(const struct flow *flow)
{
    const struct chunk *chunk = first(flow);
    uint64_t next = UINT64_MAX;

    if (flow->line.cut || flow->ended)
        return next;
    if (flow->end == END_RESET || (flow->end == END_EOF && !chunk))
        next = flow->due_us;
    if (chunk && !flow->blocked && chunk->due_us < next)
        next = chunk->due_us;
    return next;
}
