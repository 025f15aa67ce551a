#include "server/lab/load/history.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/rng.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/linearizability/linear.h"

enum {
    CLIENTS = 4,
    CALL_TIMEOUT_MS = 500,
    CREATE_TIMEOUT_MS = 5000, /* Timeout for creating the cluster, which all other calls need. */
    PAUSE_MS = 100,           /* Maximum pause between two calls of a client. */
    OPS_MAX = 1 << 20,
    SEARCH_STEPS_MAX = 20 * 1000 * 1000,
};

struct client {
    struct history *history;
    uv_thread_t thread;
    struct rng rng;
};

struct history {
    const struct layout *layout;
    int64_t start_ms;
    uint64_t first_us; /* When the clients started. */
    char *cluster;     /* The cluster's ARN. */
    char *key;         /* Tag key. It is unique to this run, so the value is absent at first. */
    struct client clients[CLIENTS];
    atomic_bool stopping;

    uv_mutex_t mutex; /* Guards the fields below. */
    /* Array of struct linear_op in start order. A write's value is its number. */
    struct buffer ops;
};

static uint64_t now_us(const struct history *history)
{
    return uv_hrtime() / 1000 - (uint64_t)history->start_ms * 1000;
}

static struct linear_op *op_at(const struct buffer *ops, size_t number)
{
    return (struct linear_op *)(void *)ops->base + number - 1;
}

static size_t op_count(const struct buffer *ops)
{
    return ops->len / sizeof(struct linear_op);
}

/* ---- the clients */

/* Call the API. Takes ownership of `request`. Returns the response, which the caller frees, or NULL
 * if the call failed or its outcome is unknown. */
static json_t *call(const char *host, unsigned port, const char *action, json_t *request,
                    unsigned timeout_ms)
{
    scope(text_free) char *endpoint = mem_format("http://%s:%u", host, port);
    struct client_response response = {0};
    int r = client_ecs(endpoint, action, false, request, timeout_ms, &response);

    json_decref(request);
    if (r == 0 && response.status == 200)
        return response.body;
    json_decref(response.body);
    return NULL;
}

static json_t *call_any(struct client *client, const char *action, json_t *request)
{
    const struct layout *layout = client->history->layout;
    const struct layout_node *node = &layout->nodes[rng_below(&client->rng, layout->manager_count)];
    char host[INET_ADDRSTRLEN];

    inet_ntop(AF_INET, &node->real, host, sizeof host);
    return call(host, layout->options.api_port, action, request, CALL_TIMEOUT_MS);
}

/* Record the start of an operation, with an unknown end. Returns its number, counted from 1, or 0
 * if the history is full. */
static size_t begin_op(struct history *history, enum linear_kind kind)
{
    struct linear_op op = {.kind = kind, .invoked = now_us(history), .returned = LINEAR_UNKNOWN};

    uv_mutex_lock(&history->mutex);
    op.value = op_count(&history->ops) < OPS_MAX ? op_count(&history->ops) + 1 : 0;
    if (op.value > 0)
        buffer_append(&history->ops, &op, sizeof op);
    uv_mutex_unlock(&history->mutex);
    return (size_t)op.value;
}

static void end_op(struct history *history, size_t number, uint64_t value)
{
    uv_mutex_lock(&history->mutex);
    op_at(&history->ops, number)->value = value;
    op_at(&history->ops, number)->returned = now_us(history) + 1;
    uv_mutex_unlock(&history->mutex);
}

static void write_value(struct client *client, size_t number)
{
    struct history *history = client->history;
    scope(text_free) char *value = mem_format("%zu", number);
    json_t *response = call_any(client, "TagResource",
                                json_pack("{s:s, s:[{s:s, s:s}]}", "resourceArn", history->cluster,
                                          "tags", "key", history->key, "value", value));

    if (response)
        end_op(history, number, number);
    json_decref(response);
}

static void read_value(struct client *client, size_t number)
{
    struct history *history = client->history;
    json_t *response = call_any(client, "ListTagsForResource",
                                json_pack("{s:s}", "resourceArn", history->cluster));
    uint64_t value = 0;
    const json_t *tag;
    size_t i;

    json_array_foreach(json_object_get(response, "tags"), i, tag)
    {
        const char *key = reply_text(tag, "key"), *text = reply_text(tag, "value");

        if (key && text && strcmp(key, history->key) == 0)
            value = number_prefix(text);
    }
    if (response)
        end_op(history, number, value);
    json_decref(response);
}

static void run(void *context)
{
    struct client *client = context;

    while (!atomic_load(&client->history->stopping)) {
        bool writes = rng_below(&client->rng, 2) == 0;
        size_t number = begin_op(client->history, writes ? LINEAR_WRITE : LINEAR_READ);

        if (number == 0)
            return;
        if (writes)
            write_value(client, number);
        else
            read_value(client, number);
        uv_sleep((unsigned)rng_below(&client->rng, PAUSE_MS));
    }
}

