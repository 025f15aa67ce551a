#include "server/lab/network/processes/relay_process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/launch.h"
#include "server/lab/machine.h"
#include "server/lab/network/containers/task_location.h"
#include "server/lab/network/processes/dispatch.h"
#include "server/lab/network/processes/isolation.h"
#include "server/lab/network/processes/tap.h"
#include "server/model/task/short_id.h"
#include "server/system/low_latency.h"
#include "storage/files/file.h"

#define NAME "cais-relay"
#define STALLED                                                                                    \
    "the lab's relay does not respond; if this persists, run `cais lab down`, then `cais lab up`"

enum {
    TIMEOUT_S = 10,
    CHANNEL_FD = 3, /* Descriptor numbers in the relay process. */
    TAPS_FD,
};

enum request_kind {
    SET_CONDITIONS,
    RESET, /* Reset the connections that the conditions would cut. */
    COUNT, /* Return switchboard_touched(). */
    POWER_OFF,
    POWER_ON,
};

/* Followed by `size` bytes: packed conditions for the first two kinds, and the pids of the node's
 * supervisors for POWER_OFF. The response is a connection count, as a size_t. */
struct request {
    enum request_kind kind;
    unsigned key; /* For COUNT. */
    size_t node;
    size_t size;
};

/* This and send_all() return whether all bytes were transferred. */
static bool recv_all(int fd, void *out, size_t size)
{
    for (uint8_t *at = out, *end = at + size; at < end;) {
        ssize_t n = recv(fd, at, (size_t)(end - at), 0);

        if (n == 0 || (n < 0 && errno != EINTR))
            return false;
        at += n > 0 ? n : 0;
    }
    return true;
}

static bool send_all(int fd, const void *bytes, size_t size)
{
    for (const uint8_t *at = bytes, *end = at + size; at < end;) {
        ssize_t n = send(fd, at, (size_t)(end - at), MSG_NOSIGNAL);

        if (n < 0 && errno != EINTR)
            return false;
        at += n > 0 ? n : 0;
    }
    return true;
}

/* ---- the relay */

struct server {
    uv_loop_t loop;
    const struct layout *layout;
    struct switchboard *board;
    struct port_table *ports;
    struct dead_sockets *dead;
    bool *is_off; /* Indexed by node. */
    size_t dying; /* The node that is being switched off. */
    pid_t seized; /* Its HAProxy, once that has been seized. */
    uv_poll_t channel;
    uv_signal_t children;
};

static struct conditions *empty_conditions(const struct layout *layout)
{
    return conditions_new(layout, &(struct latencies){0});
}

static bool is_dying_balancer(const struct server *server, const struct port_entry *entry)
{
    return entry->peer.kind == TRAFFIC_PEER_BALANCER && entry->peer.node == server->dying;
}

/* An HAProxy has an entry for each listener. */
static void seize_balancer(void *context, struct port_entry *entry)
{
    struct server *server = context;

    if (!is_dying_balancer(server, entry) || entry->owner.pid == server->seized)
        return;
    server->seized = entry->owner.pid;
    dead_sockets_seize(server->dead, server->dying, entry->owner.pid);
}

/* The address that load balancers share stands for a floating one, and moves to the others. */
static void yield_shared(void *context, struct port_entry *entry)
{
    struct server *server = context;
    const struct traffic_peer *heir =
        is_dying_balancer(server, entry) ? port_table_find(server->ports, entry->at, 0) : NULL;

    if (heir && !server->is_off[heir->node])
        dead_sockets_yield(server->dead, IPPROTO_TCP, entry->at, true);
}

static void switch_off(struct server *server, size_t node, struct bytes supervisors)
{
    const pid_t *pids = supervisors.base;

    port_table_sweep(server->ports);
    server->is_off[node] = true;
    server->dying = node;
    server->seized = 0;
    port_table_each(server->ports, seize_balancer, server);
    port_table_each(server->ports, yield_shared, server);
    for (size_t i = 0; i < supervisors.len / sizeof *pids; i++)
        dead_sockets_seize(server->dead, node, pids[i]);
    switchboard_update_power(server->board);
}

static void switch_on(struct server *server, size_t node)
{
    if (!server->is_off[node])
        return;
    server->is_off[node] = false;
    dead_sockets_revive(server->dead, node);
    switchboard_update_power(server->board);
}

static size_t reset_cut(struct server *server, struct bytes packed)
{
    struct conditions *which = conditions_unpack(server->layout, packed);
    size_t count = switchboard_reset(server->board, which);

    conditions_free(which);
    return count;
}

static bool serve_request(struct server *server)
{
    scope(buffer_fini) struct buffer buffer = {0};
    struct request request;
    struct bytes bytes;
    size_t count = 0;

    if (!recv_all(CHANNEL_FD, &request, sizeof request) ||
        (request.size > 0 &&
         !recv_all(CHANNEL_FD, buffer_extend(&buffer, request.size), request.size)))
        return false;
    bytes = (struct bytes){buffer.base, buffer.len};
    if (request.kind == SET_CONDITIONS)
        switchboard_set(server->board, conditions_unpack(server->layout, bytes));
    if (request.kind == RESET)
        count = reset_cut(server, bytes);
    if (request.kind == POWER_OFF)
        switch_off(server, request.node, bytes);
    else if (request.kind == POWER_ON)
        switch_on(server, request.node);
    else
        isolation_update(server->board, server->ports);
    if (request.kind == COUNT)
        count = switchboard_touched(server->board, request.key);
    return send_all(CHANNEL_FD, &count, sizeof count);
}

