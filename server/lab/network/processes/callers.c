#include "server/lab/network/processes/callers.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/lab/launch.h"
#include "server/system/procfs.h"
#include "server/worker/balancer/haproxy/proxy.h"
#include "server/worker/network/names/aws_names.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

#define MARKER "CAIS_TASK_ID="

enum { CACHE_SIZE = 509, ANCESTORS_MAX = 256 };

struct callers {
    const struct layout *layout;
    const char *dir;
    struct caller cache[CACHE_SIZE]; /* Cache, indexed by thread id modulo CACHE_SIZE. */
};

/* Return a number from /proc/PID/status, such as "PPid:", or 0 if the process has exited. */
static pid_t status_number(pid_t pid, const char *name)
{
    scope(file_fclose) FILE *file = procfs_open(pid, "status");
    char line[128];

    while (file && fgets(line, sizeof line, file))
        if (text_starts_with(line, name))
            return (pid_t)number_prefix(line + strlen(name));
    return 0;
}

static const char *next_argument(const char *argument)
{
    return argument + strlen(argument) + 1;
}

static bool read_task(const char *path, struct traffic_peer *peer)
{
    struct lab_task task = {.node = peer->node};

    if (task_dir_read_spec(path, &task.spec) != 0)
        return false;
    task.id = task.spec->task_id;
    task.service = task.spec->assignment ? task.spec->assignment->service : "";
    *peer = traffic_peer_of_task(&task);
    supervise__spec__free_unpacked(task.spec, NULL);
    return true;
}

/* Return whether the process is a task's supervisor or the worker's HAProxy. */
static bool identify_by_command(pid_t pid, const char *worker_dir, struct traffic_peer *peer)
{
    scope(text_free) char *tasks = mem_format("%s/tasks/", worker_dir);
    scope(text_free) char *configuration = mem_format("%s/balancer/" PROXY_FILE, worker_dir);
    char arguments[PROC_COMMAND_SIZE];
    const char *path;

    if (proc_command(pid, arguments) < 0)
        return false;
    path = next_argument(next_argument(arguments));
    if (strcmp(next_argument(arguments), "shim") == 0 && text_starts_with(path, tasks))
        return read_task(path, peer);
    for (const char *argument = arguments; *argument; argument = next_argument(argument))
        if (strcmp(argument, configuration) == 0)
            peer->kind = TRAFFIC_PEER_BALANCER;
    return peer->kind == TRAFFIC_PEER_BALANCER;
}

/* A `cais exec` command descends from the agent, but has its task's environment variables. */
static bool identify_by_environment(pid_t pid, const char *worker_dir, struct traffic_peer *peer)
{
    scope(buffer_fini) struct buffer environment = {0};
    scope(text_free) char *task = NULL;
    const char *variable = NULL;

    procfs_read_environment(pid, &environment);
    while (!task && (variable = procfs_next_variable(&environment, variable)))
        if (text_starts_with(variable, MARKER))
            task = task_dir_path(worker_dir, variable + strlen(MARKER));
    return task && read_task(task, peer);
}

/* Return the nearest ancestor in the lab, starting with the process itself, that `identify`
 * recognizes, or 0. */
static pid_t search_ancestors(struct caller *caller, const char *worker_dir,
                              bool (*identify)(pid_t pid, const char *worker_dir,
                                               struct traffic_peer *peer))
{
    pid_t pid = caller->process;

    for (int i = 0; i < ANCESTORS_MAX && pid > 1 && pid != getpid(); i++) {
        if (identify(pid, worker_dir, &caller->peer))
            return pid;
        pid = status_number(pid, "PPid:");
    }
    return 0;
}

/* HAProxy's workers exit at each reload, while their listeners stay. Return their master. */
static pid_t haproxy_master(pid_t pid, const char *worker_dir)
{
    struct traffic_peer peer = {.kind = TRAFFIC_PEER_NODE};
    pid_t parent = status_number(pid, "PPid:");

    return identify_by_command(parent, worker_dir, &peer) ? parent : pid;
}

static void find_peer(const struct callers *callers, size_t node, struct caller *caller)
{
    scope(text_free) char *worker_dir = launch_dir(callers->layout, node, callers->dir);
    pid_t owner;

    caller->peer = (struct traffic_peer){.kind = TRAFFIC_PEER_NODE, .node = node};
    owner = search_ancestors(caller, worker_dir, identify_by_command);
    if (!owner)
        owner = search_ancestors(caller, worker_dir, identify_by_environment);
    else if (caller->peer.kind == TRAFFIC_PEER_BALANCER)
        owner = haproxy_master(owner, worker_dir);
    if (proc_identify(owner ? owner : caller->process, &caller->owner) < 0)
        caller->owner = (struct proc){0};
    if (caller->peer.kind == TRAFFIC_PEER_TASK) {
        scope(text_free) char *task_dir = task_dir_path(worker_dir, caller->peer.id);

        caller->is_kept_from_aws = aws_names_needs_relay(task_dir);
    }
}

/* Return whether the cached process is still alive and has this thread. */
static bool is_cache_valid(const struct caller *caller, pid_t thread)
{
    struct pollfd ended = {.fd = caller->pidfd, .events = POLLIN};

    return caller->thread == thread && poll(&ended, 1, 0) == 0 &&
           tgkill(caller->process, thread, 0) == 0;
}

static void clear_entry(struct caller *caller)
{
    if (caller->thread)
        close(caller->pidfd);
    *caller = (struct caller){0};
}

int callers_find(struct callers *callers, size_t node, pid_t thread, const struct caller **out)
{
    struct caller *caller = &callers->cache[(unsigned)thread % CACHE_SIZE];

    if (thread <= 0)
        return err_new(-ESRCH);
    if (!is_cache_valid(caller, thread)) {
        clear_entry(caller);
        caller->process = status_number(thread, "Tgid:");
        caller->pidfd = pidfd_open(caller->process, 0);
        if (caller->pidfd < 0)
            return err_new(errno == EINVAL ? -ESRCH : -errno);
        caller->thread = thread;
        find_peer(callers, node, caller);
    }
    *out = caller;
    return 0;
}

static uint16_t container_port_in(const Supervise__Spec *spec, uint16_t port)
{
    for (size_t i = 0; i < spec->n_containers; i++) {
        for (size_t k = 0; k < spec->containers[i]->n_bindings; k++) {
            const State__Binding *binding = spec->containers[i]->bindings[k];
            uint32_t index = port - binding->host_port;

            if (!binding->udp && (index == 0 || index < binding->count))
                return (uint16_t)(binding->container_port + index);
        }
    }
    return port;
}

uint16_t callers_container_port(const struct callers *callers, const struct traffic_peer *peer,
                                uint16_t port)
{
    scope(text_free) char *worker_dir = launch_dir(callers->layout, peer->node, callers->dir);
    scope(text_free) char *path = task_dir_path(worker_dir, peer->id);
    Supervise__Spec *spec;

    if (peer->kind != TRAFFIC_PEER_TASK || task_dir_read_spec(path, &spec) != 0)
        return port;
    port = container_port_in(spec, port);
    supervise__spec__free_unpacked(spec, NULL);
    return port;
}

struct callers *callers_new(const struct layout *layout, const char *dir)
{
    struct callers *callers = mem_new(struct callers);

    callers->layout = layout;
    callers->dir = dir;
    return callers;
}
