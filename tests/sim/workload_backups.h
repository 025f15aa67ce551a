/*
 * Scheduled backups: one is due every minute, two are kept, and each is copied to a target that all
 * managers share.
 *
 * A file is only a name in memory. The linker replaces backup_directory.h, and the programs that
 * backup_target.c runs are simulated. Each step takes time and sometimes fails.
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_backups_new(struct world *world);
