#include "server/worker/remote/enter_main.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/scope.h"
#include "server/model/task/copy_command.h"
#include "server/worker/oci/oci.h"
#include "server/worker/remote/control_client.h"
#include "server/worker/remote/copy_files.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/shim_exec.h"
#include "server/worker/volumes/file_systems.h"
#include "storage/files/file.h"

enum { EXIT_NO_CONTAINER = 126, EXIT_NOT_STARTED = 127 };

static Supervise__Container *find(Supervise__Container *const *containers, size_t count,
                                  const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(containers[i]->name, name) == 0)
            return containers[i];
    return NULL;
}

/* OCI containers are looked up in `prepared`, which includes their images. */
static Supervise__Container *find_in_task(const Supervise__Spec *spec, const char *name)
{
    Supervise__Prepared *prepared;

    if (!*spec->runtime)
        return find(spec->containers, spec->n_containers, name);
    if (task_dir_read_prepared(".", &prepared) != 0)
        return NULL;
    return find(prepared->containers, prepared->n_containers, name);
}

static int fail(const char *message, int code)
{
    fprintf(stderr, "%s\n", message);
    return code;
}

/* Look the user up in the running container, whose entry script may have added it. Return NULL, or
 * an error message. */
static char *find_user(Supervise__Container *container, const char *name, struct oci_user *out)
{
    Supervise__State *state;
    const char *pid = "";
    char *problem;

    if (file_systems_forbid_root(container))
        return "the user cannot be chosen, because a file system of the container squashes root";
    if (task_dir_read_state(".", &state) != 0)
        return "the task has stopped";
    for (size_t i = 0; i < state->report->n_containers; i++)
        if (strcmp(state->report->containers[i]->name, container->name) == 0 &&
            state->report->containers[i]->state == STATE__TASK_STATE__TASK_RUNNING)
            pid = state->report->containers[i]->runtime_id;
    if (!*pid)
        return "the container is not running";
    problem = oci_user_find(mem_format("/proc/%s/root", pid), name, out);
    if (!problem && container->users) { /* They get the standard streams. */
        container->users->uid = container->users->first + out->uid;
        container->users->gid = container->users->first + out->gid;
    }
    return problem;
}

static int run_process(const Supervise__Spec *spec, Supervise__Container *container,
                       const Ask__Process *requested, const char *term)
{
    struct oci_user user;
    const struct oci_process process = {
        .argv = requested->argv,
        .argc = requested->n_argv,
        .term = requested->detach ? NULL : term,
        .environment = requested->environment,
        .environment_count = requested->n_environment,
        .user = *requested->user ? &user : NULL,
        .directory = *requested->directory ? requested->directory : NULL,
        .is_detached = requested->detach,
    };
    const char *problem = process.user ? find_user(container, requested->user, &user) : NULL;

    if (process.directory && *process.directory != '/')
        problem = "the working directory must be an absolute path";
    if (problem)
        return fail(problem, EXIT_NO_CONTAINER);
    return fail(shim_exec_in_place(spec, container, &process), EXIT_NOT_STARTED);
}

static int run_request(const Supervise__Spec *spec, Supervise__Container *container,
                       const char *term)
{
    enum { REQUEST_MAX_BYTES = 4 << 20 };
    struct buffer packed = {0};
    Ask__Exec *request = file_read_fd(ENTER_REQUEST_FD, REQUEST_MAX_BYTES, &packed) < 0
                             ? NULL
                             : ask__exec__unpack(&unpacking, packed.len, packed.base);

    close(ENTER_REQUEST_FD);
    if (!request || (!request->control && !request->process))
        return fail("the request is invalid", EXIT_NOT_STARTED);
    if (!*spec->runtime)
        return fail("the task is a plain process, and this needs a container", EXIT_NO_CONTAINER);
    return request->control ? control_client_run(container, request->control)
                            : run_process(spec, container, request->process, term);
}

/* The process ends or is replaced, so nothing is freed. */
static int enter(bool has_request, const char *term, char **args, size_t count)
{
    const struct oci_process process = {.argv = args + 1, .argc = count - 1, .term = term};
    Supervise__Container *container;
    Supervise__Spec *spec;

    if (task_dir_read_spec(".", &spec) != 0)
        return fail("the task has stopped", EXIT_NO_CONTAINER);
    container = find_in_task(spec, args[0]);
    if (!container)
        return fail("the container does not exist yet", EXIT_NO_CONTAINER);
    if (has_request)
        return run_request(spec, container, term);
    if (strcmp(args[1], COPY_COMMAND) == 0) {
        const char *problem = copy_files_run(container, args + 2);

        return problem ? fail(problem, 1) : 0;
    }
    return fail(shim_exec_in_place(spec, container, &process), EXIT_NOT_STARTED);
}

int enter_main(int argc, char **argv)
{
    const bool has_request = argc > 1 && strcmp(argv[1], "--request") == 0;
    int first = 1 + has_request;
    const char *term =
        argc > first + 1 && strcmp(argv[first], "--tty") == 0 ? argv[first + 1] : NULL;

    first += term ? 2 : 0;
    if (argc < first + (has_request ? 1 : 2)) {
        fprintf(stderr, "usage: cais enter [--tty TERM] CONTAINER COMMAND … (started by the "
                        "worker, not by hand)\n");
        return 2;
    }
    if (term && ioctl(STDIN_FILENO, TIOCSCTTY, 0) < 0)
        return fail(strerror(errno), EXIT_NOT_STARTED);
    prctl(PR_SET_PDEATHSIG, SIGHUP);
    /* _exit(), as after any failed exec. */
    _exit(enter(has_request, term, argv + first, (size_t)(argc - first)));
}
