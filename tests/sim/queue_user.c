#include "tests/sim/queue_user.h"

#include <inttypes.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/problem.h"
#include "proto/codec/unpacking.h"
#include "server/api/operation.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/services/sqs/api/tables.h"

enum {
    HANDLES_MAX = 16,
    BUSY_US = 2 * SIM_S,         /* Mean time between requests while there is follow-up work. */
    IDLE_US = 40 * SIM_S,        /* Mean time between requests otherwise. */
    CALM_BUSY_US = 200 * SIM_MS, /* This and CALM_US replace the two above in the calm phase. */
    CALM_US = 8 * SIM_S,
    HIDDEN_MAX_S = 30, /* Limit for delays and visibility timeouts. */
    WAIT_MAX_S = 2,    /* A long poll must end before the client times out. */
    GROUPS = 2,
    BODIES = 1000000, /* A body is a number; each client has a range of this size. */
    REPEATS_BACK = 8, /* A duplicate repeats one of this many recent sends. */
};

enum step { STEP_CREATE, STEP_SEND, STEP_RECEIVE, STEP_DELETE, STEP_HIDE };

struct handle {
    uint64_t queue, queue_id;
    struct receipt receipt;
};

struct queue_user {
    struct queue_listener to;
    struct rng rng;
    uint64_t created; /* Number of queues known to exist. */
    uint64_t sends;
    struct handle handles[HANDLES_MAX];
    size_t handle_count;

    enum step step; /* The kind of the last request. */
    uint64_t queue;
    struct handle handle;
    bool is_calm;
    bool continues_soon; /* The next request follows soon. */
};

static bool with_probability(struct queue_user *user, unsigned percent)
{
    return rng_below(&user->rng, 100) < percent;
}

/* Build a request from JSON members. Takes ownership of `members`. The caller frees the result. */
static struct sim_request *request_new(const char *action, char *members)
{
    scope(text_free) char *json = mem_format("{%s}", members);
    scope(problem_free) Command__Problem *problem = NULL;
    struct sim_request *ask = mem_new(struct sim_request);

    free(members);
    ask->action = action;
    ask->write = true;
    must_succeed(json_parse(operation_named(action)->request, (struct bytes){json, strlen(json)},
                            &ask->request, &problem));
    must_succeed(validate_request(ask->request, &problem));
    return ask;
}

/* ---- requests */

/* Create the queues from last to first, so that a dead letter queue exists before its source. */
static struct sim_request *create_request(struct queue_user *user)
{
    const uint64_t queue = QUEUE_FACTS_QUEUES - 1 - user->created;
    scope(text_free) char *redrive =
        mem_format(",\"RedrivePolicy\":\"{\\\"maxReceiveCount\\\":%d,\\\"deadLetterTargetArn\\\":"
                   "\\\"arn:aws:sqs:us-east-1:000000000000:%s\\\"}\"",
                   FACT_MAX_RECEIVES, queue_facts_name(queue | FACT_QUEUE_DEAD));

    user->step = STEP_CREATE;
    return request_new(
        "sqs.CreateQueue",
        mem_format(
            "\"QueueName\":\"%s\",\"Attributes\":{\"MessageRetentionPeriod\":\"1209600\"%s%s}",
            queue_facts_name(queue), queue & FACT_QUEUE_FIFO ? ",\"FifoQueue\":\"true\"" : "",
            queue & FACT_QUEUE_DEAD ? "" : redrive));
}

static struct sim_request *send_request(struct queue_user *user)
{
    uint64_t body = (uint64_t)user->to.node * BODIES + ++user->sends;

    user->step = STEP_SEND;
    user->continues_soon = with_probability(user, 70);
    if (with_probability(user, 35))
        return request_new(
            "sqs.SendMessage",
            mem_format("\"QueueUrl\":\"%s\",\"MessageBody\":\"%" PRIu64
                       "\",\"DelaySeconds\":%" PRIu64,
                       queue_facts_name(0), body,
                       with_probability(user, 50) ? rng_below(&user->rng, HIDDEN_MAX_S) : 0));
    if (with_probability(user, 30))
        body -= 1 + rng_below(&user->rng, REPEATS_BACK);
    return request_new("sqs.SendMessage",
                       mem_format("\"QueueUrl\":\"%s\",\"MessageBody\":\"%" PRIu64
                                  "\",\"MessageDeduplicationId\":\"%" PRIu64
                                  "\",\"MessageGroupId\":\"%" PRIu64 "\"",
                                  queue_facts_name(FACT_QUEUE_FIFO), body, body,
                                  1 + body % GROUPS));
}

static struct sim_request *receive_request(struct queue_user *user)
{
    uint64_t max_messages = QUEUE_BATCH, hidden_s = HIDDEN_MAX_S, wait_s = 0;

