#include "storage/logs/log_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/sorted.h"
#include "server/base/text.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

char *store_file_path(const char *dir, uint64_t number, bool is_finished)
{
    return mem_format("%s/%012" PRIu64 ".%s", dir, number, is_finished ? "lines" : "open");
}

/* ---- reading */

int chunk_location_read(const char *dir, const struct chunk_location *location, size_t len,
                        struct buffer *out)
{
    scope(text_free) char *path = store_file_path(dir, location->file, true);
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return err_new(-errno);
    return err_up(file_read_at(fd, location->at + CHUNK_HEAD_BYTES, len, out));
}

/* ---- the index */

static void add_chunk(struct store_files *files, const struct chunk_head *head, uint64_t file,
                      uint64_t at)
{
    mem_reserve(files->chunks, files->chunk_count, files->chunk_cap);
    files->chunks[files->chunk_count++] = (struct chunk_location){*head, file, at};
}

static void add_file(struct store_files *files, uint64_t number)
{
    files->files = mem_resize(files->files, files->file_count + 1, sizeof *files->files);
    files->files[files->file_count++] = (struct store_file){.number = number};
}

/* Return a chunk's size in a finished file. It uses whole blocks, so that it can be punched out. */
static uint64_t chunk_bytes(const struct chunk_head *head)
{
    uint64_t bytes = CHUNK_HEAD_BYTES + chunk_body_len(head);

    return (bytes + STORE_BLOCK - 1) / STORE_BLOCK * STORE_BLOCK;
}

static bool is_zero(const uint8_t *head)
{
    for (size_t i = 0; i < CHUNK_HEAD_BYTES; i++)
        if (head[i])
            return false;
    return true;
}

/* Find the chunks of a finished file by their headers. A removed chunk reads as zeroes. */
static void index_chunks(struct store_files *files, uint64_t number, int fd)
{
    struct store_file *file = &files->files[files->file_count - 1];
    uint8_t head[CHUNK_HEAD_BYTES];
    struct chunk_head found;
    uint64_t at = 0;

    while (pread(fd, head, sizeof head, (off_t)at) == (ssize_t)sizeof head) {
        if (is_zero(head) || chunk_read_head(head, &found) < 0) {
            files->damaged += !is_zero(head);
            at += STORE_BLOCK;
            continue;
        }
        add_chunk(files, &found, number, at);
        file->bytes += chunk_bytes(&found);
        at += chunk_bytes(&found);
    }
}

/* A file that cannot be opened is not listed, so that it is not removed as an empty one. */
static void index_file(struct store_files *files, uint64_t number)
{
    scope(text_free) char *path = store_file_path(files->dir, number, true);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (number > files->last)
        files->last = number;
    if (fd < 0) {
        files->damaged++;
        return;
    }
    add_file(files, number);
    index_chunks(files, number, fd);
    close(fd);
}

/* ---- opening */

struct numbers {
    uint64_t *items;
    size_t count;
};

/* List the numbers of the finished or unfinished files, sorted. */
static int list_files(const char *path, bool is_finished, struct numbers *out)
{
    scope(directory_close) DIR *dir = opendir(path);
    int r = dir ? 0 : err_new(-errno);

    for (const char *entry; (entry = directory_read(dir, &r));) {
        uint64_t number = 0;
        const char *suffix = number_scan(entry, 1, UINT64_MAX, &number);

        if (!text_equals(suffix, is_finished ? ".lines" : ".open"))
            continue;
        out->items = mem_resize(out->items, out->count + 1, sizeof *out->items);
        out->items[out->count++] = number;
    }
    if (out->count > 0)
        qsort(out->items, out->count, sizeof *out->items, numbers_compare);
    return err_up(r);
}

static bool numbers_have(const struct numbers *numbers, uint64_t number)
{
    for (size_t i = 0; i < numbers->count; i++)
        if (numbers->items[i] == number)
            return true;
    return false;
}

