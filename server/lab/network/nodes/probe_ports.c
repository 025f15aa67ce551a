#include "server/lab/network/nodes/probe_ports.h"

#include <linux/filter.h>
#include <netinet/ip.h>
#include <string.h>

#include "proto/limits/consensus.h"
#include "server/base/err.h"

enum {
    RULE_LENGTH = 6,
    TOO_SLOW_US = 1000 * 1000, /* A manager does not wait this long for an answer. */
};

static unsigned loss_of(struct impairment round_trip)
{
    return round_trip.cut || round_trip.delay_us >= TOO_SLOW_US ? IMPAIRMENT_LOSS_ALL
                                                                : round_trip.loss_ppm;
}

/* Append instructions that drop a share of the packets from `source`. */
static void add_rule(struct sock_fprog *program, struct in_addr source, unsigned loss_ppm)
{
    const struct sock_filter rule[RULE_LENGTH] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)SKF_NET_OFF + offsetof(struct iphdr, saddr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohl(source.s_addr), 0, RULE_LENGTH - 2),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)SKF_AD_OFF + SKF_AD_RANDOM),
        BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, IMPAIRMENT_LOSS_ALL),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, loss_ppm, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };

    memcpy(program->filter + program->len, rule, sizeof rule);
    program->len += RULE_LENGTH;
}

static void on_accepted(void *owner, int fd, const struct sockaddr_in *from)
{
    (void)owner, (void)from;
    acceptor_refuse(fd);
}

int probe_port_update(struct probe_port *port, uv_loop_t *loop, const struct layout *layout,
                      size_t worker, const struct impairment *round_trips)
{
    const struct acceptor_options options = {layout_real(layout, worker, LAYOUT_PROBE_PORT_OFFSET),
                                             on_accepted, NULL};
    struct sock_filter code[LIMIT_MANAGERS * RULE_LENGTH + 1];
    struct sock_fprog program = {.filter = code};
    int r;

    for (size_t i = 0; i < layout->manager_count; i++) {
        unsigned loss_ppm = port->is_halted ? IMPAIRMENT_LOSS_ALL : loss_of(round_trips[i]);

        if (loss_ppm > 0)
            add_rule(&program, layout->nodes[i].real, loss_ppm);
    }
    if (program.len == 0) {
        probe_port_close(port);
        return 0;
    }
    code[program.len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, UINT32_MAX);
    r = port->acceptor ? 0 : acceptor_open(loop, &options, &port->acceptor);
    return err_up(r < 0 ? r : acceptor_set_filter(port->acceptor, &program));
}

void probe_port_close(struct probe_port *port)
{
    acceptor_close(steal(port->acceptor));
}
