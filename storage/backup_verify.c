/*
 * Reads and checks a whole backup file.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/backup_internal.h"

struct scan {
    int fd;
    EVP_MD_CTX *digest;
    struct buffer chunk;
    struct backup_report *report;
    bool has_header; /* The snapshot's header was read. */

    /* Fields for an encrypted backup. */
    struct bytes secret;
    struct disk_kek *kek;  /* Derived from the secret, if one was given. */
    struct sealer *sealer; /* NULL: the chunks are not decrypted. */
    struct buffer plain;
    int (*each)(void *context, struct bytes chunk, uint32_t crc);
    void *context;
};

static void scan_fini(struct scan *scan)
{
    EVP_MD_CTX_free(scan->digest);
    buffer_fini(&scan->chunk);
    buffer_fini(&scan->plain);
    sealer_free(scan->sealer);
    disk_kek_free(scan->kek);
}

/* Takes ownership of `problem`. */
static int fail(struct scan *scan, char *problem)
{
    free(scan->report->problem);
    scan->report->problem = problem;
    return BACKUP_BAD;
}

static int fail_truncated(struct scan *scan)
{
    return fail(
        scan, mem_format("it is truncated: it ends after %" PRIu64 " bytes", scan->report->bytes));
}

/* Read `len` bytes, or fewer at the end of the file. */
static int read_up_to(struct scan *scan, void *base, size_t len, size_t *out)
{
    size_t got = 0;

    while (got < len) {
        ssize_t n = read(scan->fd, (uint8_t *)base + got, len - got);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_new(-errno);
        if (n == 0)
            break;
        got += (size_t)n;
    }
    scan->report->bytes += got;
    *out = got;
    return 0;
}

static int read_exactly(struct scan *scan, void *base, size_t len)
{
    size_t got = 0;
    int r = read_up_to(scan, base, len, &got);

    if (r < 0)
        return err_up(r);
    if (got < len)
        return fail_truncated(scan);
    backup_digest_add(scan->digest, base, len);
    return 0;
}

static int scan_salt(struct scan *scan)
{
    uint8_t salt[DISK_SALT_BYTES];
    int r = read_exactly(scan, salt, sizeof salt);

    if (r == 0 && scan->secret.len > 0) {
        scan->kek = disk_kek_new(scan->secret, salt);
        scan->sealer = sealer_new(scan->kek->keys);
    }
    return r < 0 ? err_up(r) : r;
}

static bool is_format(uint32_t format)
{
    return format == BACKUP_FORMAT || format == BACKUP_FORMAT_SEALED;
}

static int scan_header(struct scan *scan)
{
    uint8_t header[BACKUP_HEADER_BYTES] = {0};
    size_t got = 0, len;
    int r = read_up_to(scan, header, sizeof header, &got);

    if (r < 0)
        return err_up(r);
    if (got == 0)
        return fail(scan, mem_string("it is empty"));
    if (memcmp(header, backup_magic, BACKUP_MAGIC_BYTES) != 0)
        return fail(scan, mem_string("it is not a backup of a cluster's state"));
    if (got < sizeof header)
        return fail_truncated(scan);
    if (!is_format(be32_get(header + BACKUP_MAGIC_BYTES)))
        return fail(scan,
                    mem_format("it has format %" PRIu32 ", and this program reads formats up to %d",
                               be32_get(header + BACKUP_MAGIC_BYTES), BACKUP_FORMAT_SEALED));
    scan->report->sealed = be32_get(header + BACKUP_MAGIC_BYTES) == BACKUP_FORMAT_SEALED;
    backup_digest_add(scan->digest, header, sizeof header);
    len = header[BACKUP_MAGIC_BYTES + 4];
    if (len > BACKUP_CLUSTER_MAX)
        return fail(scan, mem_string("its header is damaged"));
    r = read_exactly(scan, scan->report->cluster, len);
    if (r == 0 && !backup_cluster_is_valid(scan->report->cluster, len))
        return fail(scan, mem_string("its header is damaged"));
    if (r == 0 && scan->report->sealed)
        r = scan_salt(scan);
    return r < 0 ? err_up(r) : r;
}

/* Decrypt a chunk whose checksum matched. */
static int unseal(struct scan *scan, struct bytes *chunk)
{
    buffer_clear(&scan->plain);
    if (sealer_unseal_to(scan->sealer, backup_aad, *chunk, &scan->plain) < 0)
        return fail(scan, mem_string("this key does not decrypt it"));
    *chunk = (struct bytes){scan->plain.base, scan->plain.len};
    return 0;
}

