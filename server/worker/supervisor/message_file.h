/*
 * Small files that hold one protobuf message each, and are replaced atomically.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

enum message_file_limit {
    MESSAGE_FILE_MAX_BYTES = 8 << 20, /* The largest message is the network map. */
};

enum message_file_outcome {
    MESSAGE_FILE_ABSENT = 1,  /* No such file. */
    MESSAGE_FILE_DAMAGED = 2, /* The file exists, but does not hold a valid message. */
};

/* Read a message. Free *out with the message's free_unpacked function. */
int message_file_read(const char *dir, const char *name, const ProtobufCMessageDescriptor *type,
                      ProtobufCMessage **out);

/* Replace the file, so that readers see either the old or the new message. Not synced: after a
 * power failure the file may hold either, or be damaged. */
int message_file_write(const char *dir, const char *name, const ProtobufCMessage *message);

/* Like message_file_write(), for one writer at a time. From the second call on, this also works on
 * a full disk, because 8 KiB are reserved in .NAME.reserve. */
int message_file_update(const char *dir, const char *name, const ProtobufCMessage *message);
