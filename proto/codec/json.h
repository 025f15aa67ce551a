/*
 * Converts between JSON and protobuf messages, using their descriptors.
 *
 * JSON members are the message's fields in camelCase: task_definition_arn is taskDefinitionArn
 * (exceptions in proto/codec/json_name.c). A repeated MapEntry is an object of strings, an enum
 * value is a string, a timestamp is a number of seconds with a fraction, and bytes are base64. Some
 * lists are objects of structures (field_is_keyed()). An object of lists (secrets.Stages) can only
 * be printed.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/command.pb-c.h"
#include "server/base/bytes.h"

enum json_outcome {
    JSON_REFUSED = 1,
};

/* Parse a request. Empty input is read as {}, null means absent, and the last of duplicate members
 * wins. Members that are not in the schema are refused at any depth if they have a non-default
 * value (proto/codec/unsupported.h).
 *
 * The caller frees *out with message_free(). Returns JSON_REFUSED and sets *out_problem, which the
 * caller frees, for input that is not a UTF-8 JSON object within proto/limits, for a value of the
 * wrong type or out of range (SerializationException), and for an unknown enum value
 * (InvalidParameterException). */
int json_parse(const ProtobufCMessageDescriptor *type, struct bytes text, ProtobufCMessage **out,
               Command__Problem **out_problem);

/* Like json_parse(), but ignores members that are not in the schema. For the output of other
 * programs. */
int json_parse_known(const ProtobufCMessageDescriptor *type, struct bytes text,
                     ProtobufCMessage **out, Command__Problem **out_problem);

/* Append a message as compact JSON. Absent fields are omitted; an empty list is [] unless ECS omits
 * it (table in proto/codec/printed.c). The output is always valid JSON in valid UTF-8, whatever
 * bytes the message's strings contain. */
void json_print(const ProtobufCMessage *message, struct buffer *out);

/* Append the value at `at`, which has the field's type. */
void json_print_value(const ProtobufCFieldDescriptor *field, const void *at, struct buffer *out);

/* Append text as a JSON string, quotes included. */
void json_print_text(const char *text, struct buffer *out);
