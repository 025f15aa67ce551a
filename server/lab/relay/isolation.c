#include "server/lab/relay/isolation.h"

#include <linux/sock_diag.h>
#include <netinet/ip.h>
#include <sys/stat.h>

#include "proto/base/mem.h"
#include "proto/base/number.h"
#include "server/lab/proc.h"
#include "server/lab/relay/sockets.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

/* A visit of the sockets at one entry's port. */
struct visit {
    unsigned port;
    bool is_isolated;
    uint64_t drops;
};

static unsigned key_of(const struct switchboard *board, const struct port_entry *entry)
{
    return entry->peer.kind == TRAFFIC_PEER_TASK && !entry->peer.is_container
               ? conditions_isolation(switchboard_conditions(board), &entry->peer)
               : 0;
}

static void set_isolated(int socket, bool is_isolated)
{
    socket_set_option(socket, IPPROTO_IP, IP_MINTTL, is_isolated ? MAXTTL : 0);
    socket_set_option(socket, IPPROTO_IPV6, IPV6_MINHOPCOUNT, is_isolated ? MAXTTL : 0);
}

static void visit_socket(struct visit *visit, struct foreign_socket foreign)
{
    scope(file_close) int socket = socket_copy(foreign);
    const union endpoint name = socket_name(socket);
    uint32_t counters[SK_MEMINFO_VARS] = {0};

    if (socket_option(socket, SOL_SOCKET, SO_PROTOCOL) != IPPROTO_TCP ||
        endpoint_port(&name) != visit->port)
        return;
    getsockopt(socket, SOL_SOCKET, SO_MEMINFO, counters, &(socklen_t){sizeof counters});
    visit->drops += counters[SK_MEMINFO_DROPS];
    set_isolated(socket, visit->is_isolated);
}

static void visit_process(void *visit, pid_t pid)
{
    scope(text_free) char *path = mem_format("/proc/%d/fd", (int)pid);
    scope(directory_close) DIR *fds = opendir(path);
    struct stat file;

    for (const char *fd; fds && (fd = directory_read(fds, NULL));)
        if (fstatat(dirfd(fds), fd, &file, 0) == 0 && S_ISSOCK(file.st_mode))
            visit_socket(visit, (struct foreign_socket){pid, (int)number_prefix(fd), file.st_ino});
}

/* The kernel counts packets, so all that a port drops for one fault counts as one connection. */
static void update_entry(void *board, struct port_entry *entry)
{
    unsigned key = key_of(board, entry);
    struct visit visit = {.port = endpoint_port(&entry->at), .is_isolated = key != 0};

    if ((!key && !entry->isolation.key) || proc_state(&entry->owner) == PROC_GONE)
        return;
    proc_each_in_tree(entry->owner.pid, visit_process, &visit);
    if (entry->isolation.key && !entry->isolation.is_counted &&
        visit.drops > entry->isolation.drops) {
        switchboard_count(board, entry->isolation.key);
        entry->isolation.is_counted = true;
    }
    entry->isolation.is_counted &= key == entry->isolation.key;
    entry->isolation.drops = visit.drops;
    entry->isolation.key = key;
}

void isolation_add(const struct switchboard *board, struct port_entry *entry, int socket)
{
    entry->isolation.key = key_of(board, entry);
    if (entry->isolation.key)
        set_isolated(socket, true);
}

void isolation_update(struct switchboard *board, struct port_table *ports)
{
    port_table_each(ports, update_entry, board);
}
