/*
 * A controller is periodic background work on the leader: it reads the tables, submits commands,
 * and returns when it wants to run next.
 *
 * This module tracks leadership and carries submissions to the core and back. It has no thread and
 * no clock. Its host calls controller_step(); the host is the runner (runner.h) in a manager, and
 * the simulator in tests. All functions of a controller_type except interrupt() and free() run on
 * the stepping thread, so a controller needs no lock.
 *
 * No state is kept from one term to the next, because another leader may have acted in between.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "server/consensus/core/call.h"
#include "server/consensus/members/inquiries.h"
#include "storage/env/env.h"

#define CONTROLLER_NEVER UINT64_MAX

struct controller;

/* Deadlines are on the clock of controller.now_ms; 0 means immediately. Only `name` and `run` are
 * required. */
struct controller_type {
    const char *name; /* Name of its thread, at most 15 characters. */
    /* run() is called, and submissions are accepted, even while this manager is not the leader. */
    bool runs_on_followers;

    /* Called when this manager has become leader and its tables contain everything that earlier
     * leaders committed. Returns the deadline of the first run. */
    uint64_t (*start)(struct controller *controller);
    /* Returns the deadline of the next run. */
    uint64_t (*run)(struct controller *controller);
    /* Undo start(). Called when leadership is lost or the manager stops. */
    void (*stop)(struct controller *controller);
    void (*free)(struct controller *controller);

    /* For a controller with connections: do their I/O until one needs a run, `fd` is readable or
     * `max_ms` have passed. Returns false immediately if there are no connections. */
    bool (*wait)(struct controller *controller, int fd, int max_ms);
    /* Make a blocking run return. Called from any thread when the manager stops. */
    void (*interrupt)(struct controller *controller);
};

/* Everything is borrowed until controller_free(). */
struct controller_host {
    struct core_handle handle;
    struct env *env;
    struct inquiries *inquiries; /* If NULL, broadcasts reach nobody. */
    /* Asks the host to call controller_step() soon. Called from any thread. */
    void (*wake)(void *context);
    void *context;
};

/* Embedded in each controller's own struct, whose constructor sets `type`. */
struct controller {
    const struct controller_type *type;
    /* Deadline of the next run. A done() callback sets it to 0 to request a run. */
    uint64_t due_ms;
    /* If set, the controller runs whenever the leader's tables have changed. */
    atomic_bool wants_changes;

    /* Read-only for the controller. The first four fields are set at the start of each step. */
    uint64_t now_ms, wall_ms;
    struct core_status status;
    bool is_leader; /* Between start() and stop(). */
    atomic_bool is_stopping;
    struct controller_host host;

    /* Private. */
    uint64_t term;        /* The term in which this manager leads; 0 if it does not. */
    uint64_t first_index; /* start() is delayed until the tables contain this entry. */
    uint64_t generation;  /* Counts the calls of stop(). */
    bool has_lost_term;
    atomic_bool has_changes;
    uint64_t notified_term, notified_index; /* Used on the core's thread. */
    pthread_mutex_t lock;
    struct list completed; /* Completed submissions, guarded by `lock`. */
};

/* ---- for controllers */

struct submission;

/* Called in a later step, unless stop() comes first. It may steal the request. */
typedef void submission_done(struct controller *controller, struct submission *submission);

struct submission {
    ProtobufCMessage *request;
    void *context;
    /* The call completed and was not refused, or at least one manager stored the broadcast. */
    bool succeeded;
    struct call call;       /* Holds the outcome, result and index; unused for a broadcast. */
    struct inquiry inquiry; /* Holds the responses to a broadcast. */

    /* Private. */
    struct list link;
    struct controller *controller;
    uint64_t generation;
    submission_done *done;
    struct buffer packed;
};

/* Return whether this manager still leads in the term of start() and is not stopping. Once this is
 * false, stop() follows in the next step. */
bool controller_leads(struct controller *controller);

/* Propose a command, or confirm a read if `request` is NULL. Takes ownership of `request`, and
 * drops it unless controller_leads(), because the next leader decides for itself. `done` may be
 * NULL. */
void controller_submit(struct controller *controller, const struct operation *operation,
                       ProtobufCMessage *request, submission_done *done, void *context);

/* Like controller_submit(), for a request that all managers should store, as of `at_ms`
 * (inquiries.h). A message that is no operation's request is sent under its type's name. */
void controller_broadcast(struct controller *controller, ProtobufCMessage *request, uint64_t at_ms,
                          submission_done *done, void *context);

/* Like controller_broadcast(), but wait for all connected managers instead of a majority. */
void controller_inquire(struct controller *controller, ProtobufCMessage *request,
                        submission_done *done);

/* Like controller_submit(), but borrows `request` and blocks.
 * Returns false if the call was dropped or refused, or its outcome is unknown. */
bool controller_call(struct controller *controller, const struct operation *operation,
                     const ProtobufCMessage *request);

/* ---- for hosts */

/* Copies `host`. */
void controller_attach(struct controller *controller, const struct controller_host *host);

/* Deliver completed submissions, track leadership, and run the controller if it is due. Returns
 * when the next step is due, unless the host is woken earlier, or CONTROLLER_NEVER. */
uint64_t controller_step(struct controller *controller, uint64_t now_ms, uint64_t wall_ms);

/* Wake the host if `status` is relevant to this controller. Call on the core's thread after each
 * turn. */
void controller_notify(struct controller *controller, const struct core_status *status);

/* Signal, from any thread, that the manager is stopping. The next step stops the controller, and it
 * never runs again. */
void controller_interrupt(struct controller *controller);

/* Call after that step, and after the core and the inquiries have completed all submissions. */
void controller_free(struct controller *controller);
