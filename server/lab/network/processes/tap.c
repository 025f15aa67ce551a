#include "server/lab/network/processes/tap.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/cli/cli_command.h"
#include "server/lab/lab_commands.h"
#include "storage/files/file.h"

#if defined(__x86_64__)
#define OUR_ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define OUR_ARCH AUDIT_ARCH_AARCH64
#else
#define OUR_ARCH 0 /* install() then fails. */
#endif

/* A message with a node's number and its tap. */
struct tap_message {
    size_t node;
    struct iovec body;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    struct msghdr header;
};

static void tap_message_init(struct tap_message *tap_message)
{
    *tap_message = (struct tap_message){
        .body = {&tap_message->node, sizeof tap_message->node},
        .header = {.msg_iov = &tap_message->body,
                   .msg_iovlen = 1,
                   .msg_control = tap_message->control,
                   .msg_controllen = sizeof tap_message->control},
    };
}

static struct sockaddr_un address_in(const char *dir)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    snprintf(at.sun_path, sizeof at.sun_path, "%s/relay.sock", dir);
    return at;
}

/* ---- the worker's side */

static int load_filter(const struct sock_fprog *filter)
{
    unsigned flags = SECCOMP_FILTER_FLAG_NEW_LISTENER;
    long tap = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                       flags | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, filter);

    if (tap < 0 && errno == EINVAL) /* Before Linux 5.19. */
        tap = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, filter);
    return tap < 0 ? -errno : (int)tap;
}

/* Install the filter, and return this process's tap or -errno. Unprivileged users need
 * no_new_privs, so programs such as sudo no longer gain privileges. */
static int install(void)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, OUR_ARCH, 0, 5),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_connect, 4, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_bind, 3, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_listen, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_getpeername, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog filter = {sizeof code / sizeof *code, code};
    int tap = OUR_ARCH == 0 ? -ENOTSUP : load_filter(&filter);

    if (tap == -EACCES && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0)
        tap = load_filter(&filter);
    return tap;
}

static int install_and_send(const char *dir, size_t node)
{
    struct sockaddr_un to = address_in(dir);
    scope(file_close) int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    scope(file_close) int tap = -1;
    struct tap_message tap_message;
    struct cmsghdr *rights;

    if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof to) < 0)
        return err_new(-errno);
    tap = install();
    if (tap < 0)
        return err_new(tap);
    tap_message_init(&tap_message);
    tap_message.node = node;
    rights = CMSG_FIRSTHDR(&tap_message.header);
    *rights = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof tap), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(rights), &tap, sizeof tap);
    return sendmsg(fd, &tap_message.header, 0) < 0 ? err_new(-errno) : 0;
}

/* cais lab tap DIR NODE PROGRAM ARGUMENT... */
int tap_main(int argc, char **argv)
{
    int r;

    if (argc < 4)
        return cli_failed(argv[0], "this command is started only by a lab's daemon");
    r = install_and_send(argv[1], number_prefix(argv[2]));
    if (r < 0)
        return cli_failed(argv[0], "the lab's relay: %s", strerror(-r));
    execv(argv[3], argv + 3);
    return cli_failed(argv[0], "%s: %s", argv[3], strerror(errno));
}

/* ---- support check */

/* The child stops itself if it got a tap. Its memory is a copy of ours. */
static char *try_child(pid_t child, int *out_status)
{
    struct seccomp_notif call = {.pid = (uint32_t)child, .data.args = {(uintptr_t)&child}};
    scope(file_close) int pidfd = pidfd_open(child, 0);
    scope(file_close) int copy = -1;
    pid_t read;

    while (waitpid(child, out_status, WUNTRACED) < 0 && errno == EINTR)
        ;
    if (!WIFSTOPPED(*out_status))
        return mem_format("seccomp notifications cannot be used here: %s",
                          strerror(WIFEXITED(*out_status) ? WEXITSTATUS(*out_status) : EPERM));
    copy = pidfd_getfd(pidfd, pidfd, 0); /* The child has no such descriptor, or a different one. */
    if ((copy >= 0 || (pidfd >= 0 && errno == EBADF)) &&
        tap_read(&call, 0, &read, sizeof read) == 0)
        return NULL;
    return mem_format("a process may not inspect its children here (%s): this needs Linux 5.9, "
                      "kernel.yama.ptrace_scope 0 or 1, and in Docker --cap-add SYS_PTRACE",
                      strerror(errno));
}

