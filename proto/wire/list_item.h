/*
 * The names of list items in forms and XML. Most services call every item "member"; RDS and Route
 * 53 do not:
 *
 *   SubnetIds.SubnetIdentifier.1=subnet-1
 *   <DBInstances><DBInstance>…</DBInstance></DBInstances>
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

/* Return the static name of this field's items. */
const char *list_item_name(const ProtobufCMessageDescriptor *type,
                           const ProtobufCFieldDescriptor *field);
