/*
 * The tasks that run in a lab, read from its workers' directories.
 *
 * The roster needs no manager and no agent, so faults find their tasks whatever else is broken.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"
#include "server/lab/layout.h"
#include "server/lab/proc.h"

/* A task whose supervisor lives. */
struct roster_task {
    char *dir;           /* Its files (server/worker/runtime/task_dir.h). */
    const char *id;      /* This and the next are part of the spec. */
    const char *service; /* "": a standalone task. */
    size_t node;         /* Its worker. */
    struct proc supervisor;
    Supervise__Spec *spec;

    bool is_running;                  /* It has started, and is not being stopped. */
    pid_t programs[LIMIT_CONTAINERS]; /* Main processes of its containers, essential ones first. */
    size_t program_count;
    const char *container; /* The name of the first of these. Part of the spec. */
};

struct roster {
    const struct layout *layout;
    const char *dir;
    struct roster_task *tasks; /* By worker, then by id. Valid until the next roster_take(). */
    size_t count;
};

/* Borrows the layout and the lab's directory until roster_fini(). */
void roster_init(struct roster *roster, const struct layout *layout, const char *dir);
void roster_fini(struct roster *roster);

/* Bring the list up to date. A task's spec is read only once. */
void roster_take(struct roster *roster);

/* NULL: it does not run. */
const struct roster_task *roster_find(const struct roster *roster, const char *id);
