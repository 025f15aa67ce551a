/*
 * Machines that lose power, all at once or one after the other.
 */
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"

enum { REBOOT_EVERY_MS = 5000 };

struct outage {
    bool *nodes;
};

struct reboot {
    unsigned every_ms;
    bool *waiting; /* Indexed by node. */
    bool *off;     /* Marks the node that is off; NULL if none is. */
    uint64_t cut_ms;
};

char *fault_power_limitations(const struct layout_options *options)
{
    if (layout_has_relay(options) || strcmp(options->runtime, "hollow") == 0)
        return NULL;
    return mem_string("the silence of plain processes and load balancers, which needs the relay");
}

static char *begin_outage(struct fault *fault, struct daemon *daemon)
{
    struct outage *outage = fault->own;

    outage->nodes = target_machines(&fault->targets[0], &daemon->inventory);
    power_cut_for(daemon->power, fault, outage->nodes);
    return NULL;
}

static void end_outage(struct fault *fault, struct daemon *daemon)
{
    struct outage *outage = fault->own;

    power_restore(daemon->power, outage->nodes, fault->output);
    free(outage->nodes);
}

/* ---- rolling-reboot */

static void read_reboot(struct fault *fault, struct words *words, const struct layout *layout)
{
    fault_read_target(fault, words, layout);
    ((struct reboot *)fault->own)->every_ms = fault_read_period(words, REBOOT_EVERY_MS);
}

/* Return false if every node has had its turn. */
static bool cut_next(struct fault *fault, struct daemon *daemon)
{
    struct reboot *reboot = fault->own;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (!reboot->waiting[i])
            continue;
        reboot->waiting[i] = false;
        reboot->off = mem_new_array(bool, daemon->layout->node_count);
        reboot->off[i] = true;
        reboot->cut_ms = uv_now(&daemon->loop);
        power_cut_for(daemon->power, fault, reboot->off);
        return true;
    }
    return false;
}

static void restore_last(struct fault *fault, struct daemon *daemon)
{
    struct reboot *reboot = fault->own;

    if (reboot->off)
        power_restore(daemon->power, reboot->off, fault->output);
    free(steal(reboot->off));
}

static char *begin_reboot(struct fault *fault, struct daemon *daemon)
{
    struct reboot *reboot = fault->own;
    size_t count = 0;

    reboot->waiting = target_machines(&fault->targets[0], &daemon->inventory);
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        reboot->waiting[i] &= supervisor_state(daemon->supervisor, i) != PROC_GONE;
        count += reboot->waiting[i];
    }
    if (count == 0) {
        free(reboot->waiting);
        return mem_format("%s: nothing runs there", fault->text);
    }
    fault_report(fault, "%zu to reboot, one every %u ms", count, reboot->every_ms);
    cut_next(fault, daemon);
    return NULL;
}

/* A machine is off for half of its period. */
static bool maintain_reboot(struct fault *fault, struct daemon *daemon)
{
    const struct reboot *reboot = fault->own;
    uint64_t since_ms = uv_now(&daemon->loop) - reboot->cut_ms;

    if (since_ms >= reboot->every_ms / 2)
        restore_last(fault, daemon);
    return since_ms < reboot->every_ms || cut_next(fault, daemon);
}

static void end_reboot(struct fault *fault, struct daemon *daemon)
{
    restore_last(fault, daemon);
    free(((struct reboot *)fault->own)->waiting);
}

const struct fault_kind fault_outage = {
    .name = "outage",
    .usage = "TARGET",
    .summary = "machines lose power, along with their tasks and links",
    .own_size = sizeof(struct outage),
    .limitations = fault_power_limitations,
    .read = fault_read_any,
    .begin = begin_outage,
    .end = end_outage,
};

const struct fault_kind fault_rolling_reboot = {
    .name = "rolling-reboot",
    .usage = "TARGET [every 5s]",
    .summary = "machines lose power and restart, one after the other",
    .own_size = sizeof(struct reboot),
    .limitations = fault_power_limitations,
    .read = read_reboot,
    .begin = begin_reboot,
    .maintain = maintain_reboot,
    .end = end_reboot,
};
