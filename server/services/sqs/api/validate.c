/* Validation of SQS requests, and the fields that the receiving manager adds to them. */
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/consensus.h"
#include "proto/limits/ecs.h"
#include "proto/sqs.pb-c.h"
#include "server/base/text.h"
#include "server/services/sqs/api/api.h"
#include "server/services/sqs/api/attributes.h"
#include "server/services/sqs/api/content.h"
#include "server/services/sqs/api/errors.h"
#include "server/services/sqs/api/tables.h"

#define DIGITS "0123456789"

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

static void check_url(struct check *check, const char *url)
{
    struct queue_name name;

    if (!queue_name_of_url(url, &name))
        check_named(check, SQS_NO_QUEUE,
                    "The specified queue does not exist: QueueUrl must end with the queue name, as "
                    "returned by GetQueueUrl.");
}

static bool is_arn_or_empty(const char *arn)
{
    struct queue_name name;

    return !*arn || queue_name_of_arn(arn, &name);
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

static bool has_attribute(Ecs__MapEntry *const *entries, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (text_equals(entries[i]->key, name))
            return true;
    return false;
}

static void check_new_queue(struct check *check, const void *message)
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
}

static void check_changed_attributes(struct check *check, const void *message)
{
    const Sqs__SetQueueAttributesRequest *request = message;
    struct queue_name name;

    if (queue_name_of_url(request->queue_url, &name))
        check_attributes(check, name.text, request->attributes, request->n_attributes);
}

static bool is_action(const char *name)
{
    scope(text_free) char *whole = mem_format("%s%.64s", sqs_api.prefix, name);

    return strcmp(name, "*") == 0 || operation_named(whole);
}

static bool is_account(const char *id)
{
    return strlen(id) == ACCOUNT_DIGITS && !id[strspn(id, DIGITS)];
}

/* ---- messages */

/* A request too large for the Raft log must be refused here, although apply would give a more
 * specific error. */
static void check_fits_log(struct check *check, const ProtobufCMessage *request)
{
    if (protobuf_c_message_get_packed_size(request) > LIMIT_SEND_BYTES - COMMAND_OVERHEAD_BYTES)
        check_parameter(check, "The request is too large.");
}

static void check_batch_size(struct check *check, size_t count, const void *entries)
{
    (void)entries;
    if (count > QUEUE_BATCH)
        check_named(check, "TooManyEntriesInBatchRequest",
                    "A batch must have at most %d entries, not %zu.", QUEUE_BATCH, count);
}

/* Every entry type has its ID as the first field. */
static const char *id_of(const ProtobufCMessage *entry)
{
    return message_const_member(entry, char *, entry->descriptor->fields[0].offset);
}

static void check_ids_differ(struct check *check, const void *earlier, const void *entry)
{
    if (strcmp(id_of(earlier), id_of(entry)) == 0)
        check_named(check, "BatchEntryIdsNotDistinct", "Id %s repeated.", id_of(entry));
}

static void check_message_bytes(struct check *check, const void *message)
{
    const Sqs__SendMessageRequest *request = message;
    size_t bytes = content_bytes(request->message_body, request->message_attributes,
                                 request->n_message_attributes);

    if (bytes > QUEUE_MESSAGE_BYTES)
        check_parameter(check,
                        "Message must be shorter than %d bytes: with its attributes it has %zu.",
                        QUEUE_MESSAGE_BYTES, bytes);
    check_fits_log(check, message);
}

static void check_batch_bytes(struct check *check, const void *message)
{
    const Sqs__SendMessageBatchRequest *request = message;
    size_t bytes = 0;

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

static void check_attempt_id(struct check *check, const char *id)
{
    check_problem(check, content_id_problem("ReceiveRequestAttemptId", id));
}

/* ---- the rows. Operations on messages are frequent, so they have short tables of their own. */

#define REQUIRED                                                                                   \
    .missing = "The request must contain the parameter {name}.", .error_name = SQS_MISSING
#define TEXT REQUIRED, .max = URL_CHARS
#define ID(what)                                                                                   \
    .required = true, .max = ID_CHARS, .charset = ALPHANUMERIC "-_",                               \
    .error = what " must have 1 to {max} letters, digits, hyphens and underscores."
#define ARN                                                                                        \
    .valid = is_arn_or_empty,                                                                      \
    .error = "{name} must be a queue ARN: arn:aws:sqs:REGION:ACCOUNT:NAME."
#define NAMES .max = NAMES_MAX, .max_each = NAME_PATTERN_CHARS

const struct field_rule queue_url_rules[] = {{"queue_url", TEXT, .text = check_url}, {0}};

const struct field_rule queue_message_rules[] = {
    {"receipt_handle", TEXT},
    {"visibility_timeout", REQUIRED},
    {"message_body", REQUIRED},
    {"entries", .missing = "A batch must have at least one entry.",
     .error_name = "EmptyBatchRequest", .list = check_batch_size},
    {"entries", .pair = check_ids_differ,
     .rules = RULES({"id", ID("An entry's Id"), .error_name = "InvalidBatchEntryId"})},
    {"sender_id", .max = URL_CHARS},
    {.only = "SendMessage", .check = check_message_bytes},
    {.only = "SendMessageBatch", .check = check_batch_bytes},
    {0},
};

const struct field_rule queue_receive_rules[] = {
    {"max_number_of_messages", .min = 1, .max = QUEUE_BATCH},
    {"visibility_timeout", .max = QUEUE_VISIBILITY_S},
    {"wait_time_seconds", .max = QUEUE_WAIT_S},
    {"attribute_names", NAMES},
    {"message_system_attribute_names", NAMES},
    {"message_attribute_names", NAMES},
    {"receive_request_attempt_id", .optional = true, .text = check_attempt_id},
    {0},
};

const struct field_rule queue_rules[] = {
    {"queue_name", TEXT},
    {.only = "CreateQueue", .check = check_new_queue},
    {"attributes", .only = "SetQueueAttributes", REQUIRED},
    {.only = "SetQueueAttributes", .check = check_changed_attributes},
    {"attribute_names", .max = NAMES_MAX},
    {"initial_tags", .tags = true},
    {"tags", REQUIRED, .tags = true},
    {"tag_keys", REQUIRED, .max = LIMIT_TAGS, .text = check_tag_key},

    {"label", TEXT},
    {"label", ID("Label")},
    {"aws_account_ids", REQUIRED},
    {"actions", REQUIRED},
    {"aws_account_ids", .max = PERMISSION_ITEMS},
    {"actions", .max = PERMISSION_ITEMS},
    {"aws_account_ids", .valid = is_account, .error = "An account ID must have 12 digits: {value}"},
    {"actions", .valid = is_action,
     .error = "An action must be * or an operation name, such as SendMessage: {value}"},

    {"task_handle", TEXT},
    {"source_arn", TEXT},
    {"source_arn", ARN},
    {"destination_arn", .max = URL_CHARS},
    {"destination_arn", ARN},
    {"max_number_of_messages_per_second", .min = 1, .max = QUEUE_MOVES_PER_SECOND},
    {"max_results", .except = "ListMessageMoveTasks", .min = 1, .max = QUEUE_PAGE},
    {"max_results", .only = "ListMessageMoveTasks", .min = 1, .max = QUEUE_MOVE_TASKS},
    {0},
};
