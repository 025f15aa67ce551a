#include "server/worker/metadata/metadata_port.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/net/address.h"
#include "server/worker/runtime/ports.h"
#include "storage/files/file.h"

enum { BACKLOG = 64, PORT_TRIES = 100, PORT_TEXT = 16 };

static int listen_at(const struct sockaddr_storage *at, int *out)
{
    scope(file_close) int fd = socket(at->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    socklen_t len =
        at->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int yes = 1;

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) < 0 ||
        bind(fd, (const struct sockaddr *)at, len) < 0 || listen(fd, BACKLOG) < 0)
        return err_new(-errno);
    *out = fd;
    fd = -1;
    return 0;
}

static uint32_t load_port(const char *path)
{
    char text[PORT_TEXT];
    uint64_t port;

    file_read_text(path, text, sizeof text);
    return number_scan(text, 1, UINT16_MAX, &port) ? (uint32_t)port : 0;
}

static int save_port(const char *path, uint32_t port)
{
    scope(text_free) char *line = mem_format("%u\n", port);

    return err_up(file_replace(path, text_bytes(line), 0666, FILE_NO_SYNC));
}

static bool is_never_taken(const void *context, uint32_t port)
{
    (void)context, (void)port;
    return false;
}

static int find_port(struct sockaddr_storage *at, const char *address, const char *path,
                     uint64_t seed, int *out)
{
    uint32_t port = load_port(path);
    struct rng rng;
    int r;

    address_set_port(at, (uint16_t)port);
    if (port && listen_at(at, out) == 0)
        return 0;
    rng_seed(&rng, seed);
    for (int i = 0; i < PORT_TRIES; i++) {
        if (port_choose(&rng, address, false, is_never_taken, NULL, &port) != 0)
            return err_new(-EADDRINUSE);
        address_set_port(at, (uint16_t)port);
        r = listen_at(at, out);
        if (r != -EADDRINUSE)
            return r < 0 ? err_up(r) : err_up(save_port(path, port));
    }
    return err_new(-EADDRINUSE);
}

int metadata_port_open(const char *dir, const char *name, const char *address, uint64_t seed,
                       int *out_fd, char **out_host)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    scope(text_free) char *text = mem_format("%s:0", address);
    struct sockaddr_storage at;
    char host[ADDRESS_TEXT];
    int r = address_parse(text, &at, NULL);

    if (r == 0)
        r = find_port(&at, address, path, seed, out_fd);
    if (r == 0)
        *out_host = mem_string(address_format(&at, host));
    return err_up(r);
}
