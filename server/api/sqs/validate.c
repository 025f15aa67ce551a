/* Validation of SQS requests, and the fields that the receiving manager adds to them. */
#include <string.h>

#include "proto/base/text.h"
#include "proto/codec/message.h"
#include "proto/limits/consensus.h"
#include "proto/limits/ecs.h"
#include "proto/sqs.pb-c.h"
#include "server/api/sqs/api.h"
#include "server/api/sqs/attributes.h"
#include "server/api/sqs/content.h"
#include "server/api/sqs/errors.h"
#include "server/api/sqs/tables.h"

#define DIGITS     "0123456789"
#define LETTERS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define ID_CHARSET LETTERS DIGITS "-_"

enum {
    ID_CHARS = 80,
    URL_CHARS = 1024,
    ACCOUNT_DIGITS = 12,
    PERMISSION_ITEMS = 50,
    NAMES_MAX = 100,
    NAME_PATTERN_CHARS = 256 + 2, /* An attribute name plus ".*". */
    COMMAND_OVERHEAD_BYTES = 64,  /* Bytes in a command in addition to its request. */
};

/* Takes ownership of `problem`, which may be NULL. */
static void check_problem(struct check *check, Command__Problem *problem)
{
    if (check->problem)
        problem_free(problem);
    else
        check->problem = problem;
}

#define check_named(check, ...) check_problem((check), queue_problem(__VA_ARGS__))

static void check_present(struct check *check, const char *member, bool is_present)
{
    if (!is_present)
        check_named(check, SQS_MISSING, "The request must contain the parameter %s.", member);
}

static void check_text(struct check *check, const char *member, const char *text)
{
    check_present(check, member, text && *text);
    check_length(check, member, text, URL_CHARS);
}

static bool is_made_of(const char *text, const char *charset, size_t min_len, size_t max_len)
{
    size_t len = text ? strspn(text, charset) : 0;

    return len >= min_len && len <= max_len && len > 0 && !text[len];
}

static void check_url(struct check *check, const char *url)
{
    struct queue_name name;

    check_text(check, "QueueUrl", url);
    if (url && !queue_name_of_url(url, &name))
        check_named(check, SQS_NO_QUEUE,
                    "The specified queue does not exist: QueueUrl must end with the queue name, as "
                    "returned by GetQueueUrl.");
}

static void check_arn(struct check *check, const char *member, const char *arn)
{
    struct queue_name name;

    check_text(check, member, arn);
    if (!queue_name_of_arn(arn, &name))
        check_parameter(check, "%s must be a queue ARN: arn:aws:sqs:REGION:ACCOUNT:NAME.", member);
}

/* ---- fields that the manager adds */

void queue_request_locate(ProtobufCMessage *request, const char *uri)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "queue_url");
    struct queue_name name;

    if (field && !message_member(request, char *, field->offset) && queue_name_of_url(uri, &name))
        message_member(request, char *, field->offset) = mem_string(name.text);
}

void queue_request_set_sender(ProtobufCMessage *request, const struct caller *caller)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "sender_id");

    if (field)
        message_set_text(&message_member(request, char *, field->offset),
                         caller->kind == CALLER_ROLE
                             ? mem_format("%s:%s", caller->id, caller->session)
                             : mem_string(caller->key));
}

/* ---- queues */

static void check_attributes(struct check *check, const char *name, Ecs__MapEntry *const *entries,
                             size_t count)
{
    scope(queue_record_free) State__Queue *queue = queue_record_new(name);

    check_count(check, "Attributes", count, NAMES_MAX);
    if (!check->problem)
        check_problem(check, queue_attributes_set(queue, entries, count));
}

static void check_queue_tags(struct check *check, Ecs__MapEntry *const *entries, size_t count)
{
    Ecs__Tag tags[LIMIT_TAGS], *list[LIMIT_TAGS];

    check_count(check, "Tags", count, LIMIT_TAGS);
    if (check->problem)
        return;
    for (size_t i = 0; i < count; i++) {
        ecs__tag__init(&tags[i]);
        tags[i].key = entries[i]->key;
        tags[i].value = entries[i]->value;
        list[i] = &tags[i];
    }
    check_tags(check, count, list);
}

static bool has_attribute(Ecs__MapEntry *const *entries, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (text_equals(entries[i]->key, name))
            return true;
    return false;
}

