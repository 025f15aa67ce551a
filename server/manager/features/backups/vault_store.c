/* A stamp is stored as the file's time of modification, in milliseconds. */
#include "server/manager/features/backups/vault_store.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define TOMBSTONE      ".deleted"
#define DRAFT          ".part"
#define RESERVED_BYTES (UINT64_C(8) << 30)

enum {
    DIGEST_DIGITS = 2 * SHA256_DIGEST_LENGTH,
    FOLDER_CHARS = 200,
    FULL_BYTES = 32 << 20, /* With less space, restic's next file of data may not fit. */
    UNCHANGED_MS = 3600 * 1000,
};

bool vault_folder_is_valid(const char *folder)
{
    const size_t len =
        strspn(folder, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-+");

    return len > 0 && len <= FOLDER_CHARS && !folder[len];
}

bool vault_name_is_valid(const char *name)
{
    return text_equals(name, VAULT_CONFIG) ||
           (strspn(name, "0123456789abcdef") == DIGEST_DIGITS && !name[DIGEST_DIGITS]);
}

/* The caller frees the result. */
static char *folder_path(const char *manager_dir, const char *folder)
{
    return mem_format("%s/vault/%s", manager_dir, folder);
}

static uint64_t stamp_of(const struct stat *file)
{
    return (uint64_t)file->st_mtim.tv_sec * 1000 + (uint64_t)file->st_mtim.tv_nsec / 1000000;
}

/* ---- reading */

static int add_entry(int dir_fd, const char *file_name, Vault__VaultResponse *response)
{
    Vault__Entry *entry;
    struct stat file;

    if (fstatat(dir_fd, file_name, &file, 0) < 0)
        return errno == ENOENT ? 0 : err_new(-errno);
    entry = (Vault__Entry *)message_new(&vault__entry__descriptor);
    entry->name = mem_format("%.*s", (int)strcspn(file_name, "."), file_name);
    entry->size = (uint64_t)file.st_size;
    entry->stamp = stamp_of(&file);
    entry->is_deleted = text_ends_with(file_name, TOMBSTONE);
    response->entries = mem_grow(response->entries, response->n_entries, sizeof(Vault__Entry *));
    response->entries[response->n_entries++] = entry;
    return 0;
}

static int list_entries(const char *path, const char *name, Vault__VaultResponse *response)
{
    scope(directory_close) DIR *dir = NULL;
    scope(text_free) char *tombstone = mem_format("%s" TOMBSTONE, name);
    int r = directory_open(path, &dir);

    if (dir && *name) {
        r = add_entry(dirfd(dir), name, response);
        return err_up(r < 0 ? r : add_entry(dirfd(dir), tombstone, response));
    }
    while (dir && r == 0 && (name = directory_read(dir, &r)))
        if (!text_ends_with(name, DRAFT))
            r = add_entry(dirfd(dir), name, response);
    return err_up(r);
}

static int read_file_part(const char *path, const Vault__VaultRequest *request,
                          Vault__VaultResponse *response)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct buffer data = {0};
    int r = fd < 0 ? err_new(-errno)
                   : file_read_at(fd, request->offset, MIN(request->size, VAULT_PART_BYTES), &data);

    response->data = (ProtobufCBinaryData){data.len, data.base};
    return err_up(r);
}

/* ---- writing */

/* The state, images and volumes are on the same disk, so data leaves them a fifth of it, or
 * RESERVED_BYTES. restic's other files may take half of that, since it needs them to delete data.
 */
static bool fits(const char *path, uint64_t bytes, bool is_data)
{
    struct statvfs disk;

    return statvfs(path, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize >=
               bytes + MIN((uint64_t)disk.f_blocks * disk.f_frsize / 5, RESERVED_BYTES) /
                           (is_data ? 1 : 2);
}

bool vault_is_full(const char *manager_dir)
{
    scope(text_free) char *path = folder_path(manager_dir, "");

    return access(path, F_OK) == 0 && !fits(path, FULL_BYTES, true);
}

static bool has_digest(int fd, const char *name)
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
    return len == 0 && text_equals(name, hex_put(digest, sizeof digest, digits));
}

static int sync_with_stamp(int fd, uint64_t stamp)
{
    const struct timespec time = {(time_t)(stamp / 1000), (long)(stamp % 1000) * 1000000};

    return futimens(fd, (struct timespec[]){time, time}) < 0 || fsync(fd) < 0 ? err_new(-errno) : 0;
}

/* Return whether the file exists, with this stamp or a higher one. */
static bool has_stamp(const char *path, uint64_t stamp)
{
    struct stat file;

    return stat(path, &file) == 0 && stamp_of(&file) >= stamp;
}

static int complete_file(int fd, const char *draft, const char *path,
                         const Vault__VaultRequest *request)
{
    int r = ftruncate(fd, (off_t)request->size) < 0 ? err_new(-errno) : 0;

    if (r == 0 && !text_equals(request->name, VAULT_CONFIG) && !has_digest(fd, request->name))
        r = err_new(-EBADMSG);
    if (r == 0)
        r = sync_with_stamp(fd, request->stamp);
    if (r == 0 && rename(draft, path) < 0)
        r = err_new(-errno);
    if (r < 0)
        unlink(draft);
    return err_up(r);
}