static int process_chunk(struct scan *scan, uint64_t at, uint32_t crc)
{
    struct bytes chunk = {scan->chunk.base, scan->chunk.len};

    if (crc32c(0, chunk.base, chunk.len) != crc)
        return fail(scan, mem_format("at byte %" PRIu64 ": a chunk's checksum does not match", at));
    if (scan->report->sealed && !scan->sealer) {
        scan->has_header = true;
        return 0;
    }
    if (scan->report->sealed && unseal(scan, &chunk) != 0)
        return BACKUP_BAD;
    if (!scan->has_header && snapshot_head(chunk, &scan->report->applied) != 0)
        return fail(scan, mem_string("its snapshot format is not supported by this version"));
    scan->has_header = true;
    return scan->each ? scan->each(scan->context, chunk, crc32c(0, chunk.base, chunk.len)) : 0;
}

/* Read the next chunk, or set *out_end if there is none. */
static int scan_chunk(struct scan *scan, bool *out_end)
{
    uint64_t at = scan->report->bytes;
    uint8_t frame[BACKUP_FRAME_BYTES];
    uint32_t len;
    int r = read_exactly(scan, frame, sizeof frame);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    len = be32_get(frame);
    *out_end = len == 0;
    if (len > SNAPSHOT_CHUNK_MAX + SEAL_BYTES ||
        (len == 0 && (be32_get(frame + 4) != 0 || !scan->has_header)))
        return fail(scan, mem_format("at byte %" PRIu64 ": invalid chunk header", at));
    if (len == 0)
        return 0;
    buffer_clear(&scan->chunk);
    r = read_exactly(scan, buffer_extend(&scan->chunk, len), len);
    if (r == 0)
        r = process_chunk(scan, at, be32_get(frame + 4));
    if (r == BACKUP_BAD && !scan->report->problem)
        fail(scan, mem_format(
                       "at byte %" PRIu64 ": a chunk is inconsistent with the preceding ones", at));
    return r < 0 ? err_up(r) : r;
}

static int scan_trailer(struct scan *scan)
{
    uint8_t expected[BACKUP_DIGEST_BYTES], stored[BACKUP_DIGEST_BYTES + 1];
    size_t got = 0;
    int r;

    backup_digest_end(scan->digest, expected);
    r = read_up_to(scan, stored, sizeof stored, &got);
    if (r < 0)
        return err_up(r);
    if (got < BACKUP_DIGEST_BYTES)
        return fail_truncated(scan);
    if (got > BACKUP_DIGEST_BYTES)
        return fail(scan, mem_string("it has extra data after its end"));
    if (memcmp(expected, stored, sizeof expected) != 0)
        return fail(scan, mem_string("its SHA-256 does not match"));
    return 0;
}

/* Also releases `scan`. */
static int scan_file(struct scan *scan)
{
    bool end = false;
    int r;

    *scan->report = (struct backup_report){0};
    scan->digest = backup_digest_new();
    r = scan_header(scan);
    while (r == 0 && !end)
        r = scan_chunk(scan, &end);
    if (r == 0)
        r = scan_trailer(scan);
    scan_fini(scan);
    return r < 0 ? err_up(r) : r;
}

int backup_scan(int fd, struct bytes secret,
                int (*each)(void *context, struct bytes chunk, uint32_t crc), void *context,
                struct backup_report *out)
{
    struct scan scan = {
        .fd = fd, .report = out, .each = each, .context = context, .secret = secret};
    int r = scan_file(&scan);

    return r < 0 ? err_up(r) : r;
}

int backup_verify_with_kek(int fd, const struct disk_kek *kek, struct backup_report *out)
{
    struct scan scan = {.fd = fd, .report = out, .sealer = kek ? sealer_new(kek->keys) : NULL};
    int r = scan_file(&scan);

    return r < 0 ? err_up(r) : r;
}

int backup_verify(int fd, struct bytes secret, struct backup_report *out)
{
    int r = backup_scan(fd, secret, NULL, NULL, out);

    return r < 0 ? err_up(r) : r;
}

void backup_report_fini(struct backup_report *report)
{
    free(report->problem);
    free(report->notes);
    report->problem = report->notes = NULL;
}
