/*
 * DIR/tasks/ID/lease: when an exclusive task must have ended. The agent extends it; the supervisor,
 * the guard and the watchdog process read it (docs/dev/leases.md).
 *
 * A file is valid only in the boot and at the inode where it was created, so a copy of a worker's
 * directory holds no lease. It is never synced. Times are lease_clock_ms().
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/scope.h"

struct lease_file;

enum lease_file_outcome {
    LEASE_FILE_ABSENT = 1, /* There is no such file, or it is not valid here. */
};

/* The state of the machine's watchdog, for one task. */
enum lease_watchdog {
    LEASE_WATCHDOG_UNUSED,
    LEASE_WATCHDOG_WANTED, /* The task may not start yet. */
    LEASE_WATCHDOG_ARMED,
    LEASE_WATCHDOG_UNAVAILABLE, /* The device cannot be used. */
    LEASE_WATCHDOG_TOO_SLOW,    /* Its timeout does not fit in the lease. */
};

/* Read CLOCK_BOOTTIME, which also advances while the machine is suspended. */
uint64_t lease_clock_ms(void);

/* Create the file in the task directory `path`, without a grant. */
int lease_file_create(const char *path, uint32_t length_ms, bool uses_watchdog);

/* Open the file in the task directory `path`. May return LEASE_FILE_ABSENT. It is mapped, so
 * reading it needs no disk. The caller closes *out. */
int lease_file_open(const char *path, struct lease_file **out);
void lease_file_close(struct lease_file *file);

uint32_t lease_file_length_ms(const struct lease_file *file);

/* Return when the task must have ended, and when it is killed; 0 before the first grant. */
uint64_t lease_file_end_ms(struct lease_file *file);
uint64_t lease_file_kill_ms(struct lease_file *file);

/* Return whether the lease was granted and the time to kill has come. */
bool lease_file_has_run_out(struct lease_file *file);

/* Record a grant. Does nothing if the lease has run out, or would already have. */
int lease_file_extend(struct lease_file *file, uint64_t end_ms);

enum lease_watchdog lease_file_watchdog(const struct lease_file *file);
int lease_file_set_watchdog(struct lease_file *file, enum lease_watchdog state);

/* Whether no process of the task is left, and none will be started. */
bool lease_file_is_released(const struct lease_file *file);
int lease_file_release(struct lease_file *file);

SCOPED(struct lease_file *, lease_file_close);
