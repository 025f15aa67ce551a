#include "server/worker/logs/log_reader.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/logs/log_file.h"
#include "server/worker/logs/log_marks.h"
#include "storage/files/file.h"

/* A run of text from one file with one timestamp. */
struct piece {
    size_t offset, len; /* In the reader's text. */
    struct log_cursor cursor;
    uint64_t time_ms;
    bool follows_gap;
};

struct log_reader {
    struct log_files *files;
    char *name; /* For log_marks_path(). */
    int marks;  /* The marks of the file that was read last; -1 if it has none. */
    uint64_t marked_file;
    struct buffer text;
    size_t consumed; /* Bytes of `text` that have been consumed. */
    struct piece *pieces;
    size_t first, count, cap; /* Pieces before `first` have been consumed. */
    struct log_cursor cursor; /* Position after the consumed text. */
    struct log_cursor end;    /* Position after the text read so far. */
    size_t gap;               /* Offset of the next gap; SIZE_MAX if none is known. */
};

/* Like the log file, the marks stay open even after both are removed. */
static void open_marks(struct log_reader *reader, uint64_t file)
{
    scope(text_free) char *path = NULL;

    if (reader->marked_file == file && reader->marks >= 0)
        return;
    path = log_marks_path(reader->name, file);
    file_close(reader->marks);
    reader->marks = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    reader->marked_file = file;
}

/* File systems reuse the inode number of a removed file for the next new one. */
static bool is_other_file(struct log_reader *reader, const struct log_cursor *cursor)
{
    struct log_mark mark;
    uint64_t until;

    open_marks(reader, cursor->offset.file);
    return log_marks_find(reader->marks, cursor->offset.at, &mark, &until) &&
           mark.position + (cursor->offset.at - mark.at) != cursor->position;
}

struct log_reader *log_reader_new(const char *path, const char *container, bool errors,
                                  struct log_cursor from)
{
    const struct log_files_config config = {
        .path = path, .container = container, .errors = errors, .tail = -1};
    scope(text_free) char *name = mem_format("%.*s", LOG_CONTAINER_CHARS, container);
    struct log_reader *reader = mem_new(struct log_reader);

    reader->files = log_files_new(&config);
    reader->name = mem_format("%s/%s.%s", path, name, errors ? "stderr" : "stdout");
    reader->marks = -1;
    reader->cursor = reader->end = from;
    reader->gap = SIZE_MAX;
    if (from.offset.file && !is_other_file(reader, &from))
        log_files_resume(reader->files, name, from.offset);
    reader->marked_file = 0; /* The inode number can be reused until its log file is open. */
    return reader;
}

void log_reader_free(struct log_reader *reader)
{
    if (!reader)
        return;
    log_files_free(reader->files);
    file_close(reader->marks);
    buffer_fini(&reader->text);
    free(reader->pieces);
    free(reader->name);
    free(reader);
}

/* ---- reading */

/* Record the piece that starts at `offset` in the text and at `file_offset` in its file. Return its
 * length. */
static size_t add_piece(struct log_reader *reader, size_t offset, struct log_offset file_offset)
{
    struct piece piece = {
        .offset = offset, .len = reader->text.len - offset, .cursor = reader->end};
    struct log_mark mark;
    uint64_t until;

    piece.cursor.offset = file_offset;
    if (log_marks_find(reader->marks, file_offset.at, &mark, &until)) {
        piece.len =
            until - file_offset.at < piece.len ? (size_t)(until - file_offset.at) : piece.len;
        piece.time_ms = mark.time_ms;
        piece.follows_gap = mark.at == file_offset.at && mark.position > reader->end.position;
    }
    if (piece.follows_gap)
        piece.cursor = (struct log_cursor){file_offset, mark.position, mark.lines};
    if (piece.follows_gap && reader->gap == SIZE_MAX)
        reader->gap = offset;
    reader->end.position = piece.cursor.position + piece.len;
    reader->end.lines = piece.cursor.lines + log_count_lines(reader->text.base + offset, piece.len);
    mem_reserve(reader->pieces, reader->count, reader->cap);
    reader->pieces[reader->count++] = piece;
    return piece.len;
}

