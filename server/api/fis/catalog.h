/*
 * The actions that a template may have, and the types of resources that they are aimed at.
 *
 * Some are foreign: Cais has no such resources, but AWS's scenarios name them. Templates may have
 * them, their targets resolve to nothing, and listings leave them out.
 */
#pragma once

#include <stddef.h>

#include "server/api/fis/parameters.h"

enum resource_kind {
    RESOURCE_TASK,
    RESOURCE_CLUSTER,
    RESOURCE_INSTANCE,
    RESOURCE_SPOT_INSTANCE,
    RESOURCE_SUBNET,
    RESOURCE_FOREIGN,
};

enum { FILTER_PATHS = 6, PERMISSIONS = 2 };

struct resource_type {
    const char *name; /* "aws:ecs:task" */
    enum resource_kind kind;
    const char *description;
    const char *service, *resource;       /* Its ARNs: arn:aws:SERVICE:REGION:ACCOUNT:RESOURCE... */
    const char *paths[FILTER_PATHS + 1];  /* Of filters, until NULL. */
    const struct parameter *parameters;   /* Until one without a name; NULL: none. */
    const char *seen_by[PERMISSIONS + 1]; /* What a role needs to describe one. */
};

enum effect_kind {
    EFFECT_WAIT,
    EFFECT_ASSERT_ALARMS,
    EFFECT_STOP_TASKS,
    EFFECT_DRAIN,
    EFFECT_INTERRUPT_SPOT,
    EFFECT_IN_TASKS,   /* Workers carry it out. */
    EFFECT_POWER_LOSS, /* Workers and managers do. */
    EFFECT_FOREIGN,
};

struct action_type {
    const char *id; /* "aws:ecs:stop-task" */
    enum effect_kind effect;
    const char *description;
    const char *target_key;    /* "Tasks"; NULL: it has no target, or is foreign. */
    const char *resource_type; /* NULL: it has no target. */
    const struct parameter *parameters;
    const char *permissions[PERMISSIONS + 1]; /* What the role needs on each resource. */
};

/* NULL: there is none; the name may be NULL. */
const struct resource_type *resource_type_named(const char *name);
const struct action_type *action_type_named(const char *id);

/* Those that are not foreign, by name, from 0; NULL: there are no more. */
const struct resource_type *resource_type_at(size_t index);
const struct action_type *action_type_at(size_t index);

/* The index of a filter's path, in letters of any case, among the type's; -1: it has none such. */
int resource_type_path(const struct resource_type *type, const char *path);

/* The type's seen_by, joined by "and". Gives; NULL: it is foreign. */
char *resource_type_seen_by(const struct resource_type *type);

/* A parameter of an action of a valid template, or its default. Borrowed; NULL: the action has no
 * such parameter. parameters.h reads numbers and durations. */
const char *action_parameter(const Fis__ExperimentAction *action, const char *name);
