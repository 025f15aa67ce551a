/*
 * Short descriptions of log commands for people who read a trace, such as "PlaceTasks ID".
 */
#pragma once

#include "server/base/bytes.h"

/* The caller frees the result. */
char *command_text(struct bytes packed);
