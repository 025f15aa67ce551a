#include "server/manager/features/audit/audit_trail.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "server/api/cloudtrail/lookup.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/audit/audit_files.h"
#include "server/manager/features/audit/audit_lines.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "storage/files/file.h"

enum {
    WAITING_BYTES = 4 << 20, /* Limit for unwritten records, unless a file is smaller. */
    GATHER_MS = 50,          /* Records that arrive within this time are written together. */
    SYNC_MS = 1000,
    FLUSH_MS = 1000, /* Maximum time that a reader waits for the writer. */
};

struct audit_trail {
    pthread_t writer;
    pthread_mutex_t lock; /* Guards the fields below. The writer releases it while writing. */
    pthread_cond_t wake;  /* Signalled when there is something to write, or on close. */
    pthread_cond_t wrote;
    struct buffer waiting; /* Unwritten lines. */
    size_t waiting_max;    /* Capacity of `waiting`, in bytes. */
    uint64_t waiting_count, oldest_ms, newest_ms;
    uint64_t added, finished; /* Numbers of records added, and of records written or dropped. */
    bool flush_requested;     /* A reader is waiting, so write immediately. */
    struct audit_counts counts;
    struct log_quota failures;
    bool closing;
    /* Only the writer changes this, with or without the lock; others read it only while `writing`
     * is false. */
    struct audit_files files;
    bool writing;
};

/* ---- the writer's thread */

/* Logs at most ten times a minute. Call with the lock held. */
static void note_dropped(struct audit_trail *trail, uint64_t count, const char *reason)
{
    uint64_t suppressed;

    trail->counts.dropped += count;
    if (log_quota_admits(&trail->failures, core_loop_now_ms(), &suppressed))
        log_error("audit.dropped records=%llu unsaid=%llu error=\"%s\"", (unsigned long long)count,
                  (unsigned long long)suppressed, reason);
}

/* The records of one write. */
struct batch {
    struct buffer lines;
    uint64_t count, oldest_ms, newest_ms;
};

/* Swap buffers, so that the next records reuse the last batch's memory. */
static void take_batch(struct audit_trail *trail, struct batch *batch)
{
    struct buffer spare = batch->lines;

    *batch =
        (struct batch){trail->waiting, trail->waiting_count, trail->oldest_ms, trail->newest_ms};
    buffer_clear(&spare);
    trail->waiting = spare;
    trail->waiting_count = 0;
    trail->writing = true;
}

/* Wait briefly for more records to write in one batch. */
static void gather(struct audit_trail *trail)
{
    const struct timespec until = clock_deadline(GATHER_MS);

    while (!trail->flush_requested && !trail->closing &&
           trail->waiting.len < trail->waiting_max / 4 &&
           pthread_cond_timedwait(&trail->wake, &trail->lock, &until) != ETIMEDOUT)
        ;
    trail->flush_requested = false;
}

static void write_batch(struct audit_trail *trail, struct batch *batch)
{
    int r;

    gather(trail);
    take_batch(trail, batch);
    pthread_mutex_unlock(&trail->lock);
    r = audit_files_append(&trail->files, (struct bytes){batch->lines.base, batch->lines.len},
                           batch->oldest_ms, batch->newest_ms);
    pthread_mutex_lock(&trail->lock);
    trail->writing = false;
    trail->finished += batch->count;
    if (r < 0)
        note_dropped(trail, batch->count, strerror(-r));
    else
        trail->counts.written += batch->count;
    pthread_cond_broadcast(&trail->wrote);
}

/* Call without the lock. */
static void sync_file(struct audit_trail *trail)
{
    if (trail->files.fd >= 0 && fdatasync(trail->files.fd) < 0)
        log_warning("audit.unsynced error=\"%s\"", strerror(errno));
}

static void *writer_main(void *context)
{
    struct audit_trail *trail = context;
    uint64_t sync_ms = 0; /* Time of the next sync; 0 if everything is durable. */
    struct batch batch = {0};
    struct timespec due;

    pthread_mutex_lock(&trail->lock);
    while (!trail->closing || trail->waiting.len > 0) {
        if (sync_ms && core_loop_now_ms() >= sync_ms) {
            pthread_mutex_unlock(&trail->lock);
            sync_file(trail);
            pthread_mutex_lock(&trail->lock);
            sync_ms = 0;
        } else if (trail->waiting.len > 0) {
            write_batch(trail, &batch);
            sync_ms = sync_ms ? sync_ms : core_loop_now_ms() + SYNC_MS;
        } else if (sync_ms) {
            due = clock_deadline(SYNC_MS / 4);
            pthread_cond_timedwait(&trail->wake, &trail->lock, &due);
        } else {
            buffer_fini(&batch.lines);
            buffer_fini(&trail->waiting);
            pthread_cond_wait(&trail->wake, &trail->lock);
        }
    }
    pthread_mutex_unlock(&trail->lock);
    buffer_fini(&batch.lines);
    sync_file(trail);
    return NULL;
}

