#include "server/worker/volumes/rebuild.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/system/clock.h"
#include "server/system/program.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/limited_volume.h"
#include "server/worker/volumes/mounts.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/sync/local_users.h"
#include "server/worker/volumes/volumes.h"
#include "server/worker/volumes/written.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define WORKER_DIR    "../.."
#define NO_TIMEOUT_MS (UINT64_MAX / 2) /* Copying takes as long as the volume is large. */
#define NO_TASK_ID    "00000000000000000000000000000000" /* An agent's start removes its drafts. */

enum { SPARE_DIVISOR = 5 }; /* A move into the store needs a fifth more space than the files. */

struct rebuild {
    const char *path, *draft;
    uint64_t limit_bytes; /* 0: no limit. */
    bool is_stored;
    uint64_t written_ms; /* Unless this is 0, the volume stays as it is if it is written later. */
};

/* ---- the copy */

/* syncfs() reports only the errors since its descriptor was opened. */
static char *copy_files(const char *from, const char *to)
{
    scope(text_free) char *all = mem_format("%s/.", from), *into = mem_format("%s/.", to);
    const char *const argv[] = {"cp", "-a", "--sparse=always", all, into, NULL};
    const struct program program = {.argv = argv, .timeout_ms = NO_TIMEOUT_MS};
    scope(file_close) int top = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    char *problem = NULL;
    int r = top < 0 ? -errno : program_run(&program, NULL, &problem);

    if (r == 0 && syncfs(top) < 0)
        r = -errno;
    return r < 0 && !problem ? mem_format("%s: %s", to, strerror(-r)) : problem;
}

static char *copy_into_image(const struct rebuild *rebuild, const char *from)
{
    scope(text_free) char *to = NULL;
    char *problem = limited_volume_create(rebuild->draft, rebuild->limit_bytes);

    if (!problem)
        problem = limited_volume_mount(rebuild->draft, "volumes/@new", &to);
    if (!problem)
        problem =
            mkdir(to, 0700) < 0 ? mem_format("%s: %s", to, strerror(errno)) : copy_files(from, to);
    if (problem && strstr(problem, strerror(ENOSPC))) {
        free(problem);
        return mem_string("its files do not fit: raise the limit");
    }
    return problem;
}

/* Runs in a process of its own, whose mounts end with it. */
static char *fill_draft(const void *context)
{
    const struct rebuild *rebuild = context;
    scope(text_free) char *mounted = NULL;
    char *problem = file_systems_isolate_mounts();
    const char *from;

    setenv("LC_ALL", "C", 1); /* An error of cp is recognized by its text. */
    mkdir("volumes", 0700);
    if (!problem && limited_volume_size(rebuild->path) != 0)
        problem = limited_volume_mount(rebuild->path, "volumes/@old", &mounted);
    if (problem)
        return problem;
    from = mounted ? mounted : rebuild->path;
    return rebuild->limit_bytes ? copy_into_image(rebuild, from) : copy_files(from, rebuild->draft);
}

static char *install(const struct rebuild *rebuild)
{
    const char *draft = rebuild->draft, *path = rebuild->path;
    scope(file_close) int fd = open(draft, O_RDONLY | O_CLOEXEC);
    int r;

    if (fd < 0 || (rebuild->is_stored ? syncfs(fd) : fsync(fd)) < 0 ||
        renameat2(AT_FDCWD, draft, AT_FDCWD, path, RENAME_EXCHANGE) < 0)
        return mem_format("%s: %s", draft, strerror(errno));
    r = directory_sync_parent(path);
    if (r < 0)
        (void)renameat2(AT_FDCWD, draft, AT_FDCWD, path, RENAME_EXCHANGE);
    return r < 0 ? mem_format("%s: %s", path, strerror(-r)) : NULL;
}

/* Return 0 if there is no such file. */
static ino_t inode_of(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 ? st.st_ino : 0;
}

/* The caller holds the volume's exclusive lock. Removals do not take that. */
static char *replace(const char *task_id, struct rebuild rebuild)
{
    scope(text_free) char *draft = mem_format("%s.%s", rebuild.path, task_id);
    const ino_t inode = inode_of(rebuild.path);
    char *problem = snapshot_store_remove(WORKER_DIR, draft);

    rebuild.draft = draft;
    if (!problem && rebuild.is_stored)
        problem = snapshot_store_add(WORKER_DIR, NULL, draft);
    if (!problem)
        problem = file_systems_run_apart(fill_draft, &rebuild);
    if (!problem && rebuild.written_ms && written_last_ms(rebuild.path) != rebuild.written_ms)
        problem = mem_string("it was written during the copy");
    if (!problem && inode_of(rebuild.path) != inode)
        problem = mem_string("it was removed during the copy");
    if (!problem)
        problem = install(&rebuild);
    free(snapshot_store_remove(WORKER_DIR, draft)); /* The task's end tries again. */
    return problem;
}

bool rebuild_is_elsewhere(const char *dir, const char *path)
{
    scope(text_free) char *subvolume = snapshot_store_resolve(dir, path);
    scope(mounts_free) struct mounts *mounts = mounts_read("/proc/self/mountinfo");
    struct stat st;

    return (!subvolume && lstat(path, &st) == 0 && S_ISLNK(st.st_mode)) ||
           mounts_are_within(mounts, path);
}

