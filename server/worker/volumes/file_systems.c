#include "server/worker/volumes/file_systems.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/users/id_range.h"
#include "server/worker/users/user_namespace.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/file_system_root.h"
#include "server/worker/volumes/file_system_settings.h"
#include "storage/files/file.h"

enum {
    CLONE_TREE = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH | AT_RECURSIVE,
    GRACE_MS = 1000, /* Time for the probing process to stop its own `mount`. */
};

/* Prefix an error with the volume's name. Takes ownership of `problem`. */
static char *describe_volume_error(const Supervise__FileSystem *file_system, char *problem)
{
    scope(text_free) char *error = problem;

    return error ? mem_format("volume %s (%s, %s): %s", file_system->volume, file_system->id,
                              file_system->source, error)
                 : NULL;
}

static char *failure(const char *what)
{
    return mem_format("%s: %s", what, strerror(errno));
}

/* Host mounts still propagate in, as an automounter requires, but mounts made here do not propagate
 * out. */
static char *stop_mount_propagation(void)
{
    return mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ? failure("mount namespace") : NULL;
}

char *file_systems_isolate_mounts(void)
{
    return unshare(CLONE_NEWNS) < 0 ? failure("mount namespace") : stop_mount_propagation();
}

/* Apply a user namespace's maps to a tree that is not attached yet. */
static int map_tree(int tree, int user_ns)
{
    struct mount_attr map = {.attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (unsigned)user_ns};

    return mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &map, sizeof map) < 0 ? -errno : 0;
}

char *file_systems_run_apart(char *(*run)(const void *context), const void *context)
{
    scope(buffer_fini) struct buffer problem = {0};
    pid_t parent = getpid(), child;
    scope(file_close) int problem_fd = memfd_create("problem", MFD_CLOEXEC);
    int status = 0;

    child = problem_fd < 0 ? -1 : fork();
    if (child < 0)
        return failure("fork");
    if (child == 0) {
        const char *text;

        if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
            _exit(1);
        text = run(context);
        if (text)
            (void)file_write_all(problem_fd, text_bytes(text));
        _exit(text != NULL);
    }
    if (TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child && status == 0)
        return NULL;
    (void)file_read_at(problem_fd, 0, PIPE_BUF, &problem);
    return mem_string(problem.len > 0 ? buffer_text(&problem) : "a helper process was killed");
}

/* ---- probing */

/* The result that the probing process sends to its parent in one write. */
struct probe_result {
    bool maps_ids;
    char problem[PIPE_BUF / 4]; /* "": no error. */
};

static bool maps_ids(int root)
{
    scope(file_close) int tree = open_tree(root, "", CLONE_TREE);
    scope(file_close) int user_ns = -1;

    return tree >= 0 && user_ns_create_single(0, 0, 0, 0, false, &user_ns) == 0 &&
           map_tree(tree, user_ns) == 0;
}

static char *provide_lab_disk(const Supervise__FileSystem *file_system)
{
    scope(text_free) char *path = mem_string(file_system->mount_point);

    if (!text_ends_with(path, LAB_ENCRYPTED))
        return NULL;
    return encrypted_disk_provide(dirname(dirname(path)), file_system->mount_point);
}

char *file_systems_open(const Supervise__FileSystem *file_system, const char *task_id,
                        const char *mount_path, int *out_fd)
{
    char *problem;

    if (file_system_is_export(file_system))
        problem = file_systems_isolate_mounts();
    else
        problem = provide_lab_disk(file_system);
    return problem ? problem : file_system_root_open(file_system, task_id, mount_path, out_fd);
}

static char *probe(const Supervise__Spec *spec, const Supervise__FileSystem *file_system,
                   const char *mount_path, bool *out_maps_ids)
{
    scope(file_close) int root = -1;
    struct statx st;
    Supervise__FileSystem existing = *file_system;
    char *problem;

    if (file_system->seeds) /* That needs the image, which is not there yet. */
        existing.root = "";
    problem = file_systems_open(&existing, spec->task_id, mount_path, &root);
    if (problem)
        return problem;
    /* Until now the kernel may have answered from its cache. */
    if (statx(root, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &st) < 0)
        return failure("root directory");
    *out_maps_ids = *spec->runtime && maps_ids(root);
    return NULL;
}

static _Noreturn void probe_and_exit(const Supervise__Spec *spec,
                                     const Supervise__FileSystem *file_system,
                                     const char *mount_path, int result_fd)
{
    struct probe_result probe_result = {0};
    const char *problem = probe(spec, file_system, mount_path, &probe_result.maps_ids);

    strncpy(probe_result.problem, problem ? problem : "", sizeof probe_result.problem - 1);
    _exit(write(result_fd, &probe_result, sizeof probe_result) != sizeof probe_result);
}

/* A child that does not respond is not waited for: FUSE, for example, lets no signal interrupt a
 * request. */
