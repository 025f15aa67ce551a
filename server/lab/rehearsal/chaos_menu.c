#include "server/lab/rehearsal/chaos_menu.h"

#include <string.h>

#include "server/base/mem.h"

const struct chaos_entry chaos_menu[] = {
    {"kill", CHAOS_MANAGER, "", NULL, true},
    {"kill", CHAOS_WORKER, "", NULL, true},
    {"kill", CHAOS_ONE_TASK, "", NULL, false},
    {"stop", CHAOS_MANAGER, "", "cont", false},
    {"stop", CHAOS_WORKER, "", "cont", false},
    {"pause", CHAOS_WORKER, "", NULL, false},
    {"pause", CHAOS_ONE_TASK, "", NULL, false},
    {"crash-loop", CHAOS_ONE_TASK, "", NULL, false},
    {"out-of-memory", CHAOS_ONE_TASK, "", NULL, false},
    {"bad-version", CHAOS_SERVICE, "", NULL, false},

    {"cut", CHAOS_MANAGER, "", "heal", false},
    {"cut", CHAOS_MANAGER, "one-way", "heal", false},
    {"cut", CHAOS_WORKER, "", "heal", false},
    {"cut", CHAOS_ONE_TASK, "", NULL, false},
    {"delay", CHAOS_MANAGER, "40ms", "heal", false},
    {"delay", CHAOS_SERVICE, "40ms jitter 10ms", NULL, false},
    {"reset", CHAOS_MANAGER, "", NULL, false},
    {"reset", CHAOS_SERVICE, "", NULL, false},
    {"loss", CHAOS_MANAGER, "5%", NULL, false},
    {"loss", CHAOS_ZONE, "5%", NULL, false},
    {"bandwidth", CHAOS_ZONE, "1mbit", NULL, false},
    {"flap", CHAOS_MANAGER, "every 500ms", NULL, false},
    {"flap", CHAOS_ZONE, "every 500ms", NULL, false},
    {"latencies", CHAOS_LAB, "us-east", NULL, false},

    {"dns-down", CHAOS_ZONE, "", NULL, false},
    {"registry-down", CHAOS_ZONE, "", NULL, false},
    {"time-server-down", CHAOS_WORKER, "", NULL, false},

    {"slow-disk", CHAOS_MANAGER, "", NULL, false},
    {"slow-disk", CHAOS_WORKER, "", NULL, false},
    {"full-disk", CHAOS_MANAGER, "", NULL, true},
    {"full-disk", CHAOS_WORKER, "", NULL, true},
    {"dead-disk", CHAOS_MANAGER, "", NULL, true},
    {"dead-disk", CHAOS_WORKER, "", NULL, true},

    {"clock-ahead", CHAOS_MANAGER, "5min", NULL, false},
    {"clock-behind", CHAOS_MANAGER, "5min", NULL, false},
    {"clock-jump", CHAOS_WORKER, "5min", NULL, false},
    {"expire-certificate", CHAOS_WORKER, "", NULL, false},
    {"no-descriptors", CHAOS_MANAGER, "", NULL, true},
    {"no-descriptors", CHAOS_WORKER, "", NULL, true},
    {"steal-cpu", CHAOS_ONE_TASK, "50%", NULL, false},
    {"steal-memory", CHAOS_ONE_TASK, "50%", NULL, false},

    {"fail-power", CHAOS_WORKER, "", NULL, true},
    {"fail-zone", CHAOS_ZONE_NAME, "", "restore-zone", true},
    {"outage", CHAOS_MANAGER, "", NULL, true},
    {"outage", CHAOS_WORKER, "", NULL, true},
    {"reclaim-spot", CHAOS_WORKER, "notice 1s", NULL, true},
    {"rolling-reboot", CHAOS_ZONE, "every 1s", NULL, true},
    {"brown-out", CHAOS_ZONE, "", NULL, false},
    {"two-zones", CHAOS_LAB, "", NULL, true},

    /* Only if a statement names them: any client sees these errors, and a seed keeps its faults. */
    {"http-error", CHAOS_ONE_TASK, "", NULL, false},
    {"lost-response", CHAOS_ONE_TASK, "", NULL, false},
    {"aws-error", CHAOS_SERVICE, "20%", NULL, false},
    {"aws-throttle", CHAOS_SERVICE, "20%", NULL, false},
    {"dns-error", CHAOS_ONE_TASK, "*", NULL, false},
};

enum { NAMED_ONLY_COUNT = 5 };

const size_t chaos_menu_count = sizeof chaos_menu / sizeof *chaos_menu;

_Static_assert(sizeof chaos_menu / sizeof *chaos_menu <= CHAOS_MENU_MAX,
               "each entry needs a bit in the mask");

uint64_t chaos_menu_mask(const char *kind)
{
    uint64_t bits = 0;

    for (size_t i = 0; i < chaos_menu_count; i++)
        if (strcmp(chaos_menu[i].kind, kind) == 0)
            bits |= UINT64_C(1) << i;
    return bits;
}

bool chaos_menu_has(struct chaos_choice choice, size_t index)
{
    return (choice.mask ? choice.mask >> index & 1 : index < chaos_menu_count - NAMED_ONLY_COUNT) &&
           (!choice.managers_only || chaos_menu[index].target_type == CHAOS_MANAGER);
}

/* These faults are injected and undone through the API, which a fault on the leader can make
 * unavailable. */
static bool needs_api(const struct chaos_entry *entry)
{
    return strcmp(entry->kind, "bad-version") == 0 || strcmp(entry->kind, "reclaim-spot") == 0;
}

static bool reaches_managers(const struct chaos_entry *entry)
{
    return entry->target_type == CHAOS_MANAGER || entry->target_type == CHAOS_ZONE ||
           entry->target_type == CHAOS_ZONE_NAME;
}

bool chaos_menu_conflicts(const struct chaos_entry *a, const struct chaos_entry *b)
{
    return a->target_type == CHAOS_LAB || b->target_type == CHAOS_LAB ||
           (needs_api(a) && reaches_managers(b)) || (needs_api(b) && reaches_managers(a));
}

char *chaos_menu_statement(const struct chaos_entry *entry, const char *target)
{
    return mem_format("%s%s%s%s%s", entry->kind, *target ? " " : "", target,
                      *entry->suffix ? " " : "", entry->suffix);
}
