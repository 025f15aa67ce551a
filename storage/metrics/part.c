#include "storage/metrics/part.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "storage/metrics/cell.h"
#include "storage/metrics/columns.h"

enum {
    ENTRY_BYTES = 16,       /* An index entry: a cell's id `u32`, length `u32` and offset `u64`. */
    ENTRIES_PER_CELL = 256, /* Entries per index cell. */
    WRITE_BUFFER_BYTES = 1 << 20, /* Bytes buffered before a write. */
    END_BYTES = 4,
};

/* The location of an index cell, and its first id. */
struct part_index {
    uint32_t first_id, len;
    uint64_t offset;
};

/* ---- names */

char *metric_part_path(const char *dir, const struct metric_part_name *name)
{
    return mem_format("%s/%u-%u-%08" PRIu64 "-%08" PRIu64 ".sets", dir, name->step_s, name->level,
                      name->first, name->last);
}

bool metric_part_parse(const char *file, struct metric_part_name *out)
{
    struct metric_part_name name;
    scope(text_free) char *path = NULL;

    if (sscanf(file, "%u-%u-%" SCNu64 "-%" SCNu64 ".sets", &name.step_s, &name.level, &name.first,
               &name.last) != 4 ||
        name.first > name.last || name.step_s == 0)
        return false;
    path = metric_part_path("", &name);
    *out = name;
    return strcmp(path + 1, file) == 0;
}

/* ---- writing */

struct part_writer {
    char *dir, *path, *temp_path;
    const char *file_name;
    struct keyring *keys;
    int fd;
    struct buffer pending, index, packed;
    uint64_t offset; /* Offset of the next cell. */
    uint32_t series_count, oldest_s, newest_s;
};

void part_writer_abort(struct part_writer *writer)
{
    if (!writer)
        return;
    if (writer->fd >= 0) {
        close(writer->fd);
        unlink(writer->temp_path);
    }
    buffer_fini(&writer->pending);
    buffer_fini(&writer->index);
    buffer_fini(&writer->packed);
    free(writer->dir);
    free(writer->path);
    free(writer->temp_path);
    free(writer);
}

SCOPED(struct part_writer *, part_writer_abort);

int part_writer_open(const char *dir, const struct metric_part_name *name, struct keyring *keys,
                     struct part_writer **out)
{
    scope(part_writer_abort) struct part_writer *writer = mem_new(struct part_writer);

