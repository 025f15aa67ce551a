/*
 * Prints the response of ListVolumeStates.
 */
#pragma once

#include "server/cli/volumes/volume_calls.h"

/* Print a row for each state of the named volume, or without a name, for each volume and worker. */
void volume_history_print(const struct volume_ref *volume, const json_t *response);
