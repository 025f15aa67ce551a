#include "storage/logs/log_store_internal.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/files/file.h"

enum {
    /* A small store has about this many files, so that the oldest is not all of it. */
    FILES_MIN = 4,
    /* An open file may grow to this multiple of memory_bytes before it is finished. */
    OVERFULL = 2,
    LOSSES_BYTES = 16 << 20,
};

static struct keyring *sealing_keys(const struct log_store *store)
{
    return store->config.encrypts ? store->config.keys : NULL;
}

/* ---- deleted streams */

struct log_batch *log_store_deleted(const struct log_store *store, uint64_t group)
{
    for (size_t i = 0; i < store->deleted_count; i++)
        if (store->deleted[i].group == group)
            return &store->deleted[i].streams;
    return NULL;
}

static struct log_batch *get_deleted(struct log_store *store, uint64_t group)
{
    struct log_batch *known = log_store_deleted(store, group);

    if (known)
        return known;
    store->deleted = mem_resize(store->deleted, store->deleted_count + 1, sizeof *store->deleted);
    store->deleted[store->deleted_count] = (struct deleted_streams){.group = group};
    return &store->deleted[store->deleted_count++].streams;
}

/* Record which streams were deleted. A search needs that, whichever chunks it reads. */
static void record_deleted(struct log_store *store, uint64_t group, const struct log_batch *lines)
{
    for (size_t i = 0; i < lines->stream_count; i++) {
        const struct log_stream_entry *from = &lines->streams[i];
        struct log_stream_entry *entry;

        if (from->deleted_ms == 0)
            continue;
        entry = log_batch_entry(get_deleted(store, group), from->name);
        if (from->deleted_ms > entry->deleted_ms)
            entry->deleted_ms = from->deleted_ms;
    }
}

/* ---- appending */

/* Write to the current file, and make the lines visible to searches. Takes ownership of `batch`,
 * even on failure. The caller releases *out. */
static int write_batch(struct log_store *store, struct bytes chunk, struct held_batch *batch,
                       struct open_file **out)
{
    int r;

    pthread_mutex_lock(&store->writing);
    r = store->current->memory_bytes >= store->max_memory_bytes
            ? err_new(-ENOBUFS)
            : open_file_write(store->current, chunk);
    if (r == 0) {
        pthread_mutex_lock(&store->lock);
        record_deleted(store, batch->group, &batch->lines);
        store->counts.lines += batch->lines.count;
        open_file_add(store->current, chunk.len, steal(batch));
        store->current_bytes = store->current->memory_bytes;
        *out = open_file_view(store->current).file;
        pthread_mutex_unlock(&store->lock);
    }
    pthread_mutex_unlock(&store->writing);
    held_batch_free(batch);
    return err_up(r);
}

int log_store_append(struct log_store *store, uint64_t group, const struct log_batch *lines)
{
    scope(buffer_fini) struct buffer chunk = {0};
    struct open_file *file = NULL;
    int r;

    chunk_append(group, lines, false, sealing_keys(store), &chunk);
    r = write_batch(store, (struct bytes){chunk.base, chunk.len}, held_batch_new(group, lines),
                    &file);
    if (r == 0 && fdatasync(file->fd) < 0)
        r = err_new(-errno);
    open_file_release(file);
    return err_up(r);
}

size_t log_store_free_bytes(struct log_store *store)
{
    size_t used = store->current_bytes;

    return used < store->max_memory_bytes ? store->max_memory_bytes - used : 0;
}

/* ---- finishing a file */

bool log_store_is_full(struct log_store *store)
{
    bool is_full;

    pthread_mutex_lock(&store->lock);
    is_full = store->full || store->current->memory_bytes >= store->config.memory_bytes;
    pthread_mutex_unlock(&store->lock);
    return is_full;
}

/* Switch to a new file, unless the current one is empty. */
static int rotate_file(struct log_store *store)
{
    struct open_file *next;
    bool is_empty;
    int r;

    pthread_mutex_lock(&store->lock);
    is_empty = !store->current->first;
    pthread_mutex_unlock(&store->lock);
    if (is_empty)
        return 0;
    r = open_file_create(store->dir, store->current->number + 1, &next);
    if (r < 0)
        return err_up(r);
    pthread_mutex_lock(&store->writing);
    pthread_mutex_lock(&store->lock);
    store->full = store->current;
    store->current = next;
    store->current_bytes = 0;
    pthread_mutex_unlock(&store->lock);
    pthread_mutex_unlock(&store->writing);
    return 0;
}

