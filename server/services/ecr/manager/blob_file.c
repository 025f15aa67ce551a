#include "server/services/ecr/manager/blob_file.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "storage/files/file.h"

enum { SEALED_BLOCK_BYTES = BLOB_BLOCK_BYTES + SEAL_BYTES };

/* Return the size of a file with this much content. */
static uint64_t stored_size(const struct blob_file *file, uint64_t size)
{
    return size + (file->keys ? howmany(size, BLOB_BLOCK_BYTES) * SEAL_BYTES : 0);
}

uint64_t blob_file_size(const struct blob_file *file)
{
    const uint64_t stored = (uint64_t)lseek(file->fd, 0, SEEK_END);
    const uint64_t rest = stored % SEALED_BLOCK_BYTES;

    if (!file->keys)
        return stored;
    return stored / SEALED_BLOCK_BYTES * BLOB_BLOCK_BYTES + rest - MIN(rest, SEAL_BYTES);
}

void blob_file_close(struct blob_file *file)
{
    file_close(file->fd);
    file->fd = -1;
}

/* ---- blocks */

struct block_id {
    uint8_t bytes[BLOB_NAME_CHARS + 8];
};

static struct block_id block_id(const struct blob_file *file, uint64_t number)
{
    struct block_id id;

    memcpy(id.bytes, file->name.text, BLOB_NAME_CHARS);
    be64_put(id.bytes + BLOB_NAME_CHARS, number);
    return id;
}

/* Replace `out` with the block's content, which is empty beyond the end. */
static int read_block(const struct blob_file *file, uint64_t number, struct buffer *out)
{
    const struct block_id id = block_id(file, number);
    scope(buffer_fini) struct buffer sealed = {0};
    struct sealer *sealer;
    int r = file_read_at(file->fd, number * SEALED_BLOCK_BYTES, SEALED_BLOCK_BYTES, &sealed);

    buffer_clear(out);
    if (r < 0 || sealed.len == 0)
        return err_up(r);
    sealer = keyring_borrow_sealer(file->keys);
    r = sealer_unseal_to(sealer, (struct bytes){&id, sizeof id}, buffer_bytes(&sealed), out);
    keyring_return_sealer(sealer);
    return r < 0 ? err_new(-EUCLEAN) : 0;
}

static int write_at(int fd, uint64_t offset, struct bytes data)
{
    lseek(fd, (off_t)offset, SEEK_SET);
    return err_up(file_write_all(fd, data));
}

static int write_block(const struct blob_file *file, uint64_t number, struct bytes content)
{
    const struct block_id id = block_id(file, number);
    scope(buffer_fini) struct buffer sealed = {0};
    struct sealer *sealer = keyring_borrow_sealer(file->keys);

    sealer_seal_to(sealer, (struct bytes){&id, sizeof id}, content, &sealed);
    keyring_return_sealer(sealer);
    return err_up(write_at(file->fd, number * SEALED_BLOCK_BYTES, buffer_bytes(&sealed)));
}

/* Write a part of a block, and keep the rest. What cannot be decrypted, as after a crash, is
 * replaced with zeroes, which the blob's digest reveals. */
static int change_block(const struct blob_file *file, uint64_t offset, struct bytes data,
                        bool is_last)
{
    const uint64_t number = offset / BLOB_BLOCK_BYTES;
    const size_t start = offset % BLOB_BLOCK_BYTES, end = start + data.len;
    scope(buffer_fini) struct buffer block = {0};
    int r = read_block(file, number, &block);
    const size_t missing = end - MIN(end, block.len);

    if (r < 0 && r != -EUCLEAN)
        return err_up(r);
    memset(buffer_extend(&block, missing), 0, missing);
    memcpy(block.base + start, data.base, data.len);
    return err_up(write_block(file, number, (struct bytes){block.base, is_last ? end : block.len}));
}

/* ---- content */

int blob_file_read(const struct blob_file *file, uint64_t offset, size_t len, struct buffer *out)
{
    const uint64_t end = offset + len;
    scope(buffer_fini) struct buffer block = {0};

    if (!file->keys)
        return err_up(file_read_at(file->fd, offset, len, out));
    while (offset < end) {
        const size_t start = offset % BLOB_BLOCK_BYTES;
        int r = read_block(file, offset / BLOB_BLOCK_BYTES, &block);

        if (r < 0 || block.len <= start)
            return err_up(r);
        buffer_append(out, block.base + start, MIN(block.len - start, end - offset));
        if (block.len < BLOB_BLOCK_BYTES)
            break;
        offset += block.len - start;
    }
    return 0;
}

static int write_blocks(const struct blob_file *file, uint64_t offset, struct bytes data,
                        bool is_last)
{
    int r = 0;

    for (size_t done = 0; r == 0 && done < data.len;) {
        const uint64_t at = offset + done;
        const struct bytes piece = {(const uint8_t *)data.base + done,
                                    MIN(data.len - done, BLOB_BLOCK_BYTES - at % BLOB_BLOCK_BYTES)};

        done += piece.len;
        r = piece.len == BLOB_BLOCK_BYTES
                ? write_block(file, at / BLOB_BLOCK_BYTES, piece)
                : change_block(file, at, piece, is_last && done == data.len);
    }
    return err_up(r);
}

int blob_file_write(const struct blob_file *file, uint64_t offset, struct bytes data, bool is_last)
{
    int r =
        file->keys ? write_blocks(file, offset, data, is_last) : write_at(file->fd, offset, data);

    if (r == 0 && is_last && ftruncate(file->fd, (off_t)stored_size(file, offset + data.len)) < 0)
        r = err_new(-errno);
    return err_up(r);
}
