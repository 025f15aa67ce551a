/* The ReceiveMessage response, and the MD5 digests that clients use to verify messages. */
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/md5.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/endian.h"
#include "server/base/hex.h"
#include "server/services/sqs/api/api.h"
#include "server/services/sqs/api/content.h"
#include "server/services/sqs/api/tables.h"

/* ---- ReceiveMessage */

static bool wants(const Sqs__ReceiveMessageRequest *request, const char *name)
{
    return queue_names_include(request->attribute_names, request->n_attribute_names, name) ||
           queue_names_include(request->message_system_attribute_names,
                               request->n_message_system_attribute_names, name);
}

static void add_text(const struct render *render, const char *name, const char *text,
                     Sqs__Message *out)
{
    if (*text && wants(render->request, name))
        ADD(out, attributes, render_entry(name, mem_string(text)));
}

static void add_number(const struct render *render, const char *name, uint64_t number,
                       Sqs__Message *out)
{
    if (wants(render->request, name))
        ADD(out, attributes, render_entry(name, mem_format("%" PRIu64, number)));
}

static void add_system_attributes(const struct render *render, const State__QueueMessage *message,
                                  const State__QueueBody *body, Sqs__Message *out)
{
    add_text(render, "SenderId", *body->sender_id ? body->sender_id : render->settings->account,
             out);
    add_number(render, "SentTimestamp", message->sent_ms, out);
    add_number(render, "ApproximateReceiveCount", message->receive_count, out);
    add_number(render, "ApproximateFirstReceiveTimestamp", message->first_received_ms, out);
    if (message->group.len > 0)
        add_number(render, "SequenceNumber", queue_sequence_number(message->seq), out);
    add_text(render, "MessageGroupId", body->group_id, out);
    add_text(render, "MessageDeduplicationId", body->deduplication_id, out);
    add_text(render, "AWSTraceHeader", body->trace_header, out);
    if (*message->source) {
        scope(text_free) char *arn = queue_arn(render->settings, message->source);

        add_text(render, "DeadLetterQueueSourceArn", arn, out);
    }
}

/* An attribute is requested by its name, by "All", or by a prefix followed by "*" or ".*". */
static bool wants_attribute(const Sqs__ReceiveMessageRequest *request, const char *name)
{
    for (size_t i = 0; i < request->n_message_attribute_names; i++) {
        const char *pattern = request->message_attribute_names[i];
        size_t len = strlen(pattern);

        if (len == 0 || pattern[--len] != '*')
            continue;
        len -= len > 0 && pattern[len - 1] == '.';
        if (strncmp(pattern, name, len) == 0)
            return true;
    }
    return queue_names_include(request->message_attribute_names, request->n_message_attribute_names,
                               name);
}

/* Steals the body string from `body`. */
static Sqs__Message *describe(const struct render *render, uint64_t queue_id,
                              const State__QueueMessage *message, State__QueueBody *body)
{
    Sqs__Message *out = (Sqs__Message *)message_new(&sqs__message__descriptor);

    out->message_id = mem_string(message->id);
    out->receipt_handle =
        receipt_handle(queue_id, &(struct receipt){message->seq, message->receipt});
    out->body = *body->body ? steal(body->body) : mem_string("");
    add_system_attributes(render, message, body, out);
    for (size_t i = 0; i < body->n_attributes; i++)
        if (wants_attribute(render->request, body->attributes[i]->name))
            ADD(out, message_attributes,
                (Sqs__MessageAttribute *)message_copy(&body->attributes[i]->base));
    return out;
}

/* A follower may have applied commands after the receive. Messages deleted by then are omitted. */
int render_receive_message(struct render *render)
{
    const ProtobufCBinaryData *answer = &render->result->answer;
    Sqs__ReceiveMessageResponse *response = render->response;
    scope(queue_receipt_record_free) State__QueueReceipt *receipt =
        state__queue_receipt__unpack(&unpacking, answer->len, answer->data);
    int r = 0;

    if (!receipt)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVER,
                             "Cannot parse the leader's response: it may run a different version.");
    for (size_t i = 0; i < receipt->n_messages && r >= 0; i++) {
        scope(queue_body_record_free) State__QueueBody *body = NULL;

        r = table_get(render->txn, &queue_body_table, key_number(receipt->messages[i]->body_seq),
                      &body);
        if (r == 0)
            ADD(response, messages,
                describe(render, receipt->queue_id, receipt->messages[i], body));
    }
    return r < 0 ? err_up(r) : 0;
}

