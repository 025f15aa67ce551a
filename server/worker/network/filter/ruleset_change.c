/*
 * The commands of a change are ordered so that nothing is referenced before it is created, and
 * nothing is deleted while it is referenced. A set's type and a chain's hook are determined by its
 * name, so neither ever changes.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/worker/network/filter/ruleset.h"

/* The change to one table. */
struct change {
    enum ruleset_family family;
    const char *table; /* Includes the family: "inet cais-filter-1c291ca3". */
    const Supervise__Ruleset *before, *after;
    struct buffer *out;
};

static bool is_in_family(const struct change *change, protobuf_c_boolean of_bridge)
{
    return !of_bridge == (change->family == FAMILY_INET);
}

static int compare_chain(const void *name, const void *chain)
{
    return strcmp(name, (*(Supervise__FilterChain *const *)chain)->name);
}

static const Supervise__FilterChain *find_chain(const Supervise__Ruleset *ruleset, const char *name)
{
    Supervise__FilterChain **found =
        ruleset->n_chains
            ? bsearch(name, ruleset->chains, ruleset->n_chains, sizeof *found, compare_chain)
            : NULL;

    return found ? *found : NULL;
}

static const char *kind_of(const Supervise__FilterSet *set)
{
    return strchr(set->type, ':') ? "map" : "set";
}

/* ---- elements */

/* Append the addresses of `set` that are missing from `other`, each followed by a comma. */
static void list_addresses(const Supervise__FilterSet *set, const Supervise__FilterSet *other,
                           struct buffer *out)
{
    char text[CIDR_TEXT_BYTES];
    size_t j = 0;

    for (size_t i = 0; i < set->n_addresses; i++) {
        uint32_t address = set->addresses[i];

        while (j < other->n_addresses && other->addresses[j] < address)
            j++;
        if (j == other->n_addresses || other->addresses[j] != address)
            buffer_append_format(
                out, " %s,", set->ipv6 ? ipv6_of_task(address, text) : ipv4_print(address, text));
    }
}

static void list_elements(const Supervise__FilterSet *set, const Supervise__FilterSet *other,
                          struct buffer *out)
{
    size_t j = 0;

    for (size_t i = 0; i < set->n_elements; i++) {
        while (j < other->n_elements && strcmp(other->elements[j], set->elements[i]) < 0)
            j++;
        if (j == other->n_elements || strcmp(other->elements[j], set->elements[i]) != 0)
            buffer_append_format(out, " %s,", set->elements[i]);
    }
}

/* Add or delete the elements that are in `set` but not in `other`. */
static void write_elements(const struct change *change, const char *command,
                           const Supervise__FilterSet *set, const Supervise__FilterSet *other)
{
    scope(buffer_fini) struct buffer list = {0};

    list_addresses(set, other, &list);
    list_elements(set, other, &list);
    if (list.len > 0)
        buffer_append_format(change->out, "%s element %s %s {%s }\n", command, change->table,
                             set->name, buffer_text(&list));
}

/* ---- additions and changes */

static void create_chains(const struct change *change)
{
    for (size_t i = 0; i < change->after->n_chains; i++) {
        const Supervise__FilterChain *chain = change->after->chains[i];

        if (!is_in_family(change, chain->of_bridge) || find_chain(change->before, chain->name))
            continue;
        buffer_append_format(change->out, "add chain %s %s", change->table, chain->name);
        if (*chain->hook)
            buffer_append_format(change->out, " { type filter hook %s; }", chain->hook);
        buffer_append_text(change->out, "\n");
    }
}

static void fill_sets(const struct change *change)
{
    static const Supervise__FilterSet empty;

    for (size_t i = 0; i < change->after->n_sets; i++) {
        const Supervise__FilterSet *set = change->after->sets[i], *before;

        if (!is_in_family(change, set->of_bridge))
            continue;
        before = ruleset_set(change->before, set->name);
        if (before)
            write_elements(change, "delete", before, set);
        else
            buffer_append_format(change->out, "add %s %s %s { %s; }\n", kind_of(set), change->table,
                                 set->name, set->type);
        write_elements(change, "add", set, before ? before : &empty);
    }
}

static void write_rules(const struct change *change, const Supervise__FilterChain *chain)
{
    for (const char *rule = chain->rules, *end; (end = strchr(rule, '\n')); rule = end + 1)
        buffer_append_format(change->out, "add rule %s %s %.*s\n", change->table, chain->name,
                             (int)(end - rule), rule);
}

static void fill_chains(const struct change *change)
{
    for (size_t i = 0; i < change->after->n_chains; i++) {
        const Supervise__FilterChain *chain = change->after->chains[i];
        const Supervise__FilterChain *before = find_chain(change->before, chain->name);

        if (!is_in_family(change, chain->of_bridge) ||
            (before && !strcmp(before->rules, chain->rules)))
            continue;
        if (before)
            buffer_append_format(change->out, "flush chain %s %s\n", change->table, chain->name);
        write_rules(change, chain);
    }
}

/* ---- removals */

static void remove_chains(const struct change *change, const char *command)
{
    for (size_t i = 0; i < change->before->n_chains; i++) {
        const Supervise__FilterChain *chain = change->before->chains[i];

        if (is_in_family(change, chain->of_bridge) && !find_chain(change->after, chain->name))
            buffer_append_format(change->out, "%s chain %s %s\n", command, change->table,
                                 chain->name);
    }
}

static void remove_sets(const struct change *change)
{
    for (size_t i = 0; i < change->before->n_sets; i++) {
        const Supervise__FilterSet *set = change->before->sets[i];

        if (is_in_family(change, set->of_bridge) && !ruleset_set(change->after, set->name))
            buffer_append_format(change->out, "delete %s %s %s\n", kind_of(set), change->table,
                                 set->name);
    }
}

/* ---- tables */

void ruleset_write_table_change(const char *name, enum ruleset_family family,
                                const Supervise__Ruleset *before, const Supervise__Ruleset *after,
                                struct buffer *out)
{
    static const Supervise__Ruleset empty;
    scope(text_free) char *table = mem_format("%s %s", ruleset_family_name(family), name);
    const struct change change = {family, table, before ? before : &empty, after, out};
    bool had_table = ruleset_has_table(change.before, family),
         has_table = ruleset_has_table(after, family);

    /* Adding the table first makes the deletion succeed even if it does not exist. */
    if (!before || had_table != has_table)
        buffer_append_format(out, "add table %1$s\ndelete table %1$s\n", table);
    if (!has_table)
        return;
    if (!had_table)
        buffer_append_format(out, "add table %s\n", table);
    create_chains(&change);
    fill_sets(&change);
    fill_chains(&change);
    remove_chains(&change, "flush");
    remove_sets(&change);
    remove_chains(&change, "delete");
}

void ruleset_write_change(const char *table, const Supervise__Ruleset *before,
                          const Supervise__Ruleset *after, struct buffer *out)
{
    ruleset_write_table_change(table, FAMILY_INET, before, after, out);
    ruleset_write_table_change(table, FAMILY_BRIDGE, before, after, out);
}
