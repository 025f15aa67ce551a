#include "server/worker/supervisor/fork_server.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/system/descriptors.h"
#include "storage/files/file.h"

struct fork_server {
    char *path; /* DIR/tasks/000... */
    unsigned timeout_s;
    int socket; /* -1: the server is not running. */
};

/* A response is 0 with a pidfd attached, or just -errno. */
union control {
    struct cmsghdr align;
    char space[CMSG_SPACE(sizeof(int))];
};

/* ---- the agent's side */

struct fork_server *fork_server_new(const char *dir, unsigned timeout_s)
{
    struct fork_server *server = mem_new(struct fork_server);

    server->path = mem_format("%s/tasks/%0*d", dir, ARN_ID_CHARS, 0);
    server->timeout_s = timeout_s;
    server->socket = -1;
    return server;
}

void fork_server_free(struct fork_server *server)
{
    if (!server)
        return;
    file_close(server->socket);
    free(server->path);
    free(server);
}

/* Reset signals as for a new program. SIGTERM stays blocked until the supervisor handles it,
 * because a stop may arrive immediately. */
static void set_signals(void)
{
    sigset_t blocked;

    for (int number = 1; number < SIGRTMIN; number++)
        signal(number, SIG_DFL);
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    sigprocmask(SIG_SETMASK, &blocked, NULL);
}

static _Noreturn void become_server(int socket, char *path)
{
    char *argv[] = {"cais", "shim", path, NULL};
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int r;

    setsid();
    if (fork() != 0)
        _exit(0); /* Orphans the server, so that it is not the agent's child. */
    umask(022);
    descriptors_lower();
    set_signals();
    if (null >= 0 && dup2(socket, 0) == 0 && dup2(null, 1) == 1 && dup2(null, 2) == 2) {
        close_range(3, ~0U, CLOSE_RANGE_CLOEXEC); /* Some libraries open files without O_CLOEXEC. */
        execv("/proc/self/exe", argv);
    }
    r = -errno;
    send(socket, &r, sizeof r, MSG_NOSIGNAL);
    _exit(1);
}

static int start_server(struct fork_server *server)
{
    const struct timeval timeout = {.tv_sec = server->timeout_s};
    int ends[2];
    pid_t intermediate;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return err_new(-errno);
    intermediate = fork();
    if (intermediate == 0)
        become_server(ends[1], server->path);
    close(ends[1]);
    if (intermediate < 0) {
        close(ends[0]);
        return err_new(-errno);
    }
    waitpid(intermediate, NULL, 0);
    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    server->socket = ends[0];
    return 0;
}

void fork_server_preload(struct fork_server *server)
{
    if (server->socket < 0)
        (void)start_server(server);
}

static int receive_response(int socket, int *out_pidfd)
{
    int r = -ECONNRESET;
    union control control;
    struct iovec payload = {&r, sizeof r};
    struct msghdr message = {.msg_iov = &payload,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    const struct cmsghdr *header;
    ssize_t n;

    do
        n = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        return err_new(-errno);
    header = CMSG_FIRSTHDR(&message);
    if (r < 0 || !header)
        return err_new(r < 0 ? r : -EPROTO);
    memcpy(out_pidfd, CMSG_DATA(header), sizeof *out_pidfd);
    return 0;
}

static int request_supervisor(struct fork_server *server, const char *task_id, int *out_pidfd)
{
    int r = server->socket < 0 ? start_server(server) : 0;

    if (r < 0)
        return err_up(r);
    if (send(server->socket, task_id, ARN_ID_CHARS, MSG_NOSIGNAL) < 0)
        r = err_new(-errno);
    else
        r = receive_response(server->socket, out_pidfd);
    if (r < 0) {
        close(server->socket);
        server->socket = -1;
    }
    return err_up(r);
}

int fork_server_start(struct fork_server *server, const char *task_id, int *out_pidfd)
{
    bool was_running = server->socket >= 0;
    int r = request_supervisor(server, task_id, out_pidfd);

    /* The server may have been killed. Retrying is safe, since a task only runs once (shim.h). */
    if (r < 0 && was_running)
        r = request_supervisor(server, task_id, out_pidfd);
    return err_up(r);
}

/* ---- the server */

static void on_sigchld(int number)
{
    (void)number;
}

/* Wait for a request, reaping supervisors meanwhile. Returns false if the agent has exited. */
static bool await_request(const sigset_t *while_waiting, char *id)
{
    struct pollfd agent = {.fd = 0, .events = POLLIN};

    for (;;) {
        while (waitpid(-1, NULL, WNOHANG) > 0)
            continue;
        if (ppoll(&agent, 1, NULL, while_waiting) == 1)
            return recv(0, id, ARN_ID_CHARS, 0) == ARN_ID_CHARS;
        if (errno != EINTR)
            return false;
    }
}

static void send_response(int r, int pidfd)
{
    union control control = {0};
    struct iovec payload = {&r, sizeof r};
    struct msghdr message = {.msg_iov = &payload, .msg_iovlen = 1};

    if (r == 0) {
        message.msg_control = &control;
        message.msg_controllen = sizeof control;
        control.align = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof pidfd),
            .cmsg_level = SOL_SOCKET,
            .cmsg_type = SCM_RIGHTS,
        };
        memcpy(CMSG_DATA(&control.align), &pidfd, sizeof pidfd);
    }
    sendmsg(0, &message, MSG_NOSIGNAL);
}

static void respond_with_pidfd(pid_t pid)
{
    int pidfd = pid < 0 ? -1 : pidfd_open(pid, 0); /* Race-free: the child is not reaped yet. */

    send_response(pidfd < 0 ? -errno : 0, pidfd);
    file_close(pidfd);
}

int fork_server_serve(char *task_path)
{
    struct sigaction child = {.sa_handler = on_sigchld};
    sigset_t while_waiting, otherwise;
    char id[ARN_ID_CHARS];

    sigprocmask(SIG_SETMASK, NULL, &while_waiting);
    otherwise = while_waiting;
    sigaddset(&otherwise, SIGCHLD);
    sigprocmask(SIG_SETMASK, &otherwise, NULL);
    sigaction(SIGCHLD, &child, NULL);
    while (await_request(&while_waiting, id)) {
        pid_t pid = fork();

        if (pid == 0) {
            memcpy(task_path + strlen(task_path) - ARN_ID_CHARS, id, ARN_ID_CHARS);
            setsid();
            return 1;
        }
        respond_with_pidfd(pid);
    }
    return 0;
}
