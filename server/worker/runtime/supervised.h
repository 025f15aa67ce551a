/*
 * The agent's view of one task and its supervisor: watches the supervisor's pidfd, reads the task's
 * state file, and cleans up if the supervisor was killed.
 *
 *   start or adopt ──> watched ──> stopped           the supervisor exited normally
 *                         └──────> cleanup ──> stopped   it was killed: kill its leftovers too
 *
 * A task is reported RUNNING once all its TCP ports have listeners, or PORTS_TIMEOUT_MS after its
 * containers started. So RUNNING means that the task can serve requests.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"
#include "server/base/list.h"
#include "server/worker/runtime/ports.h"

enum supervised_time {
    PORTS_TIMEOUT_MS = 5000,
    SUPERVISED_TICK_MS = 25,
    SUPERVISED_FIRST_TICKS_MS = 5, /* Most programs listen within milliseconds. */
};

struct fork_server;
struct cgroup_base;
struct supervised;

/* Callbacks to the owner. Any function below may call them. */
struct supervised_owner {
    uv_loop_t *loop;
    struct fork_server *fork_server;   /* Borrowed. */
    const struct cgroup_base *cgroups; /* Borrowed. */
    uint64_t cleanup_timeout_ms; /* A `cais task down` that takes longer is killed and retried. */

    /* Report the task's current state. The callee takes ownership of `report`. */
    void (*changed)(void *context, struct supervised *task, Command__TaskReport *report);

    /* The task needs timer ticks: call supervised_tick() now, and again as
     * supervised_next_tick_ms() says. */
    void (*wants_tick)(void *context);
    void *context;
};

struct supervised {
    struct list link;     /* For the owner's use. */
    bool orphan;          /* For the owner's use: no manager assigned this task. */
    struct {              /* Used by pull_status.h. */
        uint64_t next_ms; /* In clock_steady_ms() time; 0: not checked yet. */
        uint32_t pause_ms;
        bool reported;
    } pull_status;

    /* The remaining fields are read-only outside supervised.c. */
    const struct supervised_owner *owner; /* Borrowed until supervised_close(). */
    char *id;
    char *path;
    Supervise__Spec *spec; /* NULL if it could not be read. */
    struct watch *watch;   /* The supervisor's pidfd; NULL: no supervisor is running. */
    char *public_notice;   /* The last notice that was logged, or NULL. */
    bool is_cleaning_up;
    pid_t cleanup_pid;            /* Pid of `cais task down`; 0: none. */
    uint64_t cleanup_started_ms;  /* When it was started or last killed. */
    uint64_t cleanup_retry_at_ms; /* When to retry a failed cleanup, in clock_steady_ms() time. */
    uint32_t cleanup_backoff_ms;
    pid_t container_pids[LIMIT_CONTAINERS]; /* One pid in each container, until `is_ready`. */
    bool was_found_dead;                    /* It had no supervisor when this agent adopted it. */
    bool is_stopped;
    bool stop_requested;
    bool has_reported_address;
    bool is_ready; /* RUNNING was reported. */
    uint64_t
        ready_deadline_ms; /* Latest time to report RUNNING; 0: not all containers have started. */
    uint64_t started_ms;   /* Wall-clock time at which the task became RUNNING. */
};

/* Takes ownership of `path` and `spec` (which may be NULL). The caller closes the result. */
struct supervised *supervised_new(const struct supervised_owner *owner, const char *task_id,
                                  char *path, Supervise__Spec *spec);

/* Stop watching the task, which keeps running, and free `task`. */
void supervised_close(struct supervised *task);

/* Write the spec and start the supervisor. Returns -errno if writing failed; later failures are
 * reported as STOPPED. */
int supervised_start(struct supervised *task);

/* Take over a task whose supervisor may be running, have exited or have been killed. `started_ms`
 * is when the task was reported RUNNING, or 0 if it was not. */
void supervised_adopt(struct supervised *task, uint64_t started_ms);

/* Ask the supervisor to stop the task. */
void supervised_stop(struct supervised *task);

/* Reread the state file, which may have changed. */
void supervised_refresh(struct supervised *task);

/* Return the milliseconds until supervised_tick() is due, or 0 if it is not needed. */
uint64_t supervised_next_tick_ms(const struct supervised *task);
void supervised_tick(struct supervised *task, const struct listeners *listeners);
