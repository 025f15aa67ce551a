#include "server/worker/network/connect/connect_proxy.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/limits/ecs.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/service_connect.h"
#include "server/system/clock.h"
#include "server/worker/balancer/haproxy/proxy.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/logs/log_stream.h"
#include "server/worker/network/connect/connect_config.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_rules.h"
#include "server/worker/network/network_subnet.h"
#include "storage/files/file.h"

enum {
    RESTART_MS = 50,       /* Restart delay, which doubles after each early exit. */
    EARLY_EXIT_MS = 10000, /* An exit sooner than this after the start is an early exit. */
    MAX_EARLY_EXITS = 6,   /* Consecutive early exits before giving up. */
    CANNOT_RUN = 127,      /* The child's exit status. */
};

struct connect_proxy {
    const Supervise__Spec *spec;
    char *program;
    int netns_fd; /* The network namespace that it runs in. */
    /* The configuration, passed as an open file because the proxy may not enter the directory. */
    int file;
    int stats;
    int *listeners;
    size_t listener_count;
    struct log_stream log;
    pid_t pid;           /* 0 if it is not running. */
    uint64_t started_ms; /* This and `restart_ms` are in clock_steady_ms() time. */
    uint64_t restart_ms; /* When to restart the proxy; 0 for never. */
    unsigned early_exits;
};

bool connect_is_offered(void)
{
    scope(text_free) char *program = proxy_program();

    return program != NULL;
}

/* ---- the task's namespaces */

/* Fill `out` with one container per namespace, and return their count. */
static size_t list_namespaces(const Supervise__Network *network,
                              const Supervise__ContainerNetwork *out[LIMIT_CONTAINERS])
{
    size_t count = 0;

    for (size_t i = 0; i < network->n_containers && i < LIMIT_CONTAINERS; i++) {
        const Supervise__ContainerNetwork *container = network->containers[i];

        if (container->interface && *container->namespace_path &&
            (count == 0 || strcmp(out[count - 1]->namespace_path, container->namespace_path) != 0))
            out[count++] = container;
    }
    return count;
}

struct rules_job {
    struct buffer rules;
    char *problem;
};

static int apply_rules(void *context)
{
    struct rules_job *rules_job = context;

    return nft_apply(&rules_job->rules, 0, &rules_job->problem);
}

char *connect_prepare(const Supervise__Spec *spec, const Supervise__Network *network)
{
    const Supervise__ContainerNetwork *namespaces[LIMIT_CONTAINERS];
    size_t count = list_namespaces(network, namespaces);
    struct rules_job rules_job = {0};
    int r = 0;

    if (!connect_is_wanted(spec->assignment))
        return NULL;
    if (count > 0 && !network->resolves) /* The proxy would never find a target. */
        return mem_string("Service Connect needs the worker's DNS server, which is not running: "
                          "see names.down in the worker's log");
    connect_write_rules(spec->assignment->connect, &rules_job.rules);
    for (size_t i = 0; i < count && r == 0; i++)
        r = netns_run(namespaces[i]->namespace_path, apply_rules, &rules_job);
    buffer_fini(&rules_job.rules);
    return r < 0 ? mem_format("cannot apply the Service Connect rules: %s", strerror(-r))
                 : rules_job.problem;
}

/* ---- sockets and files */

/* Return a descriptor, or -errno. */
static int listen_at(const void *address, socklen_t len)
{
    int family = ((const struct sockaddr *)address)->sa_family;
    int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), r;

    if (fd >= 0 && bind(fd, address, len) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    r = err_new(-errno);
    file_close(fd);
    return r;
}

static int listen_here(void *context)
{
    return listen_at(context, sizeof(struct sockaddr_in));
}