struct history *history_new(const struct layout *layout, int64_t start_ms, uint64_t seed)
{
    const struct layout_options *options = &layout->options;
    struct history *history = mem_new(struct history);

    history->layout = layout;
    history->start_ms = start_ms;
    history->cluster =
        mem_format("arn:aws:ecs:%s:%s:cluster/default", options->region, options->account);
    history->key = mem_format("rehearsal-%" PRIu64, uv_hrtime());
    json_decref(call(options->api_host, options->api_port, "CreateCluster", json_object(),
                     CREATE_TIMEOUT_MS));
    history->first_us = now_us(history);
    must_succeed(uv_mutex_init(&history->mutex));
    for (size_t i = 0; i < CLIENTS; i++) {
        struct client *client = &history->clients[i];

        client->history = history;
        rng_seed(&client->rng, seed + i);
        must_succeed(uv_thread_create(&client->thread, run, client));
    }
    return history;
}

void history_free(struct history *history)
{
    if (!history)
        return;
    atomic_store(&history->stopping, true);
    for (size_t i = 0; i < CLIENTS; i++)
        must_succeed(uv_thread_join(&history->clients[i].thread));
    json_decref(
        call(history->layout->options.api_host, history->layout->options.api_port, "UntagResource",
             json_pack("{s:s, s:[s]}", "resourceArn", history->cluster, "tagKeys", history->key),
             CALL_TIMEOUT_MS));
    uv_mutex_destroy(&history->mutex);
    buffer_fini(&history->ops);
    free(history->cluster);
    free(history->key);
    free(history);
}

/* ---- verdicts */

static void copy_ops(struct history *history, struct buffer *out)
{
    uv_mutex_lock(&history->mutex);
    buffer_append(out, history->ops.base, history->ops.len);
    uv_mutex_unlock(&history->mutex);
}

static size_t count_answered(const struct buffer *ops, enum linear_kind kind)
{
    size_t count = 0;

    for (size_t i = 1; i <= op_count(ops); i++)
        count += op_at(ops, i)->kind == kind && op_at(ops, i)->returned != LINEAR_UNKNOWN;
    return count;
}

bool history_is_linearizable(struct history *history, struct buffer *out)
{
    scope(buffer_fini) struct buffer ops = {0};
    size_t writes, reads, stuck = 0;
    enum linear_verdict verdict;

    copy_ops(history, &ops);
    writes = count_answered(&ops, LINEAR_WRITE);
    reads = count_answered(&ops, LINEAR_READ);
    buffer_append_format(out,
                         "%zu writes and %zu reads by %d clients, and %zu calls without a response",
                         writes, reads, CLIENTS, op_count(&ops) - writes - reads);
    if (writes == 0 || reads == 0 || op_count(&ops) == OPS_MAX) {
        buffer_append_text(out, op_count(&ops) == OPS_MAX ? "; then the history was full"
                                                          : "; too few to decide");
        return false;
    }
    verdict = linear_check(op_at(&ops, 1), op_count(&ops), 0, SEARCH_STEPS_MAX, &stuck);
    if (verdict == LINEAR_UNDECIDED)
        buffer_append_text(out, "; the search for a valid order was abandoned");
    if (verdict == LINEAR_NO) {
        const struct linear_op *op = op_at(&ops, stuck + 1);

        buffer_append_format(out, "; no order explains the %s of %" PRIu64 " at %.2f s",
                             op->kind == LINEAR_READ ? "read" : "write", op->value,
                             (double)op->returned / 1e6);
    }
    return verdict == LINEAR_YES;
}

static int compare_returns(const void *a, const void *b)
{
    const struct linear_op *x = a, *y = b;

    return (x->returned > y->returned) - (x->returned < y->returned);
}

bool history_longest_gap(struct history *history, uint64_t *out_us)
{
    scope(buffer_fini) struct buffer ops = {0};
    uint64_t last = history->first_us, longest = 0, since;

    copy_ops(history, &ops);
    if (count_answered(&ops, LINEAR_WRITE) == 0)
        return false;
    since = now_us(history) + 1;
    qsort(ops.base, op_count(&ops), sizeof(struct linear_op), compare_returns);
    for (size_t i = 1; i <= op_count(&ops); i++) {
        const struct linear_op *op = op_at(&ops, i);

        if (op->kind != LINEAR_WRITE || op->returned == LINEAR_UNKNOWN)
            continue;
        if (op->returned - last > longest)
            longest = op->returned - last;
        last = op->returned;
    }
    since -= last;
    *out_us = since > longest ? since : longest;
    return true;
}
