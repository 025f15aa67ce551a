/*
 * What plain orders need to know about pause faults.
 */
#pragma once

#include <stddef.h>

#include "server/lab/faults/active_faults.h"

/* Return an active fault that has stopped this node's process, or NULL. */
const struct fault *pause_of_node(const struct active *active, size_t node);