/* ---- digests: the caller frees each result, which is NULL if there is no input or OpenSSL lacks
 * MD5 */

static char *md5_of(const void *base, size_t len)
{
    uint8_t digest[MD5_DIGEST_LENGTH];

    if (len == 0 || !EVP_Digest(base, len, digest, NULL, EVP_md5(), NULL))
        return NULL;
    return hex_put(digest, sizeof digest, mem_zeroed(1, 2 * sizeof digest + 1));
}

static char *md5_of_body(const char *body)
{
    return md5_of(body, strlen(body));
}

static void add_length_prefixed(struct buffer *out, const void *base, size_t len)
{
    be32_put(buffer_extend(out, 4), (uint32_t)len);
    buffer_append(out, base, len);
}

static int by_name(const void *one, const void *other)
{
    return strcmp((*(Sqs__MessageAttribute *const *)one)->name,
                  (*(Sqs__MessageAttribute *const *)other)->name);
}

/* Hash attributes that a queue has accepted, sorted by name. Each contributes its name, type, 1
 * (string) or 2 (binary), and value. */
static char *md5_of_attributes(Sqs__MessageAttribute *const *attributes, size_t count)
{
    const Sqs__MessageAttribute *sorted[QUEUE_MESSAGE_ATTRIBUTES];
    scope(buffer_fini) struct buffer all = {0};

    if (count == 0 || count > QUEUE_MESSAGE_ATTRIBUTES)
        return NULL;
    memcpy(sorted, attributes, count * sizeof *sorted);
    qsort(sorted, count, sizeof *sorted, by_name);
    for (size_t i = 0; i < count; i++) {
        const Sqs__MessageAttributeValue *value = sorted[i]->value;
        bool is_binary = content_is_binary(value->data_type);

        add_length_prefixed(&all, sorted[i]->name, strlen(sorted[i]->name));
        add_length_prefixed(&all, value->data_type, strlen(value->data_type));
        buffer_append(&all, is_binary ? "\2" : "\1", 1);
        if (is_binary)
            add_length_prefixed(&all, value->binary_value.data, value->binary_value.len);
        else
            add_length_prefixed(&all, value->string_value, strlen(value->string_value));
    }
    return md5_of(all.base, all.len);
}

/* Set the digests of a response from its request, or of a batch result from its entry. */
#define DIGEST_SENT(from, to)                                                                      \
    do {                                                                                           \
        (to)->md5_of_message_body = md5_of_body((from)->message_body);                             \
        (to)->md5_of_message_attributes =                                                          \
            md5_of_attributes((from)->message_attributes, (from)->n_message_attributes);           \
        (to)->md5_of_message_system_attributes = md5_of_attributes(                                \
            (from)->message_system_attributes, (from)->n_message_system_attributes);               \
    } while (0)

void complete_send_message(const void *request, void *response)
{
    DIGEST_SENT((const Sqs__SendMessageRequest *)request, (Sqs__SendMessageResponse *)response);
}

/* The successful entries are in request order. */
void complete_send_message_batch(const void *request, void *response)
{
    const Sqs__SendMessageBatchRequest *batch = request;
    Sqs__SendMessageBatchResponse *result = response;
    size_t done = 0;

    for (size_t i = 0; i < batch->n_entries && done < result->n_successful; i++) {
        if (strcmp(batch->entries[i]->id, result->successful[done]->id) != 0)
            continue;
        DIGEST_SENT(batch->entries[i], result->successful[done]);
        done++;
    }
}

void complete_receive_message(const void *request, void *response)
{
    const Sqs__ReceiveMessageResponse *result = response;

    (void)request;
    for (size_t i = 0; i < result->n_messages; i++) {
        Sqs__Message *message = result->messages[i];

        message->md5_of_body = md5_of_body(message->body);
        message->md5_of_message_attributes =
            md5_of_attributes(message->message_attributes, message->n_message_attributes);
    }
}
