#include "server/services/sqs/api/content.h"

#include <string.h>
#include <strings.h>

#include "server/base/utf8.h"
#include "server/services/sqs/api/bounds.h"
#include "server/services/sqs/api/errors.h"
#include "server/services/sqs/api/send_write.h"

#define DIGITS       "0123456789"
#define NAME_CHARSET "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "-_."

enum { NAME_CHARS = 256, ID_CHARS = 128, TRACE_CHARS = 1024 };

static size_t length_of(const char *text)
{
    return text ? strlen(text) : 0;
}

size_t content_bytes(const char *body, Sqs__MessageAttribute *const *attributes, size_t count)
{
    size_t bytes = length_of(body);

    for (size_t i = 0; i < count; i++) {
        const Sqs__MessageAttributeValue *value = attributes[i]->value;

        bytes += length_of(attributes[i]->name);
        if (value)
            bytes += length_of(value->data_type) + length_of(value->string_value) +
                     value->binary_value.len;
    }
    return bytes;
}

/* ---- strings */

/* Return whether all eight bytes are in 0x20..0x7f. A byte above the range already has its top bit
 * set; a byte below it gets the bit from the subtraction. */
static bool is_plain_word(const unsigned char *at)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t word;

    memcpy(&word, at, sizeof word);
    return ((word | (word - ones * 0x20)) & ones * 0x80) == 0;
}

/* Return whether the string has only characters that XML allows. Old clients receive messages as
 * XML. */
static bool is_xml_text(const char *text)
{
    const unsigned char *at = (const unsigned char *)text, *end = at + strlen(text);

    while (at < end) {
        size_t len = end - at >= 8 && is_plain_word(at) ? 8 : utf8_sequence(at);

        if (len == 0 || (*at < 0x20 && !strchr("\t\n\r", *at)) ||
            (len == 3 && at[0] == 0xef && at[1] == 0xbf && at[2] >= 0xbe))
            return false;
        at += len;
    }
    return true;
}

Command__Problem *content_id_problem(const char *member, const char *id)
{
    size_t len = 0;

    while (id[len] > ' ' && id[len] <= '~')
        len++;
    if (len > 0 && len <= ID_CHARS && !id[len])
        return NULL;
    return queue_problem(SQS_INVALID_VALUE,
                         "%s must have 1 to %d letters, digits and punctuation marks of ASCII.",
                         member, ID_CHARS);
}

/* ---- attributes */

static bool is_of_type(const char *data_type, const char *type)
{
    size_t len = strlen(type);

    return strncmp(data_type, type, len) == 0 && (!data_type[len] || data_type[len] == '.');
}

bool content_is_binary(const char *data_type)
{
    return is_of_type(data_type, "Binary");
}

static bool is_number(const char *text)
{
    size_t digits;

    text += *text == '-' || *text == '+';
    digits = strspn(text, DIGITS);
    text += digits;
    if (*text == '.') {
        digits += strspn(text + 1, DIGITS);
        text += 1 + strspn(text + 1, DIGITS);
    }
    if (digits == 0 || (*text != 'e' && *text != 'E'))
        return digits > 0 && !*text;
    text += 1 + (text[1] == '-' || text[1] == '+');
    return *text && !text[strspn(text, DIGITS)];
}

static bool is_attribute_name(const char *name)
{
    size_t len = length_of(name);

    return len > 0 && len <= NAME_CHARS && strspn(name, NAME_CHARSET) == len && name[0] != '.' &&
           name[len - 1] != '.' && !strstr(name, "..") &&
           strncasecmp(name, "AWS.", strlen("AWS.")) != 0 &&
           strncasecmp(name, "Amazon.", strlen("Amazon.")) != 0;
}

/* Return a description of what is wrong with the value, or NULL. */
static const char *value_error(const Sqs__MessageAttributeValue *value)
{
    const char *type = value && value->data_type ? value->data_type : "";

    if (!value || strlen(type) > NAME_CHARS || !is_xml_text(type) ||
        !(content_is_binary(type) || is_of_type(type, "String") || is_of_type(type, "Number")))
        return "must have a DataType that is String, Number or Binary, or one of these and .LABEL";
    if (content_is_binary(type))
        return value->binary_value.len > 0 && !value->string_value
                   ? NULL
                   : "must have a BinaryValue that is not empty, and no StringValue";
    if (length_of(value->string_value) == 0 || value->has_binary_value)
        return "must have a StringValue that is not empty, and no BinaryValue";
    if (is_of_type(type, "Number") && !is_number(value->string_value))
        return "must have a number for its value";
    return is_xml_text(value->string_value) ? NULL : "has a character that XML does not have";
}

