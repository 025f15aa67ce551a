/* SendMessage and SendMessageBatch, and messages sent by other APIs. */
#include <inttypes.h>
#include <openssl/sha.h>
#include <string.h>

#include "server/api/access.h"
#include "server/api/text.h"
#include "server/base/hex.h"
#include "server/migrations/state/levels.h"
#include "server/policy/policy.h"
#include "server/services/sqs/api/apply.h"
#include "server/services/sqs/api/content.h"
#include "server/services/sqs/api/send_write.h"

/* The result of sending one message: a problem or its ID. The strings live until the command
 * ends. */
struct send_result {
    Command__Problem *problem;
    char *id;
    char *sequence_number; /* NULL for a standard queue. */
};

static char *text_or_empty(const char *text)
{
    return (char *)(uintptr_t)(text ? text : "");
}

static void note_sent(struct store *store, const char *id, uint64_t seq, struct send_result *out)
{
    out->id = text_or_empty(apply_text(store->a, "%s", id));
    if (store->queue->fifo)
        out->sequence_number =
            text_or_empty(apply_text(store->a, "%" PRIu64, queue_sequence_number(seq)));
}

/* ---- capacity */

static int check_capacity(struct store *store, size_t bytes, Command__Problem **out_problem)
{
    scope(queue_count_record_free) State__QueueCount *all = NULL;
    const State__Queue *queue = store->queue;
    uint64_t wanted = store->count->bytes + bytes;
    size_t tokens = 0;
    int r = table_get_or_new(store->a->txn, &queue_count_table, key_number(QUEUES_ALL), &all);

    if (r == 0 && queue->fifo)
        r = txn_count(store->a->txn, TABLE_QUEUE_TOKEN, &tokens);
    if (r < 0)
        return err_up(r);
    if (wanted > queue_capacity(queue))
        *out_problem = queue_problem(SQS_THROTTLED,
                                     "The queue %s is full: its messages may have %" PRIu64
                                     " bytes. Delete some, or raise its attribute "
                                     "CaisMaximumQueueSize.",
                                     queue->name, queue_capacity(queue));
    else if (all->bytes - store->bytes_before + wanted > QUEUES_BYTES)
        *out_problem =
            queue_problem(SQS_THROTTLED,
                          "The queues are full: together their messages may have %" PRIu64
                          " bytes. Delete some, or purge a queue.",
                          QUEUES_BYTES);
    else if (tokens >= QUEUE_TOKENS_MAX)
        *out_problem = queue_problem(SQS_THROTTLED,
                                     "FIFO queues take %d messages in five minutes together: try "
                                     "again later.",
                                     QUEUE_TOKENS_MAX);
    return 0;
}

/* ---- one message */

static int put_body(struct store *store, const struct queue_sending *sending, uint64_t seq)
{
    State__QueueBody body = STATE__QUEUE_BODY__INIT;

    body.body = text_or_empty(sending->body);
    body.attributes = sending->attributes;
    body.n_attributes = sending->attribute_count;
    body.sender_id = text_or_empty(sending->sender_id);
    body.trace_header = text_or_empty(sending->trace_header);
    body.group_id = text_or_empty(sending->group_id);
    body.deduplication_id = text_or_empty(sending->deduplication_id);
    return err_up(table_put_at(store->a->txn, &queue_body_table, key_number(seq), &body));
}

/* Sets *out_seq unless there is a problem. */
static int add(struct store *store, const struct queue_sending *sending, struct send_result *out,
               uint64_t *out_seq)
{
    const State__Queue *queue = store->queue;
    State__QueueMessage message = STATE__QUEUE_MESSAGE__INIT;
    size_t bytes = content_bytes(sending->body, sending->attributes, sending->attribute_count);
    uint64_t delay_s =
        sending->has_delay && !queue->fifo ? (uint64_t)sending->delay_s : queue->delay_s;
    struct queue_digest group;
    char id[37];
    int r;

    message.bytes =
        (uint32_t)(bytes + QUEUE_MESSAGE_OVERHEAD + strlen(text_or_empty(sending->trace_header)));
    r = check_capacity(store, message.bytes, &out->problem);
    if (r < 0 || out->problem)
        return err_up(r);
    r = store_new_identity(store, &message.seq, id);
    if (r < 0)
        return err_up(r);
    message.id = id;
    message.body_seq = *out_seq = message.seq;
    message.sent_ms = message.enqueued_ms = store->a->now_ms;
    if (delay_s > 0) {
        message.state = STATE__QUEUE_MESSAGE__STATE__DELAYED;
        message.until_ms = store->a->now_ms + delay_s * 1000;
    }
    /* The digest excludes the queue ID, so that it stays the same in a dead letter queue. */
    if (queue->fifo) {
        group = queue_digest(DIGEST_GROUP, 0, "", sending->group_id);
        message.group = (ProtobufCBinaryData){sizeof group.at, group.at};
    }
    store->count->sent++;
    store->count->sent_bytes += bytes;
    note_sent(store, id, message.seq, out);
    r = put_body(store, sending, message.seq);
    return r < 0 ? err_up(r) : err_up(store_add(store, &message));
}

