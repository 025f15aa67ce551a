#include "server/worker/oci/oci_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/worker/oci/probe_program.h"
#include "server/worker/oci/task_setup.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/spec/spec.h"
#include "server/worker/supervisor/fork_server.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define PROGRAM "/trial"

enum {
    TIMEOUT_MS = 10000,
    STALE_S = 60, /* An older directory was left by a killed process. */
    MEMORY_MIB = 16,
};

static const char prefix[] = ".trial-";

struct probe {
    const char *dir; /* DIR/.trial-XXXXXX */
    char id[ARN_ID_CHARS + 1];
    const char *task; /* The task's directory. */
};

/* ---- the task */

static Oci__Image *create_image(const struct probe *probe)
{
    Oci__Image *image = mem_new(Oci__Image);

    oci__image__init(image);
    image->directories = mem_new(char *);
    image->directories[image->n_directories++] = mem_format("%s/files", probe->dir);
    return image;
}

static int build_spec(const struct probe *probe, const char *oci, const char *cgroup_path,
                      Supervise__Spec **out, char **out_problem)
{
    Worker__Assignment assignment = WORKER__ASSIGNMENT__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    char *command[] = {PROGRAM};
    const struct spec_source spec_source = {
        .assignment = &assignment,
        .definition = &definition,
        .task_path = probe->task,
        .address = "127.0.0.1",
        .zone = "",
        .runtime = oci,
        .cgroup_path = cgroup_path,
    };

    assignment.task_id = (char *)probe->id;
    container.name = container.image = "trial";
    container.has_memory = true;
    container.memory = MEMORY_MIB;
    container.command = command;
    container.n_command = 1;
    definition.container_definitions = containers;
    definition.n_container_definitions = 1;
    definition.has_network_mode = true;
    definition.network_mode = ECS__NETWORK_MODE__VALUE__host;
    return spec_build(&spec_source, out, out_problem);
}

/* Return NULL, or an error message that the caller frees. */
static char *write_spec(const struct probe *probe, const char *oci)
{
    struct cgroup_base base;
    int r = cgroup_base_find(&base, true);
    Supervise__Spec *spec = NULL;
    char *problem = NULL;

    if (r < 0)
        problem = mem_format("control groups are not available: %s", strerror(-r));
    if (!problem && build_spec(probe, oci, base.path, &spec, &problem) == 0) {
        spec->containers[0]->image = create_image(probe);
        r = task_dir_write_spec(probe->task, spec);
        supervise__spec__free_unpacked(spec, NULL);
        if (r < 0)
            problem = mem_format("%s: %s", probe->task, strerror(-r));
    }
    cgroup_base_fini(&base);
    return problem;
}

/* ---- the result */

/* Extract the runtime's message from an ECS reason, where it follows the error name. */
static char *runtime_message(const char *reason)
{
    const char *name = strstr(reason, "Error: ");

    return mem_string(name ? name + strlen("Error: ") : reason);
}

static char *evaluate_result(const struct probe *probe)
{
    Supervise__State *state;
    const State__Container *container;
    char *problem = NULL;

    if (task_dir_read_state(probe->task, &state) != 0)
        return mem_string("the test task's supervisor wrote no result");
    container = state->report->containers[0];
    if (!container->has_exit_code)
        problem = runtime_message(*container->reason ? container->reason : state->report->reason);
    else if (container->exit_code != 0)
        problem = mem_format("the empty test program exited with status %d", container->exit_code);
    supervise__state__free_unpacked(state, NULL);
    return problem;
}

/* Clean up after a supervisor that was killed. */
static void clean_up(const char *task_path)
{
    pid_t pid;

    if (task_down_spawn(task_path, &pid) == 0)
        waitpid(pid, NULL, 0);
}