/* ---- adding */

static bool has_space(const struct audit_trail *trail, struct bytes line)
{
    return trail->waiting.len + line.len < trail->waiting_max;
}

/* Call with the lock held. */
static void add_line(struct audit_trail *trail, struct bytes line)
{
    uint64_t ms = 0;

    (void)record_time(line, &ms);
    trail->added++;
    if (!has_space(trail, line)) {
        trail->finished++;
        note_dropped(trail, 1, "the disk cannot keep up with the calls to be recorded");
        return;
    }
    if (trail->waiting_count++ == 0)
        trail->oldest_ms = trail->newest_ms = ms;
    trail->oldest_ms = ms < trail->oldest_ms ? ms : trail->oldest_ms;
    trail->newest_ms = ms > trail->newest_ms ? ms : trail->newest_ms;
    buffer_append(&trail->waiting, line.base, line.len);
    buffer_append_text(&trail->waiting, "\n");
    if (trail->waiting_count == 1 || trail->waiting.len >= trail->waiting_max / 4)
        pthread_cond_signal(&trail->wake);
}

void audit_trail_add(struct audit_trail *trail, struct buffer *line)
{
    pthread_mutex_lock(&trail->lock);
    add_line(trail, (struct bytes){line->base, line->len});
    pthread_mutex_unlock(&trail->lock);
    buffer_fini(line);
}

/* Wait until everything added so far is written. Call with the lock held. Returns false after
 * FLUSH_MS. */
static bool flush(struct audit_trail *trail)
{
    const struct timespec until = clock_deadline(FLUSH_MS);
    const uint64_t added = trail->added;

    trail->flush_requested = true;
    pthread_cond_signal(&trail->wake);
    while (trail->finished < added &&
           pthread_cond_timedwait(&trail->wrote, &trail->lock, &until) != ETIMEDOUT)
        ;
    return trail->finished >= added;
}

bool audit_trail_add_lines(struct audit_trail *trail, struct bytes lines)
{
    const char *at = lines.base, *end = at + lines.len, *stop;
    bool is_written = true;
    uint64_t dropped;

    pthread_mutex_lock(&trail->lock);
    dropped = trail->counts.dropped;
    for (; is_written && at < end && (stop = memchr(at, '\n', (size_t)(end - at))); at = stop + 1) {
        const struct bytes line = {at, (size_t)(stop - at)};

        is_written = has_space(trail, line) || flush(trail);
        if (is_written)
            add_line(trail, line);
    }
    is_written = is_written && flush(trail) && trail->counts.dropped == dropped;
    pthread_mutex_unlock(&trail->lock);
    return is_written;
}

void audit_trail_counts(struct audit_trail *trail, struct audit_counts *out)
{
    pthread_mutex_lock(&trail->lock);
    *out = trail->counts;
    pthread_mutex_unlock(&trail->lock);
}

/* ---- reading */

/* Call with the lock held, before reading `files`. */
static void await_writer(struct audit_trail *trail)
{
    while (trail->writing)
        pthread_cond_wait(&trail->wrote, &trail->lock);
}

static int read_part(const char *path, uint64_t offset, uint64_t bytes, struct buffer *out)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);

    /* It was the oldest file, and has been removed. */
    if (fd < 0)
        return errno == ENOENT ? 0 : err_new(-errno);
    return err_up(file_read_at(fd, offset, bytes, out));
}

/* Pass each complete line to the reader. */
static void read_lines(const struct buffer *bytes, const struct audit_reader *reader,
                       struct audit_file *span)
{
    const char *at = (const char *)bytes->base, *end = at + bytes->len, *stop;

    span->oldest_ms = UINT64_MAX;
    span->newest_ms = 0;
    for (; at < end && (stop = memchr(at, '\n', (size_t)(end - at))); at = stop + 1) {
        struct bytes line = {at, (size_t)(stop - at)};
        uint64_t ms;

        if (!record_time(line, &ms))
            continue;
        span->oldest_ms = ms < span->oldest_ms ? ms : span->oldest_ms;
        span->newest_ms = ms > span->newest_ms ? ms : span->newest_ms;
        reader->on_line(reader->context, line);
    }
}

/* Cache the time span of a file from an earlier process, unless it has grown since it was read. */
static void cache_span(struct audit_trail *trail, const struct audit_file *read)
{
    pthread_mutex_lock(&trail->lock);
    await_writer(trail);
    for (size_t i = 0; i < trail->files.count; i++)
        if (trail->files.items[i].number == read->number &&
            trail->files.items[i].bytes == read->bytes)
            trail->files.items[i] = *read;
    pthread_mutex_unlock(&trail->lock);
}

