#include "server/lab/network/containers/detours.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/daemon.h"
#include "server/lab/network/conditions/http_filter.h"
#include "server/lab/network/containers/filter_namespaces.h"
#include "server/lab/network/nodes/acceptor.h"
#include "server/lab/network/processes/sockets.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/nft.h"
#include "storage/files/file.h"

struct detours {
    struct daemon *daemon;
    struct list all;
    struct list calls;
    struct rng rng;
    bool is_closing;
};

struct detour {
    struct list link;
    struct detours *detours;
    unsigned fault;
    struct traffic_peer task;
    bool is_to_api;
    uint16_t port; /* The only one that it takes connections to, or 0. */
    int netns;
    struct acceptor *acceptor;
    char *problem; /* Why nft refused its rule. */
};

/* A relayed connection, which may outlive its detour. */
struct detoured_call {
    struct list link;
    struct detours *detours;
    struct traffic_peer caller, callee;
    struct http_filter filter;
    struct relay *relay;
};

static struct sockaddr_in any_local_port(void)
{
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* ---- connections */

static void free_if_done(struct detours *detours)
{
    if (detours->is_closing && list_is_empty(&detours->calls))
        free(detours);
}

static void call_ended(void *owner)
{
    struct detoured_call *call = owner;
    struct detours *detours = call->detours;

    list_remove(&call->link);
    http_filter_fini(&call->filter);
    free(call);
    free_if_done(detours);
}

static void count_request(void *owner, unsigned key)
{
    const struct daemon *daemon = owner;
    struct fault *fault;

    for (size_t i = 0; (fault = active_faults_at(daemon->active_faults, i)); i++)
        if (fault->number == key)
            touched_add(fault->touched, TOUCHED_REQUESTS, 1);
}

static enum relay_action inspect(void *owner, int direction, struct bytes *bytes)
{
    struct detoured_call *call = owner;
    struct daemon *daemon = call->detours->daemon;
    const struct http_filter_call parties = {traffic_conditions(daemon->traffic),
                                             &call->caller,
                                             &call->callee,
                                             &call->detours->rng,
                                             count_request,
                                             daemon};

