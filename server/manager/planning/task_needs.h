/*
 * A task's requirements on a worker, from its definition and its service's rules, in the
 * scheduler's form.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "scheduler/view/view.h"
#include "server/api/ec2/interfaces/vpc_choice.h"

/* The constraints and strategies of a service or RunTask. The definition has further
 * constraints. */
struct task_rules {
    size_t constraint_count;
    Ecs__PlacementConstraint *const *constraints;
    size_t strategy_count;
    Ecs__PlacementStrategy *const *strategies;
    const struct vpc_choice *network; /* NULL for no restriction. */
    bool uses_service_connect;        /* The task has a Service Connect proxy. */
    bool uses_channel;                /* Its service has a channel (server/model/task/channel.h). */
};

struct task_needs {
    struct view_port *ports;
    size_t port_count;
    struct view_quantity *resources;
    size_t resource_count;
    char *platform;
    char *subnets;
    struct view_rules rules;
};

/* Borrows strings from `definition` and `rules`, but not from rules->network, until
 * task_needs_fini(). */
void task_needs_init(struct task_needs *out, const State__TaskDefinition *definition,
                     const struct task_rules *rules);
void task_needs_fini(struct task_needs *needs);

/* The caller frees the arrays. The names in them are borrowed from the records. */
struct view_port *ports_of(State__Port *const *from, size_t count);
struct view_quantity *quantities_of(State__Quantity *const *from, size_t count);
/* All of the worker's resources. */
struct view_quantity *worker_resources_of(const State__Worker *worker, size_t *out_count);
