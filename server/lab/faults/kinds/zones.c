/*
 * Faults that are composed of others (active_faults_add_part()).
 */
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"

/* The parts are ended by active_faults_end(). */
static void end_composite(struct fault *fault, struct daemon *daemon)
{
    (void)fault, (void)daemon;
}

/* ---- two zones */

static void read_two_zones(struct fault *fault, struct words *words, const struct layout *layout)
{
    if (words_accept(words, "but"))
        target_read_zone(words, layout, &fault->targets[fault->target_count++]);
}

static bool is_spared(const struct fault *fault, const struct layout *layout, unsigned zone)
{
    for (size_t i = 0; i < layout->node_count && fault->target_count > 0; i++)
        if (layout->nodes[i].zone == zone && fault->targets[0].nodes[i])
            return true;
    return false;
}

static char *begin_two_zones(struct fault *fault, struct daemon *daemon)
{
    const struct layout *layout = daemon->layout;
    unsigned zones[LAYOUT_ZONES_MAX], count = 0;
    char *problem = NULL;

    for (unsigned zone = 0; zone < layout->options.zones; zone++)
        if (!is_spared(fault, layout, zone))
            zones[count++] = zone;
    if (count < 2)
        return mem_format("%s: fewer than two zones are left", fault->text);
    for (unsigned i = 0, wanted = 2; i < count && !problem; i++) {
        scope(text_free) char *part = mem_format("outage zone:%s", layout->zones[zones[i]]);

        if (rng_below(&fault->rng, count - i) >= wanted)
            continue;
        fault_report(fault, "%s fails", layout->zones[zones[i]]);
        problem = active_faults_add_part(daemon->active_faults, fault, part);
        wanted--;
    }
    return problem;
}

static char *lacks_zones(const struct layout_options *options)
{
    return options->zones >= 3 ? NULL : mem_string("this lab has fewer than three zones");
}

/* ---- brown-out */

/* Workers still respond within the three seconds after which they are declared lost. */
static const struct {
    const char *kind, *scope, *arguments;
} brown_parts[] = {
    {"delay", "all ", "100ms jitter 50ms loss 2%"},
    {"slow-disk", "", "50ms"},
    {"steal-cpu", "", "50%"},
};

static void read_brown_out(struct fault *fault, struct words *words, const struct layout *layout)
{
    fault_read_any(fault, words, layout);
    fault->needs_relay = true;
}

static char *begin_brown_out(struct fault *fault, struct daemon *daemon)
{
    scope(text_free) char *target = target_words(&fault->targets[0]);
    scope(text_free) char *first = NULL;
    bool of_tasks = target_is_of_tasks(&fault->targets[0]), has_any = false;

    for (size_t i = 0; i < sizeof brown_parts / sizeof *brown_parts; i++) {
        scope(text_free) char *part =
            mem_format("%s %s%s %s", brown_parts[i].kind, of_tasks ? "" : brown_parts[i].scope,
                       target, brown_parts[i].arguments);
        scope(text_free) char *problem = active_faults_add_part(daemon->active_faults, fault, part);

        if (problem)
            fault_report(fault, "skipped: %s", problem);
        has_any |= !problem;
        if (!first)
            first = steal(problem);
    }
    return has_any ? NULL : mem_format("%s: no part of it is possible; %s", fault->text, first);
}

static char *brown_out_limitations(const struct layout_options *options)
{
    scope(text_free) char *traffic = fault_traffic_limitations(options);
    scope(text_free) char *disks = fault_library_limitations(options);

    if (!disks)
        return NULL;
    if (!traffic)
        return mem_format("for disks: %s", disks);
    return mem_format("for traffic: %s; for disks: %s", traffic, disks);
}

const struct fault_kind fault_two_zones = {
    .name = "two-zones",
    .usage = "[but ZONE]",
    .summary = "two zones lose power, and with them the managers' majority",
    .lacks = lacks_zones,
    .limitations = fault_power_limitations,
    .read = read_two_zones,
    .begin = begin_two_zones,
    .end = end_composite,
};

const struct fault_kind fault_brown_out = {
    .name = "brown-out",
    .usage = "TARGET",
    .summary = "slow and lossy, but alive: traffic, disks and CPU at once",
    .preloads = true,
    .filters = FAULT_FILTERS_TOO,
    .limitations = brown_out_limitations,
    .read = read_brown_out,
    .begin = begin_brown_out,
    .end = end_composite,
};