static int open_sockets(struct connect_proxy *proxy, const Supervise__ContainerNetwork **namespaces,
                        size_t netns_count)
{
    static const struct sockaddr_un stats = {.sun_family = AF_UNIX, .sun_path = CONNECT_SOCKET};
    size_t count = proxy->spec->assignment->connect->n_endpoints * netns_count;

    proxy->listeners = mem_new_array(int, count);
    for (size_t i = 0; i < count; i++) {
        struct sockaddr_in at = connect_listener(i / netns_count);
        int fd = netns_run(namespaces[i % netns_count]->namespace_path, listen_here, &at);

        if (fd < 0)
            return err_up(fd);
        proxy->listeners[proxy->listener_count++] = fd;
    }
    proxy->stats = listen_at(&stats, sizeof stats);
    return proxy->stats < 0 ? err_up(proxy->stats) : 0;
}

/* The worker's DNS server is at the gateway's address. */
static int write_file(struct connect_proxy *proxy, const char *address, size_t netns_count)
{
    scope(buffer_fini) struct buffer text = {0};
    char dns_server[INET_ADDRSTRLEN];
    struct in_addr gateway;
    int r;

    if (inet_pton(AF_INET, address, &gateway) != 1)
        return err_new(-EINVAL);
    gateway.s_addr = htonl(worker_net_bridge_address(ntohl(gateway.s_addr)));
    connect_write_config(
        &(struct connect_config){.connect = proxy->spec->assignment->connect,
                                 .dns_server =
                                     inet_ntop(AF_INET, &gateway, dns_server, sizeof dns_server),
                                 .task_id = proxy->spec->task_id,
                                 .stats_fd = proxy->stats,
                                 .listeners = proxy->listeners,
                                 .netns_count = netns_count},
        &text);
    r = file_write(CONNECT_FILE, O_CREAT | O_TRUNC, 0600, (struct bytes){text.base, text.len});
    if (r < 0)
        return err_up(r);
    proxy->file = open(CONNECT_FILE, O_RDONLY | O_CLOEXEC);
    return proxy->file < 0 || fchmod(proxy->file, 0644) < 0 ? err_new(-errno) : 0;
}

/* ---- the child. Each step returns NULL, or a description of what failed, with errno set. */

static const char *pass_files(const struct connect_proxy *proxy)
{
    if (dup2(proxy->log.ends[1], STDOUT_FILENO) < 0 ||
        dup2(proxy->log.ends[1], STDERR_FILENO) < 0 ||
        close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) < 0 ||
        fcntl(proxy->file, F_SETFD, 0) < 0 || fcntl(proxy->stats, F_SETFD, 0) < 0)
        return "descriptors";
    for (size_t i = 0; i < proxy->listener_count; i++)
        if (fcntl(proxy->listeners[i], F_SETFD, 0) < 0)
            return "descriptors";
    return NULL;
}

/* A user namespace may have no id for user nobody (EINVAL), and may forbid changing groups (EPERM).
 * In that case this process is already an unprivileged user on the host. */
static const char *drop_privileges(void)
{
    if ((setgroups(0, NULL) < 0 && errno != EPERM) ||
        (setgid(CONNECT_USER) < 0 && errno != EINVAL) ||
        (setuid(CONNECT_USER) < 0 && errno != EINVAL) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return "become nobody";
    return NULL;
}

/* The environment variable lets task_kill() find the proxy too. */
static const char *exec_proxy(const struct connect_proxy *proxy, pid_t supervisor)
{
    char *argv[] = {proxy->program,     "-db", "-f", mem_format("/proc/self/fd/%d", proxy->file),
                    PROXY_SHARED_POOLS, NULL};
    char *environment[] = {mem_format("CAIS_TASK_ID=%s", proxy->spec->task_id), NULL};
    const char *failed = pass_files(proxy);
    sigset_t none;

    if (!failed && (setns(proxy->netns_fd, CLONE_NEWNET) < 0 || chdir("/") < 0))
        failed = "enter the task's network";
    if (!failed)
        failed = drop_privileges();
    if (failed)
        return failed;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != supervisor)
        return "follow the supervisor";
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execve(proxy->program, argv, environment);
    return proxy->program;
}

static int start(struct connect_proxy *proxy)
{
    pid_t supervisor = getpid(), pid = fork();

    if (pid < 0)
        return err_new(-errno);
    if (pid == 0) {
        const char *failed = exec_proxy(proxy, supervisor);

        fprintf(stderr, "%s: %s\n", failed, strerror(errno));
        _exit(CANNOT_RUN);
    }
    proxy->pid = pid;
    proxy->started_ms = clock_steady_ms();
    return 0;
}

