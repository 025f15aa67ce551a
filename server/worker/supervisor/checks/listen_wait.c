#include "server/worker/supervisor/checks/listen_wait.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/model/task/docker_labels.h"
#include "server/worker/network/map/map_watch.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/runtime/ports.h"
#include "storage/files/file.h"

enum {
    POLL_MS = 100,
    /* With a declared port, while other tasks serve: giving up early would fail requests. */
    LONG_WAIT_MS = 60000,
    SHORT_WAIT_MS = 10000,
    UNCHECKED_WAIT_MS = 300000, /* Likewise, if no load balancer checks the port either. */
    OTHER_PORTS_MS = 2000,      /* From the first declared port that listens. */
    PROBE_TIMEOUT_MS = 500,
};

/* Return the port of a mapping of a single TCP port, or 0. */
static uint32_t tcp_port_of(const Ecs__PortMapping *mapping)
{
    const bool is_udp =
        mapping->has_protocol && mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;

    return is_udp ? 0 : (uint32_t)mapping->container_port;
}

/* Count the single TCP port mappings that listen at `address`, or all if `listeners` is NULL. */
static size_t count_declared(const Supervise__Spec *spec, const struct listeners *listeners,
                             const char *address)
{
    size_t count = 0;

    for (size_t i = 0; i < spec->n_containers; i++) {
        const Ecs__ContainerDefinition *container = spec->containers[i]->definition;

        for (size_t j = 0; j < container->n_port_mappings; j++) {
            const uint32_t port = tcp_port_of(container->port_mappings[j]);

            if (port != 0 && (!listeners || listeners_reach(listeners, address, port)))
                count++;
        }
    }
    return count;
}

/* With Docker's rules, this wait is all that keeps a deployment from dropping requests: a health
 * check may pass before the program listens. Without a virtual address it is unknown whether other
 * tasks serve. */
static uint64_t docker_timeout_of(const Worker__Assignment *assignment, bool is_checked)
{
    if (assignment->virtual_address_served)
        return is_checked ? LONG_WAIT_MS : UNCHECKED_WAIT_MS;
    return is_checked ? 0 : assignment->virtual_address ? SHORT_WAIT_MS : LONG_WAIT_MS;
}

static bool has_docker_rules(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        if (docker_label(spec->containers[i]->definition, HEALTH_CHECK_LABEL))
            return true;
    return false;
}

static uint64_t timeout_of(const Supervise__Spec *spec)
{
    bool is_checked = false;

    if (!*spec->runtime || !spec->assignment)
        return 0;
    for (size_t i = 0; i < spec->n_containers; i++)
        is_checked |= spec->containers[i]->essential && spec->containers[i]->health_check;
    if (has_docker_rules(spec) && count_declared(spec, NULL, NULL) > 0)
        return docker_timeout_of(spec->assignment, is_checked);
    if (is_checked || !spec->assignment->virtual_address)
        return 0;
    if (count_declared(spec, NULL, NULL) > 0)
        return spec->assignment->virtual_address_served ? LONG_WAIT_MS : SHORT_WAIT_MS;
    return spec->assignment->virtual_address_served ? SHORT_WAIT_MS : 0;
}

void listen_wait_begin(struct listen_wait *wait, const Supervise__Spec *spec, uint64_t now_ms)
{
    uint64_t timeout_ms = timeout_of(spec);

    *wait = (struct listen_wait){.deadline_ms = timeout_ms ? now_ms + timeout_ms : 0};
    if (timeout_ms > SHORT_WAIT_MS && spec->assignment->virtual_address_served &&
        has_docker_rules(spec))
        wait->probe_ms = now_ms + SHORT_WAIT_MS;
}

/* Return a process in the task's network, or 0. */
static pid_t find_process(const struct container *containers)
{
    for (size_t i = 0; i < containers->task->n_containers; i++)
        if (containers[i].main.pid && !launch_is_in_progress(&containers[i].main) &&
            !containers[i].spec->definition->disable_networking)
            return containers[i].main.pid;
    return 0;
}

/* Return how much longer to wait at most, given what listens now. */
static uint64_t remaining_ms(const struct container *containers, const char *address)
{
    scope(listeners_free) struct listeners *listeners = listeners_read(find_process(containers));
    size_t listening = count_declared(containers->task, listeners, address);

    if (!listeners_reach(listeners, address, PORT_ANY))
        return UNCHECKED_WAIT_MS;
    if (listening == count_declared(containers->task, NULL, NULL))
        return 0;
    return listening > 0 ? OTHER_PORTS_MS : LONG_WAIT_MS;
}

/* ---- ports that never open */

struct probe {
    const Supervise__Spec *spec;
    uint32_t address;
};

static bool is_refused(uint32_t address, uint32_t port)
{
    const struct sockaddr_in to = {AF_INET, htons((uint16_t)port), {htonl(address)}, {0}};
    const struct timeval timeout = {.tv_usec = PROBE_TIMEOUT_MS * 1000};
    scope(file_close) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    return setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
           connect(fd, (const struct sockaddr *)&to, sizeof to) < 0 && errno == ECONNREFUSED;
}

/* Return 1 if all declared ports refuse connections, or else 0. */
static int refuses_all(void *context)
{
    const struct probe *probe = context;

    for (size_t i = 0; i < probe->spec->n_containers; i++) {
        const Ecs__ContainerDefinition *container = probe->spec->containers[i]->definition;

        for (size_t j = 0; j < container->n_port_mappings; j++) {
            const uint32_t port = tcp_port_of(container->port_mappings[j]);

            if (port != 0 && !is_refused(probe->address, port))
                return 0;
        }
    }
    return 1;
}

/* Return whether a ready task of the service has none of the declared ports open either. Waiting
 * longer then protects no request. This blocks briefly. */
static bool is_closed_elsewhere(const struct container *containers)
{
    scope(map_free) Network__Map *map = map_saved("../.."); /* A supervisor runs in DIR/tasks/ID. */
    scope(text_free) char *path = mem_format("/proc/%d/ns/net", find_process(containers));
    struct probe probe = {containers->task, 0};

    for (size_t i = 0; map && i < map->layout->n_virtual_services; i++) {
        const Network__VirtualService *service = map->layout->virtual_services[i];

        if (service->address == probe.spec->assignment->virtual_address && service->n_ready > 0)
            probe.address = service->ready[0];
    }
    return probe.address != 0 && netns_run(path, refuses_all, &probe) == 1;
}

bool listen_wait_tick(struct listen_wait *wait, const struct container *containers,
                      const State__NetworkInterface *interface, uint64_t now_ms, uint64_t *next_ms)
{
    if (!wait->deadline_ms)
        return false;
    if (now_ms >= wait->due_ms) {
        uint64_t until_ms = now_ms + (interface ? remaining_ms(containers, interface->address) : 0);

        wait->deadline_ms = MIN(wait->deadline_ms, until_ms);
        wait->due_ms = now_ms + POLL_MS;
    }
    if (wait->probe_ms && now_ms >= wait->probe_ms) {
        wait->probe_ms = 0;
        if (is_closed_elsewhere(containers))
            wait->deadline_ms = now_ms;
    }
    if (now_ms >= wait->deadline_ms)
        wait->deadline_ms = 0;
    else
        *next_ms = MIN(*next_ms, wait->due_ms);
    return !wait->deadline_ms;
}
