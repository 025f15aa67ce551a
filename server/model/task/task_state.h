/*
 * The states of a task in order, their names in ECS, and the codes for why a task stopped.
 *
 * A task only moves forward through the enum. It may skip states, and STOPPED is final. Values come
 * from the network and the disk, so every function here accepts any number.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"
#include "proto/state.pb-c.h"

bool task_state_is_known(State__TaskState state);

/* Whether a task may move from one state to another. False if both are equal or one is unknown. */
bool task_state_may_move(State__TaskState from, State__TaskState to);

/* Return ECS's name for a state, such as "RUNNING", or NULL for an unknown state. */
const char *task_state_name(State__TaskState state);

/* Return ECS's name for a stop code, such as "EssentialContainerExited", or NULL for STOP_NONE and
 * unknown codes. */
const char *stop_code_name(State__StopCode code);

/* Convert a stop code to the enum in ecs.Task. Returns false, with *out untouched, if ECS has no
 * name for it. */
bool stop_code_to_ecs(State__StopCode code, Ecs__TaskStopCode__Value *out);