static void on_request(uv_poll_t *poll, int status, int events)
{
    struct server *server = poll->data;

    (void)status, (void)events;
    if (serve_request(server))
        return;
    uv_poll_stop(poll);
    shutdown(CHANNEL_FD, SHUT_RDWR);
    switchboard_set(server->board, empty_conditions(server->layout));
    isolation_update(server->board, server->ports);
    for (size_t i = 0; i < server->layout->node_count; i++)
        switch_on(server, i);
}

static void reap(uv_signal_t *handle, int signal)
{
    pid_t pid;

    (void)handle, (void)signal;
    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
        ;
    if (pid < 0 && errno == ECHILD)
        _exit(0);
}

/* Close all other descriptors, including the lab's lock. */
static void keep_only(int channel, int taps)
{
    channel = fcntl(channel, F_DUPFD_CLOEXEC, TAPS_FD + 1);
    taps = fcntl(taps, F_DUPFD_CLOEXEC, TAPS_FD + 1);
    must_do(dup2(channel, CHANNEL_FD) == CHANNEL_FD);
    must_do(dup2(taps, TAPS_FD) == TAPS_FD);
    close_range(TAPS_FD + 1, ~0U, 0);
}

static _Noreturn void serve(const struct layout *layout, const char *dir)
{
    bool *is_off = mem_new_array(bool, layout->node_count);
    struct server server = {.layout = layout,
                            .ports = port_table_new(layout, is_off),
                            .is_off = is_off,
                            .channel.data = &server};
    int r = uv_loop_init(&server.loop);

    if (r == 0) {
        server.dead = dead_sockets_new(&server.loop);
        r = switchboard_open(&server.loop, empty_conditions(layout), server.dead, is_off,
                             &server.board);
    }
    if (!send_all(CHANNEL_FD, &r, sizeof r) || r < 0)
        _exit(1);
    dispatch_start(&server.loop, &(struct dispatch_options){layout, dir, server.board, server.ports,
                                                            server.dead, is_off, TAPS_FD});
    must_do(uv_poll_init(&server.loop, &server.channel, CHANNEL_FD) == 0);
    fcntl(CHANNEL_FD, F_SETFL, 0); /* Blocking, so that a request is always read to its end. */
    uv_poll_start(&server.channel, UV_READABLE, on_request);
    uv_signal_init(&server.loop, &server.children);
    uv_signal_start(&server.children, reap, SIGCHLD);
    reap(NULL, 0);
    low_latency_enable();
    uv_run(&server.loop, UV_RUN_DEFAULT);
    _exit(1);
}

/* ---- starting the relay */