    return http_filter_inspect(&call->filter, &parties, direction, bytes);
}

struct dialling {
    union endpoint from, to;
    int fd;
};

static int dial_inside(void *context)
{
    struct dialling *dialling = context;

    dialling->fd =
        socket_dial(endpoint_size(&dialling->from) ? &dialling->from : NULL, &dialling->to);
    return dialling->fd < 0 ? err_new(dialling->fd) : 0;
}

/* Takes ownership of both sockets. */
static void start_call(const struct detour *detour, int caller, const struct dialling *callee)
{
    struct detours *detours = detour->detours;
    struct detoured_call *call = mem_new(struct detoured_call);
    const struct relay_options options = {
        .caller = caller, .ended = call_ended, .owner = call, .inspect = inspect};

    call->detours = detours;
    *(detour->is_to_api ? &call->caller : &call->callee) = detour->task;
    call->callee.port = endpoint_port(&callee->to);
    list_append(&detours->calls, &call->link);
    if (relay_join(&detours->daemon->loop, &options, callee->fd, &call->relay) < 0)
        call_ended(call);
}

/* A connection to the listener's own address would be relayed to itself for ever. */
static void accepted(void *owner, int fd, const struct sockaddr_in *from)
{
    const struct detour *detour = owner;
    struct dialling dialling = {.to = socket_name(fd), .fd = -1};

    (void)from;
    if (detour->is_to_api)
        dialling.from.v4 = any_local_port();
    if (dialling.to.v4.sin_addr.s_addr != htonl(INADDR_LOOPBACK) &&
        netns_run_in(detour->netns, dial_inside, &dialling) == 0)
        start_call(detour, fd, &dialling);
    else
        acceptor_refuse(fd);
}

/* ---- detours */

/* The detour's own connections use the loopback interface, and those to the API come from
 * 127.0.0.1. */
static void write_rule(const struct detour *detour, uint16_t listener, struct buffer *out)
{
    buffer_append_format(out,
                         "add table ip cais-detour-%1$u\n"
                         "add chain ip cais-detour-%1$u steer"
                         " { type filter hook prerouting priority -140; }\n"
                         "add rule ip cais-detour-%1$u steer %2$s",
                         detour->fault,
                         detour->is_to_api ? "iifname lo ip saddr != 127.0.0.1" : "iifname != lo");
    if (detour->port)
        buffer_append_format(out, " tcp dport %u", detour->port);
    buffer_append_format(out, " tcp flags & (syn | ack) == syn tproxy to 127.0.0.1:%u\n", listener);
}

static int open_inside(void *context)
{
    struct detour *detour = context;
    const struct acceptor_options options = {any_local_port(), accepted, detour};
    scope(buffer_fini) struct buffer commands = {0};
    union endpoint at;
    int r = acceptor_open(&detour->detours->daemon->loop, &options, &detour->acceptor);

    if (r < 0)
        return err_up(r);
    socket_set_option(acceptor_socket(detour->acceptor), IPPROTO_IP, IP_TRANSPARENT, 1);
    at = socket_name(acceptor_socket(detour->acceptor));
    write_rule(detour, endpoint_port(&at), &commands);
    r = nft_apply(&commands, 0, &detour->problem);
    return r == NFT_REFUSED ? err_new(-EPROTO) : err_up(r);
}

static int close_inside(void *context)
{
    const struct detour *detour = context;
    scope(buffer_fini) struct buffer commands = {0};
    scope(text_free) char *problem = NULL;

    buffer_append_format(&commands, "flush table ip cais-detour-%u\n", detour->fault);
    (void)nft_apply(&commands, 0, &problem);
    return 0;
}

static void detour_free(struct detour *detour)
{
    list_remove(&detour->link);
    acceptor_close(detour->acceptor);
    file_close(detour->netns);
    free(detour->problem);
    free(detour);
}

static void reset_open_connections(const struct detour *detour, const char *netns)
{
    struct packets_rule rule = {.match = {.own_ports = {detour->port, detour->port},
                                          .caller = PACKETS_PEER_CALLS,
                                          .with_loopback = detour->is_to_api},
                                .effect.loss_ppm = PACKETS_ALL_LOST};

    filter_namespace_reset(netns, &(struct rulebook){&rule, 1});
}

/* A detour that fails stays in the list, so that it is not tried again. A stopping task may already
 * have lost its namespace. */
static char *add_detour(const struct detour *model, const char *netns)
{
    struct detour *detour = mem_copy(model, sizeof *model);
    int r = netns_open(netns, &detour->netns);

    list_append(&detour->detours->all, &detour->link);
    if (r == 0)
        r = netns_run_in(detour->netns, open_inside, detour);
    if (r == 0)
        reset_open_connections(detour, netns);
    if (r == 0 || r == -ESRCH)
        return NULL;
    return mem_format("a container's connections cannot be intercepted, which needs the kernel's "
                      "module nft_tproxy: %s",
                      detour->problem ? detour->problem : strerror(-r));
}

static bool has_detour(const struct detours *detours, unsigned fault, const char *task_id)
{
    list_each (link, &detours->all) {
        const struct detour *detour = list_entry(link, struct detour, link);

        if (detour->fault == fault && strcmp(detour->task.id, task_id) == 0)
            return true;
    }
    return false;
}

static char *add_task(struct detour *model, const struct lab_task *task)
{
    struct task_location location;
    char *problem = NULL;

    task_location_init(&location, &model->detours->daemon->inventory, task);
    task_location_read(&location);
    model->task = location.party;
    for (size_t i = 0; i < location.namespace_count && !problem; i++)
        problem = add_detour(model, location.namespaces[i]);
    task_location_fini(&location);
    return problem;
}

char *detours_sync(struct detours *detours, const struct fault *fault,
                   const struct traffic_rule *rule)
{
    const struct lab_inventory *inventory = &detours->daemon->inventory;
    bool is_to_api = http_fault_is_of_aws(&rule->http);
    struct detour model = {.detours = detours,
                           .fault = fault->number,
                           .is_to_api = is_to_api,
                           .port = is_to_api ? NETNS_API_PORT : rule->port,
                           .netns = -1};
    char *problem = NULL;

    list_each (link, &detours->all) {
        struct detour *detour = list_entry(link, struct detour, link);

        if (!lab_inventory_find(inventory, detour->task.id))
            detour_free(detour);
    }
    for (size_t i = 0; i < inventory->count && !problem; i++) {
        const struct lab_task *task = &inventory->tasks[i];

        if (target_has_task(rule->a.target, task) && !task_location_is_on_machine(task) &&
            !has_detour(detours, fault->number, task->id))
            problem = add_task(&model, task);
    }
    return problem;
}

/* The empty table stays, because removing a chain drops the packets that other faults delay. */
void detours_remove(struct detours *detours, const struct fault *fault)
{
    list_each (link, &detours->all) {
        struct detour *detour = list_entry(link, struct detour, link);

        if (detour->fault != fault->number)
            continue;
        if (detour->acceptor)
            (void)netns_run_in(detour->netns, close_inside, detour);
        detour_free(detour);
    }
}

/* ---- lifecycle */

struct detours *detours_new(struct daemon *daemon)
{
    struct detours *detours = mem_new(struct detours);

    detours->daemon = daemon;
    list_init(&detours->all);
    list_init(&detours->calls);
    rng_seed(&detours->rng, uv_hrtime());
    return detours;
}

void detours_close(struct detours *detours)
{
    must(list_is_empty(&detours->all));
    detours->is_closing = true;
    list_each (link, &detours->calls)
        relay_reset(list_entry(link, struct detoured_call, link)->relay);
    free_if_done(detours);
}