int store_files_open(const char *dir, struct store_files *out,
                     int (*open_file)(void *context, uint64_t number), void *context)
{
    struct numbers finished = {0}, unfinished = {0};
    int r = directory_make(dir);

    *out = (struct store_files){.dir = mem_string(dir)};
    if (r == 0)
        r = list_files(dir, true, &finished);
    if (r == 0)
        r = list_files(dir, false, &unfinished);
    for (size_t i = 0; r == 0 && i < finished.count; i++)
        index_file(out, finished.items[i]);
    for (size_t i = 0; r == 0 && i < unfinished.count; i++) {
        scope(text_free) char *path = store_file_path(dir, unfinished.items[i], false);

        if (unfinished.items[i] > out->last)
            out->last = unfinished.items[i];
        if (numbers_have(&finished, unfinished.items[i]))
            unlink(path); /* The finished file has all its lines. */
        else
            r = open_file(context, unfinished.items[i]);
    }
    free(finished.items);
    free(unfinished.items);
    if (r < 0)
        store_files_close(out);
    return err_up(r);
}

void store_files_close(struct store_files *files)
{
    free(files->dir);
    free(files->chunks);
    free(files->files);
    *files = (struct store_files){0};
}

void store_files_copy(const struct store_files *files, struct store_files *out)
{
    *out = *files;
    out->dir = mem_string(files->dir);
    out->chunks = mem_copy(files->chunks, files->chunk_count * sizeof *files->chunks);
    out->chunk_cap = files->chunk_count;
    out->files = mem_copy(files->files, files->file_count * sizeof *files->files);
}

/* ---- writing */

int store_file_append(int fd, struct bytes bytes)
{
    return err_up(file_write_all(fd, bytes));
}

void store_file_pad(struct buffer *chunks)
{
    size_t remainder = chunks->len % STORE_BLOCK;

    if (remainder > 0)
        memset(buffer_extend(chunks, STORE_BLOCK - remainder), 0, STORE_BLOCK - remainder);
}

int store_files_add(struct store_files *files, uint64_t number, struct bytes chunks)
{
    scope(text_free) char *path = store_file_path(files->dir, number, true);
    int r = file_replace(path, chunks, 0600, FILE_FDATASYNC);

    if (r == 0)
        index_file(files, number);
    return err_up(r);
}

/* ---- removing */

uint64_t store_files_bytes(const struct store_files *files)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < files->file_count; i++)
        bytes += files->files[i].bytes;
    return bytes;
}

/* Remove a file, and drop its chunks from the index. */
static void remove_file(struct store_files *files, size_t index)
{
    scope(text_free) char *path = store_file_path(files->dir, files->files[index].number, true);
    uint64_t number = files->files[index].number;
    size_t kept = 0;

    unlink(path);
    for (size_t i = 0; i < files->chunk_count; i++)
        if (files->chunks[i].file != number)
            files->chunks[kept++] = files->chunks[i];
    files->chunk_count = kept;
    files->file_count--;
    memmove(files->files + index, files->files + index + 1,
            (files->file_count - index) * sizeof *files->files);
}

/* Zero the header first, so that a partial chunk is never found again. If the file system cannot
 * punch holes, the space is freed when the whole file is removed. */
static bool punch_out(const char *dir, const struct chunk_location *location)
{
    static const uint8_t zeroes[CHUNK_HEAD_BYTES];
    scope(text_free) char *path = store_file_path(dir, location->file, true);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool is_punched = fd >= 0 && pwrite(fd, zeroes, sizeof zeroes, (off_t)location->at) > 0 &&
                      fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)location->at,
                                (off_t)chunk_bytes(&location->head)) == 0;

    if (fd >= 0)
        close(fd);
    return is_punched;
}

static struct store_file *file_of(struct store_files *files, uint64_t number)
{
    for (size_t i = 0; i < files->file_count; i++)
        if (files->files[i].number == number)
            return &files->files[i];
    return NULL;
}

static bool has_chunks(const struct store_files *files, uint64_t number)
{
    for (size_t i = 0; i < files->chunk_count; i++)
        if (files->chunks[i].file == number)
            return true;
    return false;
}