static void scan_audit_file(struct audit_trail *trail, const struct audit_file *file,
                            const char *path, const struct audit_reader *reader)
{
    scope(buffer_fini) struct buffer stored = {0}, lines = {0};
    struct audit_file read = *file;
    int r = read_part(path, 0, file->bytes, &stored);

    if (r < 0) {
        log_warning("audit.unread file=\"%s\" error=\"%s\"", path, strerror(-r));
        return;
    }
    if (audit_lines_open(trail->files.keys.keyring, &(struct bytes){stored.base, stored.len},
                         SIZE_MAX, &lines) > 0 &&
        file->newest_ms == UINT64_MAX)
        log_warning("audit.unread file=\"%s\" error=\"some records cannot be decrypted\"", path);
    read_lines(&lines, reader, &read);
    if (file->newest_ms == UINT64_MAX)
        cache_span(trail, &read);
}

void audit_trail_read(struct audit_trail *trail, const struct audit_reader *reader)
{
    struct audit_file *files;
    size_t count;

    pthread_mutex_lock(&trail->lock);
    (void)flush(trail);
    await_writer(trail);
    count = trail->files.count;
    files = mem_new_array(struct audit_file, count + 1);
    if (count > 0)
        memcpy(files, trail->files.items, count * sizeof *files);
    pthread_mutex_unlock(&trail->lock);
    for (size_t i = count; i-- > 0;) {
        scope(text_free) char *path = audit_file_path(&trail->files, files[i].number);

        if (reader->wants_span(reader->context, files[i].oldest_ms, files[i].newest_ms))
            scan_audit_file(trail, &files[i], path, reader);
    }
    free(files);
}

/* Move the position to the next unread byte, and return how many follow it in its file. A position
 * beyond the end, as after a power cut or the loss of the files, starts that part again. */
static uint64_t seek_unread(const struct audit_files *files, struct audit_position *position)
{
    if (files->count > 0 && position->file > files->items[files->count - 1].number)
        *position = (struct audit_position){0};
    for (size_t i = 0; i < files->count; i++) {
        const struct audit_file *file = &files->items[i];

        if (file->number < position->file)
            continue;
        if (file->number > position->file || position->offset > file->bytes)
            *position = (struct audit_position){.file = file->number};
        if (position->offset < file->bytes)
            return file->bytes - position->offset;
    }
    return 0;
}

int audit_trail_read_next(struct audit_trail *trail, struct audit_position *position,
                          size_t max_bytes, struct buffer *out)
{
    scope(buffer_fini) struct buffer part = {0};
    scope(text_free) char *path = NULL;
    struct bytes rest;
    uint64_t len;
    int r;

    pthread_mutex_lock(&trail->lock);
    await_writer(trail);
    len = seek_unread(&trail->files, position);
    pthread_mutex_unlock(&trail->lock);
    if (len == 0)
        return 0;
    len = len < max_bytes ? len : max_bytes;
    path = audit_file_path(&trail->files, position->file);
    r = read_part(path, position->offset, len, &part);
    if (r < 0)
        return err_up(r);
    rest = buffer_bytes(&part);
    audit_lines_open(trail->files.keys.keyring, &rest, out->len + max_bytes / 2, out);
    position->offset += rest.len < part.len ? part.len - rest.len : len;
    return 0;
}

struct audit_position audit_trail_resume(const struct audit_trail *trail,
                                         struct audit_position saved)
{
    return (struct audit_position){saved.file, trail->files.were_converted ? 0 : saved.offset};
}

/* ---- lifecycle */

static void init_locks(struct audit_trail *trail)
{
    pthread_condattr_t clock;

    must_succeed(pthread_condattr_init(&clock));
    must_succeed(pthread_condattr_setclock(&clock, CLOCK_MONOTONIC));
    must_succeed(pthread_mutex_init(&trail->lock, NULL));
    must_succeed(pthread_cond_init(&trail->wake, &clock));
    must_succeed(pthread_cond_init(&trail->wrote, &clock));
    pthread_condattr_destroy(&clock);
}

static void trail_free(struct audit_trail *trail)
{
    audit_files_close(&trail->files);
    buffer_fini(&trail->waiting);
    pthread_cond_destroy(&trail->wake);
    pthread_cond_destroy(&trail->wrote);
    pthread_mutex_destroy(&trail->lock);
    free(trail);
}

int audit_trail_open(const char *dir, uint64_t max_bytes, struct file_keys keys,
                     struct audit_trail **out)
{
    struct audit_trail *trail = mem_new(struct audit_trail);
    int r;

    init_locks(trail);
    r = audit_files_open(dir, max_bytes, keys, &trail->files);
    trail->waiting_max = MIN(trail->files.file_bytes, WAITING_BYTES);
    if (r == 0)
        r = -pthread_create(&trail->writer, NULL, writer_main, trail);
    if (r < 0) {
        trail_free(trail);
        return err_up(r);
    }
    *out = trail;
    return 0;
}

void audit_trail_close(struct audit_trail *trail)
{
    if (!trail)
        return;
    pthread_mutex_lock(&trail->lock);
    trail->closing = true;
    pthread_cond_signal(&trail->wake);
    pthread_mutex_unlock(&trail->lock);
    pthread_join(trail->writer, NULL);
    trail_free(trail);
}
