/*
 * Converts between CBOR (RFC 8949) and messages, as in Smithy's RPC v2 protocol.
 *
 * Members have their JSON names (proto/codec/json_name.h). Messages and maps are CBOR maps, a
 * timestamp is tag 1 with seconds, bytes are a byte string, and an enum value is a text string.
 * Requests may have numbers of any width, an integer in place of a real number, and lists, maps and
 * strings of indefinite length. Tags other than 1 are ignored.
 */
#pragma once

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>

#include "proto/command.pb-c.h"
#include "server/base/bytes.h"

/* Parse a request like json_parse(), with the same limits and errors. Also refuses duplicate
 * members, infinities and NaN. */
int cbor_parse(const ProtobufCMessageDescriptor *type, struct bytes request, ProtobufCMessage **out,
               Command__Problem **out_problem);

/* Convert any data item to JSON: bytes to base64, infinities and NaN to their names, undefined to
 * null. Returns NULL if the item is malformed or a map key is not a string. The caller frees the
 * result. */
json_t *cbor_to_json(struct bytes item);

/* Append a message, with the members that json_print() would print. The output is always
 * well-formed, with strings in valid UTF-8. */
void cbor_print(const ProtobufCMessage *message, struct buffer *out);

/* Append the head of a list, or of a map with `count` members. Each member must follow as a string
 * and a value. */
void cbor_print_map(size_t count, struct buffer *out);
void cbor_print_list(size_t count, struct buffer *out);
void cbor_print_text(const char *text, struct buffer *out);