static Command__Problem *attributes_problem(Sqs__MessageAttribute *const *attributes, size_t count)
{
    if (count > QUEUE_MESSAGE_ATTRIBUTES)
        return queue_problem(SQS_INVALID_VALUE, "A message may have %d attributes, not %zu.",
                             QUEUE_MESSAGE_ATTRIBUTES, count);
    for (size_t i = 0; i < count; i++) {
        const char *name = attributes[i]->name, *error = value_error(attributes[i]->value);

        if (!is_attribute_name(name))
            return queue_problem(SQS_INVALID_VALUE,
                                 "A message attribute's name must have 1 to %d letters, digits, -, "
                                 "_ and single dots between them, and may not begin with AWS. or "
                                 "Amazon.",
                                 NAME_CHARS);
        for (size_t j = 0; j < i && !error; j++)
            if (strcmp(attributes[j]->name, name) == 0)
                error = "is there twice";
        if (error)
            return queue_problem(SQS_INVALID_VALUE, "The message attribute '%s' %s.", name, error);
    }
    return NULL;
}

Command__Problem *content_trace_header(Sqs__MessageAttribute *const *attributes, size_t count,
                                       const char **out)
{
    *out = NULL;
    if (count == 0)
        return NULL;
    if (count > 1 || !attributes[0]->name || strcmp(attributes[0]->name, "AWSTraceHeader") != 0 ||
        value_error(attributes[0]->value) ||
        strcmp(attributes[0]->value->data_type, "String") != 0 ||
        strlen(attributes[0]->value->string_value) > TRACE_CHARS)
        return queue_problem(SQS_INVALID_VALUE,
                             "The only message system attribute is AWSTraceHeader, a String of up "
                             "to %d characters.",
                             TRACE_CHARS);
    *out = attributes[0]->value->string_value;
    return NULL;
}

/* ---- the whole message */

Command__Problem *content_fifo_problem(const State__Queue *queue,
                                       const struct queue_sending *message)
{
    if (!message->group_id)
        return queue_problem(SQS_MISSING, "The request must contain the parameter MessageGroupId.");
    if (message->has_delay && message->delay_s != 0)
        return queue_problem(SQS_INVALID_VALUE, "A message to a FIFO queue cannot have "
                                                "DelaySeconds: set the queue's attribute.");
    if (!message->deduplication_id && !queue->deduplicates_content)
        return queue_problem(SQS_INVALID_VALUE,
                             "The queue should either have ContentBasedDeduplication enabled or "
                             "MessageDeduplicationId provided explicitly.");
    return NULL;
}

static Command__Problem *fifo_problem(const State__Queue *queue,
                                      const struct queue_sending *message)
{
    Command__Problem *problem = content_fifo_problem(queue, message);

    if (problem || !message->deduplication_id)
        return problem;
    return content_id_problem("MessageDeduplicationId", message->deduplication_id);
}

static Command__Problem *order_problem(const State__Queue *queue,
                                       const struct queue_sending *message)
{
    Command__Problem *problem =
        message->group_id ? content_id_problem("MessageGroupId", message->group_id) : NULL;

    if (problem || queue->fifo)
        return problem ? problem : fifo_problem(queue, message);
    if (message->deduplication_id)
        return queue_problem(SQS_INVALID_VALUE,
                             "Only a message to a FIFO queue can have a MessageDeduplicationId.");
    if (message->has_delay && (message->delay_s < 0 || message->delay_s > QUEUE_DELAY_S))
        return queue_problem(SQS_INVALID_VALUE, "DelaySeconds must be from 0 to %d, not %d.",
                             QUEUE_DELAY_S, message->delay_s);
    return NULL;
}

Command__Problem *content_problem(const State__Queue *queue, const struct queue_sending *message)
{
    size_t bytes = content_bytes(message->body, message->attributes, message->attribute_count);
    Command__Problem *problem;

    if (!message->body || !*message->body)
        return queue_problem(SQS_MISSING, "The request must contain the parameter MessageBody.");
    if (bytes > queue->message_bytes)
        return queue_problem(SQS_INVALID_VALUE,
                             "Message must be shorter than %u bytes: with its attributes it has "
                             "%zu.",
                             queue->message_bytes, bytes);
    if (!is_xml_text(message->body))
        return queue_problem(SQS_INVALID_CONTENTS,
                             "The message has a character that XML does not have, such as a "
                             "control character: encode it, for example in base64.");
    problem = attributes_problem(message->attributes, message->attribute_count);
    return problem ? problem : order_problem(queue, message);
}
