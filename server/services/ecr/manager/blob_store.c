#include "server/services/ecr/manager/blob_store.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define HEX_DIGITS     "0123456789abcdef"
#define RESERVED_BYTES (UINT64_C(2) << 30)

enum {
    DIGEST_DIGITS = 2 * SHA256_DIGEST_LENGTH,
    HASH_DIGITS = BLOB_NAME_CHARS - 1 - DIGEST_DIGITS,
    UNUSED_KEPT_S = 3600,
    VERIFY_AFTER_S = 24 * 3600,
};

struct blob_name blob_name_of(const char *repository, const char *digest)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct blob_name name;

    SHA256((const uint8_t *)repository, strlen(repository), hash);
    hex_put(hash, HASH_DIGITS / 2, name.text);
    snprintf(name.text + HASH_DIGITS, sizeof name.text - HASH_DIGITS, "-%s",
             digest + strlen("sha256:"));
    return name;
}

bool blob_name_is_valid(const char *text)
{
    return strlen(text) == BLOB_NAME_CHARS && strspn(text, HEX_DIGITS) == HASH_DIGITS &&
           text[HASH_DIGITS] == '-' && strspn(text + HASH_DIGITS + 1, HEX_DIGITS) == DIGEST_DIGITS;
}

char *blob_store_dir(const char *manager_dir)
{
    return mem_format("%s/blobs", manager_dir);
}

int blob_open(const char *dir, const char *name, uint64_t *out_size)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return err_new(-errno);
    *out_size = (uint64_t)lseek(fd, 0, SEEK_END);
    return fd;
}

bool blob_claim(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    return utimensat(AT_FDCWD, path, NULL, 0) == 0;
}

/* Return whether the file can be read, and has the digest that is in its name. */
static bool is_intact(int fd, const char *name)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t block[1 << 16], digest[SHA256_DIGEST_LENGTH];
    char digits[DIGEST_DIGITS + 1];
    ssize_t len;

    mem_must_have(context);
    EVP_DigestInit_ex(context, EVP_sha256(), NULL);
    for (off_t offset = 0; (len = pread(fd, block, sizeof block, offset)) > 0; offset += len)
        EVP_DigestUpdate(context, block, (size_t)len);
    EVP_DigestFinal_ex(context, digest, NULL);
    EVP_MD_CTX_free(context);
    return len == 0 && text_ends_with(name, hex_put(digest, sizeof digest, digits));
}

/* ---- writing */

/* The cluster's state is on the same disk, so leave it a tenth of that, or RESERVED_BYTES. */
static bool has_space(int fd, uint64_t bytes)
{
    struct statvfs disk;

    return fstatvfs(fd, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize >=
               bytes + MIN((uint64_t)disk.f_blocks * disk.f_frsize / 10, RESERVED_BYTES);
}

static bool is_last(const struct blob_part *part)
{
    return part->offset + part->data.len == part->size;
}

/* Each part is synced, because one large sync would delay those of the Raft log. */
static const char *write_part(int fd, const struct blob_part *part)
{
    int r;

    if ((uint64_t)lseek(fd, 0, SEEK_END) < part->offset)
        return "it has missed an earlier part";
    if (!has_space(fd, part->size - part->offset))
        return "its disk is too full, since 2 GiB or a tenth of it must stay free";
    lseek(fd, (off_t)part->offset, SEEK_SET);
    r = file_write_all(fd, part->data);
    if (r == 0 && is_last(part) && ftruncate(fd, (off_t)part->size) < 0)
        r = -errno;
    if (r == 0 && fdatasync(fd) < 0)
        r = -errno;
    return r < 0 ? strerror(-r) : NULL;
}

static const char *complete(int fd, const char *name, const char *draft, const char *path)
{
    const bool is_valid = is_intact(fd, name);
    int r = is_valid && link(draft, path) < 0 ? -errno : 0;

    unlink(draft);
    if (!is_valid)
        return "the content does not match the digest";
    if (r == 0)
        r = directory_sync_parent(path);
    return r < 0 ? strerror(-r) : NULL;
}

static bool is_named(int fd, const char *path)
{
    struct stat opened, named;

    return fstat(fd, &opened) == 0 && stat(path, &named) == 0 && opened.st_ino == named.st_ino;
}

const char *blob_write(const char *dir, const struct blob_part *part)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, part->name),
                          *draft = mem_format("%s.part", path);
    scope(file_close) int fd = -1;
    const char *error;
    int r;

    if (blob_claim(dir, part->name))
        return NULL;
    r = directory_make(dir);
    if (r < 0)
        return strerror(-r);
    fd = open(draft, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || flock(fd, LOCK_EX) < 0)
        return strerror(errno);
    /* Another writer may have completed or discarded the draft meanwhile. */
    if (blob_claim(dir, part->name))
        return NULL;
    if (!is_named(fd, draft))
        return "another upload of the blob has failed";
    error = write_part(fd, part);
    if (error || !is_last(part))
        return error;
    return complete(fd, part->name, draft, path);
}

/* ---- sweeping */

static int compare_name(const void *text, const void *name)
{
    return strcmp(text, ((const struct blob_name *)name)->text);
}

static void verify(int dir_fd, const char *name)
{
    scope(file_close) int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return;
    if (is_intact(fd, name)) {
        futimens(fd, NULL);
        return;
    }
    log_error("registry.blob_damaged blob=%s", name);
    unlinkat(dir_fd, name, 0);
}

void blob_store_sweep(const char *dir, const struct blob_name *wanted, size_t count,
                      uint64_t wall_ms)
{
    scope(directory_close) DIR *listing = NULL;
    bool has_verified = false;

    (void)directory_open(dir, &listing);
    for (const char *name; (name = directory_read(listing, NULL));) {
        const bool is_wanted =
            count > 0 && bsearch(name, wanted, count, sizeof *wanted, compare_name);
        struct stat file;
        int64_t age_s;

        if (fstatat(dirfd(listing), name, &file, 0) < 0)
            continue;
        age_s = (int64_t)(wall_ms / 1000) - file.st_mtime;
        if (!is_wanted && age_s > UNUSED_KEPT_S)
            unlinkat(dirfd(listing), name, 0);
        if (is_wanted && age_s > VERIFY_AFTER_S && !has_verified) {
            verify(dirfd(listing), name);
            has_verified = true;
        }
    }
}