void store_files_remove_chunks(struct store_files *files,
                               bool (*is_expired)(void *context, const struct chunk_head *head),
                               void *context)
{
    size_t kept = 0;

    for (size_t i = 0; i < files->chunk_count; i++) {
        const struct chunk_location *location = &files->chunks[i];
        struct store_file *file = file_of(files, location->file);

        if (!is_expired(context, &location->head))
            files->chunks[kept++] = *location;
        else if (punch_out(files->dir, location) && file)
            file->bytes -= chunk_bytes(&location->head);
    }
    if (kept == files->chunk_count)
        return;
    files->chunk_count = kept;
    for (size_t i = files->file_count; i-- > 0;)
        if (!has_chunks(files, files->files[i].number))
            remove_file(files, i);
}

/* ---- shrinking */

/* A group's part of the store. */
struct share {
    uint64_t group, bytes;
    const struct chunk_location **oldest; /* Its remaining chunks, in order. */
    size_t excess_count;                  /* How many of its chunks are to be removed. */
};

struct shares {
    const struct chunk_location **chunks; /* Sorted by group, and then by age. */
    struct share *items;                  /* Sorted by group. */
    size_t count, capacity;
};

static int compare_chunks(const void *a, const void *b)
{
    const struct chunk_location *const *first = a, *const *second = b;

    if ((*first)->head.group != (*second)->head.group)
        return (*first)->head.group < (*second)->head.group ? -1 : 1;
    return (*first > *second) - (*first < *second);
}

static void find_shares(const struct store_files *files, struct shares *out)
{
    out->chunks = mem_new_array(const struct chunk_location *, files->chunk_count + 1);
    for (size_t i = 0; i < files->chunk_count; i++)
        out->chunks[i] = &files->chunks[i];
    qsort(out->chunks, files->chunk_count, sizeof(const struct chunk_location *), compare_chunks);
    for (size_t i = 0; i < files->chunk_count; i++) {
        const struct chunk_head *head = &out->chunks[i]->head;

        if (out->count == 0 || out->items[out->count - 1].group != head->group) {
            mem_reserve(out->items, out->count, out->capacity);
            out->items[out->count++] = (struct share){head->group, .oldest = &out->chunks[i]};
        }
        out->items[out->count - 1].bytes += chunk_bytes(head);
    }
}

/* Choose the oldest chunk of the largest group. Return its size, or 0 if none is left. */
static uint64_t choose_chunk(struct shares *shares)
{
    struct share *largest = NULL;
    uint64_t bytes;

    for (size_t i = 0; i < shares->count; i++)
        if (shares->items[i].bytes > (largest ? largest->bytes : 0))
            largest = &shares->items[i];
    if (!largest)
        return 0;
    bytes = chunk_bytes(&(*largest->oldest++)->head);
    largest->bytes -= bytes;
    largest->excess_count++;
    return bytes;
}

static int compare_share(const void *key, const void *item)
{
    const uint64_t group = *(const uint64_t *)key, other = ((const struct share *)item)->group;

    return (group > other) - (group < other);
}

static bool take_excess(void *context, const struct chunk_head *head)
{
    const struct shares *shares = context;
    struct share *share =
        bsearch(&head->group, shares->items, shares->count, sizeof *share, compare_share);

    if (!share || share->excess_count == 0)
        return false;
    share->excess_count--;
    return true;
}

void store_files_shrink(struct store_files *files, uint64_t max_bytes)
{
    uint64_t bytes = store_files_bytes(files), chosen;
    struct shares shares = {0};

    find_shares(files, &shares);
    while (bytes > max_bytes && (chosen = choose_chunk(&shares)) > 0)
        bytes -= chosen < bytes ? chosen : bytes;
    store_files_remove_chunks(files, take_excess, &shares);
    free(shares.chunks);
    free(shares.items);
    while (files->file_count > 1 && store_files_bytes(files) > max_bytes)
        remove_file(files, 0);
}
