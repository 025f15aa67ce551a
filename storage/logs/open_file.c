#include "storage/logs/open_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "storage/logs/log_files.h"

enum {
    CHUNK_TEXT_BYTES = 4 << 20, /* Text in a large chunk, not counting its last batch. */
    BATCH_BYTES = 512,          /* Memory overhead of a batch and of a stream. */
    STREAM_BYTES = 128,
};

/* ---- batches */

struct held_batch *held_batch_new(uint64_t group, const struct log_batch *lines)
{
    struct held_batch *batch = mem_new(struct held_batch);

    batch->group = group;
    log_batch_merge(&batch->lines, lines);
    return batch;
}

void held_batch_free(struct held_batch *batch)
{
    if (batch)
        log_batch_fini(&batch->lines);
    free(batch);
}

void open_file_add(struct open_file *file, size_t chunk_len, struct held_batch *batch)
{
    const struct log_batch *lines = &batch->lines;

    if (file->last)
        file->last->next = batch;
    else
        file->first = batch;
    file->last = batch;
    file->written += chunk_len;
    file->memory_bytes += BATCH_BYTES + lines->text.cap + lines->cap * sizeof *lines->items +
                          lines->stream_count * STREAM_BYTES;
}

struct open_view open_file_view(struct open_file *file)
{
    if (!file)
        return (struct open_view){0};
    file->references++;
    return (struct open_view){file, file->first, file->last};
}

/* ---- the file */

static struct open_file *file_new(uint64_t number, int fd)
{
    struct open_file *file = mem_new(struct open_file);

    file->references = 1;
    file->number = number;
    file->fd = fd;
    return file;
}

int open_file_create(const char *dir, uint64_t number, struct open_file **out)
{
    scope(text_free) char *path = store_file_path(dir, number, false);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int r = fd < 0 ? err_new(-errno) : directory_sync(dir);

    if (r == 0)
        *out = file_new(number, fd);
    else if (fd >= 0)
        close(fd);
    return err_up(r);
}

struct open_file *open_file_read(const char *dir, uint64_t number, struct keyring *keys,
                                 uint64_t *damaged)
{
    scope(text_free) char *path = store_file_path(dir, number, false);
    scope(buffer_fini) struct buffer all = {0};
    int r = file_read(path, SIZE_MAX, &all);
    struct open_file *file;
    struct chunk_head head;
    size_t at = 0;

    *damaged += r < 0;
    if (r < 0 && all.len == 0)
        return NULL;
    file = file_new(number, -1);
    while (all.len - at >= CHUNK_HEAD_BYTES && chunk_read_head(all.base + at, &head) == 0 &&
           chunk_body_len(&head) <= all.len - at - CHUNK_HEAD_BYTES) {
        scope(chunk_lines_fini) struct chunk_lines read = {0};
        const struct bytes body = {all.base + at + CHUNK_HEAD_BYTES, chunk_body_len(&head)};

        if (chunk_read_lines(&head, body, keys, &read) == 0)
            open_file_add(file, CHUNK_HEAD_BYTES + body.len,
                          held_batch_new(head.group, &read.lines));
        else
            ++*damaged;
        at += CHUNK_HEAD_BYTES + body.len;
    }
    *damaged += at < all.len;
    return file;
}

void open_file_release(struct open_file *file)
{
    if (!file || --file->references > 0)
        return;
    while (file->first) {
        struct held_batch *batch = file->first;

        file->first = batch->next;
        held_batch_free(batch);
    }
    if (file->fd >= 0)
        close(file->fd);
    free(file);
}

/* Truncates what a failed write left behind; failing that, the next write overwrites it. */
int open_file_write(struct open_file *file, struct bytes chunk)
{
    int r = lseek(file->fd, (off_t)file->written, SEEK_SET) < 0
                ? err_new(-errno)
                : store_file_append(file->fd, chunk);

    if (r < 0 && ftruncate(file->fd, (off_t)file->written) < 0)
        return err_new(-errno);
    return err_up(r);
}

/* ---- large chunks */

static void end_chunk(uint64_t group, struct log_batch *lines, struct keyring *keys,
                      struct buffer *out)
{
    if (lines->stream_count > 0) {
        chunk_append(group, lines, true, keys, out);
        store_file_pad(out);
    }
    log_batch_fini(lines);
}

/* A batch and its position in the file, for a stable sort. */
struct sort_entry {
    const struct held_batch *batch;
    size_t index;
};

static int by_group(const void *a, const void *b)
{
    const struct sort_entry *first = a, *second = b;

    if (first->batch->group != second->batch->group)
        return first->batch->group < second->batch->group ? -1 : 1;
    return (first->index > second->index) - (first->index < second->index);
}

void open_file_pack(const struct open_file *file, struct keyring *keys, struct buffer *out)
{
    struct log_batch lines = {0};
    struct sort_entry *entries;
    size_t count = 0;

    for (const struct held_batch *batch = file->first; batch; batch = batch->next)
        count++;
    entries = mem_new_array(struct sort_entry, count + 1);
    count = 0;
    for (const struct held_batch *batch = file->first; batch; batch = batch->next, count++)
        entries[count] = (struct sort_entry){batch, count};
    qsort(entries, count, sizeof *entries, by_group);
    for (size_t i = 0; i < count; i++) {
        const struct held_batch *batch = entries[i].batch;

        log_batch_merge(&lines, &batch->lines);
        if (lines.text.len >= CHUNK_TEXT_BYTES || i + 1 == count ||
            entries[i + 1].batch->group != batch->group)
            end_chunk(batch->group, &lines, keys, out);
    }
    free(entries);
}
