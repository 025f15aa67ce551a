#include "server/worker/balancer/floating/firewall_watch.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/machine_checks/input_rules.h"
#include "server/machine_checks/inspect.h"
#include "server/system/clock.h"

enum { READ_MS = 5000 };

struct firewall_watch {
    uv_loop_t *loop;
    uv_work_t work;
    struct input_rules *rules; /* NULL if they have never been readable. */
    struct input_rules *fresh; /* Owned by the thread while it runs. */
    uint64_t read_count, due_ms;
    bool is_busy, is_closed;
};

struct firewall_watch *firewall_watch_open(uv_loop_t *loop)
{
    struct firewall_watch *watch = mem_new(struct firewall_watch);

    watch->loop = loop;
    watch->work.data = watch;
    return watch;
}

void firewall_watch_close(struct firewall_watch *watch)
{
    watch->is_closed = true;
    if (watch->is_busy)
        return;
    input_rules_free(watch->rules);
    free(watch);
}

static void read_rules(uv_work_t *work)
{
    struct firewall_watch *watch = work->data;
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *problem = inspect_list_rules(&text);

    watch->fresh = problem ? NULL : input_rules_parse(buffer_text(&text));
}

static void on_read(uv_work_t *work, int status)
{
    struct firewall_watch *watch = work->data;

    (void)status; /* The work is never cancelled. */
    if (watch->fresh) {
        input_rules_free(watch->rules);
        watch->rules = steal(watch->fresh);
    }
    watch->read_count++;
    watch->due_ms = clock_steady_ms() + READ_MS;
    watch->is_busy = false;
    if (watch->is_closed)
        firewall_watch_close(watch);
}

/* Return NULL, or a message that the caller frees. `port` is 0 for VRRP. */
static char *judge(const struct input_rules *rules, struct inbound_packet packet,
                   const char *protocol, uint32_t port)
{
    scope(text_free) char *number = mem_format("%u", port);
    const char *chain;

    packet.protocol = protocol;
    packet.port = number;
    if (!rules || input_rules_judge(rules, &packet, &chain) != INPUT_BLOCKS)
        return NULL;
    return port ? mem_format("the chain \"%s\" blocks %u/%s", chain, port, protocol)
                : mem_format("the chain \"%s\" blocks VRRP", chain);
}

void firewall_watch_poll(struct firewall_watch *watch, const Balancer__Configuration *configuration,
                         const char *address, const char *interface, struct blocked *blocked)
{
    const struct inbound_packet packet = {.destination = address, .interface = interface};

    if (!watch->is_busy && clock_steady_ms() >= watch->due_ms) {
        watch->is_busy = true;
        must_succeed(uv_queue_work(watch->loop, &watch->work, read_rules, on_read));
    }
    if (blocked->read_count == watch->read_count)
        return;
    blocked_fini(blocked);
    blocked->read_count = watch->read_count;
    blocked->vrrp = judge(watch->rules, packet, "vrrp", 0);
    for (size_t i = 0; i < configuration->n_listeners && !blocked->listener; i++)
        blocked->listener = judge(watch->rules, packet, "tcp", configuration->listeners[i]->port);
    for (size_t i = 0; i < configuration->n_udp_listeners && !blocked->listener; i++)
        blocked->listener =
            judge(watch->rules, packet, "udp", configuration->udp_listeners[i]->port);
}

void blocked_fini(struct blocked *blocked)
{
    free(steal(blocked->vrrp));
    free(steal(blocked->listener));
}