static char *wait_for_result(const struct probe *probe, int supervisor, int stop)
{
    struct pollfd fds[] = {{.fd = supervisor, .events = POLLIN}, {.fd = stop, .events = POLLIN}};

    if (TEMP_FAILURE_RETRY(poll(fds, 2, TIMEOUT_MS)) > 0 && fds[0].revents)
        return evaluate_result(probe);
    pidfd_send_signal(supervisor, SIGKILL, NULL, 0);
    poll(fds, 1, TIMEOUT_MS);
    clean_up(probe->task);
    return mem_format("it did not start a container within %d s", TIMEOUT_MS / 1000);
}

static char *run(const struct probe *probe, const char *oci, int stop)
{
    scope(fork_server_free) struct fork_server *server =
        fork_server_new(probe->dir, TIMEOUT_MS / 1000);
    scope(file_close) int supervisor = -1;
    char *problem = write_spec(probe, oci);
    int r = problem ? 0 : fork_server_start(server, probe->id, &supervisor);

    if (r < 0)
        return mem_format("cannot test it: %s (%s)", strerror(-r), err_trace());
    return problem ? problem : wait_for_result(probe, supervisor, stop);
}

/* ---- directories */

static void clean_up_task(void *dir, const char *task_id)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);

    clean_up(path);
}

/* Return whether this directory was left by a killed probe. It must belong to this user: in a
 * directory such as /tmp, an attacker could plant one with a spec that causes other files to be
 * removed. */
static bool is_stale_probe_dir(const char *parent, const char *name)
{
    scope(text_free) char *dir = mem_format("%s/%s", parent, name);
    struct stat st;

    return text_starts_with(name, prefix) && lstat(dir, &st) == 0 && S_ISDIR(st.st_mode) &&
           st.st_uid == geteuid() && st.st_mtim.tv_sec + STALE_S <= time(NULL);
}

static void sweep(const char *parent)
{
    scope(directory_close) DIR *entries = opendir(parent);

    for (const char *entry; (entry = directory_read(entries, NULL));) {
        scope(text_free) char *dir = mem_format("%s/%s", parent, entry);

        if (!is_stale_probe_dir(parent, entry))
            continue;
        task_dir_each(dir, clean_up_task, dir);
        tree_remove(dir);
    }
}

static int create_files(const struct probe *probe)
{
    scope(text_free) char *files = mem_format("%s/files", probe->dir);
    scope(text_free) char *file = mem_format("%s" PROGRAM, files);
    int r = task_dir_init(probe->dir);

    if (r == 0)
        r = task_dir_create(probe->dir, probe->id);
    if (r == 0 && mkdir(files, 0755) < 0)
        r = err_new(-errno);
    return err_up(r < 0 ? r : probe_program_write(file));
}

static int generate_id(char out[ARN_ID_CHARS + 1])
{
    uint8_t bytes[ARN_ID_CHARS / 2];

    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
        return err_new(-EIO);
    hex_put(bytes, sizeof bytes, out);
    return 0;
}

char *oci_probe_run(const char *dir, const char *oci, int stop)
{
    scope(text_free) char *parent = task_dir_nearest(dir);
    scope(text_free) char *probe_dir = mem_format("%s/%sXXXXXX", parent, prefix);
    scope(text_free) char *task = NULL;
    struct probe probe = {.dir = probe_dir};
    char *problem;
    int r = generate_id(probe.id);

    sweep(parent);
    if (r == 0 && !mkdtemp(probe_dir))
        return mem_format("cannot test it: %s: %s", parent, strerror(errno));
    probe.task = task = task_dir_path(probe_dir, probe.id);
    r = r < 0 ? r : create_files(&probe);
    problem = r < 0 ? mem_format("cannot test it: %s: %s", probe_dir, strerror(-r))
                    : run(&probe, oci, stop);
    tree_remove(probe_dir);
    return problem;
}

size_t oci_probe_first(const char *dir, const char *const *programs, size_t count, int stop,
                       char **out_problem)
{
    *out_problem = NULL;
    for (size_t i = 0; i < count; i++) {
        char *problem = oci_probe_run(dir, programs[i], stop);

        if (!problem)
            return i;
        if (i == 0)
            *out_problem = problem;
        else
            free(problem);
    }
    return count;
}