char *tap_check_support(void)
{
    pid_t child = fork();
    int status = 0;
    char *error;

    if (child < 0)
        return mem_format("fork: %s", strerror(errno));
    if (child == 0) {
        int tap = install();

        if (tap >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0)
            raise(SIGSTOP);
        _exit(-tap);
    }
    error = try_child(child, &status);
    if (WIFSTOPPED(status) && kill(child, SIGKILL) == 0)
        waitpid(child, NULL, 0);
    return error;
}

/* ---- the relay's side */

int tap_listen(const char *dir, int *out_socket)
{
    struct sockaddr_un at = address_in(dir);
    scope(file_close) int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    unlink(at.sun_path);
    /* The file inherits the socket's mode, which matters because other users may have access to the
     * lab's directory. */
    if (fd < 0 || fchmod(fd, 0600) < 0 || bind(fd, (struct sockaddr *)&at, sizeof at) < 0)
        return err_new(-errno);
    *out_socket = fd;
    fd = -1;
    return 0;
}

int tap_accept(int socket, size_t *out_node, int *out_tap)
{
    struct tap_message tap_message;
    struct cmsghdr *rights;

    tap_message_init(&tap_message);
    if (recvmsg(socket, &tap_message.header, MSG_CMSG_CLOEXEC) < 0)
        return errno == EAGAIN ? TAP_IDLE : err_new(-errno);
    rights = CMSG_FIRSTHDR(&tap_message.header);
    if (!rights || rights->cmsg_type != SCM_RIGHTS)
        return err_new(tap_message.header.msg_flags & MSG_CTRUNC ? -EMFILE : -EBADMSG);
    memcpy(out_tap, CMSG_DATA(rights), sizeof *out_tap);
    *out_node = tap_message.node;
    return 0;
}

/* Poll first: the ioctl blocks if nothing is pending, even with O_NONBLOCK. */
int tap_receive(int tap, struct seccomp_notif *out)
{
    struct pollfd state = {.fd = tap, .events = POLLIN};

    if (poll(&state, 1, 0) <= 0 || !(state.revents & POLLIN))
        return state.revents & POLLHUP ? TAP_ENDED : TAP_IDLE;
    memset(out, 0, sizeof *out);
    return ioctl(tap, SECCOMP_IOCTL_NOTIF_RECV, out) == 0 ? 0 : TAP_IDLE;
}

/* This fails only if the caller has exited. */
static void respond(int tap, struct seccomp_notif_resp response)
{
    while (ioctl(tap, SECCOMP_IOCTL_NOTIF_SEND, &response) < 0 && errno == EINTR)
        ;
}

void tap_continue(int tap, const struct seccomp_notif *call)
{
    respond(tap,
            (struct seccomp_notif_resp){.id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE});
}

void tap_answer(int tap, const struct seccomp_notif *call, int error)
{
    respond(tap, (struct seccomp_notif_resp){.id = call->id, .error = -error});
}

bool tap_is_waiting(int tap, const struct seccomp_notif *call)
{
    uint64_t id = call->id;

    return ioctl(tap, SECCOMP_IOCTL_NOTIF_ID_VALID, &id) == 0;
}

static struct iovec memory_at(const struct seccomp_notif *call, unsigned argument, size_t size)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): an address in another process. */
    return (struct iovec){(void *)(uintptr_t)call->data.args[argument], size};
}

static int outcome_of(ssize_t copied, size_t size)
{
    return copied == (ssize_t)size ? 0 : err_new(copied < 0 ? -errno : -EFAULT);
}

int tap_read(const struct seccomp_notif *call, unsigned argument, void *out, size_t size)
{
    struct iovec ours = {out, size}, theirs = memory_at(call, argument, size);

    return outcome_of(process_vm_readv((pid_t)call->pid, &ours, 1, &theirs, 1, 0), size);
}

int tap_write(const struct seccomp_notif *call, unsigned argument, const void *bytes, size_t size)
{
    struct iovec ours = {(void *)bytes, size}, theirs = memory_at(call, argument, size);

    return outcome_of(process_vm_writev((pid_t)call->pid, &ours, 1, &theirs, 1, 0), size);
}
