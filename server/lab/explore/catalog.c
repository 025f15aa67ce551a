#include "server/lab/explore/catalog.h"

#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/faults/fault.h"
#include "server/lab/rehearsal/service.h"

#define SEPARATORS  ", "
#define TIMED_KINDS "kill,pause"

enum {
    ON_TASK = 1 << 0,
    ON_SERVICE = 1 << 1,
    ON_NAME = 1 << 2, /* A service, in a statement that takes no other target. */
    ON_ZONE = 1 << 3,
    ON_LEADER = 1 << 4,
};

static const struct row {
    const char *kind, *arguments;
    unsigned targets;
    enum catalog_effect effect;
    enum catalog_order order;
} rows[] = {
    {"kill", "", ON_TASK, CATALOG_ONCE, CATALOG_COMMON},
    {"deploy", "", ON_NAME, CATALOG_ONCE, CATALOG_COMMON},
    {"pause", "", ON_TASK, CATALOG_DISABLES, CATALOG_COMMON},
    {"outage", "", ON_TASK | ON_ZONE | ON_LEADER, CATALOG_DISABLES, CATALOG_COMMON},
    {"isolate", "", ON_TASK | ON_ZONE, CATALOG_DISABLES, CATALOG_COMMON},
    {"cut", "", ON_TASK, CATALOG_DISABLES, CATALOG_COMMON},
    {"delay", " 100ms", ON_SERVICE, CATALOG_DEGRADES, CATALOG_COMMON},
    {"reset", "", ON_SERVICE, CATALOG_ONCE, CATALOG_RARE},
    {"loss", " 5%", ON_SERVICE, CATALOG_DEGRADES, CATALOG_RARE},
    {"dns-down", "", ON_TASK, CATALOG_DISABLES, CATALOG_RARE},
    {"dns-error", " *", ON_TASK, CATALOG_DISABLES, CATALOG_RARE},
    {"http-error", "", ON_TASK, CATALOG_DISABLES, CATALOG_RARE},
    {"lost-response", "", ON_TASK, CATALOG_DISABLES, CATALOG_RARE},
    {"aws-error", " 10%", ON_SERVICE, CATALOG_DEGRADES, CATALOG_RARE},
    {"aws-throttle", " 10%", ON_SERVICE, CATALOG_DEGRADES, CATALOG_RARE},
    {"slow-disk", " 300ms", ON_SERVICE, CATALOG_DEGRADES, CATALOG_RARE},
    {"full-disk", "", ON_TASK, CATALOG_DISABLES, CATALOG_RARE},
    {"dead-disk", "", ON_TASK, CATALOG_DISABLES, CATALOG_RARE},
    {"clock-ahead", " 1h", ON_TASK, CATALOG_DEGRADES, CATALOG_RARE},
    {"clock-behind", " 1h", ON_TASK, CATALOG_DEGRADES, CATALOG_RARE},
    {"no-descriptors", "", ON_TASK, CATALOG_DISABLES, CATALOG_RARE},
    {"steal-cpu", " 50%", ON_TASK, CATALOG_DEGRADES, CATALOG_RARE},
};

enum { ROW_COUNT = sizeof rows / sizeof *rows };

static bool is_listed(const char *kind, const char *list)
{
    scope(text_free) char *copy = mem_string(list);

    for (char *rest = copy; rest;)
        if (strcmp(strsep(&rest, SEPARATORS), kind) == 0)
            return true;
    return false;
}

char *catalog_check_kinds(const char *list)
{
    scope(text_free) char *copy = mem_string(list);
    scope(buffer_fini) struct buffer all = {0};

    for (size_t i = 0; i < ROW_COUNT; i++)
        buffer_append_format(&all, "%s%s", i > 0 ? ", " : "", rows[i].kind);
    for (char *rest = copy; rest;) {
        const char *kind = strsep(&rest, SEPARATORS);

        if (*kind && !is_listed(kind, buffer_text(&all)))
            return mem_format("%s: expected one of %s", kind, buffer_text(&all));
    }
    return NULL;
}

/* A scenario's own lab gets the relay and the preloaded library if its faults need them. */
static char *find_lack(const struct catalog *catalog, const struct row *row)
{
    const struct fault_kind *kind = fault_kind_named(row->kind);
    struct layout_options options = catalog->layout->options;

    options.relay = options.preload_tasks = true;
    return kind && kind->lacks ? kind->lacks(&options) : NULL;
}

/* Takes ownership of `target`. */
static void add(struct catalog *catalog, unsigned target_type, char *target)
{
    for (const struct row *row = rows; row < rows + ROW_COUNT; row++) {
        if (!(row->targets & target_type) || is_listed(row->kind, catalog->skip) ||
            (catalog->only && !is_listed(row->kind, catalog->only)))
            continue;
        catalog->faults = mem_resize(catalog->faults, catalog->count + 1, sizeof *catalog->faults);
        catalog->faults[catalog->count++] = (struct catalog_fault){
            .statement = mem_format("%s %s%s", row->kind, target, row->arguments),
            .effect = row->effect,
            .order = target_type & (ON_ZONE | ON_LEADER) ? CATALOG_PLACE : row->order,
            .is_timed = is_listed(row->kind, TIMED_KINDS),
            .refusal = find_lack(catalog, row),
        };
    }
    free(target);
}

void catalog_add_lab(struct catalog *catalog)
{
    const struct layout *layout = catalog->layout;

    for (unsigned i = 0; i < layout->options.zones && layout->options.zones > 1; i++)
        add(catalog, ON_ZONE, mem_format("zone:%c", 'a' + i));
    add(catalog, ON_LEADER, mem_string("leader"));
}

static bool is_ambiguous(const char *name)
{
    static const char *const keywords[] = {"all",   "tasks", "balancer", "outside",
                                           "every", "one",   "one-way",  "member",
                                           "zone",  "for",   "of",       NULL};

    return target_is_place(name) || text_in_list(name, keywords) || isdigit((unsigned char)*name);
}

void catalog_add_service(struct catalog *catalog, const char *full_name, unsigned member_count,
                         bool may_deploy)
{
    const char *name = service_bare_name(full_name);
    scope(text_free) char *target = mem_format("%s%s", is_ambiguous(name) ? "service:" : "", name);

    if (member_count == 0)
        add(catalog, ON_TASK, mem_format("one of %s", target));
    for (unsigned i = 0; i < member_count; i++)
        add(catalog, ON_TASK, mem_format("member %u of %s", i, name));
    add(catalog, ON_SERVICE, mem_string(target));
    if (may_deploy)
        add(catalog, ON_NAME, mem_string(full_name));
}

void catalog_fini(struct catalog *catalog)
{
    for (size_t i = 0; i < catalog->count; i++) {
        free(catalog->faults[i].statement);
        free(catalog->faults[i].refusal);
    }
    free(catalog->faults);
}
