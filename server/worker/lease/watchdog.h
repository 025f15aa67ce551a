/*
 * `cais watchdog DIR DEVICE`: lets the machine's watchdog reset it before an exclusive task can
 * outlive its lease (docs/dev/leases.md). One such process serves all tasks of a worker, outlives
 * the agent, and exits when the last lease is released. Its errors go to DIR/watchdog.log.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct watchdog {
    const char *dir, *device; /* Borrowed. */
    int fd;                   /* The device, while it is armed; otherwise -1. */
    uint64_t timeout_ms;      /* The device's timeout, while it is armed. */
};

/* Read the worker's leases, and arm, ping or disarm the device. Returns whether there is still a
 * lease to watch or a device to ping. */
bool watchdog_turn(struct watchdog *watchdog);

/* Start the process for the worker in `dir`, unless it is running. */
int watchdog_ensure(uv_loop_t *loop, const char *dir, const char *device);

int watchdog_main(int argc, char **argv);
