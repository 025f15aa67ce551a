#include "storage/env/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/* The header: magic (8 bytes), version (4), checksum of the other fields (4), salt (8). A batch:
 * magic (4), checksum of what follows it (4), salt (8), transaction (8), number (8), length (4),
 * bytes. */
enum {
    PAGE = 4096,
    VERSION = 1,
    VERSION_SEALED = 2, /* The batches are encrypted. */
    HEAD_VERSION_AT = 8,
    HEAD_CRC_AT = 12,
    HEAD_SALT_AT = 16,
    HEAD_BYTES = 24,
    BATCH_MAGIC = 0x63626174,
    BATCH_CRC_AT = 4,
    BATCH_SALT_AT = 8,
    BATCH_TRANSACTION_AT = 16,
    BATCH_NUMBER_AT = 24,
    BATCH_LEN_AT = 32,
    BATCH_DATA_AT = 36,
};

static const char name[] = "journal";
static const char temp_name[] = "journal.birth";
static const char magic[8] = {'c', 'a', 'i', 's', 'j', 'r', 'n', 'l'};

struct journal {
    int fd;
    size_t size; /* File size, rounded down to whole pages. */
    size_t tail; /* Where the next batch goes. */
    uint64_t salt;
    uint64_t count;
    struct buffer batch; /* The batch being written. */
};

static size_t whole_pages(size_t len)
{
    return (len + PAGE - 1) / PAGE * PAGE;
}

static int write_all(int fd, const uint8_t *base, size_t len, size_t at)
{
    while (len > 0) {
        ssize_t n = pwrite(fd, base, len, (off_t)at);

        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return err_new(n < 0 ? -errno : -ENOSPC);
        base += n;
        at += (size_t)n;
        len -= (size_t)n;
    }
    return 0;
}

static int read_all(int fd, uint8_t *base, size_t len, size_t at)
{
    while (len > 0) {
        ssize_t n = pread(fd, base, len, (off_t)at);

        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return err_new(n < 0 ? -errno : -EBADMSG); /* Unexpected end of file. */
        base += n;
        at += (size_t)n;
        len -= (size_t)n;
    }
    return 0;
}

/* ---- the header */

static uint32_t head_crc(const uint8_t *head)
{
    return crc32c(crc32c(0, head, HEAD_CRC_AT), head + HEAD_SALT_AT, HEAD_BYTES - HEAD_SALT_AT);
}

static void head_encode(uint8_t *head, uint32_t version, uint64_t salt)
{
    memcpy(head, magic, sizeof magic);
    be32_put(head + HEAD_VERSION_AT, version);
    be64_put(head + HEAD_SALT_AT, salt);
    be32_put(head + HEAD_CRC_AT, head_crc(head));
}

static int head_decode(const uint8_t *head, uint64_t *out_salt)
{
    if (memcmp(head, magic, sizeof magic) != 0 || be32_get(head + HEAD_CRC_AT) != head_crc(head))
        return err_new(-EBADMSG);
    if (be32_get(head + HEAD_VERSION_AT) != VERSION &&
        be32_get(head + HEAD_VERSION_AT) != VERSION_SEALED)
        return err_new(-EPROTONOSUPPORT);
    *out_salt = be64_get(head + HEAD_SALT_AT);
    return 0;
}

static int open_fd(struct journal *journal)
{
    uint8_t head[HEAD_BYTES];
    struct stat stat;
    int r;

    if (fstat(journal->fd, &stat) < 0)
        return err_new(-errno);
    journal->size = (size_t)stat.st_size / PAGE * PAGE;
    journal->tail = PAGE;
    if (journal->size < PAGE)
        return err_new(-EBADMSG);
    r = read_all(journal->fd, head, sizeof head, 0);
    return r < 0 ? err_up(r) : err_up(head_decode(head, &journal->salt));
}

int journal_open(int dir_fd, bool readonly, struct journal **out)
{
    scope(journal_free) struct journal *journal = mem_new(struct journal);
    int r;

    journal->fd = openat(dir_fd, name, (readonly ? O_RDONLY : O_RDWR | O_DSYNC) | O_CLOEXEC);
    if (journal->fd < 0)
        return errno == ENOENT ? JOURNAL_ABSENT : err_new(-errno);
    r = open_fd(journal);
    if (r < 0)
        return err_up(r);
    *out = steal(journal);
    return 0;
}

/* Write the whole file, so that later in-place writes allocate nothing. They are then fastest, and
 * cannot fail for lack of space. */
static int write_empty(int fd, size_t size, bool sealed)
{
    static const uint8_t zeroes[16 * PAGE];
    uint8_t head[PAGE] = {0};
    uint64_t salt;
    int r = 0;

    if (getrandom(&salt, sizeof salt, 0) != sizeof salt)
        return err_new(-EIO);
    head_encode(head, sealed ? VERSION_SEALED : VERSION, salt);
    for (size_t at = PAGE; r == 0 && at < size; at += sizeof zeroes) {
        size_t len = size - at < sizeof zeroes ? size - at : sizeof zeroes;

        r = write_all(fd, zeroes, len, at);
    }
    if (r == 0)
        r = write_all(fd, head, sizeof head, 0);
    if (r < 0)
        return err_up(r);
    return fsync(fd) < 0 ? err_new(-errno) : 0;
}

