#include "tests/sim/queue_facts.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/sqs.pb-c.h"
#include "server/base/must.h"
#include "server/services/sqs/api/tables.h"
#include "tests/sim/idmap.h"

/* One command, and what all of its facts have in common. */
struct reporter {
    const struct queue_listener *to;
    const Command__CommandResult *result;
    struct txn *txn;
    struct fact common;
};

const char *queue_facts_name(uint64_t queue)
{
    static const char *const names[QUEUE_FACTS_QUEUES] = {
        [0] = "sim-jobs",
        [FACT_QUEUE_DEAD] = "sim-dead",
        [FACT_QUEUE_FIFO] = "sim-jobs.fifo",
        [FACT_QUEUE_FIFO | FACT_QUEUE_DEAD] = "sim-dead.fifo",
    };

    return names[queue];
}

struct fact_id queue_facts_sent_id(const Command__CommandResult *result)
{
    scope(message_free) ProtobufCMessage *response =
        protobuf_c_message_unpack(&sqs__send_message_response__descriptor, &unpacking,
                                  result->answer.len, result->answer.data);

    must(response);
    return id_of_text(((Sqs__SendMessageResponse *)response)->message_id);
}

static uint64_t number_of(const char *text)
{
    return text ? strtoull(text, NULL, 10) : 0;
}

static void report_fact(const struct reporter *reporter, enum fact_kind kind, struct fact fact)
{
    fact.kind = kind;
    reporter->to->report(reporter->to->context, &fact);
}

/* Record which queue the URL names. Return false if it is not one of the simulator's queues. */
static bool find_queue(struct reporter *reporter, const char *url)
{
    for (uint64_t queue = 0; url && queue < QUEUE_FACTS_QUEUES; queue++) {
        reporter->common.message.queue = queue;
        if (strcmp(url, queue_facts_name(queue)) == 0)
            return true;
    }
    return false;
}

/* ---- message counts */

static uint64_t held_in(struct txn *txn, uint64_t which)
{
    scope(queue_record_free) State__Queue *queue = NULL;
    scope(queue_count_record_free) State__QueueCount *count = NULL;

    if (table_get(txn, &queue_table, key_text(queue_facts_name(which)), &queue) == TABLE_ABSENT)
        return 0;
    must(queue);
    must_succeed(table_get_or_new(txn, &queue_count_table, key_number(queue->seq), &count));
    return count->visible + count->in_flight + count->delayed;
}

static void report_held(const struct reporter *reporter, uint64_t queue)
{
    struct fact fact = reporter->common;

    fact.message.queue = queue;
    fact.message.held =
        held_in(reporter->txn, queue) + held_in(reporter->txn, queue | FACT_QUEUE_DEAD);
    report_fact(reporter, FACT_HELD, fact);
}

/* ---- requests */

static void report_sent(const struct reporter *reporter, const Sqs__SendMessageRequest *request)
{
    struct fact fact = reporter->common;

    fact.message.id = queue_facts_sent_id(reporter->result);
    fact.message.body = number_of(request->message_body);
    fact.message.group = number_of(request->message_group_id);
    fact.message.token = number_of(request->message_deduplication_id);
    fact.message.for_ms = (uint64_t)request->delay_seconds * 1000;
    report_fact(reporter, FACT_SENT, fact);
}

static void report_received(const struct reporter *reporter,
                            const Sqs__ReceiveMessageRequest *request)
{
    const ProtobufCBinaryData *answer = &reporter->result->answer;
    scope(queue_receipt_record_free) State__QueueReceipt *receipt =
        state__queue_receipt__unpack(&unpacking, answer->len, answer->data);

    must(receipt);
    for (size_t i = 0; i < receipt->n_messages; i++) {
        const State__QueueMessage *message = receipt->messages[i];
        scope(queue_body_record_free) State__QueueBody *body = NULL;
        struct fact fact = reporter->common;

        if (table_get(reporter->txn, &queue_body_table, key_number(message->body_seq), &body) == 0)
            fact.message.body = number_of(body->body);
        fact.message.id = id_of_text(message->id);
        fact.message.seq = message->seq;
        fact.message.receipt = message->receipt;
        fact.message.for_ms = (uint64_t)request->visibility_timeout * 1000;
        report_fact(reporter, FACT_RECEIVED, fact);
    }
}

static void report_handled(const struct reporter *reporter, enum fact_kind kind, const char *handle,
                           int32_t timeout_s)
{
    scope(queue_record_free) State__Queue *queue = NULL;
    struct fact fact = reporter->common;
    struct receipt receipt;
    bool is_handle;

    must_succeed(table_get(reporter->txn, &queue_table,
                           key_text(queue_facts_name(fact.message.queue)), &queue));
    is_handle = receipt_read(queue->id, handle, &receipt);
    must(is_handle);
    fact.message.seq = receipt.message_seq;
    fact.message.receipt = receipt.index;
    fact.message.for_ms = (uint64_t)timeout_s * 1000;
    report_fact(reporter, kind, fact);
}

/* Return false if the request does not concern messages in the simulator's queues. */
static bool report_request(struct reporter *reporter, const Command__ChangeQueue *change)
{
    switch (change->request_case) {
    case COMMAND__CHANGE_QUEUE__REQUEST_SEND_MESSAGE:
        if (!find_queue(reporter, change->send_message->queue_url))
            return false;
        report_sent(reporter, change->send_message);
        return true;
    case COMMAND__CHANGE_QUEUE__REQUEST_RECEIVE_MESSAGE:
        if (!find_queue(reporter, change->receive_message->queue_url))
            return false;
        report_received(reporter, change->receive_message);
        return true;
    case COMMAND__CHANGE_QUEUE__REQUEST_DELETE_MESSAGE:
        if (!find_queue(reporter, change->delete_message->queue_url))
            return false;
        report_handled(reporter, FACT_DELETED, change->delete_message->receipt_handle, 0);
        return true;
    case COMMAND__CHANGE_QUEUE__REQUEST_CHANGE_MESSAGE_VISIBILITY:
        if (!find_queue(reporter, change->change_message_visibility->queue_url))
            return false;
        report_handled(reporter, FACT_HIDDEN, change->change_message_visibility->receipt_handle,
                       change->change_message_visibility->visibility_timeout);
        return true;
    default:
        return false;
    }
}

void queue_facts_applied(const struct queue_listener *to, const Command__Command *command,
                         const Command__CommandResult *result, struct txn *txn)
{
    struct reporter reporter = {
        to, result, txn, {.node = to->node, .message = {.time_ms = command->time_ms}}};

    if (command->body_case == COMMAND__COMMAND__BODY_ADVANCE_QUEUES) {
        report_held(&reporter, 0);
        report_held(&reporter, FACT_QUEUE_FIFO);
    } else if (!result->problem && report_request(&reporter, command->change_queue)) {
        report_held(&reporter, reporter.common.message.queue & FACT_QUEUE_FIFO);
    }
}