    writer->dir = mem_string(dir);
    writer->path = metric_part_path(dir, name);
    writer->file_name = strrchr(writer->path, '/') + 1;
    writer->temp_path = mem_format("%s.new", writer->path);
    writer->keys = keys;
    writer->oldest_s = UINT32_MAX;
    writer->fd = open(writer->temp_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (writer->fd < 0)
        return err_new(-errno);
    *out = steal(writer);
    return 0;
}

static int write_pending(struct part_writer *writer)
{
    int r = file_write_all(writer->fd, (struct bytes){writer->pending.base, writer->pending.len});

    if (r == 0)
        buffer_clear(&writer->pending);
    return err_up(r);
}

/* Returns the cell's length. */
static uint32_t add_cell(struct part_writer *writer, struct bytes payload)
{
    size_t before = writer->pending.len, len;

    cell_append(writer->keys, writer->file_name, payload, &writer->pending);
    len = writer->pending.len - before;
    writer->offset += len;
    return (uint32_t)len;
}

static void add_entry(struct buffer *index, uint32_t id, uint32_t len, uint64_t offset)
{
    uint8_t *entry = buffer_extend(index, ENTRY_BYTES);

    be32_put(entry, id);
    be32_put(entry + 4, len);
    be64_put(entry + 8, offset);
}

int part_writer_add(struct part_writer *writer, uint32_t id, const struct metric_sets *sets)
{
    uint32_t oldest_s = sets->items[0].at_s, newest_s = sets->items[sets->count - 1].at_s;
    uint64_t offset = writer->offset;

    buffer_clear(&writer->packed);
    columns_append(sets, &writer->packed);
    add_entry(&writer->index, id,
              add_cell(writer, (struct bytes){writer->packed.base, writer->packed.len}), offset);
    writer->series_count++;
    writer->oldest_s = oldest_s < writer->oldest_s ? oldest_s : writer->oldest_s;
    writer->newest_s = newest_s > writer->newest_s ? newest_s : writer->newest_s;
    return writer->pending.len >= WRITE_BUFFER_BYTES ? err_up(write_pending(writer)) : 0;
}

/* Add the index cells, and the last cell: oldest and newest time, number of series, and an entry
 * for each index cell. */
static void add_index(struct part_writer *writer)
{
    scope(buffer_fini) struct buffer last = {0};
    uint32_t len;

    be32_put(buffer_extend(&last, 4), writer->oldest_s);
    be32_put(buffer_extend(&last, 4), writer->newest_s);
    be32_put(buffer_extend(&last, 4), writer->series_count);
    for (size_t at = 0; at < writer->index.len; at += ENTRIES_PER_CELL * ENTRY_BYTES) {
        size_t left = writer->index.len - at, max_len = ENTRIES_PER_CELL * ENTRY_BYTES;
        const uint8_t *entries = writer->index.base + at;
        uint64_t offset = writer->offset;

        len = add_cell(writer, (struct bytes){entries, left < max_len ? left : max_len});
        add_entry(&last, be32_get(entries), len, offset);
    }
    len = add_cell(writer, (struct bytes){last.base, last.len});
    be32_put(buffer_extend(&writer->pending, END_BYTES), len);
}

int part_writer_end(struct part_writer *taken)
{
    scope(part_writer_abort) struct part_writer *writer = taken;
    int r;

    add_index(writer);
    r = write_pending(writer);
    if (r == 0 && fdatasync(writer->fd) < 0)
        r = err_new(-errno);
    if (r == 0 && rename(writer->temp_path, writer->path) < 0)
        r = err_new(-errno);
    if (r < 0)
        return err_up(r);
    close(writer->fd);
    writer->fd = -1;
    return err_up(directory_sync(writer->dir));
}

/* ---- reading */

static int read_at(int fd, uint64_t offset, size_t len, struct buffer *out)
{
    size_t end = out->len + len;
    int r = file_read_at(fd, offset, len, out);

    return r == 0 && out->len < end ? err_new(-EUCLEAN) : err_up(r);
}

/* Append the payload of the cell at this offset, which is arbitrary if the index is damaged. */
static int read_cell(const struct metric_part *part, struct keyring *keys, uint64_t offset,
                     uint32_t len, struct buffer *out)
{
    scope(buffer_fini) struct buffer cell = {0};
    int r;

    if (len < CELL_HEAD_BYTES || len > CELL_MAX_BYTES || offset > part->bytes ||
        len > part->bytes - offset)
        return err_new(-EUCLEAN);
    r = read_at(part->fd, offset, len, &cell);
    if (r == 0)
        r = cell_read(keys, part->file_name, (struct bytes){cell.base, len}, out);
    return err_up(r);
}

static struct part_index entry_at(const uint8_t *entry)
{
    return (struct part_index){be32_get(entry), be32_get(entry + 4), be64_get(entry + 8)};
}

static int read_last(struct metric_part *part, struct keyring *keys)
{
    scope(buffer_fini) struct buffer end = {0}, last = {0};
    const size_t head = 12;
    uint32_t len;
    int r;

    if (part->bytes < END_BYTES)
        return err_new(-EUCLEAN);
    r = read_at(part->fd, part->bytes - END_BYTES, END_BYTES, &end);
    if (r < 0)
        return err_up(r);
    len = be32_get(end.base);
    if (len > part->bytes - END_BYTES)
        return err_new(-EUCLEAN);
    r = read_cell(part, keys, part->bytes - END_BYTES - len, len, &last);
    if (r == 0 && (last.len < head || (last.len - head) % ENTRY_BYTES != 0))
        r = err_new(-EUCLEAN);
    if (r < 0)
        return err_up(r);
    part->oldest_s = be32_get(last.base);
    part->newest_s = be32_get(last.base + 4);
    part->series_count = be32_get(last.base + 8);
    part->index_count = (last.len - head) / ENTRY_BYTES;
    part->index = mem_new_array(struct part_index, part->index_count + 1);
    for (size_t i = 0; i < part->index_count; i++)
        part->index[i] = entry_at(last.base + head + i * ENTRY_BYTES);
    return 0;
}

void metric_part_free(struct metric_part *part)
{
    if (!part)
        return;
    if (part->fd >= 0)
        close(part->fd);
    free(part->file_name);
    free(part->index);
    free(part);
}

SCOPED(struct metric_part *, metric_part_free);

int metric_part_open(const char *dir, const struct metric_part_name *name, struct keyring *keys,
                     struct metric_part **out)
{
    scope(metric_part_free) struct metric_part *part = mem_new(struct metric_part);
    scope(text_free) char *path = metric_part_path(dir, name);
    struct stat info;
    int r;

