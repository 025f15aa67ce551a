/*
 * Describes or reboots this machine for `cais machines`, on a worker or a manager.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/ask.pb-c.h"

/* What `cais machines` needs to know of the node. The strings are borrowed, and may be NULL. */
struct machine_state {
    const char *reboot_command;
    const char *problem; /* Why it does not serve its load balancers. */
    bool is_shutting_down;
    bool has_pool; /* It has a file system pool. */
};

struct machine_job {
    bool is_running;
    /* The response, once it is not running. Both may be NULL. */
    Ask__Machine *machine;
    char *problem;

    /* Private. */
    uv_work_t work;
    char *command;
    void (*on_done)(void *context); /* NULL: the job is closed. */
    void *context;
};

/* Handle a Describe or Reboot request. If the result is still running, `on_done` is called from the
 * loop later. The caller closes the result. */
struct machine_job *machine_job_open(uv_loop_t *loop, struct machine_state state,
                                     const Ask__Question *request, void (*on_done)(void *context),
                                     void *context);

/* Cancel `on_done`, but not a reboot. Accepts NULL. */
void machine_job_close(struct machine_job *job);
