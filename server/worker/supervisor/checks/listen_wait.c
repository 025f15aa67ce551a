#include "server/worker/supervisor/checks/listen_wait.h"

#include <sys/param.h>

#include "proto/task/docker_labels.h"
#include "server/worker/runtime/ports.h"

enum {
    POLL_MS = 100,
    /* With a declared port, while other tasks serve: giving up early would fail requests. */
    LONG_WAIT_MS = 60000,
    SHORT_WAIT_MS = 10000,
    UNCHECKED_WAIT_MS = 300000, /* Likewise, if no load balancer checks the port either. */
    OTHER_PORTS_MS = 2000,      /* From the first declared port that listens. */
};

/* Count the single TCP port mappings that listen at `address`, or all if `listeners` is NULL. */
static size_t count_declared(const Supervise__Spec *spec, const struct listeners *listeners,
                             const char *address)
{
    size_t count = 0;

    for (size_t i = 0; i < spec->n_containers; i++) {
        const Ecs__ContainerDefinition *container = spec->containers[i]->definition;

        for (size_t j = 0; j < container->n_port_mappings; j++) {
            const Ecs__PortMapping *mapping = container->port_mappings[j];
            uint32_t port = (uint32_t)mapping->container_port;
            bool is_udp =
                mapping->has_protocol && mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;

            if (port != 0 && !is_udp && (!listeners || listeners_reach(listeners, address, port)))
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

static uint64_t timeout_of(const Supervise__Spec *spec)
{
    bool is_checked = false, has_docker_rules = false;

    if (!*spec->runtime || !spec->assignment)
        return 0;
    for (size_t i = 0; i < spec->n_containers; i++) {
        const Supervise__Container *container = spec->containers[i];

        is_checked |= container->essential && container->health_check;
        has_docker_rules |= docker_label(container->definition, HEALTH_CHECK_LABEL) != NULL;
    }
    if (has_docker_rules && count_declared(spec, NULL, NULL) > 0)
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
    if (now_ms >= wait->deadline_ms)
        wait->deadline_ms = 0;
    else
        *next_ms = MIN(*next_ms, wait->due_ms);
    return !wait->deadline_ms;
}
