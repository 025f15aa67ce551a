/*
 * Starts an operator's command for the exec process: chooses the container, creates the standard
 * streams and spawns the process.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/remote/enter_main.h"
#include "server/worker/remote/exec_process_internal.h"
#include "server/worker/remote/terminal.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

enum { COMMAND_ARGS_MAX = 1024 };

static void open_pipe(struct exec *exec, uv_pipe_t *pipe)
{
    uv_pipe_init(exec->config.loop, pipe, 0);
    pipe->data = exec;
    exec->open_handles++;
}

/* Give the command a terminal. */
static int use_terminal(struct exec *exec, const Ask__Size *size, uv_stdio_container_t stdio[3],
                        int child_fds[3])
{
    int r = terminal_open(size->columns, size->rows, &exec->master, &child_fds[0]);

    if (r < 0)
        return err_up(r);
    open_pipe(exec, &exec->outputs[0].pipe);
    exec->outputs[0].is_open = true;
    must_succeed(uv_pipe_open(&exec->outputs[0].pipe, exec->master));
    for (int i = 0; i < 3; i++)
        stdio[i] = (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = child_fds[0]};
    return 0;
}

/* Create a pipe for the command, and keep the other end. */
static int use_pipe(struct exec *exec, int number, uv_pipe_t *pipe, int child_fds[3])
{
    int ends[2];
    int r = pipe2(ends, O_CLOEXEC);
    int our_end = number == STDIN_FILENO ? 1 : 0;

    if (r < 0)
        return err_new(-errno);
    child_fds[number] = ends[1 - our_end];
    open_pipe(exec, pipe);
    must_succeed(uv_pipe_open(pipe, ends[our_end]));
    return 0;
}

/* Use pipes instead of sockets: scripts open /dev/stdout and /dev/stderr, which fails for
 * sockets. */
static int use_pipes(struct exec *exec, uv_stdio_container_t stdio[3], int child_fds[3])
{
    int r = use_pipe(exec, STDIN_FILENO, &exec->input, child_fds);

    exec->is_input_open = r == 0;
    for (int i = 0; r == 0 && i < 2; i++) {
        r = use_pipe(exec, i + 1, &exec->outputs[i].pipe, child_fds);
        exec->outputs[i].is_open = r == 0;
        exec->outputs[i].is_error = i == 1;
    }
    for (int i = 0; i < 3; i++)
        stdio[i] = (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = child_fds[i]};
    return err_up(r);
}

/* Return whether `cais enter` needs more of the request than its arguments. */
static bool is_extended(const Ask__Exec *requested)
{
    return requested->process || requested->control;
}

/* Return a descriptor of the packed request, which the caller closes, or -errno. */
static int open_request(const Ask__Exec *requested)
{
    scope(buffer_fini) struct buffer packed = {0};
    int fd = memfd_create("request", MFD_CLOEXEC);

    if (fd < 0)
        return err_new(-errno);
    ask__exec__pack(requested, buffer_extend(&packed, ask__exec__get_packed_size(requested)));
    if (pwrite(fd, packed.base, packed.len, 0) == (ssize_t)packed.len)
        return fd;
    close(fd);
    return err_new(-ENOMEM);
}

/* Build the arguments of `cais enter` (enter_main.h). The caller frees the array. */
static char **build_args(const struct exec *exec, const Ask__Exec *requested)
{
    char **args = mem_new_array(char *, requested->n_argv + 7);
    size_t count = 0;

    args[count++] = "cais";
    args[count++] = "enter";
    if (is_extended(requested))
        args[count++] = "--request";
    if (requested->terminal) {
        args[count++] = "--tty";
        args[count++] = *requested->term ? requested->term : "xterm";
    }
    args[count++] = exec->container;
    for (size_t i = 0; i < requested->n_argv; i++)
        args[count++] = requested->argv[i];
    return args;
}

static int spawn(struct exec *exec, const Ask__Exec *requested, int child_fds[3])
{
    scope(file_close) int request = is_extended(requested) ? open_request(requested) : -1;
    uv_stdio_container_t stdio[] = {
        [ENTER_REQUEST_FD] = {.flags = UV_INHERIT_FD, .data.fd = request}};
    uv_process_options_t options = {
        .file = "/proc/self/exe",
        .exit_cb = exec_on_exit,
        .flags = UV_PROCESS_DETACHED, /* Its own session, and so its own process group. */
        .stdio = stdio,
        .stdio_count = ENTER_REQUEST_FD + (request >= 0),
    };
    int r = requested->terminal ? use_terminal(exec, requested->terminal, stdio, child_fds)
                                : use_pipes(exec, stdio, child_fds);

    if (r < 0)
        return err_up(r);
    options.args = build_args(exec, requested);
    r = uv_spawn(exec->config.loop, &exec->process, &options);
    free(options.args);
    exec->process.data = exec;
    exec->open_handles++;
    exec->is_running = r == 0;
    if (r < 0)
        exec_close_handle(&exec->process);
    return err_new(r);
}

/* Closes this process's copies of the command's descriptors, so that reads return EOF when the
 * command exits. */
int exec_start(struct exec *exec, const Ask__Exec *requested)
{
    int child_fds[3] = {-1, -1, -1};
    int r = spawn(exec, requested, child_fds);

    for (int i = 0; i < 3; i++)
        file_close(child_fds[i]);
    return err_up(r);
}

/* ---- choosing the container */

static char *container_names(const Supervise__Spec *spec)
{
    scope(buffer_fini) struct buffer names = {0};

    for (size_t i = 0; i < spec->n_containers; i++)
        buffer_append_format(&names, "%s%s", i ? ", " : "", spec->containers[i]->name);
    return mem_string(buffer_text(&names));
}

static bool has_container(const Supervise__Spec *spec, const char *name)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        if (strcmp(spec->containers[i]->name, name) == 0)
            return true;
    return false;
}

/* As in ECS, the container must be named if there are several. */
static void choose_container(struct exec *exec, const Supervise__Spec *spec, const char *requested)
{
    scope(text_free) char *names = container_names(spec);

    if (*requested && !has_container(spec, requested))
        exec->problem = mem_format("the task has no container %s; it has %s", requested, names);
    else if (!*requested && spec->n_containers != 1)
        exec->problem = mem_format("specify a container: %s", names);
    else
        exec->container = mem_string(*requested ? requested : spec->containers[0]->name);
}

void exec_choose_container(struct exec *exec, const Ask__Question *request)
{
    const Ask__Process *process = request->exec->process;
    const size_t count = process ? process->n_argv : request->exec->n_argv;
    Supervise__Spec *spec;

    if ((count == 0 && !request->exec->control) || count > COMMAND_ARGS_MAX) {
        exec->problem = mem_string("a command is required");
    } else if (task_dir_lock_holder(".") == 0 || task_dir_read_spec(".", &spec) != 0) {
        exec->problem = mem_format("task %s is not running", request->task);
    } else {
        choose_container(exec, spec, request->container);
        supervise__spec__free_unpacked(spec, NULL);
    }
}