/* A duplicate gets the same response as the original and adds no message. */
static int add_deduplicated(struct store *store, const struct queue_sending *sending,
                            struct send_result *out)
{
    const State__Queue *queue = store->queue;
    const struct queue_digest digest = queue_digest(
        DIGEST_DEDUPLICATION, queue->id, queue->deduplicates_by_group ? sending->group_id : "",
        sending->deduplication_id);
    scope(queue_token_record_free) State__QueueToken *existing = NULL;
    State__QueueToken token = STATE__QUEUE_TOKEN__INIT;
    uint64_t seq = 0;
    int r = table_get(store->a->txn, &queue_token_table, queue_token_key(&digest), &existing);

    if (r == 0 && existing->until_ms > store->a->now_ms && existing->n_message_seqs == 1) {
        note_sent(store, existing->message_id, existing->message_seqs[0], out);
        return 0;
    }
    if (r >= 0)
        r = add(store, sending, out, &seq);
    if (r < 0 || out->problem)
        return err_up(r);
    token.until_ms = store->a->now_ms + QUEUE_TOKEN_MS;
    token.message_id = out->id;
    token.message_seqs = &seq;
    token.n_message_seqs = 1;
    return err_up(table_put_queue_token(store->a->txn, &digest, &token));
}

/* If out->problem is set, nothing was written. */
static int send_one(struct store *store, struct queue_sending sending, struct send_result *out)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char content_hash[2 * sizeof digest + 1];
    uint64_t seq;

    out->problem = content_problem(store->queue, &sending);
    if (out->problem)
        return 0;
    if (!store->queue->fifo)
        return err_up(add(store, &sending, out, &seq));
    if (!sending.deduplication_id) {
        SHA256((const unsigned char *)sending.body, strlen(sending.body), digest);
        sending.deduplication_id = hex_put(digest, sizeof digest, content_hash);
    }
    return err_up(add_deduplicated(store, &sending, out));
}

/* ---- requests */

/* Build a queue_sending from a SendMessageRequest or a batch entry, which have the same members. */
#define SENDING_OF(from, sender)                                                                   \
    ((struct queue_sending){.body = (from)->message_body,                                          \
                            .attributes = (from)->message_attributes,                              \
                            .attribute_count = (from)->n_message_attributes,                       \
                            .group_id = (from)->message_group_id,                                  \
                            .deduplication_id = (from)->message_deduplication_id,                  \
                            .sender_id = (sender),                                                 \
                            .has_delay = (from)->has_delay_seconds,                                \
                            .delay_s = (from)->delay_seconds})

static int send_requested(struct store *store, struct queue_sending sending,
                          Sqs__MessageAttribute *const *system, size_t system_count,
                          struct send_result *out)
{
    out->problem = content_trace_header(system, system_count, &sending.trace_header);
    return out->problem ? 0 : err_up(send_one(store, sending, out));
}

int apply_send_message(struct apply *a, const void *message)
{
    const Sqs__SendMessageRequest *request = message;
    Sqs__SendMessageResponse response = SQS__SEND_MESSAGE_RESPONSE__INIT;
    scope(store_fini) struct store store = {0};
    struct send_result send_result = {0};
    int r = apply_open_queue(a, request->queue_url, &store);

    if (r == 0)
        r = send_requested(&store, SENDING_OF(request, request->sender_id),
                           request->message_system_attributes, request->n_message_system_attributes,
                           &send_result);
    if (send_result.problem)
        return queue_refuse(a, send_result.problem);
    if (r != 0)
        return out_up(r);
    response.message_id = send_result.id;
    response.sequence_number = send_result.sequence_number;
    apply_answer(a, &response.base);
    return err_up(store_write(&store));
}

/* As in AWS, one entry that is invalid for a FIFO queue fails the whole batch. */
static int check_fifo_batch(struct apply *a, const State__Queue *queue,
                            const Sqs__SendMessageBatchRequest *request)
{
    Command__Problem *problem = NULL;

    if (apply_is_before(a, LEVEL_WHOLE_BATCH))
        return 0;
    for (size_t i = 0; i < request->n_entries && !problem; i++)
        problem = content_fifo_problem(queue, &SENDING_OF(request->entries[i], NULL));
    return problem ? queue_refuse(a, problem) : 0;
}

