/*
 * Converts field names between snake_case and JSON's camelCase; the mapping is one-to-one. ECS's
 * irregular names are in a table. Other AWS services capitalise the first letter, and some spell
 * ARN in capitals.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "server/base/bytes.h"

/* Append the JSON name of a message's field, without quotes. */
void json_name_append(const ProtobufCMessageDescriptor *type, const char *field,
                      struct buffer *out);

/* Return the field for a JSON name, or NULL if the message has none. */
const ProtobufCFieldDescriptor *json_name_field(const ProtobufCMessageDescriptor *type,
                                                const char *member);

/* Look up an enum value by its ECS name (NULL if there is none), or get the ECS name of a value. */
const ProtobufCEnumValue *json_name_value(const ProtobufCEnumDescriptor *type, const char *text);
const char *json_name_of_value(const ProtobufCEnumValue *value);
