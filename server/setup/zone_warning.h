/*
 * Zones default to host names, and subnets belong to zones. So a machine that replaces one of
 * another name gets none of its tasks, unless it is given the old zone.
 */
#pragma once

/* Warn on standard error if a new worker is alone in `zone`, and a service has no subnet there.
 * Does nothing unless this machine has a manager that responds. */
void zone_warning_print(const char *zone);