static char *read_probe_result(pid_t child, int result_fd, Supervise__FileSystem *file_system)
{
    struct pollfd ready = {.fd = result_fd, .events = POLLIN};
    struct probe_result probe_result;

    if (poll(&ready, 1, (int)file_system->timeout_s * 1000 + GRACE_MS) <= 0) {
        kill(child, SIGKILL);
        return mem_format("it did not respond within %u s", file_system->timeout_s);
    }
    if (read(result_fd, &probe_result, sizeof probe_result) != sizeof probe_result)
        return mem_string("the process that was checking it was killed");
    file_system->maps_ids = probe_result.maps_ids;
    return *probe_result.problem ? mem_string(probe_result.problem) : NULL;
}

static char *probe_in_child(const Supervise__Spec *spec, Supervise__FileSystem *file_system,
                            const char *mount_path)
{
    scope(file_close) int result_fd = -1;
    pid_t parent = getpid(), child;
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return failure("pipe");
    result_fd = ends[0];
    child = fork();
    if (child == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
            _exit(1);
        probe_and_exit(spec, file_system, mount_path, ends[1]);
    }
    close(ends[1]);
    return child < 0 ? failure("fork") : read_probe_result(child, result_fd, file_system);
}

static char *prepare_and_probe(const Supervise__Spec *spec, Supervise__FileSystem *file_system)
{
    scope(text_free) char *mount_path = mem_format("volumes/%s", file_system->volume);
    scope(text_free) char *root = mem_format("%s%s", file_system->source, file_system->root);

    if (!*spec->runtime && file_system_is_export(file_system))
        return mem_string("only containers can mount an export: specify an image, or mount it on "
                          "the machine and give --file-system that directory");
    if (!*spec->runtime && file_system->read_only)
        return mem_string("elasticfilesystem:ClientWrite is not allowed, and only containers can "
                          "have a read-only volume: specify an image");
    if ((mkdir("volumes", 0700) < 0 && errno != EEXIST) ||
        (*spec->runtime ? mkdir(mount_path, 0700) : symlink(root, mount_path)) < 0)
        return failure(mount_path);
    return probe_in_child(spec, file_system, mount_path);
}

char *file_systems_probe(const Supervise__Spec *spec)
{
    char *problem = NULL;

    for (size_t i = 0; i < spec->n_file_systems && !problem; i++)
        problem = describe_volume_error(spec->file_systems[i],
                                        prepare_and_probe(spec, spec->file_systems[i]));
    return problem;
}

/* ---- a container's mounts */

/* Return whether this path is one of the container's volumes, and whether all uses are
 * read-only. */
static bool is_used(const struct volumes *volumes, const char *path, bool *out_read_only)
{
    bool used = false;

    *out_read_only = true;
    for (size_t i = 0; i < volumes->mount_count; i++)
        if (strcmp(volumes->mounts[i].source, path) == 0) {
            used = true;
            *out_read_only &= volumes->mounts[i].read_only;
        }
    return used;
}

static char *wrong_user_error(const Supervise__FileSystem *file_system, const char *container,
                              uint32_t uid, uint32_t gid)
{
    const Supervise__User *user = file_system->user;

    return mem_format("container %s runs as %u:%u, and cannot act as the user of %s here: give it "
                      "\"user\": \"%u:%u\"",
                      container, uid, gid,
                      *file_system->access_point ? file_system->access_point
                                                 : "a client without root access",
                      user->uid, user->gid);
}

/* Return the ids as which a container acts: the access point's or its own, with root squashed. */
static Supervise__User effective_user(const Supervise__FileSystem *file_system,
                                      const Supervise__User *own)
{
    Supervise__User user = file_system->user ? *file_system->user : *own;

    if (file_system->squashes_root && (user.uid == 0 || user.gid == 0))
        user.gid = USER_NS_NOBODY;
    if (file_system->squashes_root && user.uid == 0)
        user.uid = USER_NS_NOBODY;
    return user;
}

/* Return whether root must be squashed, but the mount does not do it. */
static bool is_open_to_root(const Supervise__FileSystemMount *use)
{
    return use->file_system->squashes_root && !use->mapped;
}

/* Containers that share their processes reach each other's mounts through /proc. */
static char *check_shared_processes(const Supervise__Spec *spec,
                                    const Supervise__FileSystemMount *use)
{
    if (!is_open_to_root(use) || !*spec->runtime || !spec->definition->has_pid_mode ||
        spec->n_containers == 1)
        return NULL;
    return mem_string(
        "elasticfilesystem:ClientRootAccess is not allowed, and a task without a user "
        "namespace cannot keep its other containers from acting as root there: "
        "remove pidMode");
}

