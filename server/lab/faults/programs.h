/*
 * Signals the programs of tasks: the main process of each container, and everything that it has
 * started.
 *
 * A task's supervisor and health checks are left alone, so they see what they would if the program
 * had hung or crashed by itself.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/scope.h"
#include "server/lab/faults/fault.h"

/* A subset of the inventory's tasks. Valid until the next lab_inventory_refresh(). */
struct programs {
    const struct lab_task **tasks;
    size_t count;
};

void programs_add(struct programs *programs, const struct lab_task *task);
void programs_fini(struct programs programs);

/* Return the tasks of a resolved target whose programs have started. The caller frees the
 * result. */
struct programs programs_of(const struct target *target, const struct lab_inventory *inventory);

/* Returns the same as proc_table_signal(). */
size_t programs_signal(struct programs programs, int signal);

/* Add the tasks of the fault's first target to its tally, unless none can run there. */
void programs_count_target(struct fault *fault, const struct lab_inventory *inventory);

/* Report to the user, as in "1 task of web in us-east-1b hangs (pid 20435)". */
void programs_report(struct programs programs, struct fault *fault, const struct layout *layout,
                     const char *if_one, const char *if_several);

/* A fault_kind.lacks callback for kinds that need tasks with real processes. */
char *programs_lack(const struct layout_options *options);

SCOPED(struct programs, programs_fini);