/* Write the lines of an open file to a finished file, which replaces it on disk. */
static int write_finished(const struct log_store *store, const struct open_file *file,
                          struct store_files *files)
{
    scope(buffer_fini) struct buffer chunks = {0};
    scope(text_free) char *path = store_file_path(store->dir, file->number, false);
    int r = 0;

    open_file_pack(file, sealing_keys(store), &chunks);
    if (chunks.len > 0)
        r = store_files_add(files, file->number, (struct bytes){chunks.base, chunks.len});
    if (r == 0)
        unlink(path);
    return err_up(r);
}

static struct group_loss *find_loss(const struct log_store *store, uint64_t group)
{
    for (size_t i = 0; i < store->loss_count; i++)
        if (store->losses[i].group == group)
            return &store->losses[i];
    return NULL;
}

static void record_loss(struct log_store *store, const struct chunk_head *head)
{
    struct group_loss *loss;

    pthread_mutex_lock(&store->lock);
    loss = find_loss(store, head->group);
    if (!loss) {
        store->losses = mem_resize(store->losses, store->loss_count + 1, sizeof *store->losses);
        loss = &store->losses[store->loss_count++];
        *loss = (struct group_loss){.group = head->group};
    }
    if (head->newest_ms > loss->newest_ms)
        loss->newest_ms = head->newest_ms;
    store->counts.dropped += head->lines;
    pthread_mutex_unlock(&store->lock);
}

/* Only the thread that finishes and expires changes the losses, so it reads them without the lock.
 * A failure costs no more than a finding, and the next loss writes the file again. */
static void save_losses(const struct log_store *store)
{
    scope(text_free) char *path = mem_format("%s/dropped", store->dir);

    (void)file_replace(path,
                       (struct bytes){store->losses, store->loss_count * sizeof *store->losses},
                       0600, FILE_FDATASYNC);
}

static void load_losses(struct log_store *store)
{
    scope(text_free) char *path = mem_format("%s/dropped", store->dir);
    scope(buffer_fini) struct buffer content = {0};

    if (file_read(path, LOSSES_BYTES, &content) < 0 || content.len < sizeof *store->losses)
        return;
    store->loss_count = content.len / sizeof *store->losses;
    store->losses = mem_copy(content.base, content.len);
}

static void enforce_size_limit(struct log_store *store, struct store_files *files)
{
    scope(store_files_close) struct store_files before = {0};
    size_t kept = 0;

    if (store_files_bytes(files) <= store->config.max_bytes)
        return;
    store_files_copy(files, &before);
    store_files_shrink(files, store->config.max_bytes);
    for (size_t i = 0; i < before.chunk_count; i++) {
        const struct chunk_location *chunk = &before.chunks[i];

        if (kept < files->chunk_count && files->chunks[kept].file == chunk->file &&
            files->chunks[kept].at == chunk->at)
            kept++;
        else
            record_loss(store, &chunk->head);
    }
    save_losses(store);
}

uint64_t log_store_dropped_until_ms(struct log_store *store, uint64_t group)
{
    const struct group_loss *loss;
    uint64_t newest_ms;

    pthread_mutex_lock(&store->lock);
    loss = find_loss(store, group);
    newest_ms = loss ? loss->newest_ms : 0;
    pthread_mutex_unlock(&store->lock);
    return newest_ms;
}

static void swap_files(struct store_files *one, struct store_files *other)
{
    const struct store_files kept = *one;

    *one = *other;
    *other = kept;
}

int log_store_finish(struct log_store *store)
{
    scope(store_files_close) struct store_files files = {0};
    struct open_file *finished;
    int r = store->full ? 0 : rotate_file(store);

    if (r < 0 || !store->full)
        return err_up(r);
    store_files_copy(&store->files, &files);
    r = write_finished(store, store->full, &files);
    if (r < 0)
        return err_up(r);
    enforce_size_limit(store, &files);
    pthread_mutex_lock(&store->lock);
    swap_files(&store->files, &files);
    finished = steal(store->full);
    pthread_mutex_unlock(&store->lock);
    open_file_release(finished);
    return 0;
}

/* ---- expiry */

