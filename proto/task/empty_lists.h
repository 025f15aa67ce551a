/*
 * ECS returns a task definition as it was registered: a list or map that was given empty is
 * answered so, and one that was left out is not. Terraform replaces a definition that comes back
 * otherwise. Protobuf cannot tell the two apart, so the request notes the empty ones in its member
 * empty_lists, each as the field numbers and list indexes that lead to it: "5.0.14.2".
 */
#pragma once

#include "proto/ecs.pb-c.h"

#define LEVEL_EMPTY_LISTS 3u

/* Note the empty lists of a request that is fresh from json_parse(). */
void empty_lists_note(Ecs__RegisterTaskDefinitionRequest *spec);

/* Make the lists of a stored request as json_parse() had left them, so that they are printed. */
void empty_lists_restore(Ecs__RegisterTaskDefinitionRequest *spec);