    user->step = STEP_RECEIVE;
    if (!user->is_calm) {
        user->queue = with_probability(user, 60) ? FACT_QUEUE_FIFO : 0;
        user->queue |= with_probability(user, 15) ? FACT_QUEUE_DEAD : 0;
        max_messages = sim_between(&user->rng, 1, 4);
        hidden_s = rng_below(&user->rng, HIDDEN_MAX_S);
        wait_s = sim_between(&user->rng, 0, WAIT_MAX_S);
    }
    return request_new("sqs.ReceiveMessage",
                       mem_format("\"QueueUrl\":\"%s\",\"MaxNumberOfMessages\":%" PRIu64
                                  ",\"VisibilityTimeout\":%" PRIu64 ",\"WaitTimeSeconds\":%" PRIu64,
                                  queue_facts_name(user->queue), max_messages, hidden_s, wait_s));
}

/* Pick one of the saved handles, and usually remove it from the list. */
static void pick_handle(struct queue_user *user)
{
    struct handle *picked = &user->handles[rng_below(&user->rng, user->handle_count)];

    user->handle = *picked;
    if (user->is_calm || with_probability(user, 80))
        *picked = user->handles[--user->handle_count];
}

static struct sim_request *request_by_handle(struct queue_user *user)
{
    scope(text_free) char *text = receipt_handle(user->handle.queue_id, &user->handle.receipt);
    scope(text_free) char *members = mem_format("\"QueueUrl\":\"%s\",\"ReceiptHandle\":\"%s\"",
                                                queue_facts_name(user->handle.queue), text);

    user->step = user->is_calm || with_probability(user, 65) ? STEP_DELETE : STEP_HIDE;
    if (user->step == STEP_DELETE)
        return request_new("sqs.DeleteMessage", steal(members));
    return request_new(
        "sqs.ChangeMessageVisibility",
        mem_format("%s,\"VisibilityTimeout\":%" PRIu64, members,
                   with_probability(user, 40) ? 0 : rng_below(&user->rng, HIDDEN_MAX_S)));
}

struct sim_request *queue_user_next_request(struct queue_user *user, bool is_calm)
{
    user->is_calm = is_calm;
    user->continues_soon = is_calm; /* Few of the managers that it knows may be left to respond. */
    if (user->created < QUEUE_FACTS_QUEUES)
        return create_request(user);
    if (user->handle_count > 0 && (is_calm || with_probability(user, 65))) {
        pick_handle(user);
        return request_by_handle(user);
    }
    return !is_calm && with_probability(user, 45) ? send_request(user) : receive_request(user);
}

/* ---- responses */

static void acknowledge(const struct queue_user *user, enum fact_kind kind, struct fact_id id,
                        struct receipt receipt)
{
    const struct fact fact = {
        .kind = FACT_ACKNOWLEDGED,
        .node = user->to.node,
        .message = {.kind = kind, .id = id, .seq = receipt.message_seq, .receipt = receipt.index}};

    user->to.report(user->to.context, &fact);
}

static void on_received(struct queue_user *user, const ProtobufCBinaryData *answer)
{
    scope(queue_receipt_record_free) State__QueueReceipt *given =
        state__queue_receipt__unpack(&unpacking, answer->len, answer->data);

    must(given);
    for (size_t i = 0; i < given->n_messages; i++) {
        const struct receipt receipt = {given->messages[i]->seq, given->messages[i]->receipt};

        acknowledge(user, FACT_RECEIVED, (struct fact_id){0}, receipt);
        if (user->handle_count < HANDLES_MAX && (user->is_calm || with_probability(user, 85)))
            user->handles[user->handle_count++] =
                (struct handle){user->queue, given->queue_id, receipt};
    }
    if (given->n_messages > 0)
        return;
    user->queue = (user->queue + 1) % QUEUE_FACTS_QUEUES;
    user->continues_soon = false;
}

void queue_user_on_response(struct queue_user *user, const Command__CommandResult *result)
{
    if (!result || result->problem)
        return;
    switch (user->step) {
    case STEP_CREATE:
        user->created++;
        user->continues_soon = true;
        break;
    case STEP_SEND:
        acknowledge(user, FACT_SENT, queue_facts_sent_id(result), (struct receipt){0});
        break;
    case STEP_RECEIVE:
        on_received(user, &result->answer);
        break;
    case STEP_DELETE:
    case STEP_HIDE:
        acknowledge(user, user->step == STEP_DELETE ? FACT_DELETED : FACT_HIDDEN,
                    (struct fact_id){0}, user->handle.receipt);
        break;
    }
}

uint64_t queue_user_think_us(struct queue_user *user)
{
    const bool is_busy = user->continues_soon || user->handle_count > 0;

    if (user->is_calm)
        return is_busy ? CALM_BUSY_US : CALM_US;
    return sim_around(&user->rng, is_busy ? BUSY_US : IDLE_US);
}

/* ---- lifecycle */

struct queue_user *queue_user_new(const struct sim *sim, const struct queue_listener *to)
{
    struct queue_user *user = mem_new(struct queue_user);

    user->to = *to;
    sim_stream(sim, SIM_QUEUES, to->node, &user->rng);
    return user;
}

void queue_user_free(struct queue_user *user)
{
    free(user);
}