    part->name = *name;
    part->references = 1;
    part->file_name = mem_string(strrchr(path, '/') + 1);
    part->fd = open(path, O_RDONLY | O_CLOEXEC);
    if (part->fd < 0 || fstat(part->fd, &info) < 0)
        return err_new(-errno);
    part->bytes = (uint64_t)info.st_size;
    r = read_last(part, keys);
    if (r < 0)
        return err_up(r);
    *out = steal(part);
    return 0;
}

/* Read the entries of one index cell. */
static int read_entries(const struct metric_part *part, struct keyring *keys, size_t cell,
                        struct buffer *out)
{
    int r;

    buffer_clear(out);
    r = read_cell(part, keys, part->index[cell].offset, part->index[cell].len, out);
    if (r == 0 && (out->len == 0 || out->len % ENTRY_BYTES != 0))
        r = err_new(-EUCLEAN);
    return err_up(r);
}

static int read_sets(const struct metric_part *part, struct keyring *keys, const uint8_t *entry,
                     struct metric_sets *out)
{
    const struct part_index at = entry_at(entry);
    scope(buffer_fini) struct buffer packed = {0};
    int r = read_cell(part, keys, at.offset, at.len, &packed);

    if (r == 0 && !columns_read((struct bytes){packed.base, packed.len}, out))
        r = err_new(-EUCLEAN);
    return err_up(r);
}

int metric_part_read(const struct metric_part *part, struct keyring *keys, uint32_t id,
                     struct metric_sets *out)
{
    scope(buffer_fini) struct buffer entries = {0};
    size_t low = 0, high = part->index_count;
    int r;

    while (low < high) { /* Find the first cell that starts after `id`. */
        size_t middle = (low + high) / 2;

        if (part->index[middle].first_id <= id)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0)
        return 0;
    r = read_entries(part, keys, low - 1, &entries);
    if (r < 0)
        return err_up(r);
    for (size_t at = 0; at < entries.len; at += ENTRY_BYTES)
        if (be32_get(entries.base + at) == id)
            return err_up(read_sets(part, keys, entries.base + at, out));
    return 0;
}

/* ---- cursors */

static int load_current(struct part_cursor *cursor)
{
    int r = 0;

    if (cursor->entry * ENTRY_BYTES >= cursor->entries.len) {
        cursor->entry = 0;
        cursor->id = UINT32_MAX;
        if (cursor->cell == cursor->part->index_count)
            return 0;
        r = read_entries(cursor->part, cursor->keys, cursor->cell++, &cursor->entries);
    }
    if (r == 0)
        cursor->id = be32_get(cursor->entries.base + cursor->entry * ENTRY_BYTES);
    return err_up(r);
}

int part_cursor_begin(struct part_cursor *cursor, const struct metric_part *part,
                      struct keyring *keys)
{
    *cursor = (struct part_cursor){.part = part, .keys = keys};
    return err_up(load_current(cursor));
}

int part_cursor_next(struct part_cursor *cursor, struct metric_sets *out)
{
    int r = read_sets(cursor->part, cursor->keys,
                      cursor->entries.base + cursor->entry * ENTRY_BYTES, out);
    int advanced;

    cursor->entry++;
    advanced = load_current(cursor);
    return err_up(r < 0 ? r : advanced);
}

void part_cursor_fini(struct part_cursor *cursor)
{
    buffer_fini(&cursor->entries);
}
