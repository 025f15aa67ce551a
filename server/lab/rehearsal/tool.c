#include "server/lab/rehearsal/tool.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/lab/ready.h"
#include "server/system/clock.h"
#include "server/system/output.h"
#include "server/system/program.h"
#include "server/system/spawn.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/file.h"

enum { GRACE_MS = 10 * 1000, SHELL_SIGNAL_BASE = 128, LIVE_FD = 3 };

#define SHELL "/bin/sh"

struct tool {
    pid_t pid;
    int error; /* -errno if it could not be started. */
    int output_fd, problem_fd;
};

/* ---- the subreaper */

static bool should_continue(void *context, pid_t pid)
{
    uint64_t *kill_at_ms = context;

    if (*kill_at_ms == 0 && ready_is_interrupted()) {
        kill(-pid, SIGTERM);
        *kill_at_ms = clock_steady_ms() + GRACE_MS;
    }
    return *kill_at_ms == 0 || clock_steady_ms() < *kill_at_ms;
}

/* Returns like tool_close(). The trap makes the shell wait for a program that handles SIGTERM.
 * The shell inherits no further descriptor, so it opens LIVE_FD again. */
static char *run_shell(const char *command, unsigned timeout_ms, bool is_live,
                       struct buffer *output)
{
    scope(text_free) char *script = mem_format("trap 'exit $?' TERM; exec %s2>&1\n%s",
                                               is_live ? ">/proc/$PPID/fd/3 " : "", command);
    scope(text_free) char *problem = NULL;
    const char *const argv[] = {SHELL, "-c", script, NULL};
    uint64_t kill_at_ms = 0;
    int status = -1;
    const struct program program = {.argv = argv,
                                    .timeout_ms = timeout_ms,
                                    .is_foreign = true,
                                    .should_continue = should_continue,
                                    .context = &kill_at_ms,
                                    .exit_status = &status};
    int r = program_run(&program, output, &problem);

    if (r <= 0)
        return r < 0 ? mem_format("could not start: %s", strerror(-r)) : NULL;
    if (kill_at_ms == 0 || (status >= 0 && status != SHELL_SIGNAL_BASE + SIGTERM))
        return mem_string(problem + strlen(SHELL ": "));
    if (status < 0 && clock_steady_ms() >= kill_at_ms)
        return mem_format("still ran %d s after SIGTERM", GRACE_MS / 1000);
    return status >= 0 || text_ends_with(problem, "killed by signal 15")
               ? NULL
               : mem_string(problem + strlen(SHELL ": "));
}

int tool_main(int argc, char **argv)
{
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *problem = NULL;
    unsigned parent, timeout_ms;

    if (argc < 4 || argc > 5 || !number_parse_u32(argv[1], 1, INT32_MAX, &parent) ||
        !number_parse_u32(argv[2], 1, INT32_MAX, &timeout_ms) ||
        prctl(PR_SET_CHILD_SUBREAPER, 1) < 0 || prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 ||
        getppid() != (pid_t)parent)
        return cli_failed(argv[0], "this command is only started by `cais lab run`");
    problem = run_shell(argv[3], timeout_ms, argc == 5, &output);
    process_kill_descendants();
    if (output.len > 0 && !output_raw(STDOUT_FILENO, (struct bytes){output.base, output.len}))
        return cli_failed(argv[0], "cannot store the command's output");
    if (problem)
        fputs(problem, stderr);
    return problem ? EXIT_FAILED : EXIT_DONE;
}

/* ---- its parent */

/* The caller frees the array and its strings. */
static char **environment_with(json_t *variables)
{
    size_t count = 0;
    const json_t *value;
    const char *name;
    char **all;

    while (environ[count])
        count++;
    all = mem_new_array(char *, count + json_object_size(variables) + 1);
    count = 0;
    for (char **at = environ; *at; at++)
        if (!json_object_getn(variables, *at, strcspn(*at, "=")))
            all[count++] = mem_string(*at);
    json_object_foreach(variables, name, value)
    {
        all[count++] = mem_format("%s=%s", name, json_string_value(value));
    }
    return all;
}

/* In the same group the child inherits the blocked signals, so an early tool_stop() is safe. */
static int start(struct tool *tool, const struct tool_options *options)
{
    scope(text_free) char *parent = mem_format("%d", getpid());
    scope(text_free) char *timeout = mem_format("%u", options->timeout_ms);
    bool is_live = options->live_fd > 0;
    const char *const argv[] = {
        "cais", "lab", "tool", parent, timeout, options->command, is_live ? "live" : NULL, NULL};
    const struct spawn_fd fds[] = {{tool->output_fd, STDOUT_FILENO},
                                   {tool->problem_fd, STDERR_FILENO},
                                   {options->live_fd, LIVE_FD}};
    char **environment = environment_with(options->variables);
    const struct spawn spawn = {.path = SPAWN_SELF,
                                .argv = argv,
                                .environment = (const char *const *)environment,
                                .dir = options->dir,
                                .fds = fds,
                                .fd_count = is_live ? 3 : 2,
                                .group = SPAWN_SAME_GROUP};
    int r = spawn_start(&spawn, &tool->pid);

    for (char **at = environment; *at; at++)
        free(*at);
    free(environment);
    return r;
}

struct tool *tool_open(const struct tool_options *options)
{
    struct tool *tool = mem_new(struct tool);

    tool->output_fd = memfd_create("output", MFD_CLOEXEC);
    tool->problem_fd = tool->output_fd < 0 ? -1 : memfd_create("problem", MFD_CLOEXEC);
    tool->error = tool->problem_fd < 0 ? -errno : start(tool, options);
    return tool;
}

bool tool_is_running(const struct tool *tool)
{
    siginfo_t info = {0};

    return tool->error == 0 &&
           waitid(P_PID, (id_t)tool->pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
           info.si_pid == 0;
}

void tool_stop(struct tool *tool)
{
    if (tool->error == 0)
        kill(tool->pid, SIGTERM);
}

bool tool_has_finished(const char *problem)
{
    return text_starts_with(problem, "exited with status ");
}

static void read_and_close(int fd, struct buffer *out)
{
    off_t size;

    if (fd < 0)
        return;
    size = lseek(fd, 0, SEEK_END);
    if (size > 0)
        (void)file_read_at(fd, 0, (size_t)size, out);
    close(fd);
}

char *tool_close(struct tool *tool, struct buffer *output)
{
    scope(buffer_fini) struct buffer problem = {0};
    bool has_succeeded = tool->error == 0 && spawn_wait(tool->pid) == 0;

    if (tool->error < 0)
        buffer_append_format(&problem, "could not start: %s", strerror(-tool->error));
    read_and_close(tool->output_fd, output);
    read_and_close(tool->problem_fd, &problem);
    free(tool);
    if (has_succeeded)
        return NULL;
    return mem_string(problem.len > 0 ? buffer_text(&problem) : "was killed");
}