char *file_systems_assign(const Supervise__Spec *spec, const struct volumes *volumes, uint32_t uid,
                          uint32_t gid, uint32_t first_id, Supervise__Container *container)
{
    scope(text_free) char *dir = realpath(".", NULL);
    Supervise__User inside = SUPERVISE__USER__INIT, acting = SUPERVISE__USER__INIT;
    bool has_user_ns = first_id >= ID_RANGE_SIZE;

    inside.uid = uid;
    inside.gid = gid;
    acting.uid = first_id + uid;
    acting.gid = first_id + gid;
    if (!dir)
        return failure("the task's directory");
    if (spec->n_file_systems)
        container->file_systems = mem_new_array(Supervise__FileSystemMount *, spec->n_file_systems);
    for (size_t i = 0; i < spec->n_file_systems; i++) {
        Supervise__FileSystem own = *spec->file_systems[i], *file_system = &own;
        Supervise__User user = effective_user(file_system, &inside);
        bool is_squashed_by_mount = file_system->squashes_root && has_user_ns;
        scope(text_free) char *path = mem_format("%s/volumes/%s", dir, file_system->volume);
        Supervise__FileSystemMount use = SUPERVISE__FILE_SYSTEM_MOUNT__INIT;
        /* Mapping only group 0 would leave the user's own earlier files without a valid group. */
        bool maps_only_group = !own.user && !has_user_ns && uid != 0;
        bool read_only;
        char *problem;

        if (!is_used(volumes, path, &read_only))
            continue;
        own.user = is_squashed_by_mount && !own.user && uid != 0 ? NULL : &user;
        use.file_system = file_system;
        use.target = path;
        use.read_only = read_only || file_system->read_only;
        use.mapped = is_squashed_by_mount || user.uid != uid || user.gid != gid ? &acting : NULL;
        use.maps_others = file_system->is_pooled && has_user_ns;
        problem = use.mapped && (!file_system->maps_ids || maps_only_group)
                      ? wrong_user_error(file_system, container->name, uid, gid)
                      : check_shared_processes(spec, &use);
        if (problem)
            return describe_volume_error(file_system, problem);
        container->file_systems[container->n_file_systems++] =
            (Supervise__FileSystemMount *)message_copy(&use.base);
    }
    return NULL;
}

/* Map the container's user to the file system's. If that has none, only root is squashed. */
static int map_users(int tree, const Supervise__FileSystemMount *use, const Supervise__Users *users)
{
    const Supervise__User *owner = use->file_system->user, *host = use->mapped;
    scope(file_close) int user_ns = -1;
    int r = owner ? user_ns_create_single(owner->uid, owner->gid, host->uid, host->gid,
                                          use->maps_others, &user_ns)
                  : user_ns_create_squashing(users->first, host->uid - users->first,
                                             host->gid - users->first, &user_ns);

    return r < 0 ? r : map_tree(tree, user_ns);
}

/* The root directory is mounted by descriptor, because its path may point elsewhere by now. The OCI
 * runtime would restrict the top mount, but not its submounts. */
static char *mount_one(const Supervise__FileSystemMount *use, const Supervise__Users *users,
                       const char *task_id)
{
    struct mount_attr limits = {.attr_set = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                                            (use->read_only ? MOUNT_ATTR_RDONLY : 0)};
    scope(file_close) int root = -1;
    scope(file_close) int tree = -1;
    char *problem = file_system_root_open(use->file_system, task_id, use->target, &root);
    int r;

    if (problem)
        return problem;
    tree = open_tree(root, "", CLONE_TREE);
    if (tree < 0)
        return failure("open_tree");
    r = use->mapped ? map_users(tree, use, users) : 0;
    if (r < 0)
        return mem_format("map the access point's user: %s", strerror(-r));
    if (mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &limits, sizeof limits) < 0)
        return failure("mount_setattr");
    if (file_system_is_export(use->file_system) && umount2(use->target, MNT_DETACH) < 0)
        return failure("umount");
    if (move_mount(tree, "", AT_FDCWD, use->target, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return failure("move_mount");
    return NULL;
}

char *file_systems_mount(const Supervise__Container *container, const char *task_id)
{
    char *problem = container->n_file_systems ? stop_mount_propagation() : NULL;

    for (size_t i = 0; i < container->n_file_systems && !problem; i++) {
        const Supervise__FileSystemMount *use = container->file_systems[i];

        problem =
            describe_volume_error(use->file_system, mount_one(use, container->users, task_id));
    }
    return problem;
}

bool file_systems_are_mapped(const Supervise__Container *container, const char *path)
{
    for (size_t i = 0; i < container->n_file_systems; i++)
        if (container->file_systems[i]->mapped && !strcmp(container->file_systems[i]->target, path))
            return true;
    return false;
}

bool file_systems_forbid_root(const Supervise__Container *container)
{
    for (size_t i = 0; i < container->n_file_systems; i++)
        if (is_open_to_root(container->file_systems[i]))
            return true;
    return false;
}
