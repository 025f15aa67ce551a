/*
 * The agent's view of one task and its supervisor: watches the supervisor's pidfd, reads the task's
 * state file, and cleans up if the supervisor was killed.
 *
 *   start or adopt ──> watched ──> over           the supervisor ended in order
 *                         └──────> clearing ──> over   it was killed: its leftovers are killed too
 *
 * A task is reported RUNNING when its TCP ports are listened on, or PORTS_PATIENCE_MS after its
 * containers have started: so RUNNING means that the task can serve.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/list.h"
#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"
#include "server/worker/runtime/ports.h"

enum supervised_time {
    PORTS_PATIENCE_MS = 5000,
    SUPERVISED_TICK_MS = 25,
    SUPERVISED_FIRST_TICKS_MS = 5, /* Most programs listen within milliseconds. */
};

struct fork_server;
struct supervised;

/* Callbacks to the owner. Each may be called from within any function below. */
struct supervised_owner {
    uv_loop_t *loop;
    struct fork_server *fork_server; /* Borrowed. */

    /* Gives a report of the task's present state. */
    void (*changed)(void *context, struct supervised *task, Command__TaskReport *report);

    /* The task waits for time to pass: call supervised_tick() now, and again as
     * supervised_next_tick_ms() says. */
    void (*wants_tick)(void *context);
    void *context;
};

struct supervised {
    struct list link;     /* For the owner. */
    bool orphan;          /* For the owner: no manager asked for this task. */
    struct {              /* For pulling.h. */
        uint64_t next_ms; /* clock_steady_ms(); 0: not looked at yet. */
        uint32_t pause_ms;
        bool told;
    } pulling;

    /* Read-only for others from here on. */
    const struct supervised_owner *owner; /* Borrowed until supervised_close(). */
    char *id;
    char *path;
    Supervise__Spec *spec; /* NULL if it could not be read. */
    struct watch *watch;   /* The supervisor's pidfd; NULL: none runs. */
    char *public_notice;   /* The one that was logged last; NULL: none. */
    bool clearing;
    pid_t clearer;           /* Pid of `cais task down`; 0: none. */
    uint64_t clear_again_ms; /* When to retry that after a failure, clock_steady_ms(). */
    uint32_t clear_pause_ms;
    pid_t members[LIMIT_CONTAINERS]; /* A pid in each container, until `settled`. */
    bool over;
    bool stop_asked;
    bool settled;        /* RUNNING was reported. */
    uint64_t settle_by;  /* When to report it at the latest; 0: not all have started. */
    uint64_t started_ms; /* When it became RUNNING, wall clock. */
};

/* Takes path and spec (may be NULL). Gives. */
struct supervised *supervised_new(const struct supervised_owner *owner, const char *task_id,
                                  char *path, Supervise__Spec *spec);

/* Stop watching the task, which runs on. Takes task. */
void supervised_close(struct supervised *task);

/* Write the spec and start the supervisor. Returns -errno if writing failed; later failures are
 * reported as STOPPED. */
int supervised_start(struct supervised *task);

/* Take over a task whose supervisor may run, have ended or have been killed. started_ms: when the
 * task was reported RUNNING; 0: it was not. */
void supervised_adopt(struct supervised *task, uint64_t started_ms);

/* Ask the supervisor to stop the task. */
void supervised_stop(struct supervised *task);

/* Read the state file, which may have changed. */
void supervised_look(struct supervised *task);

/* Milliseconds until supervised_tick() is due; 0: it is not needed. */
uint64_t supervised_next_tick_ms(const struct supervised *task);
void supervised_tick(struct supervised *task, const struct listeners *listeners);
