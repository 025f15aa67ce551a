#include "server/worker/runtime/private_files.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { COPY_STEP = 1 << 20 };

/* ---- the tmpfs directory */

static bool is_in_memory(const char *path)
{
    struct statfs fs;

    return statfs(path, &fs) == 0 && fs.f_type == TMPFS_MAGIC;
}

/* Return whether this is a tmpfs directory that only this user can access. Anyone may write in
 * /dev/shm. */
static bool is_ours(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() &&
           (st.st_mode & 077) == 0 && is_in_memory(path);
}

static bool create_memory_dir(const char *parent, const char *id, char **out)
{
    scope(text_free) char *path = NULL;

    if (!parent || !is_in_memory(parent))
        return false;
    path = mem_format("%s/cais-worker-%s", parent, id);
    if ((mkdir(path, 0700) < 0 && errno != EEXIST) || !is_ours(path))
        return false;
    *out = steal(path);
    return true;
}

/* Atomically replace the file at `path` with a symlink. */
static int put_link(const char *target, const char *path)
{
    scope(text_free) char *temp_path = mem_format("%s.new", path);

    if (unlink(temp_path) < 0 && errno != ENOENT)
        return err_new(-errno);
    return symlink(target, temp_path) < 0 || rename(temp_path, path) < 0 ? err_new(-errno) : 0;
}

/* Return the target of DIR/memory, or NULL if it is missing or not private to this user. The caller
 * frees the result. */
static char *existing_memory_dir(const char *dir)
{
    scope(text_free) char *link = mem_format("%s/memory", dir);
    scope(text_free) char *memory_dir = realpath(link, NULL);

    return memory_dir && is_ours(memory_dir) ? steal(memory_dir) : NULL;
}

char *private_files_prepare(const char *dir, const char *id)
{
    scope(text_free) char *link = mem_format("%s/memory", dir);
    scope(text_free) char *memory_dir = existing_memory_dir(dir);
    int r;

    if (memory_dir)
        return NULL;
    if (!create_memory_dir("/run", id, &memory_dir) &&
        !create_memory_dir(getenv("XDG_RUNTIME_DIR"), id, &memory_dir) &&
        !create_memory_dir("/dev/shm", id, &memory_dir))
        return mem_string("a worker keeps its tasks' secrets in memory: /run, "
                          "XDG_RUNTIME_DIR or /dev/shm must be a writable tmpfs");
    r = put_link(memory_dir, link);
    return r < 0 ? mem_format("%s: %s", link, strerror(-r)) : NULL;
}

/* ---- moving a task's files */

static int copy_file(const char *from, const char *to)
{
    scope(file_close) int source = open(from, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    scope(file_close) int target = -1;
    ssize_t n;

    if (source < 0) /* A link is what remains of a private file after a reboot. */
        return errno == ENOENT || errno == ELOOP ? 0 : err_new(-errno);
    target = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (target < 0)
        return err_new(-errno);
    while ((n = sendfile(target, source, NULL, COPY_STEP)) > 0)
        continue;
    return n < 0 ? err_new(-errno) : 0;
}

/* Call `each` for every entry of a directory, if it exists. */
static int each_in(const char *path, int (*each)(const char *task, const char *name),
                   const char *task)
{
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);

    for (const char *entry; r == 0 && (entry = directory_read(dir, &r));)
        r = each(task, entry);
    return err_up(r);
}

static int copy_config(const char *task, const char *container)
{
    scope(text_free) char *from = mem_format("%s/containers/%s/config.json", task, container);
    scope(text_free) char *to = mem_format("%s/private/%s.json", task, container);

    return err_up(copy_file(from, to));
}

static int link_config(const char *task, const char *container)
{
    scope(text_free) char *file = mem_format("%s/containers/%s/config.json", task, container);
    scope(text_free) char *target = mem_format("../../private/%s.json", container);

    return access(file, F_OK) < 0 ? 0 : err_up(put_link(target, file));
}

/* Copy the regular files of a directory, if it exists. */
static int copy_files(const char *from, const char *to)
{
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(from, &dir);

    if (mkdir(to, 0700) < 0 && errno != EEXIST)
        return err_new(-errno);
    for (const char *entry; r == 0 && (entry = directory_read(dir, &r));) {
        scope(text_free) char *file = mem_format("%s/%s", from, entry);
        scope(text_free) char *copy = mem_format("%s/%s", to, entry);
        struct stat st;

        if (lstat(file, &st) == 0 && S_ISREG(st.st_mode))
            r = copy_file(file, copy);
    }
    return err_up(r);
}

static int copy_runtime(const char *task, const char *container)
{
    scope(text_free) char *from = mem_format("%s/runtime/%s", task, container);
    scope(text_free) char *to = mem_format("%s/private/runtime/%s", task, container);
    struct stat st;

    if (lstat(from, &st) == 0 && S_ISREG(st.st_mode))
        return err_up(copy_file(from, to));
    return err_up(copy_files(from, to));
}

/* Replace `path` with `temp_path` atomically, because programs are using it, and remove the old
 * one. */
static int exchange(const char *temp_path, const char *path)
{
    if (renameat2(AT_FDCWD, temp_path, AT_FDCWD, path, RENAME_EXCHANGE) < 0)
        return rename(temp_path, path) < 0 ? err_new(-errno) : 0;
    return err_up(tree_remove(temp_path));
}

/* Replace a directory with a symlink. */
static int link_dir(const char *target, const char *path)
{
    scope(text_free) char *temp_path = mem_format("%s.new", path);
    int r = tree_remove(temp_path);

    if (r == 0 && symlink(target, temp_path) < 0)
        r = err_new(-errno);
    return r < 0 ? err_up(r) : err_up(exchange(temp_path, path));
}

