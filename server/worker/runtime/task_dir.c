#include "server/worker/runtime/task_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/short_id.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

static int ensure_dir(const char *path)
{
    if (mkdir(path, 0755) < 0 && errno != EEXIST)
        return err_new(-errno);
    return 0;
}

int task_dir_init(const char *dir)
{
    scope(text_free) char *tasks = mem_format("%s/tasks", dir);
    scope(text_free) char *ended = mem_format("%s/ended", dir);
    int r = ensure_dir(dir);

    if (r < 0)
        return err_up(r);
    r = ensure_dir(tasks);
    if (r < 0)
        return err_up(r);
    return err_up(ensure_dir(ended));
}

char *task_dir_nearest(const char *dir)
{
    scope(text_free) char *path = mem_format("%s%s", *dir == '/' ? "" : "./", dir);
    char *resolved;

    while (!(resolved = realpath(*path ? path : "/", NULL)) && strchr(path, '/'))
        *strrchr(path, '/') = '\0';
    return resolved ? resolved : mem_string("/"); /* The working directory was removed. */
}

char *task_dir_path(const char *dir, const char *task_id)
{
    return mem_format("%s/tasks/%s", dir, task_id);
}

int task_dir_create(const char *dir, const char *task_id)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);
    scope(text_free) char *work = mem_format("%s/work", path);
    int r = ensure_dir(path);

    if (r < 0)
        return err_up(r);
    return err_up(ensure_dir(work));
}

/* ---- removing */

static bool is_log(const char *name)
{
    const char *extension = strrchr(name, '.');

    return extension && (!strcmp(extension, ".log") || !strcmp(extension, ".marks")) &&
           strcmp(name, "shim.log");
}

static int remove_all_but_logs(const char *path)
{
    scope(directory_close) DIR *entries = NULL;
    int r = directory_open(path, &entries);

    for (const char *entry; r == 0 && (entry = directory_read(entries, &r));) {
        scope(text_free) char *inner = mem_format("%s/%s", path, entry);

        if (!is_log(entry))
            r = tree_remove(inner);
    }
    return err_up(r);
}

char *task_dir_read_origin(const char *path)
{
    scope(text_free) char *file = mem_format("%s/origin", path);
    scope(buffer_fini) struct buffer origin = {0};
    Supervise__Spec *spec;

    if (task_dir_read_spec(path, &spec) == 0) {
        const Worker__Assignment *task = spec->assignment;

        if (task && *task->service)
            buffer_append_format(&origin, "%s/%s", basename(task->cluster), task->service);
        if (task && *task->service && *task->member_name)
            buffer_append_format(&origin, ".%u", task->member_number);
        supervise__spec__free_unpacked(spec, NULL);
    } else if (file_read(file, PATH_MAX, &origin) < 0) {
        return NULL;
    }
    return origin.len > 0 ? mem_string(buffer_text(&origin)) : NULL;
}

int task_dir_retire(const char *dir, const char *task_id)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);
    scope(text_free) char *to = mem_format("%s/ended/%s", dir, task_id);
    scope(text_free) char *origin_file = mem_format("%s/origin", path);
    scope(text_free) char *origin = task_dir_read_origin(path);
    int r = private_files_remove(path);

    if (r == 0)
        r = remove_all_but_logs(path);
    if (r < 0)
        return err_up(r);
    if (rmdir(path) == 0 || errno == ENOENT) /* No logs. */
        return 0;
    if (origin) /* The logs are kept without it if the disk is full. */
        (void)file_write(origin_file, O_CREAT | O_TRUNC | O_NOFOLLOW, 0644, text_bytes(origin));
    return rename(path, to) < 0 ? err_new(-errno) : 0;
}

struct search {
    const char *typed;
    char *id;
    char *path;
    bool is_ambiguous;
};

/* A task that moves from tasks/ to ended/ during the search is found twice. */
static int find_in(struct search *search, const char *dir, const char *inner)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, inner);
    scope(directory_close) DIR *entries = NULL;
    int r = directory_open(path, &entries);

    for (const char *entry; (entry = directory_read(entries, &r));) {
        if (!id_is_valid(entry) || !short_id_matches(entry, search->typed))
            continue;
        search->is_ambiguous |= search->id && strcmp(search->id, entry) != 0;
        free(search->id);
        free(search->path);
        search->id = mem_string(entry);
        search->path = mem_format("%s/%s", path, entry);
    }
    return err_up(r);
}

int task_dir_find(const char *dir, const char *typed, char **out_path)
{
    struct search search = {.typed = typed};
    int r = find_in(&search, dir, "tasks");

    if (r == 0)
        r = find_in(&search, dir, "ended");
    free(search.id);
    if (search.path && !search.is_ambiguous) {
        *out_path = search.path;
        return 0;
    }
    free(search.path);
    if (r < 0)
        return err_up(r);
    return search.is_ambiguous ? TASK_DIR_AMBIGUOUS : TASK_DIR_ABSENT;
}

int task_dir_each(const char *dir, void (*each)(void *context, const char *task_id), void *context)
{
    scope(text_free) char *tasks = mem_format("%s/tasks", dir);
    scope(directory_close) DIR *entries = opendir(tasks);
    int r = entries ? 0 : err_new(-errno);

    for (const char *entry; (entry = directory_read(entries, &r));)
        if (id_is_valid(entry))
            each(context, entry);
    return err_up(r);
}

