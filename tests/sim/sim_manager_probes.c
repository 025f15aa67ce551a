/*
 * A simulated manager's probes of workers' machines: the replacement for prober.c.
 */
#include <stdlib.h>

#include "server/base/mem.h"
#include "tests/sim/sim_manager_internal.h"

struct answer {
    struct event event;
    struct list link;
    struct sim_manager *manager;
    struct machine_probe probe;
};

static void answer_free(struct answer *answer)
{
    sim_unset(answer->manager->config.sim, &answer->event);
    list_remove(&answer->link);
    free(answer);
}

static void answer_due(struct event *event)
{
    struct answer *answer = list_entry(event, struct answer, event);
    struct sim_manager *manager = answer->manager;

    if (core_probe_answered(manager->core, &answer->probe, manager_steady_ms(manager)))
        manager_wake(manager);
    answer_free(answer);
}

bool manager_probe(void *context, const char *address, const struct machine_probe *probe)
{
    struct sim_manager *manager = context;
    bool is_rejected = false;
    uint64_t took_us = net_probe_us(manager->config.net, manager->host, address, &is_rejected);
    struct answer *answer;

    if (took_us > (uint64_t)MACHINE_PROBE_MS * SIM_MS)
        return true;
    answer = mem_new(struct answer);
    *answer = (struct answer){.event.due = answer_due, .manager = manager, .probe = *probe};
    answer->probe.is_rejected = is_rejected;
    list_append(&manager->probe_answers, &answer->link);
    sim_set(manager->config.sim, &answer->event, manager_now_us(manager) + took_us);
    return true;
}

void manager_drop_probes(struct sim_manager *manager)
{
    list_each (link, &manager->probe_answers)
        answer_free(list_entry(link, struct answer, link));
}