static int open_channel(int out[2])
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, out) < 0)
        return err_new(-errno);
    for (int i = 0; i < 2; i++) {
        setsockopt(out[i], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
        setsockopt(out[i], SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    }
    return 0;
}

int relay_process_start(const struct layout *layout, const char *dir, struct relay_process *out)
{
    scope(file_close) int taps = -1;
    pid_t relay = getpid(), daemon;
    int ends[2] = {-1, -1};
    int r;

    *out = (struct relay_process){.layout = layout, .channel = -1};
    if (!layout_has_relay(&layout->options))
        return 0;
    r = tap_listen(dir, &taps);
    if (r == 0)
        r = open_channel(ends);
    if (r < 0)
        return err_up(r);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    daemon = fork();
    if (daemon > 0) {
        prctl(PR_SET_NAME, NAME);
        keep_only(ends[1], taps);
        serve(layout, dir);
    }
    r = daemon < 0 ? -errno : 0;
    close(ends[1]);
    out->channel = ends[0];
    if (r == 0 && !recv_all(out->channel, &r, sizeof r)) /* Result of the relay's startup. */
        r = -ECHILD;
    if (r == 0 && (prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || getppid() != relay))
        r = -ECHILD;
    return err_new(r);
}

/* ---- the daemon's side */

/* A stalled relay executes all queued requests when it resumes, so it ends up with the conditions
 * that the daemon expects. */
static void skip_late_responses(struct relay_process *relay)
{
    size_t count;

    while (relay->late_responses > 0 &&
           recv(relay->channel, &count, sizeof count, MSG_DONTWAIT) == sizeof count)
        relay->late_responses--;
}

static bool call_relay(struct relay_process *relay, struct request request, struct buffer bytes,
                       size_t *out_count)
{
    request.size = bytes.len;
    skip_late_responses(relay);
    if (!send_all(relay->channel, &request, sizeof request) ||
        !send_all(relay->channel, bytes.base, bytes.len)) {
        shutdown(relay->channel, SHUT_RDWR); /* The stream is unusable after a partial request. */
        return false;
    }
    if (relay->late_responses == 0 && recv_all(relay->channel, out_count, sizeof *out_count))
        return true;
    relay->late_responses++;
    return false;
}

static bool send_conditions(struct relay_process *relay, enum request_kind kind,
                            const struct conditions *conditions, size_t *out_count)
{
    scope(buffer_fini) struct buffer bytes = {0};

    conditions_pack(conditions, &bytes);
    return call_relay(relay, (struct request){.kind = kind}, bytes, out_count);
}

const char *relay_process_lack(const struct relay_process *relay)
{
    if (relay->channel >= 0)
        return NULL;
    return "traffic of plain processes can only be changed in a lab with a relay: run "
           "`cais lab down`, then `cais lab up --relay`";
}

static char *check_support(void *relay, const struct traffic_rule *rule)
{
    (void)rule;
    return relay_process_lack(relay) ? mem_string(relay_process_lack(relay)) : NULL;
}

static bool has_udp_port(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        for (size_t k = 0; k < spec->containers[i]->n_bindings; k++)
            if (spec->containers[i]->bindings[k]->udp)
                return true;
    return false;
}

static bool matches_any_peer(const struct traffic_rule *rule, const struct traffic_peer *peer,
                             const struct lab_inventory *inventory)
{
    for (size_t i = 0; i < inventory->count; i++) {
        struct traffic_peer other = traffic_peer_of_task(&inventory->tasks[i]);

        if (traffic_rule_applies_between(rule, peer, &other))
            return true;
    }
    return traffic_rule_applies_between(rule, peer,
                                        &(struct traffic_peer){.kind = TRAFFIC_PEER_OUTSIDE});
}

static char *find_unaffected(void *owner, const struct traffic_rule *rule, bool *out_is_all)
{
    const struct relay_process *relay = owner;

    *out_is_all = false;
    for (size_t i = 0; relay->channel >= 0 && i < relay->inventory->count; i++) {
        const struct lab_task *task = &relay->inventory->tasks[i];
        struct traffic_peer peer = traffic_peer_of_task(task);

        if (!peer.is_container && has_udp_port(task->spec) &&
            (rule->latencies || matches_any_peer(rule, &peer, relay->inventory)))
            return mem_format("UDP of plain processes is not affected, and task %s has a UDP port",
                              short_id(task->id));
    }
    return NULL;
}

static char *on_changed(void *owner, const struct conditions *conditions)
{
    struct relay_process *relay = owner;
    size_t count;

    if (relay->channel < 0 || send_conditions(relay, SET_CONDITIONS, conditions, &count))
        return NULL;
    return mem_string(STALLED);
}

static size_t reset(void *owner, const struct traffic_rule *rule)
{
    struct relay_process *relay = owner;
    struct conditions *which = empty_conditions(relay->layout);
    struct traffic_rule cut = *rule;
    size_t count = 0;

    cut.impairment.cut = true;
    conditions_add(which, 0, &cut);
    if (relay->channel >= 0 && !send_conditions(relay, RESET, which, &count))
        count = 0;
    conditions_free(which);
    return count;
}

void relay_process_count(struct relay_process *relay, unsigned key, enum touched_unit unit,
                         json_t *tally)
{
    size_t count = 0;

    if (relay->channel < 0 ||
        call_relay(relay, (struct request){.kind = COUNT, .key = key}, (struct buffer){0}, &count))
        touched_add(tally, unit, count);
    else
        touched_doubt(tally, "was not counted, because the relay did not respond");
}

static void count_touched(void *relay, unsigned key, json_t *tally)
{
    relay_process_count(relay, key, TOUCHED_CONNECTIONS, tally);
}

void relay_process_attach(struct relay_process *relay, const struct lab_inventory *inventory,
                          struct traffic *traffic)
{
    struct traffic_back_end back_end = {.check_support = check_support,
                                        .find_unaffected = find_unaffected,
                                        .changed = on_changed,
                                        .reset = reset,
                                        .count_touched = count_touched,
                                        .owner = relay};

    relay->inventory = inventory;
    traffic_attach(traffic, TRAFFIC_PROCESSES, &back_end);
}

char *relay_process_set_off(struct relay_process *relay, size_t node, bool is_off)
{
    const struct lab_inventory *inventory = relay->inventory;
    const struct request request = {.kind = is_off ? POWER_OFF : POWER_ON, .node = node};
    scope(text_free) char *dir = launch_dir(relay->layout, node, inventory->dir);
    scope(buffer_fini) struct buffer pids = {0};
    size_t count;

    for (size_t i = 0; i < inventory->count && is_off; i++)
        if (inventory->tasks[i].node == node && task_location_is_on_machine(&inventory->tasks[i]))
            buffer_append(&pids, &inventory->tasks[i].supervisor.pid, sizeof(pid_t));
    if (relay->channel >= 0)
        return call_relay(relay, request, pids, &count) ? NULL : mem_string(STALLED);
    if (pids.len > 0)
        return mem_string(
            "without the lab's relay, tasks on the host's network close their connections");
    if (machine_has_balancer(dir))
        return mem_string("without the lab's relay, its load balancer closes its connections");
    return NULL;
}
