#include "server/worker/network/public/public_ports.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/limits/ports.h"
#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/network/manager_ports.h"
#include "server/worker/network/network_conntrack.h"
#include "server/worker/network/network_ports.h"
#include "server/worker/runtime/ports.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/file.h"

static uint32_t count_of(const State__Binding *binding)
{
    return binding->count ? binding->count : 1;
}

static const char *protocol_of(const State__Binding *binding)
{
    return binding->udp ? "udp" : "tcp";
}

/* ---- reserved ports: files in the network directory, such as reserved/tcp-80 */

static char *reservation_of(const struct worker_net *net, const State__Binding *binding,
                            uint32_t port)
{
    return mem_format("%s/reserved/%s-%u", net->path, protocol_of(binding), port);
}

static bool is_reserved(const struct worker_net *net, const State__Binding *binding, uint32_t port)
{
    scope(text_free) char *path = reservation_of(net, binding, port);
    scope(text_free) char *dir = mem_format("%s/worker", net->path);
    scope(manager_ports_free) Network__Node *managers = manager_ports_read(dir);

    return port_is_own(port) || access(path, F_OK) == 0 ||
           manager_ports_have(managers, binding->address, port, 1, binding->udp);
}

static int reserve(const struct worker_net *net, const State__Binding *binding, uint32_t port)
{
    scope(text_free) char *dir = mem_format("%s/reserved", net->path);
    scope(text_free) char *path = reservation_of(net, binding, port);
    scope(file_close) int fd = -1;

    if (mkdir(dir, 0700) < 0 && errno != EEXIST)
        return err_new(-errno);
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd < 0 ? err_new(-errno) : 0;
}

/* ---- lending */

struct search {
    const struct port_users *users;
    const Supervise__Public *own;
    const State__Binding *binding;
};

static bool is_taken(const void *context, uint32_t first)
{
    const struct search *search = context;
    const struct port_users *users = search->users;
    const State__Binding *binding = search->binding;
    uint32_t count = count_of(binding);

    if (public_has_ports(search->own, first, count, binding->udp))
        return true;
    for (size_t i = 0; i < users->publics->count; i++)
        if (public_has_ports(users->publics->list[i], first, count, binding->udp))
            return true;
    for (size_t i = 0; i < users->records->count; i++)
        if (network_has_ports(users->records->list[i], first, count, binding->udp))
            return true;
    for (uint32_t port = first; port < first + count; port++)
        if (is_reserved(users->net, binding, port) ||
            !port_is_free(binding->address, port, binding->udp))
            return true;
    return false;
}

/* Assign dynamic ports to the binding. Returns false if none are free. */
static bool choose(const struct port_users *users, const Supervise__Public *own,
                   State__Binding *binding)
{
    const struct search search = {users, own, binding};
    struct rng rng;

    rng_seed(&rng, crc32c(binding->host_port, own->task_id, strlen(own->task_id)));
    return port_is_free(binding->address, 0, binding->udp) && /* If this fails, no port is free. */
           port_choose(&rng, binding->address, binding->udp, is_taken, &search,
                       &binding->host_port) == 0;
}

static bool find_port(const struct port_users *users, const Supervise__Public *own,
                      State__Binding *binding)
{
    const struct search search = {users, own, binding};

    return (!users->has_balancer && !is_taken(&search, binding->host_port)) ||
           choose(users, own, binding);
}

static void note_unreachable_port(Supervise__Public *public, const State__Binding *binding)
{
    message_set_text(&public->notice,
                     mem_format("port %u/%s is not reachable at %s, where a task gets at most %d "
                                "free ports: start the worker with --public-addresses",
                                binding->container_port, protocol_of(binding), public->address,
                                PUBLIC_PORTS_MAX));
}

static Supervise__ContainerNetwork *add_container(Supervise__Public *public,
                                                  const Supervise__ContainerNetwork *from)
{
    Supervise__ContainerNetwork *container = mem_new(Supervise__ContainerNetwork);

    supervise__container_network__init(container);
    container->name = mem_string(from->name);
    container->bindings = mem_new_array(State__Binding *, from->n_bindings);
    public->containers[public->n_containers++] = container;
    return container;
}

void public_ports_lend(const struct port_users *users, const Supervise__Network *network,
                       Supervise__Public *public)
{
    uint32_t ports_left = PUBLIC_PORTS_MAX;

    public->containers = mem_new_array(Supervise__ContainerNetwork *, network->n_containers);
    for (size_t i = 0; i < network->n_containers; i++) {
        const Supervise__ContainerNetwork *from = network->containers[i];
        Supervise__ContainerNetwork *container = add_container(public, from);

        for (size_t j = 0; *from->namespace_path && j < from->n_bindings; j++) {
            State__Binding *binding = (State__Binding *)message_copy(&from->bindings[j]->base);

            message_set_text(&binding->address, mem_string(public->address));
            if (count_of(binding) <= ports_left && find_port(users, public, binding)) {
                ports_left -= count_of(binding);
                container->bindings[container->n_bindings++] = binding;
            } else {
                note_unreachable_port(public, binding);
                message_free(&binding->base);
            }
        }
    }
}

/* ---- moving */

static bool has_reserved(const struct worker_net *net, const State__Binding *binding)
{
    for (uint32_t i = 0; i < count_of(binding); i++)
        if (is_reserved(net, binding, binding->host_port + i))
            return true;
    return false;
}