/* Reclaim the space of consumed text. */
static void compact(struct log_reader *reader)
{
    size_t len =
        reader->first < reader->count ? reader->pieces[reader->first].offset : reader->consumed;

    for (size_t i = reader->first; i < reader->count; i++) {
        reader->pieces[i - reader->first] = reader->pieces[i];
        reader->pieces[i - reader->first].offset -= len;
    }
    reader->count -= reader->first;
    reader->first = 0;
    reader->consumed -= len;
    if (reader->gap != SIZE_MAX)
        reader->gap -= len;
    buffer_consume(&reader->text, len);
}

bool log_reader_fill(struct log_reader *reader, size_t len)
{
    compact(reader);
    while (log_reader_len(reader) < len) {
        size_t offset = reader->text.len;
        const char *container;
        bool has_more =
            log_files_read(reader->files, len - log_reader_len(reader), &reader->text, &container);
        struct log_offset file_offset;
        bool is_new;

        if (log_files_count(reader->files) == 0)
            return false;
        file_offset = log_files_offset(reader->files);
        is_new = file_offset.file != reader->marked_file;
        /* Even for an empty file, because the marks may be gone by the next read. */
        open_marks(reader, file_offset.file);
        /* Without its marks, the amount lost before a file is unknown, so the file becomes part of
         * the gap. */
        if (is_new && reader->marks < 0 && log_files_skip_if_gone(reader->files))
            reader->text.len = offset;
        if (!has_more)
            return false;
        while (offset < reader->text.len)
            offset += add_piece(reader, offset,
                                (struct log_offset){file_offset.file,
                                                    file_offset.at - (reader->text.len - offset)});
    }
    return true;
}

/* ---- buffered text */

size_t log_reader_len(const struct log_reader *reader)
{
    return reader->text.len - reader->consumed;
}

struct bytes log_reader_text(const struct log_reader *reader)
{
    size_t end = reader->gap < reader->text.len ? reader->gap : reader->text.len;

    return end > reader->consumed
               ? (struct bytes){reader->text.base + reader->consumed, end - reader->consumed}
               : (struct bytes){"", 0};
}

uint64_t log_reader_time_ms(const struct log_reader *reader, size_t offset)
{
    for (size_t i = reader->first; i < reader->count; i++)
        if (reader->consumed + offset < reader->pieces[i].offset + reader->pieces[i].len)
            return reader->pieces[i].time_ms;
    return 0;
}

void log_reader_consume(struct log_reader *reader, size_t len)
{
    if (len == 0)
        return;
    reader->cursor.position += len;
    reader->cursor.lines += log_count_lines(reader->text.base + reader->consumed, len);
    reader->consumed += len;
    for (; reader->first < reader->count; reader->first++) {
        const struct piece *piece = &reader->pieces[reader->first];

        if (piece->offset >= reader->consumed)
            return;
        reader->cursor.offset = piece->cursor.offset;
        reader->cursor.offset.at += reader->consumed - piece->offset;
        if (piece->offset + piece->len > reader->consumed)
            return;
    }
}

uint64_t log_reader_skip_gap(struct log_reader *reader)
{
    uint64_t before = reader->cursor.lines;

    if (reader->gap != reader->consumed)
        return 0;
    reader->cursor = reader->pieces[reader->first].cursor;
    reader->gap = SIZE_MAX;
    for (size_t i = reader->count; i-- > reader->first + 1;)
        if (reader->pieces[i].follows_gap)
            reader->gap = reader->pieces[i].offset;
    return reader->cursor.lines > before ? reader->cursor.lines - before : 0;
}

struct log_cursor log_reader_cursor(const struct log_reader *reader)
{
    return reader->cursor;
}
