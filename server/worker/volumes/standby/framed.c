#include "server/worker/volumes/standby/framed.h"

#include <errno.h>

#include "storage/files/file.h"

enum { READ_BYTES = 16 << 10 };

void framed_append(struct buffer *out, const ProtobufCMessage *message)
{
    protobuf_c_message_pack(message, frame_open(out, protobuf_c_message_get_packed_size(message)));
}

int framed_write(int fd, const ProtobufCMessage *message)
{
    scope(buffer_fini) struct buffer frame = {0};

    framed_append(&frame, message);
    return file_write_all(fd, buffer_bytes(&frame));
}

bool framed_read(int fd, struct frame_reader *reader)
{
    uint8_t chunk[READ_BYTES];
    ssize_t len = read(fd, chunk, sizeof chunk);

    if (len <= 0)
        return len < 0 && (errno == EAGAIN || errno == EINTR);
    frame_feed(reader, (struct bytes){chunk, (size_t)len});
    return true;
}

ProtobufCMessage *framed_next(struct frame_reader *reader, const ProtobufCMessageDescriptor *type)
{
    struct bytes packed;

    if (frame_next(reader, &packed) != 0)
        return NULL;
    return protobuf_c_message_unpack(type, NULL, packed.len, packed.base);
}
