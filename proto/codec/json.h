/*
 * Converts between JSON and messages, by descriptor.
 *
 * Members are the message's fields in camelCase: task_definition_arn is taskDefinitionArn
 * (exceptions in proto/codec/json_name.c). Repeated MapEntry is an object of strings, an
 * enumeration value a string, a timestamp a number of seconds with a fraction, bytes are base64.
 * Some lists are objects of structures (field_is_keyed()). An object of lists (secrets.Stages) can
 * only be printed.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/bytes.h"
#include "proto/command.pb-c.h"

enum json_outcome {
    JSON_REFUSED = 1,
};

/* Parse a request. No text at all is read as {}, null means absent, and of two members with one
 * name the last one counts. Members that the message lacks are refused at any depth if they ask for
 * something (proto/codec/unsupported.h).
 *
 * Gives *out, for message_free(). Returns JSON_REFUSED and gives *out_problem for text that is not
 * a JSON object in UTF-8 within proto/limits, for a value of the wrong type or out of range
 * (SerializationException), and for an unknown enumeration value (InvalidParameterException). */
int json_parse(const ProtobufCMessageDescriptor *type, struct bytes text, ProtobufCMessage **out,
               Command__Problem **out_problem);

/* As json_parse(), for the output of other programs: members that the message lacks are
 * ignored. */
int json_parse_known(const ProtobufCMessageDescriptor *type, struct bytes text,
                     ProtobufCMessage **out, Command__Problem **out_problem);

/* Append a message as compact JSON. Absent members are left out; an empty list is [] unless it is
 * one that ECS leaves out (table in proto/codec/json_print.c). Always valid JSON in valid UTF-8,
 * whatever bytes the message's strings hold. */
void json_print(const ProtobufCMessage *message, struct buffer *out);

/* Append the value at `at`, which has the field's type. */
void json_print_value(const ProtobufCFieldDescriptor *field, const void *at, struct buffer *out);

/* Append text as a JSON string, quotes included. */
void json_print_text(const char *text, struct buffer *out);
