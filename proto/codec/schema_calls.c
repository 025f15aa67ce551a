#include "proto/codec/schema_calls.h"

#include "server/base/must.h"

const ProtobufCMessage *schema_checked(const ProtobufCMessageDescriptor *descriptor,
                                       const void *message)
{
    const ProtobufCMessage *base = message;

    must(base->descriptor == descriptor);
    return base;
}

void schema_free(const ProtobufCMessageDescriptor *descriptor, void *message,
                 ProtobufCAllocator *allocator)
{
    if (!message)
        return;
    schema_checked(descriptor, message);
    protobuf_c_message_free_unpacked(message, allocator);
}
