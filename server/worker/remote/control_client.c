#include "server/worker/remote/control_client.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <termios.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/net/local.h"
#include "server/worker/oci/bundle.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/control.h"
#include "server/worker/supervisor/shim_exec.h"
#include "storage/files/file.h"

enum { CHUNK_BYTES = 16 << 10 };

/* What an attached client polls. */
enum { POLL_COMPLETION, POLL_SIGNALS, POLL_CONSOLE, POLL_MASTER, POLL_COUNT };

/* Return the pipe that ends when the request is complete, which the caller closes, or -errno. */
static int send_request(const Ask__Control *request)
{
    static const struct sockaddr_un shim = {.sun_family = AF_UNIX, .sun_path = CONTROL_SOCKET};
    scope(buffer_fini) struct buffer packed = {0};
    scope(file_close) int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int ends[2], r;

    if (connect(fd, (const struct sockaddr *)&shim, sizeof shim) < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return err_new(-errno);
    ask__control__pack(request, buffer_extend(&packed, ask__control__get_packed_size(request)));
    r = local_send_files(fd, (struct bytes){packed.base, packed.len},
                         (const int[]){ends[1], STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO},
                         request->attach ? 4 : 1);
    close(ends[1]);
    if (r < 0)
        close(ends[0]);
    return r < 0 ? err_up(r) : ends[0];
}

/* Copy what one read returns. Return false at the end of either file. */
static bool copy_chunk(int from, int to)
{
    char chunk[CHUNK_BYTES];
    const ssize_t len = read(from, chunk, sizeof chunk);

    return len > 0 && file_write_all(to, (struct bytes){chunk, (size_t)len}) == 0;
}

/* ---- the terminal */

/* The container's terminal does all processing, so the one around this process must do none. Return
 * the socket to which the runtime sends the former, or -1. */
static int open_console(const Supervise__Container *container)
{
    scope(text_free) char *bundle = bundle_path(container, "");
    struct termios raw;
    int fd = -1;

    if (tcgetattr(STDIN_FILENO, &raw) == 0) {
        cfmakeraw(&raw);
        tcsetattr(STDIN_FILENO, TCSANOW, &raw);
    }
    return local_listen(bundle, CONSOLE_SOCKET, 1, &fd) < 0 ? -1 : fd;
}

/* Return the master end of the container's terminal, or -1. A child copies the input, because a
 * program may read it only when its output has been read. */
static int accept_terminal(int console)
{
    scope(file_close) int runtime = accept4(console, NULL, NULL, SOCK_CLOEXEC);
    int files[LOCAL_FILES_MAX];
    struct winsize size;
    char name[NAME_MAX];

    if (local_receive_files(runtime, name, sizeof name, files) < 0 || files[0] < 0)
        return -1;
    if (ioctl(STDIN_FILENO, TIOCGWINSZ, &size) == 0)
        ioctl(files[0], TIOCSWINSZ, &size);
    if (fork() == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        while (copy_chunk(STDIN_FILENO, files[0]))
            continue;
        _exit(0);
    }
    return files[0];
}

/* ---- being attached */

static int open_signals(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGHUP);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGQUIT);
    sigaddset(&set, SIGTERM);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &set, SFD_CLOEXEC);
}

static void forward_signal(int signals, char *container)
{
    Ask__Control request = ASK__CONTROL__INIT;
    struct signalfd_siginfo info;
    const pid_t supervisor = task_dir_lock_holder(".");

    if (read(signals, &info, sizeof info) != sizeof info || supervisor <= 0)
        return;
    request.container = container;
    request.signal = info.ssi_signo;
    if (info.ssi_signo == SIGHUP)
        kill(supervisor, SIGTERM);
    else
        file_close(send_request(&request));
}

/* Return when the request is complete, and the terminal has no more output. */
static void relay(struct pollfd fds[POLL_COUNT], char *container)
{
    while (poll(fds, POLL_COUNT, -1) > 0 || errno == EINTR) {
        if (fds[POLL_SIGNALS].revents)
            forward_signal(fds[POLL_SIGNALS].fd, container);
        if (fds[POLL_CONSOLE].revents) {
            fds[POLL_MASTER].fd = accept_terminal(fds[POLL_CONSOLE].fd);
            fds[POLL_CONSOLE].fd = -1;
        } else if (fds[POLL_MASTER].revents) {
            if (!copy_chunk(fds[POLL_MASTER].fd, STDOUT_FILENO))
                fds[POLL_MASTER].fd = -1;
        } else if (fds[POLL_COMPLETION].revents) {
            return;
        }
    }
}

int control_client_run(const Supervise__Container *container, Ask__Control *request)
{
    struct pollfd fds[POLL_COUNT];
    int completion;

    for (int i = 0; i < POLL_COUNT; i++)
        fds[i] = (struct pollfd){.fd = -1, .events = POLLIN};
    if (request->attach) {
        fds[POLL_SIGNALS].fd = open_signals();
        fds[POLL_CONSOLE].fd = container->terminal ? open_console(container) : -1;
        shim_chown_streams(container);
    }
    request->container = container->name;
    completion = fds[POLL_COMPLETION].fd = send_request(request);
    if (completion < 0) {
        fprintf(stderr, "%s\n",
                completion == -ENOENT ? "the task's supervisor accepts no requests"
                                      : "the task has stopped");
        return 1;
    }
    relay(fds, container->name);
    if (!copy_chunk(completion, STDERR_FILENO))
        return 0;
    fputc('\n', stderr);
    return 1;
}