void validate_create_queue(struct check *check, const void *message)
{
    const Sqs__CreateQueueRequest *request = message;
    const char *name = request->queue_name;

    if (!queue_name_is_valid(name))
        check_parameter(check,
                        "A queue name must have 1 to %d letters, digits, hyphens and underscores. "
                        "A FIFO queue name must end with .fifo.",
                        QUEUE_NAME_CHARS);
    else if (queue_name_is_fifo(name) &&
             !has_attribute(request->attributes, request->n_attributes, "FifoQueue"))
        check_parameter(check, "A queue whose name ends with .fifo needs the attribute "
                               "FifoQueue=true.");
    else
        check_attributes(check, name, request->attributes, request->n_attributes);
    check_queue_tags(check, request->initial_tags, request->n_initial_tags);
}

void validate_set_queue_attributes(struct check *check, const void *message)
{
    const Sqs__SetQueueAttributesRequest *request = message;
    struct queue_name name;

    check_present(check, "Attributes", request->n_attributes > 0);
    if (queue_name_of_url(request->queue_url, &name))
        check_attributes(check, name.text, request->attributes, request->n_attributes);
}

static void check_label(struct check *check, const char *label)
{
    check_text(check, "Label", label);
    if (!is_made_of(label, ID_CHARSET, 1, ID_CHARS))
        check_parameter(check, "Label must have 1 to %d letters, digits, hyphens and underscores.",
                        ID_CHARS);
}

static bool is_action(const char *name)
{
    scope(text_free) char *whole = mem_format("%s%.64s", queue_api.prefix, name);

    return strcmp(name, "*") == 0 || operation_named(whole);
}

void validate_add_queue_permission(struct check *check, const void *message)
{
    const Sqs__AddPermissionRequest *request = message;

    check_present(check, "AWSAccountIds", request->n_aws_account_ids > 0);
    check_present(check, "Actions", request->n_actions > 0);
    check_count(check, "AWSAccountIds", request->n_aws_account_ids, PERMISSION_ITEMS);
    check_count(check, "Actions", request->n_actions, PERMISSION_ITEMS);
    for (size_t i = 0; i < request->n_aws_account_ids && !check->problem; i++)
        if (!is_made_of(request->aws_account_ids[i], DIGITS, ACCOUNT_DIGITS, ACCOUNT_DIGITS))
            check_parameter(check, "An account ID must have %d digits: " QUOTED, ACCOUNT_DIGITS,
                            request->aws_account_ids[i]);
    for (size_t i = 0; i < request->n_actions && !check->problem; i++)
        if (!is_action(request->actions[i]))
            check_parameter(
                check, "An action must be * or an operation name, such as SendMessage: " QUOTED,
                request->actions[i]);
}

void validate_tag_queue(struct check *check, const void *message)
{
    const Sqs__TagQueueRequest *request = message;

    check_present(check, "Tags", request->n_tags > 0);
    check_queue_tags(check, request->tags, request->n_tags);
}

void validate_untag_queue(struct check *check, const void *message)
{
    const Sqs__UntagQueueRequest *request = message;

    check_present(check, "TagKeys", request->n_tag_keys > 0);
    check_count(check, "TagKeys", request->n_tag_keys, LIMIT_TAGS);
    for (size_t i = 0; i < request->n_tag_keys && !check->problem; i++)
        check_tag_key(check, request->tag_keys[i]);
}

/* ---- messages */

/* A request too large for the Raft log must be refused here, although apply would give a more
 * specific error. */
static void check_fits_log(struct check *check, const ProtobufCMessage *request)
{
    if (protobuf_c_message_get_packed_size(request) > LIMIT_SEND_BYTES - COMMAND_OVERHEAD_BYTES)
        check_parameter(check, "The request is too large.");
}

/* Every entry type has its ID as the first field. */
static const char *id_of(const void *entries, size_t index)
{
    const ProtobufCMessage *entry = ((ProtobufCMessage *const *)entries)[index];

    return message_const_member(entry, char *, entry->descriptor->fields[0].offset);
}

static void check_batch(struct check *check, const void *entries, size_t count)
{
    if (count == 0)
        check_named(check, "EmptyBatchRequest", "A batch must have at least one entry.");
    if (count > QUEUE_BATCH)
        check_named(check, "TooManyEntriesInBatchRequest",
                    "A batch must have at most %d entries, not %zu.", QUEUE_BATCH, count);
    for (size_t i = 0; i < count && !check->problem; i++) {
        if (!is_made_of(id_of(entries, i), ID_CHARSET, 1, ID_CHARS))
            check_named(check, "InvalidBatchEntryId",
                        "An entry's Id must have 1 to %d letters, digits, hyphens and underscores.",
                        ID_CHARS);
        for (size_t j = 0; j < i && !check->problem; j++)
            if (strcmp(id_of(entries, i), id_of(entries, j)) == 0)
                check_named(check, "BatchEntryIdsNotDistinct", "Id %s repeated.",
                            id_of(entries, i));
    }
}

