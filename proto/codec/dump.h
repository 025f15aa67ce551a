/*
 * Prints any message as JSON for operators: fields and enum values by their schema names, bytes in
 * hexadecimal, and no fields that have their default value. Redacts private keys and the values of
 * secrets and parameters. No code parses the output.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "server/base/bytes.h"

/* Append the message as one object without line breaks. Always valid JSON in valid UTF-8. */
void dump_message(const ProtobufCMessage *message, struct buffer *out);

/* Append bytes as a JSON string of hexadecimal digits. */
void dump_bytes(struct bytes bytes, struct buffer *out);
