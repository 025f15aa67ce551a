/*
 * Shared by the files that build a plan.
 *
 * No key is dropped: a step *takes* each key that it acts on, explains or refuses, and in the end
 * every key that nobody took is refused.
 */
#pragma once

#include "server/cli/compose/plan/plan.h"

enum { MIB = 1 << 20, SECRET_BYTES_MAX = 65536, ITEMS_MAX = 100 };

/* Like value_at(), but take the keys on the way. The value's own keys remain to be taken. */
json_t *take(struct compose_plan *plan, json_t *object, const char *path);
const char *take_text(struct compose_plan *plan, json_t *object, const char *path);
bool take_flag(struct compose_plan *plan, json_t *object, const char *path);
/* Take a mapping whose keys the user chooses, with those keys, but not the keys of its values. */
json_t *take_map(struct compose_plan *plan, json_t *object, const char *path);
/* Take the value with everything in it, for a note or refusal that covers it all. `path` may be
 * NULL for the object itself. */
json_t *take_all(struct compose_plan *plan, json_t *object, const char *path);
/* If the key is present, take it and note what happens instead. */
void take_with_note(struct compose_plan *plan, json_t *object, const char *path,
                    const char *instead);
void take_with_warning(struct compose_plan *plan, json_t *object, const char *path,
                       const char *instead);

void refuse_untaken(struct compose_plan *plan, json_t *value);

/* Take a size, and return it in MiB, rounded up, or NULL. */
json_t *take_mib(struct compose_plan *plan, json_t *object, const char *path);

/* Return a service's network, volume, secret or config from the top-level section. */
json_t *plan_definition(struct compose_plan *plan, const char *section, const char *name);

const char *origin_at(struct compose_plan *plan, json_t *object, const char *path);
#define refuse(plan, object, path, ...)                                                            \
    project_error((plan)->project, origin_at(plan, object, path), __VA_ARGS__)
#define warn(plan, object, path, ...)                                                              \
    project_warn((plan)->project, origin_at(plan, object, path), __VA_ARGS__)
#define note(plan, object, path, ...)                                                              \
    project_note((plan)->project, origin_at(plan, object, path), __VA_ARGS__)

/* Add a resource unless it is NULL, and return a reference to it. */
json_t *plan_resource(struct compose_plan *plan, enum kind kind, const char *name,
                      json_t *resource);

/* select.c: the last step of plan_build(). */
void plan_omit_unselected(struct compose_plan *plan);

/* Return why the API would refuse the request, or NULL. */
const char *plan_problem_of(struct project *project, const ProtobufCMessageDescriptor *type,
                            json_t *request);

/* Run the API's own validation on the definition so far. A failure is blamed on this key. */
void plan_validate(struct compose_plan *plan, const struct plan_service *service, const char *path);

/* Set a docker label of the service's container. */
void plan_label(struct plan_service *service, const char *key, const char *value);

#define append_packed(object, key, ...)                                                            \
    json_array_append_new(ensure_array(object, key), json_pack(__VA_ARGS__))

typedef void plan_step(struct compose_plan *plan, struct plan_service *service);
plan_step plan_lifecycle, plan_rollout, plan_placement; /* scheduling.c */
plan_step plan_image;                                   /* image.c */
plan_step plan_container;                               /* container.c */
plan_step plan_health;                                  /* health.c */
plan_step plan_database_keys, plan_database;            /* database.c */
plan_step plan_files;                                   /* files.c */
plan_step plan_lasting;                                 /* lasting.c */
plan_step plan_mounts;                                  /* mounts.c */
plan_step plan_networks, plan_names;                    /* networks.c */
plan_step plan_ports;                                   /* ports.c */
plan_step plan_routes;                                  /* traefik.c */

/* sidecars.c: before the steps of all services, and after them. */
void plan_find_sidecars(struct compose_plan *plan);
void plan_join_sidecars(struct compose_plan *plan);

/* After plan_mounts() of all services: keep those that share data on one worker. */
void plan_anchor(struct compose_plan *plan);

/* After plan_anchor(): add a mount that no other service's plan takes into account. */
void plan_late_mount(struct compose_plan *plan, struct plan_service *service, json_t *mount);

/* Make the service's shared volumes hold it on their worker. */
void plan_hold(const struct compose_plan *plan, struct plan_service *service);

/* Return the name of the volume that keeps what the service writes at `target`, or NULL if that is
 * to end with each task. */
const char *plan_anonymous_volume(struct compose_plan *plan, const struct plan_service *service,
                                  const char *target);

/* Mount a shared volume that the file does not define. */
void plan_data_volume(struct compose_plan *plan, struct plan_service *service, const char *name,
                      json_t *mount);

/* directories.c: fill plan->written, before plan_mounts(). */
void plan_find_written(struct compose_plan *plan);
/* Return where the service sees a local path through this mount, or NULL if it does not. */
const char *plan_path_in_mount(struct project *project, const struct plan_service *service,
                               const json_t *mount, const char *path);
bool path_is_within(const char *path, const char *dir);
/* Return whether a mount's clean source is on this machine, and not on the worker. */
bool path_is_local(const struct project *project, const char *path);

/* Let the source of a bind mount travel with the task. */
void plan_travelling_mount(struct compose_plan *plan, struct plan_service *service, json_t *mount);

/* Add an item to service->copies, and return it. `option` is "", or ends with a comma. */
json_t *plan_copy(struct compose_plan *plan, struct plan_service *service, json_t *mount,
                  const char *option);

/* Put the service in a target group. Return a
 * list of actions that forward to it. `purpose` identifies the group within the service. */
json_t *plan_target_group(struct compose_plan *plan, struct plan_service *service,
                          const char *purpose, const char *protocol, int port);

/* Put the service in a security group, and return that group's resource. */
json_t *plan_join_group(struct compose_plan *plan, struct plan_service *service, const char *name);

/* Return the first TCP port of `ports`, or else of `expose`, or 0. */
int plan_main_port(const struct plan_service *service);
