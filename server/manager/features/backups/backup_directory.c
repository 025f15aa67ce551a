#include "server/manager/features/backups/backup_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/backup.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

/* One long sync at the end would delay the Raft log's syncs on the same disk. */
enum { SYNC_EVERY_BYTES = 4 << 20 };

static char *failed(const char *what, const char *path, int error)
{
    return mem_format("cannot %s %s: %s", what, path, strerror(error));
}

/* ---- existing files */

static bool is_file(DIR *dir, const char *name)
{
    struct stat file;

    return fstatat(dirfd(dir), name, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(file.st_mode);
}

static char *list(const struct backup_directory *directory, struct backup_names *out)
{
    DIR *dir = opendir(directory->path);
    int error = errno;

    *out = (struct backup_names){.cluster = directory->cluster, .manager = directory->manager};
    if (!dir)
        return failed("list", directory->path, error);
    for (const struct dirent *entry; (entry = readdir(dir));)
        if (is_file(dir, entry->d_name))
            backup_names_add(out, entry->d_name);
    closedir(dir);
    return NULL;
}

char *backup_directory_newest(const struct backup_directory *directory, uint64_t *out_ms)
{
    scope(backup_names_fini) struct backup_names names = {0};
    char *problem = access(directory->path, F_OK) == 0 ? list(directory, &names) : NULL;

    *out_ms = 0;
    for (size_t i = 0; i < names.complete.count; i++)
        *out_ms = MAX(*out_ms, backup_name_time_ms(directory->cluster, names.complete.names[i]));
    return problem;
}

char *backup_directory_remove(const struct backup_directory *directory, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", directory->path, name);

    return unlink(path) < 0 && errno != ENOENT ? failed("remove", path, errno) : NULL;
}

char *backup_directory_prune(const struct backup_directory *directory, const char *newest,
                             const char *spared, size_t keep, struct backup_names *out)
{
    struct name_list *complete = &out->complete;
    char *problem = list(directory, out);

    if (!problem && !backup_names_rank(out, newest))
        return mem_format("%s is missing from %s", newest, directory->path);
    for (size_t i = complete->count; !problem && i-- > keep;) {
        if (spared && strcmp(complete->names[i], spared) == 0)
            continue;
        problem = backup_directory_remove(directory, complete->names[i]);
        if (!problem)
            name_list_drop(complete, i);
    }
    return problem;
}

/* A manager that is killed while writing leaves a partial file behind, which prepare() removes. */
char *backup_directory_check(const struct backup_directory *directory)
{
    int r = directory_make(directory->path);

    if (r < 0)
        return failed("make", directory->path, -r);
    return access(directory->path, W_OK) < 0 ? failed("write to", directory->path, errno) : NULL;
}

static char *prepare(const struct backup_directory *directory)
{
    scope(backup_names_fini) struct backup_names names = {0};
    int r = directory_make(directory->path);
    char *problem = r < 0 ? failed("make", directory->path, -r) : list(directory, &names);

    for (size_t i = 0; !problem && i < names.drafts.count; i++)
        problem = backup_directory_remove(directory, names.drafts.names[i]);
    return problem;
}

/* ---- writing */

struct draft {
    const struct backup_directory *directory;
    const char *path;
    int fd;
    EVP_MD_CTX *digest;
    size_t unsynced_bytes;
};

static int check_space(int fd, size_t len)
{
    struct statvfs disk;

    if (fstatvfs(fd, &disk) < 0)
        return err_new(-errno);
    if ((uint64_t)disk.f_bavail * disk.f_frsize < ((uint64_t)BACKUP_MIN_FREE_MB << 20) + len)
        return err_new(-ENOSPC);
    return 0;
}

static int write_piece(void *context, struct bytes piece)
{
    struct draft *draft = context;
    int r = *draft->directory->is_closing ? err_new(-ECANCELED) : check_space(draft->fd, piece.len);

    if (r == 0)
        r = file_write_all(draft->fd, piece);
    if (r < 0)
        return err_up(r);
    must_do(EVP_DigestUpdate(draft->digest, piece.base, piece.len) == 1);
    draft->unsynced_bytes += piece.len;
    if (draft->unsynced_bytes < SYNC_EVERY_BYTES)
        return 0;
    draft->unsynced_bytes = 0;
    return fdatasync(draft->fd) < 0 ? err_new(-errno) : 0;
}

static char *write_problem(const struct draft *draft, int r)
{
    switch (r) {
    case BACKUP_NOTHING:
        return mem_string("this manager has no state yet");
    case -ESTALE:
        return mem_string("the state was remapped or replaced while it was being read");
    case -EUCLEAN:
        return mem_string("this manager's state is damaged: see `cais storage check DIR`");
    case -ENOSPC:
        return mem_format("the disk of %s is full, except for the %d MiB that backups leave free: "
                          "make space, or set backup-dir",
                          draft->directory->path, BACKUP_MIN_FREE_MB);
    default:
        return failed("write", draft->path, -r);
    }
}

static char *write_contents(struct draft *draft, struct env *env, const struct disk_kek *lock,
                            State__Backup *backup)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof digest + 1];
    int r;

    draft->digest = EVP_MD_CTX_new();
    mem_must_have(draft->digest);
    must_do(EVP_DigestInit_ex(draft->digest, EVP_sha256(), NULL) == 1);
    r = backup_write(env, lock, write_piece, draft);
    must_do(EVP_DigestFinal_ex(draft->digest, digest, NULL) == 1);
    EVP_MD_CTX_free(steal(draft->digest));
    if (r == 0 && fsync(draft->fd) < 0)
        r = -errno;
    backup->sha256 = mem_string(hex_put(digest, sizeof digest, hex));
    return r != 0 ? write_problem(draft, r) : NULL;
}

