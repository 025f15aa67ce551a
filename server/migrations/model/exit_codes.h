/*
 * The ignored exit codes of a restart policy, as stored in task definitions.
 *
 * 0.1.0 had a bug: it stored [1, 2, 3] as [1, 0, 2], with a zero after each code and the list
 * truncated to its original length. So a stored list in which every second code is 0 is read
 * without these zeros; truncated codes are lost. If a user's own list looks like that, it is stored
 * in full with zeros inserted.  Workers receive the stored form.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"

/* Convert the lists of a new, valid task definition to their stored form. */
void exit_codes_store(Ecs__RegisterTaskDefinitionRequest *spec);

/* Convert a stored list to the actual codes, in place. Returns their number. */
size_t exit_codes_read(int32_t *codes, size_t count);
