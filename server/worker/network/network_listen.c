/* Opens the agent's sockets in a task's namespaces. */
#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/network_subnet.h"
#include "storage/files/file.h"

enum {
    BACKLOG = 16,
};

struct listening {
    uint16_t port;
    int fd;
};

static int open_listener(void *context)
{
    struct listening *listening = context;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(listening->port)};
    int yes = 1;
    scope(file_close) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0 || inet_pton(AF_INET, NETNS_METADATA_ADDRESS, &at.sin_addr) != 1 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) < 0 ||
        bind(fd, (struct sockaddr *)&at, sizeof at) < 0 || listen(fd, BACKLOG) < 0)
        return err_new(-errno);
    listening->fd = fd;
    fd = -1;
    return 0;
}

/* List the task's namespaces in `out`, without duplicates, and return their count. The paths are
 * borrowed from `network`. */
static size_t list_namespaces(const Supervise__Network *network, const char *out[LIMIT_CONTAINERS])
{
    size_t count = 0;

    for (size_t i = 0; i < network->n_containers; i++) {
        const char *path = network->containers[i]->namespace_path;

        if (*path && (count == 0 || strcmp(out[count - 1], path) != 0))
            out[count++] = path;
    }
    return count;
}

static bool all_exist(const char *const *namespaces, size_t count)
{
    bool exist = count > 0;

    for (size_t i = 0; i < count; i++)
        exist = exist && netns_exists(namespaces[i]);
    return exist;
}

static int listen_in(const char *const *namespaces, size_t count, uint16_t port,
                     int out_fds[LIMIT_CONTAINERS])
{
    for (size_t i = 0; i < count; i++) {
        struct listening listening = {.port = port};
        int r = netns_run(namespaces[i], open_listener, &listening);

        out_fds[i] = listening.fd;
        if (r < 0) {
            while (i > 0)
                file_close(out_fds[--i]);
            return err_up(r);
        }
    }
    return 0;
}

int network_listen(const char *dir, const char *task_id, enum network_service service,
                   int out_fds[LIMIT_CONTAINERS], size_t *out_count)
{
    uint16_t port = service == NETWORK_API ? NETNS_API_PORT : NETNS_METADATA_PORT;
    scope(worker_net_free) struct worker_net *net = NULL;
    const char *namespaces[LIMIT_CONTAINERS];
    Supervise__Network *network;
    size_t count;
    int r = worker_net_find(dir, &net);

    if (r != 0)
        return r < 0 ? err_up(r) : NETWORK_ABSENT;
    r = record_read(net, task_id, &network);
    if (r != 0)
        return r < 0 ? err_up(r) : NETWORK_ABSENT;
    count = list_namespaces(network, namespaces);
    r = all_exist(namespaces, count) ? listen_in(namespaces, count, port, out_fds) : NETWORK_ABSENT;
    if (r == 0)
        *out_count = count;
    supervise__network__free_unpacked(network, NULL);
    return r < 0 ? err_up(r) : r;
}
