#include "storage/logs/lines.h"

#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the packed format is little-endian");

void log_batch_fini(struct log_batch *lines)
{
    for (size_t i = 0; i < lines->stream_count; i++)
        free(lines->streams[i].name);
    free(lines->streams);
    free(lines->slots);
    free(lines->items);
    buffer_fini(&lines->text);
    *lines = (struct log_batch){0};
}

/* ---- streams */

static uint64_t hash_of(const char *name)
{
    uint64_t hash = text_hash(name);

    return hash ^ hash >> 29;
}

static void put_slot(struct log_batch *lines, uint32_t index)
{
    size_t at = hash_of(lines->streams[index].name) & (lines->slot_count - 1);

    while (lines->slots[at])
        at = (at + 1) & (lines->slot_count - 1);
    lines->slots[at] = index + 1;
}

static void grow_slots(struct log_batch *lines)
{
    free(lines->slots);
    lines->slot_count = lines->slot_count ? 2 * lines->slot_count : 8;
    lines->slots = mem_new_array(uint32_t, lines->slot_count);
    for (size_t i = 0; i < lines->stream_count; i++)
        put_slot(lines, (uint32_t)i);
}

uint32_t log_batch_stream(struct log_batch *lines, const char *name)
{
    if (lines->slot_count <= 2 * lines->stream_count)
        grow_slots(lines);
    for (size_t at = hash_of(name) & (lines->slot_count - 1); lines->slots[at];
         at = (at + 1) & (lines->slot_count - 1))
        if (strcmp(lines->streams[lines->slots[at] - 1].name, name) == 0)
            return lines->slots[at] - 1;
    lines->streams = mem_resize(lines->streams, lines->stream_count + 1, sizeof *lines->streams);
    lines->streams[lines->stream_count] = (struct log_stream_entry){.name = mem_string(name)};
    put_slot(lines, (uint32_t)lines->stream_count);
    return (uint32_t)lines->stream_count++;
}

struct log_stream_entry *log_batch_entry(struct log_batch *lines, const char *name)
{
    uint32_t index = log_batch_stream(lines, name);

    return &lines->streams[index];
}

static void keep_newest(uint64_t ms, uint64_t *newest)
{
    if (ms > *newest)
        *newest = ms;
}

static void keep_oldest(uint64_t ms, uint64_t *oldest)
{
    if (ms > 0 && (*oldest == 0 || ms < *oldest))
        *oldest = ms;
}

/* Return, for each stream in `more`, its index in `lines`. The caller frees the result. */
static uint32_t *merge_streams(struct log_batch *lines, const struct log_batch *more)
{
    uint32_t *at = mem_new_array(uint32_t, more->stream_count + 1);

    for (size_t i = 0; i < more->stream_count; i++) {
        const struct log_stream_entry *from = &more->streams[i];
        struct log_stream_entry *to;

        at[i] = log_batch_stream(lines, from->name);
        to = &lines->streams[at[i]];
        keep_newest(from->created_ms, &to->created_ms);
        keep_newest(from->deleted_ms, &to->deleted_ms);
        keep_oldest(from->oldest_ms, &to->oldest_ms);
        keep_newest(from->newest_ms, &to->newest_ms);
        keep_newest(from->ingested_ms, &to->ingested_ms);
    }
    return at;
}

void log_batch_merge_streams(struct log_batch *lines, const struct log_batch *more)
{
    free(merge_streams(lines, more));
}

/* ---- lines */

void log_batch_add(struct log_batch *lines, const struct log_line *line, struct bytes text)
{
    struct log_stream_entry *stream = &lines->streams[line->stream];

    mem_reserve(lines->items, lines->count, lines->cap);
    buffer_append(&lines->text, text.base, text.len);
    lines->items[lines->count] = *line;
    lines->items[lines->count++].end = (uint32_t)lines->text.len;
    keep_oldest(line->time_ms, &lines->oldest_ms);
    keep_newest(line->time_ms, &lines->newest_ms);
    keep_oldest(line->time_ms, &stream->oldest_ms);
    keep_newest(line->time_ms, &stream->newest_ms);
    keep_newest(line->ingested_ms, &stream->ingested_ms);
}

struct bytes log_batch_text(const struct log_batch *lines, size_t index)
{
    uint32_t begin = index > 0 ? lines->items[index - 1].end : 0;

    return (struct bytes){lines->text.base + begin, lines->items[index].end - begin};
}

void log_batch_merge(struct log_batch *lines, const struct log_batch *more)
{
    uint32_t *at = merge_streams(lines, more);

    for (size_t i = 0; i < more->count; i++) {
        struct log_line line = more->items[i];

        line.stream = at[line.stream];
        log_batch_add(lines, &line, log_batch_text(more, i));
    }
    free(at);
}

