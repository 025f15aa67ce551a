/*
 * Protobuf messages in frames (server/net/grpc/frame.h), on pipes and sockets.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "server/net/grpc/frame.h"

void framed_append(struct buffer *out, const ProtobufCMessage *message);

/* Write a message to a descriptor that blocks. Returns 0 or -errno. */
int framed_write(int fd, const ProtobufCMessage *message);

/* Feed what one read() returns. Returns false if the stream has ended. */
bool framed_read(int fd, struct frame_reader *reader);

/* Return the next message, which the caller frees; or NULL if it is incomplete or malformed. */
ProtobufCMessage *framed_next(struct frame_reader *reader, const ProtobufCMessageDescriptor *type);