/* ---- into the store */

/* The store is not encrypted. */
bool rebuild_wants_store(const Supervise__Spec *spec, const char *name)
{
    const Worker__Assignment *assignment = spec->assignment;
    scope(text_free) char *obstacle = NULL;

    if (!assignment || volume_is_encrypted(name) ||
        !text_in_array(name, assignment->lasting_volumes, assignment->n_lasting_volumes))
        return false;
    obstacle = snapshot_store_obstacle(WORKER_DIR);
    return !obstacle;
}

/* A copy that cannot succeed would fill the store for all its volumes, at each start. */
static bool fits(const char *path)
{
    struct tree_size size = {0};

    tree_add_size(path, &size);
    return !size.error &&
           size.bytes + size.bytes / SPARE_DIVISOR < snapshot_store_free_bytes(WORKER_DIR);
}

/* A task that starts later waits for the lock, and one that has started has a spec by now. The task
 * does not wait for a backup, which holds the lock for as long as it reads. */
static char *move_in(const char *task_id, struct rebuild rebuild)
{
    const char *path = rebuild.path, *name = strrchr(path, '/') + 1;
    scope(file_close) int lock = limited_volume_lock(WORKER_DIR, name, VOLUME_LOCK_TRY_WRITE);

    if (snapshot_store_has_volume(WORKER_DIR, name))
        return NULL;
    if (lock < 0 || volume_has_other_user_here(WORKER_DIR, name, task_id))
        return mem_string("it is in use");
    if (rebuild_is_elsewhere(WORKER_DIR, path))
        return mem_string("it is a symbolic link, or has a mount point");
    if (!fits(path))
        return mem_string("the disk has no space for a second copy");
    if (rebuild.limit_bytes == 0)
        rebuild.limit_bytes = limited_volume_size(path);
    rebuild.is_stored = true;
    return replace(task_id, rebuild);
}

void rebuild_into_store(const Supervise__Spec *spec)
{
    scope(text_free) char *dir = realpath(WORKER_DIR, NULL);

    for (size_t i = 0; dir && spec->definition && i < spec->definition->n_volumes; i++) {
        const Ecs__Volume *volume = spec->definition->volumes[i];
        scope(text_free) char *name = volumes_stored_name(spec, volume), *problem = NULL;
        scope(text_free) char *path = mem_format("%s/volumes/%s", dir, name);

        if (volume_is_shared(volume) && !pool_volume_file_system(spec, volume->name) &&
            access(path, F_OK) == 0 && !snapshot_store_has_volume(dir, name) &&
            rebuild_wants_store(spec, name))
            problem = move_in(
                spec->task_id,
                (struct rebuild){.path = path,
                                 .limit_bytes = *spec->runtime ? volume_size_limit(volume) : 0});
        if (problem)
            fprintf(stderr, "volume %s stays outside the store: %s\n", name, problem);
    }
}

/* Without a task, nothing says that no operator or other program is writing to it. */
char *rebuild_idle_into_store(const char *dir, const char *name, uint64_t quiet_ms)
{
    scope(text_free) char *path = mem_format("%s/volumes/%s", dir, name);
    scope(text_free) char *scratch = mem_format("%s/store/rebuild", dir);
    uint64_t written_ms;
    char *problem;

    if (access(path, F_OK) < 0 || volume_is_encrypted(name) ||
        snapshot_store_has_volume(dir, name) || rebuild_is_elsewhere(dir, path) ||
        volume_has_other_user_here(dir, name, NO_TASK_ID))
        return NULL;
    written_ms = written_last_ms(path);
    if (written_ms > clock_wall_ms() - quiet_ms)
        return NULL;
    problem = snapshot_store_open(dir);
    if (problem)
        return problem;
    if (directory_make(scratch) < 0 || chdir(scratch) < 0) /* It is as deep as a task's. */
        return mem_format("%s: %s", scratch, strerror(errno));
    if (limited_volume_size(path) != 0) /* Mounting an image writes to it. */
        written_ms = 0;
    return move_in(NO_TASK_ID, (struct rebuild){.path = path, .written_ms = written_ms});
}

/* ---- size limits */

char *rebuild_with_limit(const Supervise__Spec *spec, const char *path, uint64_t limit_bytes)
{
    const char *name = strrchr(path, '/') + 1;
    scope(file_close) int lock = limited_volume_lock(WORKER_DIR, name, VOLUME_LOCK_WRITE);
    scope(text_free) char *problem = NULL;

    if (lock < 0)
        problem = mem_string(strerror(-lock));
    else if (limited_volume_size(path) == limit_bytes)
        return NULL;
    else if (volume_has_other_limit_here(WORKER_DIR, name, limit_bytes))
        problem = mem_string(
            "a task without that limit uses it: stop all its tasks, and give them the same limit");
    else if (rebuild_is_elsewhere(WORKER_DIR, path))
        problem = mem_format("%s is a symbolic link or a mount point: remove the limit", path);
    else
        problem =
            replace(spec->task_id,
                    (struct rebuild){.path = path,
                                     .limit_bytes = limit_bytes,
                                     .is_stored = !volume_is_encrypted(name) &&
                                                  snapshot_store_has_volume(WORKER_DIR, name)});
    return problem ? mem_format("volume %s cannot get its size limit: %s", name, problem) : NULL;
}