static int write_temp_file(int dir_fd, size_t size, bool sealed)
{
    int fd = openat(dir_fd, temp_name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int r;

    if (fd < 0)
        return err_new(-errno);
    r = write_empty(fd, size, sealed);
    close(fd);
    if (r < 0)
        unlinkat(dir_fd, temp_name, 0); /* Release the space on a full disk. */
    return err_up(r);
}

int journal_create(int dir_fd, size_t capacity, bool sealed, struct journal **out)
{
    int r;

    if (faccessat(dir_fd, name, F_OK, 0) == 0)
        return err_new(-EEXIST);
    r = write_temp_file(dir_fd, PAGE + whole_pages(capacity), sealed);
    if (r < 0)
        return err_up(r);
    if (renameat(dir_fd, temp_name, dir_fd, name) < 0 || fsync(dir_fd) < 0)
        return err_new(-errno);
    return err_up(journal_open(dir_fd, false, out));
}

void journal_free(struct journal *journal)
{
    if (!journal)
        return;
    if (journal->fd >= 0)
        close(journal->fd);
    buffer_fini(&journal->batch);
    free(journal);
}

/* ---- batches */

struct batch {
    uint64_t transaction;
    uint64_t number;
    struct bytes bytes;
};

static uint32_t batch_crc(const uint8_t *at, size_t len)
{
    return crc32c(0, at + BATCH_SALT_AT, BATCH_DATA_AT - BATCH_SALT_AT + len);
}

/* Decode a complete batch at this page, if there is one. `left` is the number of bytes to the end
 * of the file. */
static bool batch_decode(const struct journal *journal, const uint8_t *at, size_t left,
                         struct batch *out)
{
    size_t len = be32_get(at + BATCH_LEN_AT);

    if (be32_get(at) != BATCH_MAGIC || be64_get(at + BATCH_SALT_AT) != journal->salt ||
        len > left - BATCH_DATA_AT || be32_get(at + BATCH_CRC_AT) != batch_crc(at, len))
        return false;
    out->transaction = be64_get(at + BATCH_TRANSACTION_AT);
    out->number = be64_get(at + BATCH_NUMBER_AT);
    out->bytes = (struct bytes){at + BATCH_DATA_AT, len};
    return true;
}

/* Check J1 and J2 (journal.h) in the pages after the last valid batch. */
static int check_remainder(const struct journal *journal, const uint8_t *file, uint64_t transaction)
{
    struct batch batch;

    for (size_t at = journal->tail; at < journal->size; at += PAGE) {
        if (!batch_decode(journal, file + at, journal->size - at, &batch))
            continue;
        if (batch.transaction > transaction ||
            (batch.transaction == transaction && batch.number >= journal->count))
            return err_new(-EBADMSG);
    }
    return 0;
}

static int read_batches(struct journal *journal, const uint8_t *file, uint64_t transaction,
                        int (*each)(void *context, struct bytes batch), void *context)
{
    struct batch batch;
    int r;

    journal_clear(journal);
    while (journal->tail < journal->size &&
           batch_decode(journal, file + journal->tail, journal->size - journal->tail, &batch) &&
           batch.transaction == transaction && batch.number == journal->count) {
        r = each ? each(context, batch.bytes) : 0;
        if (r < 0)
            return err_up(r);
        journal->count++;
        journal->tail += whole_pages(BATCH_DATA_AT + batch.bytes.len);
    }
    return err_up(check_remainder(journal, file, transaction));
}

int journal_read(struct journal *journal, uint64_t transaction,
                 int (*each)(void *context, struct bytes batch), void *context)
{
    uint8_t *file = mem_new_array(uint8_t, journal->size);
    int r = read_all(journal->fd, file, journal->size, 0);

    if (r == 0)
        r = read_batches(journal, file, transaction, each, context);
    free(file);
    return err_up(r);
}

static void batch_encode(struct journal *journal, uint64_t transaction, struct bytes bytes)
{
    size_t size = whole_pages(BATCH_DATA_AT + bytes.len);
    uint8_t *at;

    buffer_clear(&journal->batch);
    at = buffer_extend(&journal->batch, size);
    be32_put(at, BATCH_MAGIC);
    be64_put(at + BATCH_SALT_AT, journal->salt);
    be64_put(at + BATCH_TRANSACTION_AT, transaction);
    be64_put(at + BATCH_NUMBER_AT, journal->count);
    be32_put(at + BATCH_LEN_AT, (uint32_t)bytes.len);
    memcpy(at + BATCH_DATA_AT, bytes.base, bytes.len);
    memset(at + BATCH_DATA_AT + bytes.len, 0, size - BATCH_DATA_AT - bytes.len);
    be32_put(at + BATCH_CRC_AT, batch_crc(at, bytes.len));
}

int journal_write(struct journal *journal, uint64_t transaction, struct bytes batch)
{
    int r;

    must(batch.len > 0);
    if (batch.len > journal->size - journal->tail ||
        whole_pages(BATCH_DATA_AT + batch.len) > journal->size - journal->tail)
        return JOURNAL_FULL;
    batch_encode(journal, transaction, batch);
    r = write_all(journal->fd, journal->batch.base, journal->batch.len, journal->tail);
    if (r < 0)
        return err_up(r);
    journal->count++;
    journal->tail += journal->batch.len;
    return 0;
}

void journal_clear(struct journal *journal)
{
    journal->count = 0;
    journal->tail = PAGE;
}

size_t journal_count(const struct journal *journal)
{
    return journal->count;
}

size_t journal_bytes(const struct journal *journal)
{
    return journal->tail - PAGE;
}