/* ---- packing */

struct head {
    uint32_t lines, text;
};

/* A packed stream is its five times, the length of its name, and the name. */
enum { STREAM_NUMBERS = 6 };

void log_batch_pack_streams(const struct log_batch *lines, struct buffer *out)
{
    for (size_t i = 0; i < lines->stream_count; i++) {
        const struct log_stream_entry *stream = &lines->streams[i];
        const uint64_t numbers[STREAM_NUMBERS] = {stream->created_ms,  stream->deleted_ms,
                                                  stream->oldest_ms,   stream->newest_ms,
                                                  stream->ingested_ms, strlen(stream->name)};

        buffer_append(out, numbers, sizeof numbers);
        buffer_append_text(out, stream->name);
    }
}

static struct log_line delta(const struct log_line *line, const struct log_line *before)
{
    return (struct log_line){line->time_ms - before->time_ms,
                             line->ingested_ms - before->ingested_ms,
                             {line->id.high - before->id.high, line->id.low - before->id.low},
                             line->stream - before->stream,
                             line->end - before->end};
}

static void decode_deltas(struct log_line *items, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        items[i].time_ms += items[i - 1].time_ms;
        items[i].ingested_ms += items[i - 1].ingested_ms;
        items[i].id.high += items[i - 1].id.high;
        items[i].id.low += items[i - 1].id.low;
        items[i].stream += items[i - 1].stream;
        items[i].end += items[i - 1].end;
    }
}

void log_batch_pack(const struct log_batch *lines, struct buffer *out)
{
    const struct head head = {(uint32_t)lines->count, (uint32_t)lines->text.len};

    buffer_append(out, &head, sizeof head);
    for (size_t i = 0; i < lines->count; i++) {
        const struct log_line line =
            i > 0 ? delta(&lines->items[i], &lines->items[i - 1]) : lines->items[0];

        buffer_append(out, &line, sizeof line);
    }
    buffer_append(out, lines->text.base, lines->text.len);
}

/* Consume the next `len` bytes. Returns false if there are too few. */
static bool read_bytes(struct bytes *from, void *to, size_t len)
{
    if (from->len < len)
        return false;
    if (len > 0)
        memcpy(to, from->base, len);
    from->base = (const char *)from->base + len;
    from->len -= len;
    return true;
}

static bool read_stream(struct bytes *from, struct log_batch *out)
{
    uint64_t numbers[STREAM_NUMBERS], len;
    char name[LOG_STREAM_CHARS + 1];
    uint32_t index;

    if (!read_bytes(from, numbers, sizeof numbers))
        return false;
    len = numbers[STREAM_NUMBERS - 1];
    if (len == 0 || len > LOG_STREAM_CHARS || !read_bytes(from, name, len) ||
        memchr(name, '\0', len))
        return false;
    name[len] = '\0';
    index = log_batch_stream(out, name);
    out->streams[index] = (struct log_stream_entry){
        out->streams[index].name, numbers[0], numbers[1], numbers[2], numbers[3], numbers[4]};
    return index + 1 == out->stream_count; /* Names must be unique. */
}

int log_batch_unpack_streams(struct bytes packed, struct log_batch *out)
{
    while (packed.len > 0)
        if (!read_stream(&packed, out))
            return err_new(-EUCLEAN);
    return 0;
}

/* Return whether all stream indexes and text offsets are valid. */
static bool lines_are_valid(const struct log_batch *lines)
{
    uint32_t end = 0;

    for (size_t i = 0; i < lines->count; i++) {
        if (lines->items[i].stream >= lines->stream_count || lines->items[i].end < end)
            return false;
        end = lines->items[i].end;
    }
    return end <= lines->text.len;
}

_Static_assert(sizeof(struct head) % _Alignof(struct log_line) == 0, "lines are read in place");

int log_batch_view(struct buffer *packed, bool is_delta_encoded, struct log_batch *out)
{
    struct bytes rest = {packed->base, packed->len};
    struct head head;

    if (!read_bytes(&rest, &head, sizeof head) || rest.len / sizeof *out->items < head.lines ||
        rest.len - head.lines * sizeof *out->items != head.text)
        return err_new(-EUCLEAN);
    out->items = (void *)(packed->base + sizeof head);
    out->count = head.lines;
    if (is_delta_encoded)
        decode_deltas(out->items, out->count);
    out->text = (struct buffer){.base = packed->base + packed->len - head.text, .len = head.text};
    return lines_are_valid(out) ? 0 : err_new(-EUCLEAN);
}