/* ---- lifecycle */

static int set_up(struct connect_proxy *proxy, const Supervise__ContainerNetwork **namespaces,
                  size_t netns_count)
{
    const struct log_source source = {proxy->spec->task_id, CONNECT_PROXY, "stderr", false};
    int r;

    proxy->netns_fd = open(namespaces[0]->namespace_path, O_RDONLY | O_CLOEXEC);
    r = proxy->netns_fd < 0 ? err_new(-errno) : open_sockets(proxy, namespaces, netns_count);
    if (r == 0)
        r = write_file(proxy, namespaces[0]->interface->address, netns_count);
    if (r == 0)
        r = log_stream_open(&proxy->log, proxy->spec->proxy_log, &source);
    return err_up(r < 0 ? r : start(proxy));
}

char *connect_proxy_open(const Supervise__Spec *spec, const Supervise__Network *network,
                         struct connect_proxy **out)
{
    const Supervise__ContainerNetwork *namespaces[LIMIT_CONTAINERS];
    size_t netns_count = list_namespaces(network, namespaces);
    struct connect_proxy *proxy;
    char *problem = NULL;
    int r;

    if (!connect_is_wanted(spec->assignment) || netns_count == 0)
        return NULL;
    proxy = mem_new(struct connect_proxy);
    *proxy = (struct connect_proxy){.spec = spec,
                                    .program = proxy_program(),
                                    .netns_fd = -1,
                                    .file = -1,
                                    .stats = -1,
                                    .log = {.ends = {-1, -1}, .file.fd = -1}};
    if (!proxy->program)
        problem = mem_string("Service Connect needs haproxy, which is not installed");
    else if ((r = set_up(proxy, namespaces, netns_count)) < 0)
        problem = mem_format("cannot start the Service Connect proxy: %s (%s)", strerror(-r),
                             err_trace());
    if (problem)
        connect_proxy_close(proxy);
    else
        *out = proxy;
    return problem;
}

void connect_proxy_close(struct connect_proxy *proxy)
{
    if (!proxy)
        return;
    for (size_t i = 0; i < proxy->listener_count; i++)
        close(proxy->listeners[i]);
    file_close(proxy->stats);
    file_close(proxy->file);
    file_close(proxy->netns_fd);
    log_stream_close(&proxy->log);
    free(proxy->listeners);
    free(proxy->program);
    free(proxy);
}

char *connect_proxy_exited(struct connect_proxy *proxy, pid_t pid, int code)
{
    uint64_t now_ms = clock_steady_ms();

    if (!proxy || pid != proxy->pid)
        return NULL;
    proxy->pid = 0;
    proxy->early_exits = now_ms < proxy->started_ms + EARLY_EXIT_MS ? proxy->early_exits + 1 : 0;
    if (proxy->early_exits >= MAX_EARLY_EXITS)
        return mem_format("The Service Connect proxy exited %d times in a row, last with code %d: "
                          "see the log of " CONNECT_PROXY,
                          MAX_EARLY_EXITS, code);
    proxy->restart_ms = now_ms + ((uint64_t)RESTART_MS << proxy->early_exits);
    return NULL;
}

void connect_proxy_tick(struct connect_proxy *proxy, uint64_t now_ms, uint64_t *next_ms)
{
    if (!proxy || !proxy->restart_ms)
        return;
    if (proxy->restart_ms <= now_ms)
        proxy->restart_ms = start(proxy) < 0 ? now_ms + RESTART_MS : 0;
    if (proxy->restart_ms && proxy->restart_ms < *next_ms)
        *next_ms = proxy->restart_ms;
}

struct pollfd connect_proxy_poll(const struct connect_proxy *proxy)
{
    return (struct pollfd){.fd = proxy ? proxy->log.ends[0] : -1, .events = POLLIN};
}

void connect_proxy_drain_log(struct connect_proxy *proxy)
{
    if (proxy)
        log_stream_drain(&proxy->log);
}
