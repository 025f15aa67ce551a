#include "server/worker/network/filter/ruleset.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"

enum {
    ELEMENT_BYTES = 256,
};

#define APPEND(message, member, item)                                                              \
    do {                                                                                           \
        (message)->member =                                                                        \
            mem_grow((message)->member, (message)->n_##member, sizeof(message)->member[0]);        \
        (message)->member[(message)->n_##member++] = (item);                                       \
    } while (0)

Supervise__Ruleset *ruleset_new(void)
{
    return (Supervise__Ruleset *)message_new(&supervise__ruleset__descriptor);
}

void ruleset_free(Supervise__Ruleset *ruleset)
{
    message_free((ProtobufCMessage *)ruleset);
}

/* ---- building */

Supervise__FilterSet *ruleset_set(const Supervise__Ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->n_sets; i++)
        if (!strcmp(ruleset->sets[i]->name, name))
            return ruleset->sets[i];
    return NULL;
}

bool ruleset_has_chain(const Supervise__Ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->n_chains; i++)
        if (!strcmp(ruleset->chains[i]->name, name))
            return true;
    return false;
}

Supervise__FilterSet *ruleset_add_set(Supervise__Ruleset *ruleset, enum ruleset_family family,
                                      const char *name, const char *type)
{
    Supervise__FilterSet *set =
        (Supervise__FilterSet *)message_new(&supervise__filter_set__descriptor);

    set->name = mem_string(name);
    set->of_bridge = family == FAMILY_BRIDGE;
    set->type = mem_string(type);
    APPEND(ruleset, sets, set);
    return set;
}

void filter_set_add(Supervise__FilterSet *set, const char *format, ...)
{
    char element[ELEMENT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(element, sizeof element, format, args);
    va_end(args);
    APPEND(set, elements, mem_string(element));
}

void filter_set_add_address(Supervise__FilterSet *set, uint32_t address)
{
    APPEND(set, addresses, address);
}

void ruleset_add_chain(Supervise__Ruleset *ruleset, enum ruleset_family family, const char *name,
                       const char *hook, const char *rules)
{
    Supervise__FilterChain *chain =
        (Supervise__FilterChain *)message_new(&supervise__filter_chain__descriptor);

    chain->name = mem_string(name);
    chain->of_bridge = family == FAMILY_BRIDGE;
    chain->hook = mem_string(hook);
    chain->rules = mem_string(rules);
    APPEND(ruleset, chains, chain);
}

/* ---- sorting */

static int compare_addresses(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

static int compare_sets(const void *a, const void *b)
{
    return strcmp((*(Supervise__FilterSet *const *)a)->name,
                  (*(Supervise__FilterSet *const *)b)->name);
}

static int compare_chains(const void *a, const void *b)
{
    return strcmp((*(Supervise__FilterChain *const *)a)->name,
                  (*(Supervise__FilterChain *const *)b)->name);
}

static void sort(void *items, size_t count, size_t size, int (*compare)(const void *, const void *))
{
    if (count > 1)
        qsort(items, count, size, compare);
}

static void order_addresses(Supervise__FilterSet *set)
{
    size_t kept = 0;

    sort(set->addresses, set->n_addresses, sizeof *set->addresses, compare_addresses);
    for (size_t i = 0; i < set->n_addresses; i++)
        if (kept == 0 || set->addresses[i] != set->addresses[kept - 1])
            set->addresses[kept++] = set->addresses[i];
    set->n_addresses = kept;
}

static void order_elements(Supervise__FilterSet *set)
{
    size_t kept = 0;

    sort(set->elements, set->n_elements, sizeof *set->elements, text_compare_indirect);
    for (size_t i = 0; i < set->n_elements; i++) {
        if (kept == 0 || strcmp(set->elements[i], set->elements[kept - 1]) != 0)
            set->elements[kept++] = set->elements[i];
        else
            free(set->elements[i]);
    }
    set->n_elements = kept;
}

void ruleset_finish(Supervise__Ruleset *ruleset)
{
    sort(ruleset->sets, ruleset->n_sets, sizeof *ruleset->sets, compare_sets);
    sort(ruleset->chains, ruleset->n_chains, sizeof *ruleset->chains, compare_chains);
    for (size_t i = 0; i < ruleset->n_sets; i++) {
        order_addresses(ruleset->sets[i]);
        order_elements(ruleset->sets[i]);
    }
}

/* ---- reading */

const char *ruleset_family_name(enum ruleset_family family)
{
    return family == FAMILY_BRIDGE ? "bridge" : "inet";
}

static bool is_of(protobuf_c_boolean of_bridge, enum ruleset_family family)
{
    return !of_bridge == (family == FAMILY_INET);
}

bool ruleset_has_table(const Supervise__Ruleset *ruleset, enum ruleset_family family)
{
    for (size_t i = 0; i < ruleset->n_chains; i++)
        if (is_of(ruleset->chains[i]->of_bridge, family))
            return true;
    return false;
}

static size_t count_lines(const char *text)
{
    size_t count = 0;

    for (; *text; text++)
        count += *text == '\n';
    return count;
}

size_t ruleset_size(const Supervise__Ruleset *ruleset, enum ruleset_family family)
{
    size_t size = 0;

    for (size_t i = 0; i < ruleset->n_chains; i++)
        if (is_of(ruleset->chains[i]->of_bridge, family))
            size += count_lines(ruleset->chains[i]->rules);
    for (size_t i = 0; i < ruleset->n_sets; i++)
        if (is_of(ruleset->sets[i]->of_bridge, family))
            size += ruleset->sets[i]->n_elements + ruleset->sets[i]->n_addresses;
    return size;
}