static char *verify(const struct draft *draft, const struct disk_kek *lock, State__Backup *backup)
{
    struct backup_report report;
    char *problem = NULL;
    int r;

    /* Drop the page cache, so that the disk itself is read. */
    posix_fadvise(draft->fd, 0, 0, POSIX_FADV_DONTNEED);
    if (lseek(draft->fd, 0, SEEK_SET) < 0)
        return failed("read", draft->path, errno);
    r = backup_verify_with_kek(draft->fd, lock, &report);
    if (r < 0)
        problem = failed("read", draft->path, -r);
    else if (r > 0)
        problem = mem_format("%s differs from what was written: %s", draft->path, report.problem);
    backup->bytes = report.bytes;
    backup->index = report.applied.index;
    backup->enciphered = report.sealed;
    backup_report_fini(&report);
    return problem;
}

static char *publish(const struct draft *draft, const char *path)
{
    int r;

    if (access(path, F_OK) == 0)
        return failed("make", path, EEXIST);
    if (rename(draft->path, path) < 0)
        return failed("make", path, errno);
    r = directory_sync(draft->directory->path);
    if (r < 0)
        unlink(path);
    return r < 0 ? failed("sync", draft->directory->path, -r) : NULL;
}

static char *write_file(const struct backup_directory *directory, struct env *env,
                        const struct disk_kek *lock, State__Backup *backup)
{
    scope(text_free) char *path = mem_format("%s/%s", directory->path, backup->name);
    scope(text_free) char *draft_path = mem_format("%s" BACKUP_DRAFT, path);
    struct draft draft = {.directory = directory, .path = draft_path};
    char *problem;

    draft.fd = open(draft_path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (draft.fd < 0)
        return write_problem(&draft, -errno);
    problem = write_contents(&draft, env, lock, backup);
    if (!problem)
        problem = verify(&draft, lock, backup);
    if (!problem)
        problem = publish(&draft, path);
    close(draft.fd);
    if (problem)
        unlink(draft_path);
    return problem;
}

char *backup_directory_write(const struct backup_directory *directory, struct env *env,
                             const struct disk_kek *lock, uint64_t now_ms, State__Backup **out)
{
    scope(message_free) ProtobufCMessage *message = message_new(&state__backup__descriptor);
    State__Backup *backup = (State__Backup *)message;
    char *problem = prepare(directory);

    backup->name = backup_name(directory->cluster, directory->manager, now_ms);
    backup->directory = mem_string(directory->path);
    backup->made_ms = now_ms;
    if (!problem)
        problem = write_file(directory, env, lock, backup);
    if (!problem)
        *out = (State__Backup *)steal(message);
    return problem;
}
