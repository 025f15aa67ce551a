#include "server/worker/oci/oci.h"

#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/worker/oci/bundle.h"
#include "server/worker/oci/oci_environment.h"
#include "server/worker/oci/oci_json.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/checks/check_group.h"
#include "server/worker/supervisor/control.h"
#include "storage/files/file.h"

enum { LINE_BYTES = 4096 };

/* The runtime's command; also the name of the file in the bundle for the new pid. */
static char *runtime_command(bool enter)
{
    return enter ? "exec" : "run";
}

size_t oci_find(const char *out[OCI_PROGRAMS])
{
    static const char *const candidates[OCI_PROGRAMS] = {"/usr/bin/crun", "/usr/sbin/runc",
                                                         "/usr/bin/runc", "/usr/local/bin/crun",
                                                         "/usr/local/sbin/runc"};
    size_t count = 0;

    for (size_t i = 0; i < OCI_PROGRAMS; i++)
        if (access(candidates[i], X_OK) == 0)
            out[count++] = candidates[i];
    return count;
}

/* ---- results */

/* Return the last message in the runtime's log of one JSON object per line, or NULL. The caller
 * frees the result. */
static char *last_log_message(const Supervise__Container *container)
{
    scope(text_free) char *path = bundle_path(container, "log");
    scope(file_fclose) FILE *file = fopen(path, "re");
    char *runtime_message = NULL;
    char line[LINE_BYTES];

    while (file && fgets(line, sizeof line, file)) {
        json_t *entry = json_loads(line, 0, NULL);
        const char *text = json_string_value(json_object_get(entry, "msg"));

        if (text) {
            free(runtime_message);
            runtime_message = mem_string(text);
        }
        json_decref(entry);
    }
    return runtime_message;
}

/* Return the mount point that a runtime message refers to, or NULL. crun omits the leading
 * slash. */
static const Ecs__MountPoint *find_mount_point(const Ecs__ContainerDefinition *definition,
                                               const char *runtime_message)
{
    const Ecs__MountPoint *found = NULL;

    for (size_t i = 0; i < definition->n_mount_points && strstr(runtime_message, "mount"); i++) {
        const Ecs__MountPoint *point = definition->mount_points[i];

        if (strstr(runtime_message, point->container_path + 1) &&
            (!found || strlen(point->container_path) > strlen(found->container_path)))
            found = point;
    }
    return found;
}

/* Add the volume's name to a runtime message, which refers to a host volume by another path or at
 * least not by name. Takes ownership of `runtime_message`. The caller frees the result. */
static char *name_volume(const Supervise__Spec *spec, const Supervise__Container *container,
                         char *runtime_message)
{
    scope(text_free) char *message = runtime_message;
    const Ecs__MountPoint *point = find_mount_point(container->definition, message);

    for (size_t i = 0; point && i < spec->definition->n_volumes; i++) {
        const Ecs__Volume *volume = spec->definition->volumes[i];

        if (volume_directory(volume) && strcmp(volume->name, point->source_volume) == 0)
            return mem_format("volume %s (%s on the host%s): %s", volume->name,
                              volume_directory(volume),
                              strcasestr(message, "not a directory")
                                  ? ", which is created as a directory if it is missing"
                                  : "",
                              message);
    }
    return steal(message);
}

static char *read_pid(const char *path, pid_t *out_pid)
{
    char line[32];
    long pid = file_read_text(path, line, sizeof line) > 0 ? strtol(line, NULL, 10) : 0;

    if (pid <= 0)
        return mem_format("%s does not contain a pid", path);
    *out_pid = (pid_t)pid;
    return NULL;
}

char *oci_started(const Supervise__Spec *spec, const Supervise__Container *container, bool entered,
                  struct shim_child *runtime, int code, pid_t *out_pid)
{
    scope(text_free) char *path = bundle_path(container, runtime_command(entered));
    char *failed = shim_child_end(runtime);

    if (failed)
        return failed;
    if (code == 0)
        return read_pid(path, out_pid);
    if (code > 128 && code < 128 + NSIG)
        return mem_format("%s was killed by signal %d", spec->runtime, code - 128);
    failed = last_log_message(container);
    return failed ? name_volume(spec, container, failed)
                  : mem_format("%s failed without an error message", spec->runtime);
}

/* ---- additional processes */

static json_t *string_array(char **list, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(array, json_string_nocheck(list[i]));
    return array;
}

static bool sets_home(char *const *variables, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (text_starts_with(variables[i], "HOME="))
            return true;
    return false;
}

/* As after execve(2), only root has capabilities. */
static void set_user(const Supervise__Container *container, const struct oci_user *user,
                     json_t *process)
{
    scope(text_free) char *home = mem_format("HOME=%s", user->home);
    json_t *sets = json_object_get(process, "capabilities"), *groups = json_array();
    json_auto_t *granted =
        user->uid == 0 ? json_incref(json_object_get(sets, "bounding")) : json_array();

    for (size_t i = 0; i < user->group_count; i++)
        json_array_append_new(groups, json_integer(user->groups[i]));
    json_object_set_new(process, "user",
                        json_pack("{s:I, s:I, s:o}", "uid", (json_int_t)user->uid, "gid",
                                  (json_int_t)user->gid, "additionalGids", groups));
    json_object_set(sets, "effective", granted);
    json_object_set(sets, "permitted", granted);
    if (!sets_home(container->environment, container->n_environment) &&
        !sets_home(container->image->environment, container->image->n_environment))
        oci_environment_set(json_object_get(process, "env"), home);
}

