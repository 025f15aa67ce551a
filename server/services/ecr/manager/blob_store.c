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
#define DRAFT          ".part"
#define RESERVED_BYTES (UINT64_C(2) << 30)

enum {
    DIGEST_DIGITS = 2 * SHA256_DIGEST_LENGTH,
    HASH_DIGITS = BLOB_NAME_CHARS - 1 - DIGEST_DIGITS,
    CHUNK_BYTES = 16 * BLOB_BLOCK_BYTES,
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

struct blob_store *blob_store_new(const char *manager_dir, struct file_keys keys)
{
    struct blob_store *store = mem_new(struct blob_store);

    *store = (struct blob_store){mem_format("%s/blobs", manager_dir), keys};
    return store;
}

void blob_store_free(struct blob_store *store)
{
    if (store)
        free(store->dir);
    free(store);
}

static char *path_of(const struct blob_store *store, const char *name, bool is_sealed)
{
    return mem_format("%s/%s%s", store->dir, name, is_sealed ? BLOB_SEALED_SUFFIX : "");
}

static int open_file(const struct blob_store *store, const char *path, int flags, const char *name,
                     bool is_sealed, struct blob_file *out)
{
    int fd;

    if (is_sealed && !store->keys.keyring)
        return err_new(-ENOKEY);
    fd = open(path, flags | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_new(-errno);
    *out = (struct blob_file){.fd = fd, .keys = is_sealed ? store->keys.keyring : NULL};
    snprintf(out->name.text, sizeof out->name.text, "%s", name);
    return 0;
}

static int open_form(const struct blob_store *store, const char *name, bool is_sealed,
                     struct blob_file *out)
{
    scope(text_free) char *path = path_of(store, name, is_sealed);

    return err_up(open_file(store, path, O_RDONLY, name, is_sealed, out));
}

int blob_open(const struct blob_store *store, const char *name, struct blob_file *out)
{
    return open_form(store, name, true, out) == 0 ? 0 : err_up(open_form(store, name, false, out));
}

bool blob_claim(const struct blob_store *store, const char *name)
{
    scope(blob_file_close) struct blob_file file = BLOB_FILE_CLOSED;

    return blob_open(store, name, &file) == 0 && futimens(file.fd, NULL) == 0;
}

/* Return whether the file can be read, and has the digest that is in its name. */
static bool is_intact(const struct blob_file *file)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    scope(buffer_fini) struct buffer chunk = {0};
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char digits[DIGEST_DIGITS + 1];
    uint64_t offset = 0;
    int r;

    mem_must_have(context);
    EVP_DigestInit_ex(context, EVP_sha256(), NULL);
    while ((r = blob_file_read(file, offset, CHUNK_BYTES, &chunk)) == 0 && chunk.len > 0) {
        EVP_DigestUpdate(context, chunk.base, chunk.len);
        offset += chunk.len;
        buffer_clear(&chunk);
    }
    EVP_DigestFinal_ex(context, digest, NULL);
    EVP_MD_CTX_free(context);
    return r == 0 && text_ends_with(file->name.text, hex_put(digest, sizeof digest, digits));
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
static const char *write_part(const struct blob_file *file, const struct blob_part *part)
{
    int r;

    if (blob_file_size(file) < part->offset)
        return "it has missed an earlier part";
    if (!has_space(file->fd, part->size - part->offset))
        return "its disk is too full, since 2 GiB or a tenth of it must stay free";
    r = blob_file_write(file, part->offset, part->data, is_last(part));
    if (r == 0 && fdatasync(file->fd) < 0)
        r = -errno;
    return r < 0 ? strerror(-r) : NULL;
}

static const char *complete(const struct blob_file *file, const char *draft, const char *path)
{
    const bool is_valid = is_intact(file);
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

/* Store a part in the form that the keys require, whether or not the blob exists in the other. */
static const char *store_part(const struct blob_store *store, const struct blob_part *part)
{
    const bool is_sealed = store->keys.encrypts;
    scope(text_free) char *path = path_of(store, part->name, is_sealed),
                          *draft = mem_format("%s" DRAFT, path);
    scope(blob_file_close) struct blob_file file = BLOB_FILE_CLOSED;
    const char *error;
    int r = directory_make(store->dir);

    if (r == 0)
        r = open_file(store, draft, O_RDWR | O_CREAT, part->name, is_sealed, &file);
    if (r < 0 || flock(file.fd, LOCK_EX) < 0)
        return strerror(r < 0 ? -r : errno);
    /* Another writer may have completed or discarded the draft meanwhile. */
    if (access(path, F_OK) == 0)
        return NULL;
    if (!is_named(file.fd, draft))
        return "another upload of the blob has failed";
    error = write_part(&file, part);
    if (error || !is_last(part))
        return error;
    return complete(&file, draft, path);
}

const char *blob_write(const struct blob_store *store, const struct blob_part *part)
{
    return blob_claim(store, part->name) ? NULL : store_part(store, part);
}

/* ---- converting */

/* Return false unless the file is that of a complete blob. */
static bool parse_file_name(const char *text, struct blob_name *out, bool *out_is_sealed)
{
    snprintf(out->text, sizeof out->text, "%.*s", BLOB_NAME_CHARS, text);
    *out_is_sealed = strcmp(text + strlen(out->text), BLOB_SEALED_SUFFIX) == 0;
    return blob_name_is_valid(out->text) && (*out_is_sealed || !text[BLOB_NAME_CHARS]);
}

/* Return NULL, or a static error message. */
static const char *copy_blob(const struct blob_store *store, const char *name)
{
    scope(blob_file_close) struct blob_file from = BLOB_FILE_CLOSED;
    scope(buffer_fini) struct buffer chunk = {0};
    struct blob_part part = {.name = name};
    const char *error;
    int r = open_form(store, name, !store->keys.encrypts, &from);

    if (r < 0)
        return strerror(-r);
    part.size = blob_file_size(&from);
    do {
        part.offset += chunk.len;
        buffer_clear(&chunk);
        r = blob_file_read(&from, part.offset, CHUNK_BYTES, &chunk);
        if (r < 0 || (chunk.len == 0 && part.size > 0))
            return strerror(r < 0 ? -r : EIO);
        part.data = buffer_bytes(&chunk);
        error = store_part(store, &part);
    } while (!error && !is_last(&part));
    return error;
}

void blob_store_convert(const struct blob_store *store)
{
    scope(directory_close) DIR *listing = NULL;

    (void)directory_open(store->dir, &listing);
    for (const char *file; (file = directory_read(listing, NULL));) {
        const char *error = NULL;
        struct blob_name name;
        bool is_sealed;

        if ((strstr(file, BLOB_SEALED_SUFFIX) != NULL) == store->keys.encrypts)
            continue;
        if (parse_file_name(file, &name, &is_sealed))
            error = copy_blob(store, name.text);
        if (error)
            log_warning("disk.file_unconverted file=\"%s/%s\" error=\"%s\"", store->dir, file,
                        error);
        else
            unlinkat(dirfd(listing), file, 0);
    }
}

/* ---- sweeping */

static int compare_name(const void *text, const void *name)
{
    return strcmp(text, ((const struct blob_name *)name)->text);
}

static void verify(const struct blob_store *store, const char *name, bool is_sealed)
{
    scope(text_free) char *path = path_of(store, name, is_sealed);
    scope(blob_file_close) struct blob_file file = BLOB_FILE_CLOSED;

    if (open_form(store, name, is_sealed, &file) < 0)
        return;
    if (is_intact(&file)) {
        futimens(file.fd, NULL);
        return;
    }
    log_error("registry.blob_damaged blob=%s", name);
    unlink(path);
}

void blob_store_sweep(const struct blob_store *store, const struct blob_name *wanted, size_t count,
                      uint64_t wall_ms)
{
    scope(directory_close) DIR *listing = NULL;
    bool has_verified = false;

    (void)directory_open(store->dir, &listing);
    for (const char *name; (name = directory_read(listing, NULL));) {
        struct blob_name blob;
        bool is_sealed;
        const bool is_wanted = parse_file_name(name, &blob, &is_sealed) && count > 0 &&
                               bsearch(blob.text, wanted, count, sizeof *wanted, compare_name);
        struct stat file;
        int64_t age_s;

        if (fstatat(dirfd(listing), name, &file, 0) < 0)
            continue;
        age_s = (int64_t)(wall_ms / 1000) - file.st_mtime;
        if (!is_wanted && age_s > UNUSED_KEPT_S)
            unlinkat(dirfd(listing), name, 0);
        if (is_wanted && age_s > VERIFY_AFTER_S && !has_verified) {
            verify(store, blob.text, is_sealed);
            has_verified = true;
        }
    }
}
