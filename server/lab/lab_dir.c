#include "server/lab/lab_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/logs/task_files.h"
#include "server/lab/launch.h"
#include "server/lab/machine.h"
#include "server/net/owner.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { STEP_MS = 10, FILES_OPEN = 32 };

char *lab_dir_path(const char *program, const char *requested)
{
    char *dir = requested ? mem_string(requested) : task_files_lab_dir();
    char *here, *absolute;

    if (!dir || !*dir) {
        free(dir);
        cli_failed(program, requested ? "--dir is empty" : "HOME is not set: pass --dir");
        return NULL;
    }
    for (size_t len = strlen(dir); len > 1 && dir[len - 1] == '/'; len--)
        dir[len - 1] = '\0';
    if (*dir == '/')
        return dir;
    here = getcwd(NULL, 0);
    absolute = here ? mem_format("%s/%s", here, dir) : NULL;
    if (!here)
        cli_failed(program, "the working directory: %s", strerror(errno));
    free(here);
    free(dir);
    return absolute;
}

char *lab_dir_select(const char *program, const char *requested)
{
    char *dir = lab_dir_path(program, requested);

    if (dir)
        advice_select_lab(dir);
    return dir;
}

/* Files left behind when `up` or a purge is killed while there is no record. */
static bool is_ignored(const char *name)
{
    return strcmp(name, "lab.lock") == 0 || strcmp(name, ".lab.json") == 0;
}

int lab_dir_check(const char *dir)
{
    scope(record_free) struct record *record = NULL;
    scope(directory_close) DIR *listing = NULL;
    int r = directory_open(dir, &listing);

    for (const char *entry; (entry = directory_read(listing, &r));)
        if (!is_ignored(entry))
            return record_load(dir, &record) == 0 ? 0 : LAB_DIR_FOREIGN;
    return err_up(r);
}

/* Whoever can write there can run commands as this user. */
static int make_private(const char *dir)
{
    struct stat st;

    if (access(dir, R_OK | W_OK | X_OK) < 0 || stat(dir, &st) < 0)
        return -errno;
    if (!owner_is_user(st.st_uid))
        return -EPERM;
    return st.st_mode & 077 && chmod(dir, 0700) < 0 ? -errno : 0;
}

int lab_dir_create(const char *dir, size_t *out_created)
{
    char *path = mem_string(dir);
    size_t created = 0;
    int r = 0;

    for (char *slash = strchr(path + 1, '/');; slash = strchr(slash + 1, '/')) {
        if (slash)
            *slash = '\0';
        if (mkdir(path, slash ? 0755 : 0700) == 0)
            created++;
        else if (errno != EEXIST)
            r = -errno;
        if (slash)
            *slash = '/';
        if (!slash || r < 0)
            break;
    }
    free(path);
    if (r == 0)
        r = make_private(dir);
    if (r < 0) {
        lab_dir_undo_create(dir, created);
        return err_new(r);
    }
    *out_created = created;
    return 0;
}

/* Remove the innermost directory first. Directories that do not exist are not counted. */
void lab_dir_undo_create(const char *dir, size_t created)
{
    char *path = mem_string(dir);

    while (created > 0) {
        char *slash = strrchr(path, '/');

        if (rmdir(path) == 0)
            created--;
        else if (errno != ENOENT && errno != ENOTDIR)
            break;
        if (!slash || slash == path)
            break;
        *slash = '\0';
    }
    free(path);
}

int lab_dir_lock(const char *dir, int *out_fd)
{
    char *path = mem_format("%s/lab.lock", dir);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : 0;

    free(path);
    if (r < 0)
        return err_new(r);
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        r = -errno;
        close(fd);
        return r == -EWOULDBLOCK ? LAB_DIR_HELD : err_new(r);
    }
    *out_fd = fd;
    return 0;
}

bool lab_dir_read_running(const char *dir, struct layout_options *out)
{
    scope(record_free) struct record *record = NULL;
    scope(file_close) int lock = -1;

    if (record_load(dir, &record) != 0 || lab_dir_lock(dir, &lock) != LAB_DIR_HELD)
        return false;
    *out = record->options;
    return true;
}

