#include "server/worker/firelens/forwarder.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "server/base/endian.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"

/* MessagePack type bytes. The first three carry a count in their low bits. */
enum {
    PACK_MAP = 0x80,
    PACK_ARRAY = 0x90,
    PACK_SHORT_TEXT = 0xa0,
    PACK_TEXT = 0xda,      /* Followed by a 16-bit length. */
    PACK_EXTENSION = 0xd7, /* Followed by the extension type and 8 bytes. */
    SHORT_TEXT_BYTES = 31,
    EVENT_TIME = 0, /* The forward protocol's extension: seconds and nanoseconds. */
};

enum { FIELDS = 4, PARTIAL_FIELDS = 4 };

struct forwarder {
    struct log_sink sink; /* Must be first. */
    struct send_queue *queue;
    struct buffer tag, fields; /* Packed in advance, because they are the same in all messages. */
    char *partial_prefix;
    struct buffer line; /* The unsent part of the current line. */
    struct buffer message;
    struct timespec time; /* Time of the line's first message. */
    uint64_t piece_count; /* Messages sent for the current line so far. */
    uint64_t long_line_count;
};

/* ---- MessagePack */

static void pack_byte(struct buffer *out, size_t byte)
{
    *buffer_extend(out, 1) = (uint8_t)byte;
}

/* `len` must be below 65536. */
static void pack_bytes(struct buffer *out, const void *base, size_t len)
{
    if (len <= SHORT_TEXT_BYTES) {
        pack_byte(out, PACK_SHORT_TEXT | len);
    } else {
        pack_byte(out, PACK_TEXT);
        pack_byte(out, len >> 8);
        pack_byte(out, len);
    }
    buffer_append(out, base, len);
}

static void pack_text(struct buffer *out, const char *text)
{
    pack_bytes(out, text, strlen(text));
}

static void pack_field(struct buffer *out, const char *name, const char *value)
{
    pack_text(out, name);
    pack_text(out, value);
}

static void pack_time(struct buffer *out, struct timespec time)
{
    pack_byte(out, PACK_EXTENSION);
    pack_byte(out, EVENT_TIME);
    be32_put(buffer_extend(out, 4), (uint32_t)time.tv_sec);
    be32_put(buffer_extend(out, 4), (uint32_t)time.tv_nsec);
}

/* ---- lines */

static void pack_partial(struct forwarder *self, bool is_last)
{
    scope(text_free) char *id =
        mem_format("%s-%llu", self->partial_prefix, (unsigned long long)self->long_line_count);
    scope(text_free) char *ordinal = mem_format("%llu", (unsigned long long)self->piece_count);

    pack_field(&self->message, "partial_message", "true");
    pack_field(&self->message, "partial_id", id);
    pack_field(&self->message, "partial_ordinal", ordinal);
    pack_field(&self->message, "partial_last", is_last ? "true" : "false");
}

/* Queue a message with the buffered part of the line. `is_last` means that the line ends here. */
static void add_piece(struct forwarder *self, bool is_last)
{
    struct buffer *out = &self->message;
    bool is_partial = !is_last || self->piece_count > 0;
    size_t len = is_last ? self->line.len : utf8_cut(self->line.base, self->line.len);

    if (self->piece_count++ == 0) {
        clock_gettime(CLOCK_REALTIME, &self->time);
        self->long_line_count += is_partial;
    }
    buffer_clear(out);
    pack_byte(out, PACK_ARRAY | 3);
    buffer_append(out, self->tag.base, self->tag.len);
    pack_time(out, self->time);
    pack_byte(out, PACK_MAP | (is_partial ? FIELDS + PARTIAL_FIELDS : FIELDS));
    buffer_append(out, self->fields.base, self->fields.len);
    pack_text(out, "log");
    pack_bytes(out, self->line.base, len);
    if (is_partial)
        pack_partial(self, is_last);
    send_queue_add(self->queue, (struct bytes){out->base, out->len});
    buffer_consume(&self->line, len);
    if (is_last)
        self->piece_count = 0;
}

static void forwarder_write(struct log_sink *sink, const char *text, size_t len)
{
    struct forwarder *self = (struct forwarder *)sink;

    while (len > 0) {
        const char *newline = memchr(text, '\n', len);
        size_t rest = newline ? (size_t)(newline - text) : len;
        size_t space_left = FORWARDER_LINE_BYTES - self->line.len;
        size_t taken = rest < space_left ? rest : space_left;
        bool ends = newline && taken == rest;

        buffer_append(&self->line, text, taken);
        if (ends || taken < rest)
            add_piece(self, ends);
        text += taken + ends;
        len -= taken + ends;
    }
}

void forwarder_flush(struct log_sink *sink)
{
    struct forwarder *self = (struct forwarder *)sink;

    if (self->line.len > 0)
        add_piece(self, true);
}

static void forwarder_close(struct log_sink *sink)
{
    struct forwarder *self = (struct forwarder *)sink;

    buffer_fini(&self->tag);
    buffer_fini(&self->fields);
    buffer_fini(&self->line);
    buffer_fini(&self->message);
    free(self->partial_prefix);
    free(self);
}

struct log_sink *forwarder_open(struct send_queue *queue, const struct forwarder_source *source)
{
    struct forwarder *self = mem_new(struct forwarder);

    self->sink = (struct log_sink){.write = forwarder_write, .close = forwarder_close};
    self->queue = queue;
    self->partial_prefix = mem_format("%s-%s", source->container_id, source->stream);
    pack_text(&self->tag, source->tag);
    pack_field(&self->fields, "container_id", source->container_id);
    pack_field(&self->fields, "container_name", source->container_name);
    pack_field(&self->fields, "source", source->stream);
    return &self->sink;
}
