/*
 * The resources that a task definition needs on a worker (CPU, memory, ports, GPUs), and the
 * defaults that ECS fills in. Pure. Functions that return int return 0 or
 * TASK_DEFINITION_MALFORMED.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"
#include "proto/state.pb-c.h"

enum task_definition_outcome {
    TASK_DEFINITION_MALFORMED = 1, /* A size or port is malformed or beyond its limit. */
};

/* Parse a task's size as ECS accepts it: CPU units ("256") or vCPUs (".25 vCPU"); MiB ("512") or
 * GB ("0.5GB", of 1,024 MiB). *out is in CPU units, or MiB. Zero and fractions of these are
 * malformed. */
int task_cpu_parse(const char *text, uint32_t *out);
int task_memory_parse(const char *text, uint32_t *out);

/* Compute the CPU units and MiB that one task reserves: the task's own cpu and memory if given,
 * otherwise the sum over its containers (preferring memoryReservation to memory). */
int task_definition_needs(const Ecs__RegisterTaskDefinitionRequest *spec, uint32_t *out_cpu,
                          uint32_t *out_memory);

/* Get the container ports of a mapping: one port, or a containerPortRange such as "8000-8010". */
int task_definition_ports(const Ecs__PortMapping *mapping, uint32_t *out_first,
                          uint32_t *out_count);

/* Return a mapping's fixed host port, or 0 if it is chosen when the task starts. With awsvpc it is
 * the container's port, at the task's own address. */
uint32_t task_definition_host_port(const Ecs__RegisterTaskDefinitionRequest *spec,
                                   const Ecs__PortMapping *mapping);

/* List all fixed host ports in container order, and return their number. *out is a heap array of
 * messages, ready for a State__TaskDefinition, or NULL if there are none. The caller owns it. */
size_t task_definition_host_ports(const Ecs__RegisterTaskDefinitionRequest *spec,
                                  State__Port ***out);

/* Return the number of GPUs that a container requests. */
uint32_t container_gpus(const Ecs__ContainerDefinition *container);

/* List the countable resources that one task reserves: its containers' GPUs, and inference
 * accelerators by type. *out is sorted by name; the caller frees it with quantities_free(). */
int task_definition_resources(const Ecs__RegisterTaskDefinitionRequest *spec, size_t *out_count,
                              State__Quantity ***out);

/* Fill in ECS's defaults for missing members: cpu 0, essential true, protocol tcp, hostPort (0, or
 * the container's port where the network mode fixes it), health checks. */
void task_definition_defaults(Ecs__RegisterTaskDefinitionRequest *spec);

/* Fill in a health check's missing members: every 30 s, a timeout of 5 s, 3 retries. */
void health_check_defaults(Ecs__HealthCheck *check);