struct expiry {
    uint64_t (*keep_from_ms)(void *context, uint64_t group);
    void *context;
};

static bool is_expired(void *context, const struct chunk_head *head)
{
    const struct expiry *expiry = context;
    uint64_t from_ms = expiry->keep_from_ms(expiry->context, head->group);

    return from_ms == UINT64_MAX || (head->lines > 0 && head->newest_ms < from_ms);
}

static void expire_losses(struct log_store *store, const struct expiry *expiry)
{
    const size_t before = store->loss_count;

    for (size_t i = before; i-- > 0;) {
        if (store->losses[i].newest_ms >=
            expiry->keep_from_ms(expiry->context, store->losses[i].group))
            continue;
        pthread_mutex_lock(&store->lock);
        store->losses[i] = store->losses[--store->loss_count];
        pthread_mutex_unlock(&store->lock);
    }
    if (store->loss_count < before)
        save_losses(store);
}

void log_store_expire(struct log_store *store,
                      uint64_t (*keep_from_ms)(void *context, uint64_t group), void *context)
{
    scope(store_files_close) struct store_files files = {0};
    struct expiry expiry = {keep_from_ms, context};

    store_files_copy(&store->files, &files);
    store_files_remove_chunks(&files, is_expired, &expiry);
    pthread_mutex_lock(&store->lock);
    swap_files(&store->files, &files);
    pthread_mutex_unlock(&store->lock);
    expire_losses(store, &expiry);
}

void log_store_counts(struct log_store *store, struct log_store_counts *out)
{
    pthread_mutex_lock(&store->lock);
    *out = store->counts;
    out->bytes = store_files_bytes(&store->files) + store->current->written +
                 (store->full ? store->full->written : 0);
    out->damaged += store->files.damaged;
    pthread_mutex_unlock(&store->lock);
}

/* ---- lifecycle */

/* Finish a file that an earlier process left open. An unreadable one stays for the next start. */
static int recover_file(void *context, uint64_t number)
{
    struct log_store *store = context;
    struct open_file *file =
        open_file_read(store->dir, number, store->config.keys, &store->counts.damaged);
    int r = file ? write_finished(store, file, &store->files) : 0;

    open_file_release(file);
    return err_up(r);
}

static void find_deleted(struct log_store *store)
{
    for (size_t i = 0; i < store->files.chunk_count; i++) {
        scope(log_batch_fini) struct log_batch streams = {0};
        const struct chunk_location *place = &store->files.chunks[i];

        if (place->head.has_deletions && log_store_read_streams(store, place, &streams) == 0)
            record_deleted(store, place->head.group, &streams);
    }
}

static size_t default_memory(uint64_t max_bytes)
{
    uint64_t share = max_bytes / FILES_MIN + 1;

    return share < LOG_STORE_MEMORY ? (size_t)share : LOG_STORE_MEMORY;
}

int log_store_open(const struct log_store_config *config, struct log_store **out)
{
    struct log_store *store = mem_new(struct log_store);
    int r;

    store->config = *config;
    store->dir = mem_string(config->dir);
    store->max_memory_bytes =
        OVERFULL * (config->memory_bytes ? config->memory_bytes : LOG_STORE_MEMORY);
    if (store->config.memory_bytes == 0)
        store->config.memory_bytes = default_memory(config->max_bytes);
    must_succeed(pthread_mutex_init(&store->writing, NULL));
    must_succeed(pthread_mutex_init(&store->lock, NULL));
    r = store_files_open(store->dir, &store->files, recover_file, store);
    if (r == 0) {
        load_losses(store);
        enforce_size_limit(store, &store->files);
        find_deleted(store);
        r = open_file_create(store->dir, store->files.last + 1, &store->current);
    }
    if (r < 0) {
        log_store_close(store);
        return err_up(r);
    }
    *out = store;
    return 0;
}

void log_store_close(struct log_store *store)
{
    if (!store)
        return;
    for (size_t i = 0; i < store->deleted_count; i++)
        log_batch_fini(&store->deleted[i].streams);
    free(store->deleted);
    free(store->losses);
    open_file_release(store->current);
    open_file_release(store->full);
    store_files_close(&store->files);
    pthread_mutex_destroy(&store->lock);
    pthread_mutex_destroy(&store->writing);
    free(store->dir);
    free(store);
}
