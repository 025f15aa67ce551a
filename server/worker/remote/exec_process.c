#include "server/worker/remote/exec_process.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/local.h"
#include "server/worker/remote/exec_process_internal.h"

enum { BACKLOG = 4 };

struct exec_process {
    uv_loop_t loop;
    struct exec *exec;
    struct exec_pipe *pending; /* A connection that has not sent its request yet. */
    char *name;                /* Socket name. NULL: the session cannot be resumed. */
    int socket;
    uv_poll_t listener; /* Open while `name` is set. */
};

char *exec_process_socket_name(const char *session)
{
    size_t len = strlen(session);

    if (len == 0 || len > EXEC_SESSION_MAX_CHARS || strspn(session, "0123456789abcdef") != len)
        return NULL;
    return mem_format("exec-%s.sock", session);
}

/* ---- connections */

static void close_listener(void *context)
{
    struct exec_process *exec_process = context;

    if (exec_process->pending)
        exec_pipe_abort(exec_process->pending);
    if (!exec_process->name)
        return;
    local_remove(".", exec_process->name);
    uv_close((uv_handle_t *)&exec_process->listener, NULL);
    close(exec_process->socket);
    free(steal(exec_process->name));
}

static void on_request(void *context, const Ask__Frame *frame);

static void ignore(void *context)
{
    (void)context;
}

static void on_pending_closed(void *context)
{
    struct exec_process *exec_process = context;

    exec_process->pending = NULL;
}

static void add_connection(struct exec_process *exec_process, int fd)
{
    const struct exec_pipe_callbacks callbacks = {on_request, ignore, on_pending_closed,
                                                  exec_process};

    if (exec_process->pending)
        exec_pipe_abort(exec_process->pending);
    exec_process->pending = exec_pipe_new(&exec_process->loop, fd, &callbacks);
}

static void on_connection(uv_poll_t *listener, int status, int events)
{
    struct exec_process *exec_process = listener->data;
    int fd = accept4(exec_process->socket, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)status;
    (void)events;
    if (fd >= 0)
        add_connection(exec_process, fd);
}

/* ---- the command */

static void open_listener(struct exec_process *exec_process, const char *session)
{
    scope(text_free) char *name = exec_process_socket_name(session);

    if (!name || local_listen(".", name, BACKLOG, &exec_process->socket) < 0)
        return;
    exec_process->name = steal(name);
    exec_process->listener.data = exec_process;
    must_succeed(uv_poll_init(&exec_process->loop, &exec_process->listener, exec_process->socket));
    must_succeed(uv_poll_start(&exec_process->listener, UV_READABLE, on_connection));
}

static void on_request(void *context, const Ask__Frame *frame)
{
    struct exec_process *exec_process = context;
    struct exec_pipe *conn = steal(exec_process->pending);
    const Ask__Question *request =
        frame->body_case == ASK__FRAME__BODY_QUESTION ? frame->question : NULL;

    if (!request || request->what_case != ASK__QUESTION__WHAT_EXEC) {
        exec_pipe_abort(conn);
    } else if (exec_process->exec) {
        exec_resume(exec_process->exec, request->exec->heard, conn);
    } else {
        open_listener(exec_process, request->exec->session);
        exec_process->exec =
            exec_new(&(struct exec_config){&exec_process->loop, exec_process->name != NULL,
                                           close_listener, exec_process},
                     request, conn);
    }
}

int exec_process_main(int argc, char **argv)
{
    struct exec_process exec_process = {0};
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int first = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);

    (void)argv;
    if (argc != 2 || null < 0 || first < 0) {
        fprintf(stderr, "usage: cais beside TASK (started by the worker, not by hand)\n");
        return 2;
    }
    if (fork() != 0)
        return 0; /* Detach, so that the agent is not the parent. */
    setsid();
    signal(SIGPIPE, SIG_IGN);
    dup2(null, STDIN_FILENO);
    close(null);
    must_succeed(uv_loop_init(&exec_process.loop));
    add_connection(&exec_process, first);
    uv_run(&exec_process.loop, UV_RUN_DEFAULT);
    uv_loop_close(&exec_process.loop);
    return 0;
}