/* Move the binding to other ports. Returns false if none are free. */
static bool move_binding(const struct port_users *users, Supervise__Public *public,
                         State__Binding *binding)
{
    State__Binding *old = (State__Binding *)message_copy(&binding->base);

    public->given_up = mem_resize(public->given_up, public->n_given_up + 1, sizeof old);
    public->given_up[public->n_given_up++] = old;
    if (!choose(users, public, binding)) {
        note_unreachable_port(public, binding);
        return false;
    }
    message_set_text(&public->notice,
                     mem_format("another task or program needs %s:%u/%s, so this task is now "
                                "reached at port %u",
                                old->address, old->host_port, protocol_of(old),
                                binding->host_port));
    return true;
}

/* Move the task off all reserved ports. */
static void move(const struct port_users *users, Supervise__Public *public)
{
    for (size_t i = 0; i < public->n_containers; i++) {
        Supervise__ContainerNetwork *container = public->containers[i];

        for (size_t j = container->n_bindings; j-- > 0;) {
            State__Binding *binding = container->bindings[j];

            if (!has_reserved(users->net, binding) || move_binding(users, public, binding))
                continue;
            container->bindings[j] = container->bindings[--container->n_bindings];
            message_free(&binding->base);
        }
    }
}

/* Signal the task's supervisor. One that has no state file has not read the record yet, and one
 * that has exited reports nothing. */
static void notify_supervisor(const struct worker_net *net, const char *task_id)
{
    scope(text_free) char *dir = mem_format("%s/worker", net->path);
    scope(text_free) char *path = task_dir_path(dir, task_id);
    scope(file_close) int pidfd = -1;
    Supervise__State *state;

    if (task_dir_read_state(path, &state) != 0)
        return;
    if (process_open((pid_t)state->pid, state->start_time, &pidfd) == 0)
        pidfd_send_signal(pidfd, NETWORK_PUBLIC_SIGNAL, NULL, 0);
    message_free(&state->base);
}

/* The record lists the released ports until the rules, the flows and the supervisor have been
 * updated. */
static int finish_move(const struct worker_net *net, Supervise__Public *public, char **out_problem)
{
    int r = public_write(net, public);

    if (r == 0)
        r = records_apply(net, out_problem);
    for (size_t i = 0; i < public->n_given_up && r == 0; i++)
        r = flows_delete_binding(public->given_up[i], out_problem);
    if (r != 0)
        return r < 0 ? err_up(r) : RECORDS_REFUSED;
    notify_supervisor(net, public->task_id);
    while (public->n_given_up > 0)
        message_free(&public->given_up[--public->n_given_up]->base);
    return err_up(public_write(net, public));
}

int public_ports_move(const struct port_users *users, char **out_problem)
{
    int r = 0;

    for (size_t i = 0; i < users->publics->count && r == 0; i++) {
        Supervise__Public *public = users->publics->list[i];

        move(users, public);
        if (public->n_given_up > 0)
            r = finish_move(users->net, public, out_problem);
    }
    return r < 0 ? err_up(r) : r;
}

/* ---- reserving ports for other users */

int public_ports_reserve_fixed(const struct worker_net *net, const struct network_request *request,
                               const Supervise__Network *network, bool *out_any)
{
    bool is_host = request->mode == ECS__NETWORK_MODE__VALUE__host;
    int r = 0;

    *out_any = false;
    for (size_t i = 0; i < network->n_containers; i++) {
        const Supervise__ContainerNetwork *container = network->containers[i];

        for (size_t j = 0; j < container->n_host_bindings && r == 0; j++) {
            r = reserve(net, container->host_bindings[j], container->host_bindings[j]->host_port);
            *out_any = true;
        }
        if (request->mode == ECS__NETWORK_MODE__VALUE__awsvpc)
            continue;
        for (size_t j = 0; j < container->n_bindings && r == 0; j++) {
            if (!is_host && request->containers[i]->port_mappings[j]->host_port <= 0)
                continue;
            r = reserve(net, container->bindings[j], container->bindings[j]->host_port);
            *out_any = true;
        }
    }
    return err_up(r);
}

/* TCP ports are not probed with bind(), which could make a program's concurrent bind() fail. */
static bool is_wanted(const struct port_users *users, const struct listeners *listeners,
                      const State__Binding *binding, uint32_t port)
{
    if (users->has_balancer && port < PORT_DYNAMIC_FIRST)
        return true;
    if (!binding->udp)
        return listeners_reach(listeners, binding->address, port);
    return !port_is_free(binding->address, port, true) && port_is_free(binding->address, 0, true);
}

static int reserve_wanted(const struct port_users *users, const struct listeners *listeners,
                          const Supervise__ContainerNetwork *container)
{
    int r = 0;

    for (size_t i = 0; i < container->n_bindings; i++) {
        const State__Binding *binding = container->bindings[i];

        for (uint32_t j = 0; j < count_of(binding) && r == 0; j++)
            if (is_wanted(users, listeners, binding, binding->host_port + j))
                r = reserve(users->net, binding, binding->host_port + j);
    }
    return err_up(r);
}

int public_ports_reserve_wanted(const struct port_users *users)
{
    scope(listeners_free) struct listeners *listeners = listeners_read(getpid());
    int r = 0;

    for (size_t i = 0; i < users->publics->count; i++)
        for (size_t j = 0; j < users->publics->list[i]->n_containers && r == 0; j++)
            r = reserve_wanted(users, listeners, users->publics->list[i]->containers[j]);
    return err_up(r);
}
