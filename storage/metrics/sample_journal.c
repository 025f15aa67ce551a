/*
 * The journal NUMBER.journal holds samples that are not in a part yet, as cells (cell.h) of
 * records. A record is the series id times two, plus one if the series' key follows; then the
 * sample.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "storage/metrics/cell.h"
#include "storage/metrics/store_internal.h"

static char *name_of(uint64_t number)
{
    return mem_format("%08" PRIu64 ".journal", number);
}

static char *path_of(const struct metric_store *store, uint64_t number)
{
    return mem_format("%s/%08" PRIu64 ".journal", store->dir, number);
}

bool sample_journal_parse(const char *file, uint64_t *out)
{
    scope(text_free) char *name = NULL;
    uint64_t number;

    if (sscanf(file, "%" SCNu64 ".journal", &number) != 1 || number == 0)
        return false;
    name = name_of(number);
    *out = number;
    return strcmp(name, file) == 0;
}

/* ---- writing */

int sample_journal_open(struct metric_store *store)
{
    scope(text_free) char *path = path_of(store, store->journal);

    if (store->journal_fd >= 0)
        return 0;
    store->journal_fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    return store->journal_fd < 0 ? err_new(-errno) : err_up(directory_sync(store->dir));
}

int sample_journal_write(struct metric_store *store, struct bytes records)
{
    scope(buffer_fini) struct buffer cell = {0};
    scope(text_free) char *file_name = name_of(store->journal);
    struct stat before;
    int r = sample_journal_open(store);

    if (r < 0)
        return err_up(r);
    if (fstat(store->journal_fd, &before) < 0)
        return err_new(-errno);
    cell_append(store_write_keys(store), file_name, records, &cell);
    r = file_write_all(store->journal_fd, (struct bytes){cell.base, cell.len});
    if (r == 0 && fdatasync(store->journal_fd) < 0)
        r = err_new(-errno);
    if (r < 0)
        (void)!ftruncate(store->journal_fd,
                         before.st_size); /* If this fails, later records are lost too. */
    return err_up(r);
}

void sample_journal_add_record(const struct metric_series *series, bool is_new,
                               const struct sample *sample, struct buffer *out)
{
    pack_number((uint64_t)series->id << 1 | (is_new ? 1 : 0), out);
    if (is_new) {
        pack_number(series->key_len, out);
        buffer_append(out, series->key, series->key_len);
    }
    sample_pack(sample, 0, out);
}

int sample_journal_remove(struct metric_store *store, uint64_t number)
{
    scope(text_free) char *path = path_of(store, number);

    return unlink(path) < 0 && errno != ENOENT ? err_new(-errno) : 0;
}

/* ---- reading */

/* Return a record's series, or NULL if the record is damaged. A series already known from the names
 * file may come with its key again. If that file has the key under another id, that series was
 * dropped after the file was written, and the next flush drops it again. */
static struct metric_series *read_series(struct metric_store *store, struct packed *packed)
{
    uint64_t number = unpack_number(packed), len;
    uint32_t id = (uint32_t)(number >> 1);
    struct metric_series *series, *dropped;
    struct bytes key;

    if (packed->is_bad || id == 0 || number >> 1 >= UINT32_MAX)
        return NULL;
    series = series_of_id(&store->series, id);
    if (!(number & 1))
        return series;
    len = unpack_number(packed);
    if (packed->is_bad || len == 0 || len > (size_t)(packed->end - packed->at))
        return NULL;
    key = (struct bytes){packed->at, len};
    packed->at += len;
    if (series)
        return series;
    dropped = series_find(&store->series, key);
    if (dropped)
        dropped->newest_s = 0;
    return series_add(&store->series, key, id);
}

static bool replay_cell(struct metric_store *store, const struct buffer *records)
{
    struct packed packed = packed_of(buffer_bytes(records));

    while (packed.at < packed.end) {
        struct metric_series *series = read_series(store, &packed);
        struct sample sample = {0};
        bool is_read = series && sample_unpack(&packed, 0, &sample);

        if (is_read)
            store_add_to_memory(store, series, &sample);
        free(sample.set.buckets);
        if (!is_read)
            return false;
    }
    return true;
}

int sample_journal_replay(struct metric_store *store, uint64_t number)
{
    scope(text_free) char *path = path_of(store, number), *file_name = name_of(number);
    scope(buffer_fini) struct buffer file = {0};
    size_t at = 0;
    int r = file_read(path, SIZE_MAX, &file);

    while (r == 0 && at < file.len) {
        scope(buffer_fini) struct buffer records = {0};
        size_t left = file.len - at;
        size_t len = left < CELL_HEAD_BYTES ? SIZE_MAX : cell_length(file.base + at);

        if (len > left) {
            r = -EUCLEAN; /* Truncated by a crash. */
            break;
        }
        r = cell_read(store->config.keys, file_name, (struct bytes){file.base + at, len}, &records);
        if (r == 0 && !replay_cell(store, &records))
            r = -EUCLEAN;
        if (r == 0)
            at += len;
    }
    if (r == -EUCLEAN) {
        store_report_damage(store, file_name, r);
        return truncate(path, (off_t)at) < 0 ? err_new(-errno) : 0;
    }
    return err_up(r);
}