void validate_send_message(struct check *check, const void *message)
{
    const Sqs__SendMessageRequest *request = message;
    size_t bytes = content_bytes(request->message_body, request->message_attributes,
                                 request->n_message_attributes);

    check_present(check, "MessageBody", request->message_body && *request->message_body);
    check_length(check, "SenderId", request->sender_id, URL_CHARS);
    if (bytes > QUEUE_MESSAGE_BYTES)
        check_parameter(check,
                        "Message must be shorter than %d bytes: with its attributes it has %zu.",
                        QUEUE_MESSAGE_BYTES, bytes);
    check_fits_log(check, message);
}

void validate_send_message_batch(struct check *check, const void *message)
{
    const Sqs__SendMessageBatchRequest *request = message;
    size_t bytes = 0;

    check_batch(check, request->entries, request->n_entries);
    check_length(check, "SenderId", request->sender_id, URL_CHARS);
    for (size_t i = 0; i < request->n_entries; i++)
        bytes += content_bytes(request->entries[i]->message_body,
                               request->entries[i]->message_attributes,
                               request->entries[i]->n_message_attributes);
    if (bytes > QUEUE_MESSAGE_BYTES)
        check_named(check, "BatchRequestTooLong",
                    "The messages of a batch must total at most %d bytes, not %zu.",
                    QUEUE_MESSAGE_BYTES, bytes);
    check_fits_log(check, message);
}

static void check_names(struct check *check, const char *member, char *const *names, size_t count)
{
    check_count(check, member, count, NAMES_MAX);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_length(check, member, names[i], NAME_PATTERN_CHARS);
}

void validate_receive_message(struct check *check, const void *message)
{
    const Sqs__ReceiveMessageRequest *request = message;

    check_names(check, "AttributeNames", request->attribute_names, request->n_attribute_names);
    check_names(check, "MessageSystemAttributeNames", request->message_system_attribute_names,
                request->n_message_system_attribute_names);
    check_names(check, "MessageAttributeNames", request->message_attribute_names,
                request->n_message_attribute_names);
    if (request->receive_request_attempt_id)
        check_problem(check, content_id_problem("ReceiveRequestAttemptId",
                                                request->receive_request_attempt_id));
}

void validate_delete_message_batch(struct check *check, const void *message)
{
    const Sqs__DeleteMessageBatchRequest *request = message;

    check_batch(check, request->entries, request->n_entries);
}

void validate_change_visibility(struct check *check, const void *message)
{
    const Sqs__ChangeMessageVisibilityRequest *request = message;

    check_present(check, "VisibilityTimeout", request->has_visibility_timeout);
}

void validate_change_visibility_batch(struct check *check, const void *message)
{
    const Sqs__ChangeMessageVisibilityBatchRequest *request = message;

    check_batch(check, request->entries, request->n_entries);
}

/* ---- fields that are checked before an operation's validator */

static void check_queue_name(struct check *check, const char *name)
{
    check_text(check, "QueueName", name);
}

static void check_receipt_handle(struct check *check, const char *handle)
{
    check_text(check, "ReceiptHandle", handle);
}

static void check_task_handle(struct check *check, const char *handle)
{
    check_text(check, "TaskHandle", handle);
}

static void check_source_arn(struct check *check, const char *arn)
{
    check_arn(check, "SourceArn", arn);
}

static void check_destination_arn(struct check *check, const char *arn)
{
    if (arn && *arn)
        check_arn(check, "DestinationArn", arn);
}

const struct field_rule queue_rules[] = {
    {"queue_url", .text = check_url},
    {"queue_name", .text = check_queue_name},
    {"label", .text = check_label},
    {"receipt_handle", .text = check_receipt_handle},
    {"task_handle", .text = check_task_handle},
    {"source_arn", .text = check_source_arn},
    {"destination_arn", .text = check_destination_arn},
    {"max_number_of_messages_per_second", .min = 1, .max = QUEUE_MOVES_PER_SECOND},
    {"max_results", .except = "ListMessageMoveTasks", .min = 1, .max = QUEUE_PAGE},
    {"max_results", .only = "ListMessageMoveTasks", .min = 1, .max = QUEUE_MOVE_TASKS},
    {"max_number_of_messages", .min = 1, .max = QUEUE_BATCH},
    {"visibility_timeout", .only = "ReceiveMessage", .max = QUEUE_VISIBILITY_S},
    {"wait_time_seconds", .max = QUEUE_WAIT_S},
    {"attribute_names", .only = "GetQueueAttributes", .max = NAMES_MAX},
    {0},
};