static int make_private(const char *task_path)
{
    const char *id = strrchr(task_path, '/') + 1;
    scope(text_free) char *target = mem_format("../../memory/%s", id);
    scope(text_free) char *link = mem_format("%s/private", task_path);
    scope(text_free) char *memory_dir = mem_format("%s/../../memory/%s", task_path, id);
    scope(text_free) char *runtime = mem_format("%s/runtime", memory_dir);

    if ((mkdir(memory_dir, 0700) < 0 && errno != EEXIST) ||
        (mkdir(runtime, 0700) < 0 && errno != EEXIST))
        return err_new(-errno);
    return err_up(put_link(target, link));
}

/* Move the files of a running task. Copy first, so that each file always exists. */
static int move_files(const char *task_path)
{
    scope(text_free) char *containers = mem_format("%s/containers", task_path);
    scope(text_free) char *runtime = mem_format("%s/runtime", task_path);
    scope(text_free) char *prepared = mem_format("%s/prepared", task_path);
    scope(text_free) char *copy = mem_format("%s/private/prepared", task_path);
    int r = copy_file(prepared, copy);

    if (r == 0)
        r = each_in(containers, copy_config, task_path);
    if (r == 0)
        r = each_in(runtime, copy_runtime, task_path);
    if (r == 0)
        r = each_in(containers, link_config, task_path);
    if (r == 0 && unlink(prepared) < 0 && errno != ENOENT)
        r = err_new(-errno);
    return err_up(r);
}

int private_files_create(const char *task_path)
{
    scope(text_free) char *runtime = mem_format("%s/runtime", task_path);
    Supervise__Spec *spec = NULL;
    int r;

    if (private_files_exist(task_path))
        return 0;
    r = task_dir_read_spec(task_path, &spec);
    if (r < 0)
        return err_up(r);
    r = make_private(task_path);
    if (r == 0 && spec)
        r = task_dir_write_spec(task_path, spec);
    if (r == 0)
        r = move_files(task_path);
    if (r == 0)
        r = link_dir("private/runtime", runtime);
    if (spec)
        supervise__spec__free_unpacked(spec, NULL);
    return err_up(r);
}

/* ---- lifecycle */

struct move_state {
    const char *dir;
    int r;
};

/* A task without a spec has not created any files. */
static void move_task(void *context, const char *task_id)
{
    struct move_state *move_state = context;
    scope(text_free) char *path = task_dir_path(move_state->dir, task_id);
    scope(text_free) char *spec = mem_format("%s/spec", path);

    if (move_state->r == 0 && access(spec, F_OK) == 0)
        move_state->r = private_files_create(path);
}

char *private_files_open(const char *dir, const char *worker_id)
{
    struct move_state move_state = {.dir = dir};
    char *problem = private_files_prepare(dir, worker_id);
    int r = problem ? 0 : task_dir_each(dir, move_task, &move_state);

    r = r < 0 ? r : move_state.r;
    return problem || r == 0 ? problem : mem_format("%s/memory: %s", dir, strerror(-r));
}

void private_files_close(const char *dir)
{
    scope(text_free) char *link = mem_format("%s/memory", dir);
    scope(text_free) char *memory_dir = existing_memory_dir(dir);

    if (!memory_dir || rmdir(memory_dir) == 0)
        unlink(link);
}

int private_files_clear(const char *dir)
{
    scope(text_free) char *memory_dir = existing_memory_dir(dir);
    int r = memory_dir ? tree_remove(memory_dir) : 0;

    private_files_close(dir);
    return err_up(r);
}

bool private_files_exist(const char *task_path)
{
    scope(text_free) char *path = mem_format("%s/private", task_path);

    return access(path, F_OK) == 0;
}

int private_files_remove(const char *task_path)
{
    scope(text_free) char *link = mem_format("%s/private", task_path);
    scope(text_free) char *path = realpath(link, NULL);

    return path ? err_up(tree_remove(path)) : 0;
}

int private_files_link(const char *container, const char *file)
{
    scope(text_free) char *target = mem_format("../../private/%s.json", container);

    return private_files_exist(".") ? err_up(put_link(target, file)) : 0;
}

/* ---- a load balancer node's certificates */

static int move_dir_to_disk(const char *path)
{
    scope(text_free) char *temp_path = mem_format("%s.new", path);
    scope(text_free) char *memory_dir = NULL;
    struct stat st;
    int r;

    if (lstat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return 0;
    memory_dir = realpath(path, NULL);
    r = tree_remove(temp_path); /* Left over from an interrupted attempt. */
    if (r == 0)
        r = copy_files(path, temp_path);
    if (r == 0)
        r = exchange(temp_path, path);
    return r < 0 || !memory_dir ? err_up(r) : err_up(tree_remove(memory_dir));
}

int private_files_move_dir(const char *path, bool in_memory)
{
    const char *name = strrchr(path, '/') + 1;
    scope(text_free) char *target = mem_format("../memory/%s", name);
    scope(text_free) char *memory_dir = mem_format("%.*s%s", (int)(name - path), path, target);
    struct stat st;
    int r;

    if (!in_memory)
        return err_up(move_dir_to_disk(path));
    if (lstat(path, &st) == 0 && S_ISLNK(st.st_mode) && access(path, F_OK) == 0)
        return 0;
    r = copy_files(path, memory_dir);
    return r < 0 ? err_up(r) : err_up(link_dir(target, path));
}
