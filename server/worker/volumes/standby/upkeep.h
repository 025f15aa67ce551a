/*
 * Goes through all states in the store: deletes those that have expired or do not fit, and lists
 * the others.
 */
#pragma once

#include "proto/volume_standby.pb-c.h"

/* Write a volume.StandbyNews with the histories to `fd`, unless the store cannot be read. */
void upkeep_run(const Volume__StandbyPlan *plan, int fd);
