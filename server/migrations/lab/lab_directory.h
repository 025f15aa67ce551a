/*
 * Brings an earlier release's lab.json into today's form, so that its reader needs to know no other
 * one. No I/O.
 */
#pragma once

#include <jansson.h>

/* Upgrade the parsed file in place. `record` may be NULL or invalid. The file itself changes with
 * the next record_save(), because only the holder of the lab's lock may write it. */
void lab_directory_upgrade(json_t *record);
