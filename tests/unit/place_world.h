/*
 * Workers with attributes for placement tests, each described by one table row.
 */
#pragma once

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "scheduler/placement/place.h"
#include "server/base/mem.h"

#define PLACE_CLUSTER 1u

struct place_worker {
    const char *zone;
    const char *rack; /* NULL: it has no such attribute. */
    uint32_t cpu;     /* Remaining resources. */
    uint32_t memory;
    uint32_t gpus;
    bool lost;
};

static inline void place_put_worker(struct view *view, uint64_t seq, const struct place_worker *row)
{
    struct query_attribute attributes[] = {{"ecs.availability-zone", row->zone},
                                           {"rack", row->rack}};
    struct view_quantity gpus = {"GPU", row->gpus};
    char id[33];

    snprintf(id, sizeof id, "%032llx", (unsigned long long)seq);
    view_put_worker(view, &(struct view_worker){
                              .seq = seq,
                              .cluster_seq = PLACE_CLUSTER,
                              .id = id,
                              .zone = row->zone,
                              .active = true,
                              .connected = !row->lost,
                              .cpu = row->cpu,
                              .memory = row->memory,
                              .resources = &gpus,
                              .resource_count = row->gpus > 0,
                              .attributes = attributes,
                              .attribute_count = row->rack ? 2 : 1,
                          });
}

/* Parse a list such as "spread zone, binpack cpu, random". */
static inline size_t place_read_strategies(char *text, struct view_strategy *out)
{
    size_t count = 0;

    for (char *save, *at = strtok_r(text, ",", &save); at; at = strtok_r(NULL, ",", &save)) {
        char *kind = at + strspn(at, " ");
        char *field = strchr(kind, ' ');

        out[count++] = (struct view_strategy){
            .kind = *kind == 's'   ? VIEW_SPREAD
                    : *kind == 'b' ? VIEW_BINPACK
                                   : VIEW_RANDOM,
            .field = !field                           ? ""
                     : strcmp(field + 1, "zone") == 0 ? "attribute:ecs.availability-zone"
                                                      : field + 1,
        };
    }
    return count;
}

/* Format the chosen workers, such as "1 3 2". */
static inline const char *place_format_workers(const struct place_result *result)
{
    static char text[1024];
    size_t used = 0;

    text[0] = '\0';
    for (size_t i = 0; i < result->placed; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%llu", i ? " " : "",
                                 (unsigned long long)result->workers[i]);
    return text;
}
