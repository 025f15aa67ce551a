/*
 * What protobuf-c's per-message functions, such as ecs__task__pack(), expand to
 * (deploy/cmake/schema.py). As in the originals, the compiler checks the type of the message and
 * the call checks its descriptor. They are macros, so their address cannot be taken.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

/* Return `message`, which must have this descriptor. */
const ProtobufCMessage *schema_checked(const ProtobufCMessageDescriptor *descriptor,
                                       const void *message);

/* Free an unpacked message that has this descriptor. `message` may be NULL. */
void schema_free(const ProtobufCMessageDescriptor *descriptor, void *message,
                 ProtobufCAllocator *allocator);

/* Evaluate `message` once and check its type. A pointer to another type is a compile error, because
 * a mere warning would be suppressed: the generated headers count as system headers. */
/* clang-format off */
#define SCHEMA_TYPED(type, message)                                                                \
    _Generic((message), type *: (message), const type *: (message), void *: (message),             \
             const void *: (message))
/* clang-format on */

#define SCHEMA_GET_PACKED_SIZE(type, descriptor, message)                                          \
    protobuf_c_message_get_packed_size(schema_checked(descriptor, SCHEMA_TYPED(type, message)))
#define SCHEMA_PACK(type, descriptor, message, ...)                                                \
    protobuf_c_message_pack(schema_checked(descriptor, SCHEMA_TYPED(type, message)), __VA_ARGS__)
#define SCHEMA_PACK_TO_BUFFER(type, descriptor, message, ...)                                      \
    protobuf_c_message_pack_to_buffer(schema_checked(descriptor, SCHEMA_TYPED(type, message)),     \
                                      __VA_ARGS__)
#define SCHEMA_UNPACK(type, descriptor, ...)                                                       \
    ((type *)protobuf_c_message_unpack(descriptor, __VA_ARGS__))
#define SCHEMA_FREE_UNPACKED(type, descriptor, message, ...)                                       \
    schema_free(descriptor, SCHEMA_TYPED(type, message), __VA_ARGS__)
