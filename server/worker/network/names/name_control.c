#include "server/worker/network/names/name_control.h"

#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/net/local.h"
#include "storage/files/file.h"

enum { NOTIFY_TIMEOUT_MS = 5000 };

bool name_control_send(struct dns_socket *socket, enum name_control_kind kind, struct bytes body)
{
    scope(buffer_fini) struct buffer message = {0};

    *buffer_extend(&message, 1) = (uint8_t)kind;
    buffer_append(&message, body.base, body.len);
    return dns_socket_send(socket, (struct bytes){message.base, message.len});
}

int name_control_read(struct bytes message, struct bytes *out_body)
{
    const uint8_t *kind = message.base;

    *out_body = message.len > 0 ? (struct bytes){kind + 1, message.len - 1} : message;
    return message.len > 0 ? *kind : 0;
}

char *name_control_program_id(void)
{
    struct stat file = {0};

    (void)stat("/proc/self/exe", &file);
    return mem_format("%ju:%ju", (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
}

int name_control_hold(const char *dir)
{
    int fd;

    return local_dial(dir, NAME_SOCKET, &fd) == 0 ? fd : -1;
}

void name_control_notify(const char *dir, const char *task_id, bool waits)
{
    const uint8_t head[] = {0, (uint8_t)(1 + strlen(task_id)), NAME_CONTROL_TASK};
    scope(buffer_fini) struct buffer message = {0};
    scope(file_close) int fd = name_control_hold(dir);
    struct pollfd closed = {.fd = fd, .events = POLLIN};

    buffer_append(&message, head, sizeof head);
    buffer_append_text(&message, task_id);
    if (fd < 0 || send(fd, message.base, message.len, MSG_NOSIGNAL) < 0)
        return;
    while (waits && poll(&closed, 1, NOTIFY_TIMEOUT_MS) < 0 && errno == EINTR)
        ;
}
