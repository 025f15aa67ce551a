#include "server/lab/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/launch.h"
#include "server/system/log.h"

enum {
    STEP_MS = 1,
    STEPS_MAX = 1000, /* Steps to wait while the kernel stops or continues a process. */
    KILL_MS = 3000,   /* A thread may be waiting for the disk. */
};

/* A running process of a node. */
struct child {
    uv_process_t process;
    struct supervisor *supervisor;
    size_t node;
    bool is_held;
};

struct supervisor {
    uv_loop_t *loop;
    struct supervisor_options options;
    struct child **children; /* Indexed by node; NULL if it is not running. */
    uint64_t *failed_ms;     /* Indexed by node. */
};

struct supervisor *supervisor_new(uv_loop_t *loop, const struct supervisor_options *options)
{
    struct supervisor *supervisor = mem_new(struct supervisor);

    supervisor->loop = loop;
    supervisor->options = *options;
    supervisor->children = mem_new_array(struct child *, options->layout->node_count);
    supervisor->failed_ms = mem_new_array(uint64_t, options->layout->node_count);
    return supervisor;
}

void supervisor_free(struct supervisor *supervisor)
{
    if (!supervisor)
        return;
    must(supervisor_running(supervisor) == 0);
    free(supervisor->children);
    free(supervisor->failed_ms);
    free(supervisor);
}

static const char *name_of(const struct supervisor *supervisor, size_t node)
{
    return supervisor->options.layout->nodes[node].name;
}

