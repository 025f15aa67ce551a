#include "server/worker/supervisor/message_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "proto/codec/unpacking.h"
#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/file.h"

enum {
    RESERVE_BYTES = 8192,
};

static int read_locked(const char *path, const char *name, struct buffer *out)
{
    scope(text_free) char *file = mem_format("%s/%s", path, name);
    scope(file_close) int fd = open(file, O_RDONLY | O_CLOEXEC);
    int r;

    if (fd < 0)
        return errno == ENOENT ? MESSAGE_FILE_ABSENT : err_new(-errno);
    flock(fd, LOCK_SH); /* See write_reserve(). */
    r = file_read_fd(fd, MESSAGE_FILE_MAX_BYTES, out);
    return r == -EFBIG ? MESSAGE_FILE_DAMAGED : err_up(r);
}

int message_file_read(const char *dir, const char *name, const ProtobufCMessageDescriptor *type,
                      ProtobufCMessage **out)
{
    scope(buffer_fini) struct buffer bytes = {0};
    ProtobufCMessage *message;
    int r = read_locked(dir, name, &bytes);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    message = bytes.len ? protobuf_c_message_unpack(type, &unpacking, bytes.len, bytes.base) : NULL;
    if (!message)
        return MESSAGE_FILE_DAMAGED;
    *out = message;
    return 0;
}

static int write_message(int fd, const ProtobufCMessage *message)
{
    scope(buffer_fini) struct buffer bytes = {0};
    int r;

    protobuf_c_message_pack(message,
                            buffer_extend(&bytes, protobuf_c_message_get_packed_size(message)));
    r = file_write_all(fd, (struct bytes){bytes.base, bytes.len});
    if (r < 0)
        return err_up(r);
    return ftruncate(fd, (off_t)bytes.len) < 0 ? err_new(-errno) : 0;
}

/* Swap the two files. A rename onto an existing file makes ext4 flush the new one immediately,
 * which blocks on a busy disk; an exchange does not. Returns false if `file` does not exist yet. */
static bool exchange_files(const char *temp_path, const char *file)
{
    return renameat2(AT_FDCWD, temp_path, AT_FDCWD, file, RENAME_EXCHANGE) == 0;
}

int message_file_write(const char *dir, const char *name, const ProtobufCMessage *message)
{
    scope(text_free) char *file = mem_format("%s/%s", dir, name);
    scope(text_free) char *temp_path = mem_format("%s/.%s.%d", dir, name, (int)getpid());
    scope(file_close) int fd = open(temp_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int r = fd < 0 ? err_new(-errno) : write_message(fd, message);

    if (r == 0 && !exchange_files(temp_path, file))
        return rename(temp_path, file) < 0 ? err_new(-errno) : 0;
    unlink(temp_path);
    return err_up(r);
}

/* ---- writing to reserved space */

static void ensure_reserve(const char *reserve)
{
    scope(file_close) int fd = -1;

    if (access(reserve, F_OK) == 0)
        return;
    fd = open(reserve, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0 && posix_fallocate(fd, 0, RESERVE_BYTES) != 0)
        unlink(reserve);
}

/* The reserve file may hold an earlier message. A reader that still has it open holds a lock on
 * it. */
static int write_reserve(const char *reserve, const char *file, const ProtobufCMessage *message)
{
    scope(file_close) int fd = open(reserve, O_WRONLY | O_CLOEXEC);
    int r;

    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
        return err_new(-ENOSPC);
    r = write_message(fd, message);
    if (r < 0)
        return err_up(r);
    return exchange_files(reserve, file) ? 0 : err_new(-errno);
}

int message_file_update(const char *dir, const char *name, const ProtobufCMessage *message)
{
    scope(text_free) char *file = mem_format("%s/%s", dir, name);
    scope(text_free) char *reserve = mem_format("%s/.%s.reserve", dir, name);
    int r = message_file_write(dir, name, message);

    if (r == 0)
        ensure_reserve(reserve);
    return r == -ENOSPC || r == -EDQUOT ? err_up(write_reserve(reserve, file, message)) : err_up(r);
}
