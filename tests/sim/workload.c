#include "tests/sim/workload.h"

#include <stdarg.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/workload_backups.h"
#include "tests/sim/workload_capacity.h"
#include "tests/sim/workload_certificates.h"
#include "tests/sim/workload_databases.h"
#include "tests/sim/workload_definitions.h"
#include "tests/sim/workload_experiments.h"
#include "tests/sim/workload_health_checks.h"
#include "tests/sim/workload_images.h"
#include "tests/sim/workload_leases.h"
#include "tests/sim/workload_map.h"
#include "tests/sim/workload_metrics.h"
#include "tests/sim/workload_settings.h"
#include "tests/sim/workload_stateful.h"
#include "tests/sim/workload_volumes.h"
#include "tests/sim/world.h"

struct workloads {
    struct list items;
    uint64_t count;
    uint64_t index; /* Of the last command that was passed on. */
};

static struct workload *workload_of(struct list *link)
{
    return list_entry(link, struct workload, link);
}

bool workload_injects(struct workload *workload, uint64_t ppm)
{
    return !workload->world->is_calm && sim_chance(&workload->rng, ppm);
}

void workload_report(struct workload *workload, enum fact_kind kind, uint64_t value,
                     const char *format, ...)
{
    char name[FACT_WORK_NAME_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(name, sizeof name, format, args);
    va_end(args);
    world_report_fact(workload->world, &(struct fact){.kind = kind, .work = {name, value}});
}

static void tick_due(struct event *event)
{
    struct workload *workload = list_entry(event, struct workload, tick);
    struct sim *sim = &workload->world->sim;

    sim_set(sim, event, sim->now_us + workload->type->tick(workload));
}

void workloads_applied(struct workloads *all, uint64_t index, struct bytes bytes,
                       const Command__CommandResult *result, struct txn *txn)
{
    scope(message_free) ProtobufCMessage *command = NULL;

    if (!all || index <= all->index)
        return;
    all->index = index;
    if (result->problem)
        return;
    command =
        protobuf_c_message_unpack(&command__command__descriptor, &unpacking, bytes.len, bytes.base);
    must(command);
    list_each (link, &all->items)
        if (workload_of(link)->type->applied)
            workload_of(link)->type->applied(workload_of(link), (Command__Command *)command, txn);
}

void workloads_quiet(struct workloads *all)
{
    if (!all)
        return;
    list_each (link, &all->items)
        if (workload_of(link)->type->quiet)
            workload_of(link)->type->quiet(workload_of(link));
}

void workloads_add_controllers(struct workloads *all, struct sim_manager *manager)
{
    if (!all)
        return;
    list_each (link, &all->items)
        if (workload_of(link)->type->add_controllers)
            workload_of(link)->type->add_controllers(workload_of(link), manager);
}

/* ---- lifecycle */

static void add(struct workloads **all, struct world *world, struct workload *workload)
{
    if (!*all) {
        *all = mem_new(struct workloads);
        list_init(&(*all)->items);
    }
    workload->world = world;
    workload->tick.due = tick_due;
    sim_stream(&world->sim, SIM_WORKLOAD, (*all)->count++, &workload->rng);
    if (workload->type->tick)
        sim_set(&world->sim, &workload->tick, 0);
    list_append(&(*all)->items, &workload->link);
}

struct workloads *workloads_new(struct world *world)
{
    struct workloads *all = NULL;

    if (world->plan.has_map)
        add(&all, world, workload_map_new(world));
    if (world->plan.has_capacity)
        add(&all, world, workload_capacity_new(world));
    if (world->plan.has_experiments)
        add(&all, world, workload_experiments_new(world));
    if (world->plan.has_backups)
        add(&all, world, workload_backups_new(world));
    if (world->plan.has_metrics)
        add(&all, world, workload_metrics_new(world));
    if (world->plan.has_leases)
        add(&all, world, workload_leases_new(world));
    if (world->plan.has_volumes)
        add(&all, world, workload_volumes_new(world));
    if (world->plan.has_stateful)
        add(&all, world, workload_stateful_new(world));
    if (world->plan.has_certificates)
        add(&all, world, workload_certificates_new(world));
    if (world->plan.has_images)
        add(&all, world, workload_images_new(world));
    if (world->plan.has_health_checks)
        add(&all, world, workload_health_checks_new(world));
    if (world->plan.has_settings)
        add(&all, world, workload_settings_new(world));
    if (world->plan.has_definitions)
        add(&all, world, workload_definitions_new(world));
    if (world->plan.has_databases)
        add(&all, world, workload_databases_new(world));
    return all;
}

void workloads_free(struct workloads *all)
{
    if (!all)
        return;
    list_each (link, &all->items) {
        struct workload *workload = workload_of(link);

        sim_unset(&workload->world->sim, &workload->tick);
        if (workload->type->free)
            workload->type->free(workload);
        else
            free(workload);
    }
    free(all);
}