static void save(struct supervisor *supervisor)
{
    int r = record_save(supervisor->options.dir, supervisor->options.record);

    if (r < 0)
        log_error("lab.unsaved error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}

static void child_closed(uv_handle_t *handle)
{
    free(handle->data);
}

/* Record that the node has exited. Called once, by whichever code notices first. */
static void mark_exited(struct supervisor *supervisor, size_t node)
{
    supervisor->children[node] = NULL;
    supervisor->options.record->nodes[node] = (struct proc){0};
    save(supervisor);
    supervisor->options.changed(supervisor->options.owner, node, false);
}

static void child_exited(uv_process_t *process, int64_t status, int signal)
{
    struct child *child = process->data;
    struct supervisor *supervisor = child->supervisor;

    if (supervisor && supervisor->children[child->node] == child) {
        log_info("node.ended node=%s pid=%d status=%lld signal=%d",
                 name_of(supervisor, child->node), process->pid, (long long)status, signal);
        if (status != 0 || (signal != 0 && signal != SIGKILL && signal != SIGTERM))
            supervisor->failed_ms[child->node] = uv_now(supervisor->loop);
        mark_exited(supervisor, child->node);
    }
    uv_close((uv_handle_t *)process, child_closed);
}

static int open_log(const char *dir, int *out_fd)
{
    char *path = mem_format("%s/log", dir);
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    int r = fd < 0 ? err_new(-errno) : 0;

    *out_fd = fd;
    free(path);
    return r;
}

static int spawn(struct child *child, char **argv, int log_fd)
{
    const struct supervisor_options *own = &child->supervisor->options;
    uv_stdio_container_t stdio[] = {
        {.flags = UV_IGNORE},
        {.flags = UV_INHERIT_FD, .data.fd = log_fd},
        {.flags = UV_INHERIT_FD, .data.fd = log_fd},
    };
    uv_process_options_t options = {
        .exit_cb = child_exited,
        .file = argv[0],
        .args = argv,
        .env = own->environment(own->owner, child->node),
        .stdio_count = 3,
        .stdio = stdio,
    };
    int r = uv_spawn(child->supervisor->loop, &child->process, &options);

    for (char **variable = options.env; *variable; variable++)
        free(*variable);
    free(options.env);
    return err_new(r);
}

/* Every election makes all workers reconnect. If that starved the managers of CPU, another election
 * would follow, and so on forever. */
static void yield_to_managers(const struct child *child)
{
    const struct layout *layout = child->supervisor->options.layout;

    if (!layout->nodes[child->node].manager && layout->options.workers > LAYOUT_WORKER_BATCH)
        sched_setscheduler(child->process.pid, SCHED_IDLE, &(struct sched_param){0});
}

static int start_in(struct supervisor *supervisor, size_t node, const char *dir)
{
    const struct supervisor_options *options = &supervisor->options;
    scope(launch_free) struct launch *launch =
        launch_new(options->layout, node, options->binary, options->dir);
    struct child *child;
    int log_fd;
    int r;

    if (options->layout->nodes[node].spare)
        launch_join(launch, record_spare(options->record, node));
    if (mkdir(dir, 0700) < 0 && errno != EEXIST)
        return err_new(-errno);
    r = options->prepare(options->owner, node);
    if (r < 0)
        return err_up(r);
    r = open_log(dir, &log_fd);
    if (r < 0)
        return err_up(r);
    child = mem_new(struct child);
    child->supervisor = supervisor;
    child->node = node;
    child->process.data = child;
    r = spawn(child, launch->argv, log_fd);
    close(log_fd);
    if (r < 0) { /* libuv has initialised the handle despite the failure. */
        uv_close((uv_handle_t *)&child->process, child_closed);
        return err_up(r);
    }
    yield_to_managers(child);
    supervisor->children[node] = child;
    supervisor->failed_ms[node] = 0;
    return 0;
}

int supervisor_start(struct supervisor *supervisor, size_t node)
{
    struct proc *proc = &supervisor->options.record->nodes[node];
    char *dir = launch_dir(supervisor->options.layout, node, supervisor->options.dir);
    int r;

    must(!supervisor->children[node]);
    r = start_in(supervisor, node, dir);
    free(dir);
    if (r < 0)
        return err_up(r);
    /* This works even if the process has exited, because it is a child that has not been reaped
     * yet. */
    r = proc_identify(supervisor->children[node]->process.pid, proc);
    must(r == 0);
    save(supervisor);
    log_info("node.started node=%s pid=%d", name_of(supervisor, node), (int)proc->pid);
    supervisor->options.changed(supervisor->options.owner, node, true);
    return 0;
}

static bool signal_took_effect(enum proc_state state, int signal)
{
    switch (signal) {
    case SIGSTOP:
        return state != PROC_RUNNING;
    case SIGCONT:
        return state != PROC_STOPPED;
    default:
        return true;
    }
}

int supervisor_signal(struct supervisor *supervisor, size_t node, int signal)
{
    const struct timespec step = {.tv_nsec = STEP_MS * 1000000L};
    struct proc proc = supervisor->options.record->nodes[node];
    int r = signal == SIGKILL ? proc_kill(&proc, KILL_MS) : proc_signal(&proc, signal);

    if (r < 0)
        return err_up(r);
    for (int i = 0; i < STEPS_MAX && !signal_took_effect(proc_state(&proc), signal); i++)
        nanosleep(&step, NULL);
    if (signal == SIGKILL && supervisor->children[node]) {
        log_info("node.killed node=%s pid=%d", name_of(supervisor, node), (int)proc.pid);
        mark_exited(supervisor, node);
    }
    return 0;
}

enum proc_state supervisor_state(const struct supervisor *supervisor, size_t node)
{
    enum proc_state state = proc_state(&supervisor->options.record->nodes[node]);
    const struct child *child = supervisor->children[node];

    return state == PROC_STOPPED && child && child->is_held ? PROC_RUNNING : state;
}

void supervisor_note_held(struct supervisor *supervisor, pid_t pid, bool is_held)
{
    for (size_t i = 0; i < supervisor->options.layout->node_count; i++)
        if (supervisor->children[i] && supervisor_pid(supervisor, i) == pid)
            supervisor->children[i]->is_held = is_held;
}

pid_t supervisor_pid(const struct supervisor *supervisor, size_t node)
{
    return supervisor->options.record->nodes[node].pid;
}

uint64_t supervisor_failed_ms(const struct supervisor *supervisor, size_t node)
{
    return supervisor->failed_ms[node];
}

size_t supervisor_running(const struct supervisor *supervisor)
{
    size_t count = 0;

    for (size_t i = 0; i < supervisor->options.layout->node_count; i++)
        count += supervisor->children[i] != NULL;
    return count;
}
