/*
 * Restores a backup into a directory from which a manager can start.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/backup_internal.h"
#include "storage/files/node_directory.h"

/* Initial map size. It grows while the environment is filled, and a manager later maps its own
 * size. */
static const size_t MAP_BYTES = (size_t)256 << 20;

/* The same size as a manager's. The journal's version tells programs without encryption support
 * that they cannot use the directory. */
enum { JOURNAL_BYTES = 4 << 20 };

struct restore {
    const char *dir;
    struct bytes secret, dir_secret;
    struct disk_key *key; /* Set if the directory is encrypted. */
    backup_prepare *prepare;
    const void *context;
    int dir_fd;   /* Locked. */
    bool created; /* The directory did not exist before. */
    char *incoming;
    char *state;
    struct snapshot_writer *writer;
    struct env *env;
};

static void restore_fini(struct restore *restore)
{
    snapshot_writer_free(restore->writer);
    env_free(restore->env);
    if (restore->dir_fd >= 0)
        close(restore->dir_fd);
    disk_key_free(restore->key);
    free(restore->incoming);
    free(restore->state);
}

/* ---- the directory */

static bool entry_exists(int dir_fd, const char *name)
{
    struct stat found;

    return fstatat(dir_fd, name, &found, AT_SYMLINK_NOFOLLOW) == 0;
}

static int open_directory(struct restore *restore)
{
    int r;

    restore->created = !entry_exists(AT_FDCWD, restore->dir);
    r = node_directory_make(restore->dir, 0700);
    if (r < 0)
        return err_up(r);
    restore->dir_fd = open(restore->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (restore->dir_fd < 0)
        return err_new(-errno);
    if (flock(restore->dir_fd, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? BACKUP_BUSY : err_new(-errno);
    if (entry_exists(restore->dir_fd, "state") || entry_exists(restore->dir_fd, "data.mdb"))
        return BACKUP_EXISTS;
    return 0;
}

/* ---- the state */

static int each_chunk(void *context, struct bytes chunk, uint32_t crc)
{
    struct restore *restore = context;
    int r = snapshot_write(restore->writer, chunk, crc);

    if (r == SNAPSHOT_BAD)
        return BACKUP_BAD;
    return err_up(r);
}

/* Reject numbers so large that a manager could not keep counting from them. */
static bool is_plausible(const struct log_applied *applied)
{
    return applied->index > 0 && applied->index < INT64_MAX && applied->term > 0 &&
           applied->term < INT64_MAX && applied->configuration_index <= applied->index;
}

static int mark_restored(struct txn *txn, const struct backup_report *report)
{
    struct log_vote vote = {.term = report->applied.term + BACKUP_TERMS};
    int r = log_vote_put(txn, &vote);

    return r < 0 ? err_up(r) : err_up(log_restored_put(txn, report->cluster));
}

static int prepare_state(const struct restore *restore, struct txn *txn,
                         struct backup_report *report)
{
    int r = restore->prepare(restore->context, txn, &report->problem, &report->notes);

    if (r < 0)
        return err_up(r);
    return report->problem ? BACKUP_BAD : 0;
}

static int finish(struct restore *restore, struct backup_report *report)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = env_write(restore->env, &txn);

    if (r == 0)
        r = mark_restored(txn, report);
    if (r == 0)
        r = prepare_state(restore, txn, report);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    r = txn_commit(steal(txn));
    if (r == 0 && restore->key)
        r = env_journal_enable(restore->env, JOURNAL_BYTES);
    return err_up(r);
}

static int build(struct restore *restore, int fd, struct backup_report *report)
{
    int r;

    if (mkdir(restore->incoming, 0700) < 0)
        return err_new(-errno);
    r = report->sealed ? disk_key_create(restore->dir, restore->dir_secret, NULL, &restore->key)
                       : 0;
    if (r == 0)
        r = snapshot_writer_open(restore->incoming, MAP_BYTES, true,
                                 restore->key ? restore->key->keys : NULL, &restore->writer);
    if (r < 0)
        return err_up(r);
    if (lseek(fd, 0, SEEK_SET) < 0)
        return err_new(-errno);
    backup_report_fini(report);
    r = backup_scan(fd, restore->secret, each_chunk, restore, report);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    r = is_plausible(&report->applied) ? snapshot_finish(restore->writer, &restore->env)
                                       : SNAPSHOT_BAD;
    if (r > 0) {
        report->problem =
            mem_string(r == SNAPSHOT_MISMATCH ? "its tables do not match those that were backed up"
                                              : "its snapshot is incomplete");
        return BACKUP_BAD;
    }
    r = r < 0 ? err_up(r) : finish(restore, report);
    return r < 0 ? err_up(r) : r;
}

static int restore_in(struct restore *restore, int fd, struct backup_report *report)
{
    int r = env_remove(restore->incoming); /* Left over from an interrupted attempt. */

    if (r < 0)
        return err_up(r);
    r = build(restore, fd, report);
    snapshot_writer_free(steal(restore->writer));
    env_free(steal(restore->env));
    if (r == 0)
        r = env_rename(restore->incoming, restore->state);
    if (r != 0)
        env_remove(restore->incoming); /* If this fails, the next attempt removes it. */
    if (r != 0 && restore->key)
        disk_key_remove(restore->dir);
    return r == -EEXIST ? BACKUP_EXISTS : r < 0 ? err_up(r) : r;
}

int backup_restore(int fd, const char *dir, struct bytes secret, struct bytes dir_secret,
                   backup_prepare *prepare, const void *context, struct backup_report *out)
{
    struct restore restore = {
        .dir = dir,
        .secret = secret,
        .dir_secret = dir_secret,
        .prepare = prepare,
        .context = context,
        .dir_fd = -1,
        .incoming = mem_format("%s/incoming", dir),
        .state = mem_format("%s/state", dir),
    };
    int r = lseek(fd, 0, SEEK_SET) < 0 ? -errno : 0;

    *out = (struct backup_report){0};
    r = r < 0 ? err_new(r) : backup_verify(fd, secret, out);
    if (r == 0 && out->sealed && secret.len == 0) {
        out->problem = mem_string("it is encrypted: its key is needed (--recovery-key FILE)");
        r = BACKUP_BAD;
    }
    if (r == 0)
        r = open_directory(&restore);
    if (r == 0)
        r = restore_in(&restore, fd, out);
    if (r != 0 && restore.created)
        rmdir(dir);
    restore_fini(&restore);
    return r < 0 ? err_up(r) : r;
}