int apply_send_message_batch(struct apply *a, const void *message)
{
    const Sqs__SendMessageBatchRequest *request = message;
    Sqs__SendMessageBatchResponse response = SQS__SEND_MESSAGE_BATCH_RESPONSE__INIT;
    Sqs__SendMessageBatchResultEntry results[QUEUE_BATCH], *list[QUEUE_BATCH];
    scope(store_fini) struct store store = {0};
    struct failures failures = {.count = 0};
    int r = apply_open_queue(a, request->queue_url, &store);

    if (r == 0 && store.queue->fifo)
        r = check_fifo_batch(a, store.queue, request);
    for (size_t i = 0; i < request->n_entries && r == 0; i++) {
        const Sqs__SendMessageBatchRequestEntry *entry = request->entries[i];
        struct send_result send_result = {0};

        r = send_requested(&store, SENDING_OF(entry, request->sender_id),
                           entry->message_system_attributes, entry->n_message_system_attributes,
                           &send_result);
        if (send_result.problem) {
            failures_add(a, &failures, entry->id, send_result.problem);
            continue;
        }
        sqs__send_message_batch_result_entry__init(&results[i]);
        results[i].id = entry->id;
        results[i].message_id = send_result.id;
        results[i].sequence_number = send_result.sequence_number;
        list[response.n_successful++] = &results[i];
    }
    if (r != 0)
        return out_up(r);
    response.successful = list;
    response.failed = failures.list;
    response.n_failed = failures.count;
    apply_answer(a, &response.base);
    return err_up(store_write(&store));
}

/* ---- from other APIs */

static bool policy_allows_send(const State__Settings *settings, const State__Queue *queue,
                               const struct queue_sender *sender)
{
    scope(text_free) char *arn = queue_arn(settings, queue->name), *why = NULL;
    scope(policy_free) struct policy *policy = NULL;
    const char *account = settings->account, *yes = "true";
    const bool is_service = !sender->role_arn;
    const struct policy_key keys[] = {
        {"aws:SourceArn", &sender->source_arn, sender->source_arn != NULL},
        {"aws:SourceAccount", &account, 1},
        {"aws:SourceOwner", &account, 1},
        {"aws:SecureTransport", &yes, 1},
        {"aws:PrincipalIsAWSService", &yes, is_service},
        {"aws:PrincipalServiceName", &sender->service, is_service},
        {"aws:PrincipalArn", &sender->role_arn, !is_service},
        {"aws:PrincipalAccount", &account, !is_service},
    };
    const struct policy_request question = {
        .principal = {sender->role_arn, sender->role_arn, is_service ? sender->service : NULL},
        .action = "sqs:SendMessage",
        .resource = arn,
        .keys = keys,
        .key_count = sizeof keys / sizeof *keys,
        .lenient = settings_are_before(settings, LEVEL_STRICT_POLICIES)};
    struct policy_decision decision;

    if (!*queue->policy)
        return !is_service;
    if (policy_parse((struct bytes){queue->policy, strlen(queue->policy)}, POLICY_RESOURCE, &policy,
                     &why) != 0)
        return false;
    policy_decide(&(struct policy_set){.resource = &(struct policy_named){policy, arn}}, &question,
                  &decision);
    return is_service ? decision.verdict == POLICY_ALLOWED : decision.verdict != POLICY_DENIED;
}

static int not_sent(enum send_outcome outcome, const char *why, const char **out_why)
{
    if (out_why)
        *out_why = why;
    return (int)outcome;
}

int sqs_send(struct apply *a, const char *arn, const struct queue_sender *sender,
             const struct queue_sending *message, const char **out_why)
{
    scope(store_fini) struct store store = {0};
    scope(problem_free) Command__Problem *problem = NULL;
    struct queue_sending sending = *message;
    const State__Settings *settings;
    struct queue_name name;
    struct send_result send_result = {0};
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = queue_name_of_arn(arn, &name) ? store_by_name(a, name.text, &store) : TABLE_ABSENT;
    if (r != 0)
        return r < 0 ? err_up(r) : not_sent(SEND_NO_QUEUE, "The queue does not exist.", out_why);
    if (!policy_allows_send(settings, store.queue, sender))
        return not_sent(SEND_DENIED,
                        apply_text(a, "The queue's policy does not allow sqs:SendMessage to %s.",
                                   sender->role_arn ? sender->role_arn : sender->service),
                        out_why);
    if (!sending.sender_id)
        sending.sender_id = sender->service;
    r = send_one(&store, sending, &send_result);
    problem = send_result.problem;
    if (problem)
        return not_sent(strcmp(problem->name, SQS_THROTTLED) == 0 ? SEND_FULL : SEND_INVALID,
                        apply_text(a, "%s", problem->text), out_why);
    return r < 0 ? err_up(r) : err_up(store_write(&store));
}

int sqs_note_undelivered(struct apply *a, const char *arn, const char *source_arn, const char *why)
{
    scope(queue_count_record_free) State__QueueCount *all = NULL;
    int r = table_get_or_new(a->txn, &queue_count_table, key_number(QUEUES_ALL), &all);

    if (r < 0)
        return err_up(r);
    all->undelivered++;
    message_set_text(&all->undelivered_why, mem_format("%s to %s: %s", source_arn, arn, why));
    apply_changed(a, CHANGE_QUEUE_UNDELIVERED, QUEUES_ALL);
    return err_up(table_put_at(a->txn, &queue_count_table, key_number(QUEUES_ALL), all));
}