/* ---- spec and state: not synced, because they describe processes. After a power failure, the boot
 * id shows that those are gone. */

static bool is_valid_spec(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        for (size_t w = 0; w < spec->containers[i]->n_waits; w++)
            if (spec->containers[i]->waits[w]->container >= i ||
                spec->containers[i]->waits[w]->until > SUPERVISE__UNTIL__HEALTHY)
                return false;
    return true;
}

/* Read a file from private/ if it is there, or else from the task's directory. */
static int read_private(const char *path, const char *name, const ProtobufCMessageDescriptor *type,
                        ProtobufCMessage **out)
{
    scope(text_free) char *private = mem_format("%s/private", path);
    int r = message_file_read(private, name, type, out);

    return r == MESSAGE_FILE_ABSENT ? message_file_read(path, name, type, out) : r;
}

static int write_private(const char *path, const char *name, const ProtobufCMessage *message)
{
    scope(text_free) char *private = mem_format("%s/private", path);

    return err_up(message_file_write(private, name, message));
}

int task_dir_read_spec(const char *path, Supervise__Spec **out)
{
    ProtobufCMessage *message;
    int r = read_private(path, "spec", &supervise__spec__descriptor, &message);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    if (!is_valid_spec((Supervise__Spec *)message)) {
        message_free(message);
        return TASK_DIR_DAMAGED;
    }
    *out = (Supervise__Spec *)message;
    return 0;
}

/* Write the minimal spec that is needed to clean up the task after its private files are lost. */
static int write_minimal_spec(const char *path, const Supervise__Spec *spec)
{
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Worker__Assignment assignment = WORKER__ASSIGNMENT__INIT;
    Supervise__Spec minimal = SUPERVISE__SPEC__INIT;
    size_t count = spec->definition ? spec->definition->n_volumes : 0;
    Ecs__Volume *volumes = mem_new_array(Ecs__Volume, count + 1);
    Ecs__Volume **list = mem_new_array(Ecs__Volume *, count + 1);
    int r;

    for (size_t i = 0; i < count; i++) {
        ecs__volume__init(&volumes[i]);
        volumes[i].name = spec->definition->volumes[i]->name;
        list[i] = &volumes[i];
    }
    definition.volumes = list;
    definition.n_volumes = count;
    assignment.task_id = spec->task_id;
    minimal.task_id = spec->task_id;
    minimal.runtime = spec->runtime;
    minimal.cgroups = spec->cgroups;
    minimal.n_cgroups = spec->n_cgroups;
    minimal.cgroup_path = spec->cgroup_path;
    minimal.own_users = spec->own_users;
    minimal.definition = &definition;
    minimal.assignment = &assignment;
    r = message_file_write(path, "spec", &minimal.base);
    free(list);
    free(volumes);
    return err_up(r);
}

int task_dir_write_spec(const char *path, const Supervise__Spec *spec)
{
    int r;

    if (!private_files_exist(path))
        return err_up(message_file_write(path, "spec", &spec->base));
    r = write_private(path, "spec", &spec->base);
    return r < 0 ? err_up(r) : err_up(write_minimal_spec(path, spec));
}

int task_dir_read_state(const char *path, Supervise__State **out)
{
    ProtobufCMessage *message;
    int r = message_file_read(path, "state", &supervise__state__descriptor, &message);
    Supervise__State *state;

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    state = (Supervise__State *)message;
    if (!state->report) {
        supervise__state__free_unpacked(state, NULL);
        return TASK_DIR_DAMAGED;
    }
    *out = state;
    return 0;
}

int task_dir_write_state(const char *path, const Supervise__State *state)
{
    return err_up(message_file_update(path, "state", &state->base));
}

int task_dir_read_prepared(const char *path, Supervise__Prepared **out)
{
    ProtobufCMessage *message;
    int r = read_private(path, "prepared", &supervise__prepared__descriptor, &message);

    if (r == 0)
        *out = (Supervise__Prepared *)message;
    return r < 0 ? err_up(r) : r;
}

int task_dir_write_prepared(const char *path, const Supervise__Prepared *prepared)
{
    return private_files_exist(path)
               ? err_up(write_private(path, "prepared", &prepared->base))
               : err_up(message_file_write(path, "prepared", &prepared->base));
}

/* ---- the lock: a POSIX record lock, because the kernel reports which process holds it */

int task_dir_lock(const char *path, int *out_fd)
{
    scope(text_free) char *file = mem_format("%s/lock", path);
    scope(file_close) int fd = open(file, O_RDWR | O_CREAT | O_CLOEXEC, 0640);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    if (fd < 0)
        return err_new(-errno);
    if (fcntl(fd, F_SETLK, &lock) < 0)
        return errno == EAGAIN || errno == EACCES ? TASK_DIR_HELD : err_new(-errno);
    *out_fd = fd;
    fd = -1;
    return 0;
}

pid_t task_dir_lock_holder(const char *path)
{
    scope(text_free) char *file = mem_format("%s/lock", path);
    scope(file_close) int fd = open(file, O_RDWR | O_CLOEXEC);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    if (fd < 0 || fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK)
        return 0;
    return lock.l_pid;
}
