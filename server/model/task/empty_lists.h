/*
 * Preserves empty lists in task definitions. ECS returns a task definition as it was registered: a
 * list or map that was given as empty is returned, and an omitted one is not. Terraform replaces a
 * definition that comes back different. Protobuf cannot distinguish the two, so the request records
 * the empty ones in its field empty_lists, each as a path of field numbers and list indexes:
 * "5.0.14.2".
 */
#pragma once

#include "proto/ecs.pb-c.h"

/* An entry that is not a path, and sorts after them: the definition's Express service is described
 * without its empty command. */
#define EMPTY_LISTS_NO_COMMAND "no-command"

/* Record the empty lists of a request that json_parse() has just returned. */
void empty_lists_record(Ecs__RegisterTaskDefinitionRequest *spec);

/* Restore a stored request's empty lists to how json_parse() left them, so that they are
 * printed. */
void empty_lists_restore(Ecs__RegisterTaskDefinitionRequest *spec);
