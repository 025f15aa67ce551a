#include "server/worker/balancer/haproxy/proxy.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/program_path.h"
#include "server/worker/balancer/haproxy/log_pipe.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "storage/files/file.h"

enum { LOG_MODE = 0640 };

/* The master process, for as long as it is watched. */
struct watched {
    struct proxy *proxy; /* NULL once closed. */
    uv_poll_t poll;
    uv_process_t child; /* Used only if this agent started the process. */
    int pidfd;          /* Becomes readable when the process exits. */
    pid_t pid;
    int open_handles;
};

struct proxy {
    uv_loop_t *loop;
    char *dir;
    struct watched *watched;
    void (*on_exited)(void *context);
    void *context;
};

char *proxy_program(void)
{
    return program_path("haproxy");
}

/* ---- watching */

static void on_watched_closed(uv_handle_t *handle)
{
    struct watched *watched = handle->data;

    if (--watched->open_handles > 0)
        return;
    if (watched->pidfd >= 0)
        close(watched->pidfd);
    free(watched);
}

static void unwatch(struct proxy *proxy)
{
    struct watched *watched = steal(proxy->watched);

    if (!watched)
        return;
    watched->proxy = NULL;
    if (watched->child.data)
        uv_close((uv_handle_t *)&watched->child, on_watched_closed);
    uv_close((uv_handle_t *)&watched->poll, on_watched_closed);
}

static void on_process_exit(uv_poll_t *poll, int status, int events)
{
    struct watched *watched = poll->data;
    struct proxy *proxy = watched->proxy;

    (void)status, (void)events;
    /* libuv does not reap a child once its handle is closed. */
    if (watched->child.data)
        waitpid(watched->pid, NULL, WNOHANG);
    unwatch(proxy);
    proxy->on_exited(proxy->context);
}

/* Takes ownership of `watched`, whose pidfd must refer to the process. */
static void watch(struct proxy *proxy, struct watched *watched)
{
    watched->proxy = proxy;
    watched->poll.data = watched;
    watched->open_handles += 1;
    must_succeed(uv_poll_init(proxy->loop, &watched->poll, watched->pidfd));
    must_succeed(uv_poll_start(&watched->poll, UV_READABLE, on_process_exit));
    proxy->watched = watched;
}

void proxy_adopt(struct proxy *proxy, pid_t master)
{
    struct watched *watched;
    int pidfd;

    if (proxy->watched && proxy->watched->pid == master)
        return;
    unwatch(proxy);
    pidfd = pidfd_open(master, 0);
    if (pidfd < 0)
        return; /* It has already exited; the next poll will get no response. */
    watched = mem_new(struct watched);
    watched->pidfd = pidfd;
    watched->pid = master;
    watch(proxy, watched);
}

bool proxy_is_running(const struct proxy *proxy)
{
    return proxy->watched != NULL;
}

/* ---- starting */

static int spawn(struct proxy *proxy, const char *program, int requests, int log)
{
    /* The path is absolute so that the command line identifies the node. Socket paths are relative
     * to stay short. */
    scope(text_free) char *file = mem_format("%s/" PROXY_FILE, proxy->dir);
    char *arguments[] = {(char *)program,
                         PROXY_SHARED_POOLS,
                         "-W",
                         "-S",
                         ("unix@" MASTER_SOCKET ",mode,600"),
                         "-f",
                         file,
                         NULL};
    char *environment[] = {"PATH=/usr/sbin:/usr/bin:/sbin:/bin", NULL};
    uv_stdio_container_t streams[] = {
        {.flags = UV_IGNORE},
        {.flags = UV_INHERIT_FD, .data.fd = requests},
        {.flags = UV_INHERIT_FD, .data.fd = log},
    };
    uv_process_options_t options = {
        .file = program,
        .args = arguments,
        .env = environment,
        .cwd = proxy->dir,
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = 3,
        .stdio = streams,
    };
    struct watched *watched = mem_new(struct watched);
    int r = uv_spawn(proxy->loop, &watched->child, &options);

    watched->child.data = watched;
    watched->open_handles = 1;
    watched->pid = watched->child.pid;
    watched->pidfd = r < 0 ? r : pidfd_open(watched->pid, 0);
    if (watched->pidfd < 0) {
        if (r == 0) {
            r = -errno;
            kill(watched->pid, SIGKILL); /* Nothing would watch it. */
        }
        uv_close((uv_handle_t *)&watched->child, on_watched_closed);
        return err_new(r);
    }
    watch(proxy, watched);
    return 0;
}

int proxy_start(struct proxy *proxy)
{
    scope(text_free) char *program = proxy_program();
    scope(text_free) char *path = mem_format("%s/" PROXY_LOG, proxy->dir);
    scope(file_close) int requests = -1;
    int log, r;

    if (!program)
        return err_new(-ENOENT);
    r = log_pipe_open_fd(proxy->dir, &requests);
    if (r < 0)
        return err_up(r);
    log = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, LOG_MODE);
    if (log < 0)
        return err_new(-errno);
    unwatch(proxy);
    r = spawn(proxy, program, requests, log);
    /* libuv cleared O_NONBLOCK, which the child's descriptor shares. */
    (void)fcntl(requests, F_SETFL, O_NONBLOCK);
    close(log);
    return err_up(r);
}

/* ---- lifecycle */

void proxy_stop(struct proxy *proxy)
{
    if (proxy->watched)
        pidfd_send_signal(proxy->watched->pidfd, SIGTERM, NULL, 0);
}

/* The master leads the process group. */
void proxy_kill(struct proxy *proxy)
{
    if (proxy->watched && pidfd_send_signal(proxy->watched->pidfd, 0, NULL, 0) == 0)
        kill(-proxy->watched->pid, SIGKILL);
}

struct proxy *proxy_new(uv_loop_t *loop, const struct proxy_config *config)
{
    struct proxy *proxy = mem_new(struct proxy);

    proxy->loop = loop;
    proxy->dir = mem_string(config->dir);
    proxy->on_exited = config->on_exited;
    proxy->context = config->context;
    return proxy;
}

void proxy_close(struct proxy *proxy)
{
    if (!proxy)
        return;
    unwatch(proxy);
    free(proxy->dir);
    free(proxy);
}