/* Write the description of an additional process. It goes in a file because command lines are
 * world-readable, and crun would take environment variables there too. Returns an inheritable
 * descriptor that the caller closes. */
static int write_process(const Supervise__Container *container, const struct oci_process *wanted)
{
    scope(text_free) char *path = bundle_path(container, "config.json");
    scope(text_free) char *term_variable = mem_format("TERM=%s", wanted->term ? wanted->term : "");
    int file = memfd_create("process", 0);
    json_t *config = oci_json_read(path);
    json_t *process = json_object_get(config, "process");

    json_object_set_new(process, "args", string_array(wanted->argv, wanted->argc));
    json_object_set_new(process, "terminal", json_boolean(wanted->term != NULL));
    if (wanted->term)
        oci_environment_set(json_object_get(process, "env"), term_variable);
    if (wanted->user)
        set_user(container, wanted->user, process);
    if (wanted->directory)
        json_object_set_new(process, "cwd", json_string_nocheck(wanted->directory));
    for (size_t i = 0; i < wanted->environment_count; i++)
        oci_environment_set(json_object_get(process, "env"), wanted->environment[i]);
    (void)oci_json_write(process, file); /* After an error the runtime reports the bad file. */
    json_decref(config);
    return file;
}

/* ---- the runtime's arguments */

enum { RUNTIME_ARGS_MAX = 17 };

/* Build the arguments that make the runtime start a process, write its pid and exit. `process` is
 * the path of its description, or NULL for the container's main process. Returns the count. */
static size_t build_start_args(const Supervise__Spec *spec, const Supervise__Container *container,
                               char *process, bool grouped, char *out[RUNTIME_ARGS_MAX])
{
    char *command = runtime_command(process != NULL);
    char *always[] = {spec->runtime, "--root",       "../../runtime", "--log",
                      "log",         "--log-format", "json",          command,
                      "--detach",    "--pid-file",   command};
    size_t count = sizeof always / sizeof *always;

    memcpy(out, always, sizeof always);
    if (process) {
        out[count++] = "--process";
        out[count++] = process;
    } else if (container->terminal && control_needs_client(container)) {
        out[count++] = "--console-socket";
        out[count++] = CONSOLE_SOCKET;
    }
    if (grouped) {
        out[count++] = "--cgroup";
        out[count++] = CHECK_GROUP;
    }
    out[count++] = "--"; /* A name may start with a hyphen. */
    out[count++] = container->name;
    return count;
}

/* Remove the log before each start, so that it neither grows with failing health checks nor shows
 * old errors. */
static void reset_log(const Supervise__Container *container)
{
    scope(text_free) char *log = bundle_path(container, "log");

    unlink(log);
}

char *oci_start(const Supervise__Spec *spec, const Supervise__Container *container,
                const int files[3], struct shim_child *out)
{
    scope(text_free) char *earlier = mem_format("runtime/%s", container->name);
    char *args[RUNTIME_ARGS_MAX];
    size_t count;
    int r = tree_remove(earlier); /* Left over from the container's previous run. */

    if (r < 0)
        return mem_format("%s: %s", earlier, strerror(-r));
    reset_log(container);
    count = build_start_args(spec, container, NULL, false, args);
    return shim_exec_runtime(spec, container, args, count, files, out);
}

char *oci_enter(const Supervise__Spec *spec, const Supervise__Container *container, char **argv,
                size_t argc, const int output[2], int group, struct shim_child *out)
{
    scope(file_close) int process =
        write_process(container, &(struct oci_process){.argv = argv, .argc = argc});
    scope(text_free) char *path = mem_format("/proc/self/fd/%d", process);
    bool grouped = group >= 0 && check_group_is_inner();
    char *args[RUNTIME_ARGS_MAX];
    size_t count = build_start_args(spec, container, path, grouped, args);

    reset_log(container);
    return shim_enter_runtime(spec, container, args, count, (const int[]){-1, output[0], output[1]},
                              group, out);
}

int oci_open_null(void)
{
    scope(file_close) int tree =
        open_tree(AT_FDCWD, "/dev/null", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    scope(text_free) char *path = mem_format("/proc/self/fd/%d", tree);
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    int fd = -1;

    if (tree >= 0 && mount_setattr(tree, "", AT_EMPTY_PATH, &read_only, sizeof read_only) == 0)
        fd = open(path, O_RDWR | O_CLOEXEC);
    /* Whoever may not mount the device may not change its owner either. */
    return fd >= 0 ? fd : open("/dev/null", O_RDWR | O_CLOEXEC);
}

/* ---- a process with the caller's standard streams */

/* Replace the standard streams by /dev/null. Return the path of the former standard error. */
static char *discard_streams(void)
{
    scope(file_close) int null = oci_open_null();
    char *errors = mem_format("/proc/self/fd/%d", dup(STDERR_FILENO));

    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        dup2(null, fd);
    return errors;
}

char **oci_attach(const Supervise__Spec *spec, const Supervise__Container *container,
                  const struct oci_process *process)
{
    char *args[RUNTIME_ARGS_MAX] = {spec->runtime, "--root", "../../runtime"};
    size_t count = 3;

    if (process->is_detached) {
        args[count++] = "--log";
        args[count++] = discard_streams();
    }
    args[count++] = "exec";
    if (process->is_detached)
        args[count++] = "--detach";
    args[count++] = "--process";
    args[count++] = mem_format("/proc/self/fd/%d", write_process(container, process));
    args[count++] = "--";
    args[count++] = container->name;
    return mem_copy(args, sizeof args);
}