int lab_dir_wait_unlocked(const char *dir, unsigned timeout_ms)
{
    for (unsigned waited = 0; waited <= timeout_ms; waited += STEP_MS) {
        int fd = -1;
        int r = lab_dir_lock(dir, &fd);

        if (r == 0)
            close(fd);
        if (r != LAB_DIR_HELD)
            return r < 0 ? err_up(r) : 0;
        usleep(STEP_MS * 1000);
    }
    return err_new(-ETIMEDOUT);
}

static int remove_any(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path) < 0 && errno != ENOENT ? -errno : 0;
}

static int remove_inner(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    return at->level > 0 ? remove_any(path, st, kind, at) : 0;
}

static int remove_except_record(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    bool stays = at->level == 1 && strcmp(path + at->base, "lab.json") == 0;

    return stays ? 0 : remove_inner(path, st, kind, at);
}

/* Does not follow symbolic links or cross into other file systems. */
static int remove_tree(const char *dir, __nftw_func_t each)
{
    int r = nftw(dir, each, FILES_OPEN, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);

    if (r == -1)
        r = errno == ENOENT ? 0 : -errno;
    return err_new(r);
}

/* The record is removed last, so that a partly removed directory is still recognized as a lab. */
int lab_dir_clear(const char *dir)
{
    int r = remove_tree(dir, remove_except_record);

    return err_up(r < 0 ? r : remove_tree(dir, remove_inner));
}

/* Copy dir/name to kept/stem.log. A missing file is skipped. */
static int keep_log(const char *dir, const char *name, const char *kept, const char *stem)
{
    scope(text_free) char *from = mem_format("%s/%s", dir, name);
    scope(text_free) char *to = mem_format("%s/%s.log", kept, stem);
    scope(buffer_fini) struct buffer text = {0};
    int r = file_read(from, SIZE_MAX, &text);

    if (r == -ENOENT || r == -ENOTDIR)
        return 0;
    return err_up(r < 0 ? r : file_write(to, O_CREAT | O_EXCL, 0600, buffer_bytes(&text)));
}

static int keep_logs(const char *dir, const char *parent)
{
    scope(text_free) char *kept = mem_format("%s/%s-XXXXXX", parent, basename(dir));
    scope(directory_close) DIR *listing = NULL;
    int r;

    if (!mkdtemp(kept))
        return err_new(-errno);
    r = keep_log(dir, "lab.log", kept, "lab");
    if (r == 0)
        r = directory_open(dir, &listing);
    for (const char *node; r == 0 && (node = directory_read(listing, &r));) {
        scope(text_free) char *name = mem_format("%s/log", node);

        r = keep_log(dir, name, kept, node);
    }
    return err_up(r);
}

int lab_dir_purge(const char *dir)
{
    const char *parent = getenv("CAIS_LAB_KEEP_LOGS");
    int r = parent && *parent && !lab_dir_is_lost(dir) ? keep_logs(dir, parent) : 0;

    if (r < 0)
        fprintf(stderr, "CAIS_LAB_KEEP_LOGS: cannot copy the logs to %s: %s\n", parent,
                strerror(-r));
    r = lab_dir_clear(dir);
    return err_up(r < 0 ? r : remove_tree(dir, remove_any));
}

bool lab_dir_is_lost(const char *dir)
{
    char *path = mem_format("%s/lab.json", dir);
    bool lost = access(path, F_OK) < 0 && (errno == ENOENT || errno == ENOTDIR);

    free(path);
    return lost;
}

/* ---- leftovers of a killed daemon */

static bool has_tasks(const struct layout *layout, const char *dir)
{
    for (size_t i = layout->manager_count; i < layout->node_count; i++) {
        scope(text_free) char *worker_dir = launch_dir(layout, i, dir);

        if (machine_may_have_tasks(worker_dir))
            return true;
    }
    return false;
}

bool lab_dir_has_leftovers(const char *dir, const struct record *record)
{
    scope(layout_free) struct layout *layout = layout_new(&record->options);

    for (size_t i = 0; i < record->node_count; i++) {
        if (proc_state(&record->nodes[i]) != PROC_GONE)
            return true;
    }
    return has_tasks(layout, dir);
}