/* Each part is synced, because one large sync would delay those of the Raft log. */
static int write_file_part(const char *folder, const char *path, const Vault__VaultRequest *request)
{
    scope(text_free) char *draft = mem_format("%s" DRAFT, path);
    scope(file_close) int fd = -1;
    int r;

    if (has_stamp(path, request->stamp))
        return 0;
    if (!fits(folder, request->size - request->offset, text_ends_with(folder, "+data"))) {
        unlink(draft);
        return err_new(-ENOSPC);
    }
    fd = open(draft, O_RDWR | O_CLOEXEC | (request->offset == 0 ? O_CREAT : 0), 0600);
    if (fd < 0 || lseek(fd, (off_t)request->offset, SEEK_SET) < 0)
        return err_new(-errno);
    r = file_write_all(fd, (struct bytes){request->data.data, request->data.len});
    if (r < 0)
        return err_up(r);
    if (request->offset + request->data.len < request->size)
        return fdatasync(fd) < 0 ? err_new(-errno) : 0;
    return err_up(complete_file(fd, draft, path, request));
}

static int delete_file(const char *path, uint64_t stamp)
{
    scope(text_free) char *tombstone = mem_format("%s" TOMBSTONE, path);
    scope(file_close) int fd = -1;
    int r;

    if (has_stamp(path, stamp))
        return 0;
    fd = open(tombstone, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    r = fd < 0 ? err_new(-errno) : sync_with_stamp(fd, stamp);
    if (r == 0 && unlink(path) < 0 && errno != ENOENT)
        r = err_new(-errno);
    return err_up(r);
}

/* A repair and a client may change one name at the same time, so the folder is locked. */
static int change_file(const char *folder, const char *path, const Vault__VaultRequest *request)
{
    scope(file_close) int fd = -1;
    int r = directory_make(folder);

    if (r < 0)
        return err_up(r);
    fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || flock(fd, LOCK_EX) < 0)
        return err_new(-errno);
    r = request->action == VAULT__ACTION__ACTION_WRITE ? write_file_part(folder, path, request)
                                                       : delete_file(path, request->stamp);
    return r == 0 && fsync(fd) < 0 ? err_new(-errno) : err_up(r);
}

/* ---- requests */

static bool is_valid_request(const Vault__VaultRequest *request)
{
    const bool lists = request->action == VAULT__ACTION__ACTION_LIST;

    if (lists && !*request->name)
        return !*request->folder || vault_folder_is_valid(request->folder);
    if (!vault_folder_is_valid(request->folder) || !vault_name_is_valid(request->name) ||
        request->size > VAULT_FILE_BYTES || request->offset > VAULT_FILE_BYTES)
        return false;
    return request->action != VAULT__ACTION__ACTION_WRITE ||
           request->offset + request->data.len <= request->size;
}

int vault_execute(const char *manager_dir, const Vault__VaultRequest *request,
                  Vault__VaultResponse *response)
{
    scope(text_free) char *folder = folder_path(manager_dir, request->folder);
    scope(text_free) char *path = mem_format("%s/%s", folder, request->name);

    if (!is_valid_request(request))
        return err_new(-EPROTO);
    switch (request->action) {
    case VAULT__ACTION__ACTION_LIST:
        return err_up(list_entries(folder, request->name, response));
    case VAULT__ACTION__ACTION_READ:
        return err_up(read_file_part(path, request, response));
    case VAULT__ACTION__ACTION_WRITE:
    case VAULT__ACTION__ACTION_DELETE:
        return err_up(change_file(folder, path, request));
    default:
        return err_new(-EPROTO);
    }
}

int vault_query_handle(const char *manager_dir, const struct file_keys *keys, uint64_t self,
                       const struct peer_query *query, struct buffer *out)
{
    scope(message_free) ProtobufCMessage *message = NULL, *response = NULL;
    const Vault__VaultRequest *request;
    int r;

    (void)keys; /* restic has encrypted the files. */
    if (!text_equals(query->action, vault__vault_request__descriptor.short_name))
        return -ENOSYS;
    message = protobuf_c_message_unpack(&vault__vault_request__descriptor, &unpacking,
                                        query->request.len, query->request.base);
    request = (const void *)message;
    if (!request)
        return err_new(-EPROTO);
    if (request->manager != 0 && request->manager != self)
        return err_new(-ENOENT);
    response = message_new(&vault__vault_response__descriptor);
    r = vault_execute(manager_dir, request, (void *)response);
    if (r < 0 && r != -ENOSPC)
        return err_up(r);
    ((Vault__VaultResponse *)response)->is_full = r == -ENOSPC;
    peer_query_pack(response, out);
    return 0;
}

/* ---- cleaning up */

void vault_drop_tombstone(const char *manager_dir, const char *folder, const char *name)
{
    scope(text_free) char *parent = folder_path(manager_dir, folder);
    scope(text_free) char *path = mem_format("%s/%s" TOMBSTONE, parent, name);

    unlink(path);
}

void vault_tidy(const char *manager_dir, const char *folder, bool removes_all, uint64_t wall_ms)
{
    scope(text_free) char *path = folder_path(manager_dir, folder);
    scope(directory_close) DIR *dir = NULL;

    if (!removes_all && has_stamp(path, wall_ms - UNCHANGED_MS))
        return;
    (void)directory_open(path, &dir);
    for (const char *name; (name = directory_read(dir, NULL));)
        if (removes_all || text_ends_with(name, DRAFT))
            unlinkat(dirfd(dir), name, 0);
    rmdir(path);
}
