/*
 * SQS's lists and maps are flattened in forms and XML. They have no wrapper element, and each item
 * has its own name:
 *
 *   Attribute.1.Name=DelaySeconds&Attribute.1.Value=5
 *   <QueueUrl>…</QueueUrl><QueueUrl>…</QueueUrl>
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

/* Return the static name of this field's items, or NULL if it is not flattened. */
const char *flat_name(const ProtobufCMessageDescriptor *type,
                      const ProtobufCFieldDescriptor *field);

/* Return the field whose items have this name, or NULL. */
const ProtobufCFieldDescriptor *flat_field(const ProtobufCMessageDescriptor *type,
                                           const char *name);
