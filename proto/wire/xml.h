/*
 * Prints responses as XML, for AWS's older services. Members have their JSON names; list elements
 * are <member>, and map entries are <entry> with <key> and <value>. Times are ISO 8601 in UTC.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "server/base/bytes.h"

enum xml_dialect {
    XML_QUERY,
    XML_EC2,  /* Member names start with a lower-case letter, and list elements are <item>. */
    XML_REST, /* Some empty lists are omitted. */
};

/* Append a message's members. */
void xml_print(const ProtobufCMessage *message, enum xml_dialect dialect, struct buffer *out);

/* Append a string with XML escapes. Characters that XML cannot represent become U+FFFD. */
void xml_print_text(const char *text, struct buffer *out);
