#include "server/lab/network/nodes/standby_ports.h"

#include <errno.h>
#include <linux/filter.h>
#include <netinet/ip.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/network/processes/sockets.h"
#include "server/lab/proc.h"
#include "server/system/log.h"
#include "server/worker/volumes/standby/service.h"
#include "storage/files/file.h"

static const struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);

static bool is_isolated(const struct daemon *daemon, size_t node)
{
    const struct traffic_peer peer = {.kind = TRAFFIC_PEER_NODE, .node = node};

    return conditions_isolation(traffic_conditions(daemon->traffic), &peer) != 0;
}

/* Return a program that drops the packets of isolated workers, and is empty if there are none. The
 * caller frees its `filter`. */
static struct sock_fprog drop_isolated(const struct daemon *daemon)
{
    const struct layout *layout = daemon->layout;
    struct sock_filter *code = mem_new_array(struct sock_filter, 2 * layout->node_count + 2);
    unsigned short len = 0;

    code[len++] = (struct sock_filter)BPF_STMT(
        BPF_LD | BPF_W | BPF_ABS, (uint32_t)SKF_NET_OFF + offsetof(struct iphdr, saddr));
    for (size_t i = layout->manager_count; i < layout->node_count; i++) {
        if (!is_isolated(daemon, i))
            continue;
        code[len++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K,
                                                   ntohl(layout->nodes[i].real.s_addr), 0, 1);
        code[len++] = drop;
    }
    code[len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, UINT32_MAX);
    return (struct sock_fprog){len > 2 ? len : 0, code};
}

static void filter_socket(void *context, struct foreign_socket foreign)
{
    const struct sock_fprog *program = context;
    scope(file_close) int socket = socket_copy(foreign);

    if (socket_option(socket, SOL_SOCKET, SO_PROTOCOL) != IPPROTO_TCP)
        return;
    if (program->len == 0)
        socket_set_option(socket, SOL_SOCKET, SO_DETACH_FILTER, 0);
    else if (setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, program, sizeof *program) < 0)
        log_error("lab.traffic_failed error=\"%s\"", strerror(errno));
}

static void filter_process(void *program, pid_t pid)
{
    char command[PROC_COMMAND_SIZE];

    if (proc_command(pid, command) == 0 &&
        strcmp(command + strlen(command) + 1, STANDBY_COMMAND) == 0)
        socket_each_in_tree(pid, filter_socket, program);
}

void standby_ports_update(const struct daemon *daemon, bool *is_filtering)
{
    const struct layout *layout = daemon->layout;
    struct sock_fprog some = drop_isolated(daemon), all = {1, (struct sock_filter[]){drop}};

    for (size_t i = layout->manager_count; (some.len || *is_filtering) && i < layout->node_count;
         i++) {
        const pid_t agent = supervisor_pid(daemon->supervisor, i);

        if (agent != 0)
            proc_each_in_tree(agent, filter_process, is_isolated(daemon, i) ? &all : &some);
    }
    *is_filtering = some.len > 0;
    free(some.filter);
}
