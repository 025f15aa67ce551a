/*
 * The worker's session with the leader: registers, reports, pulls orders, and searches for another
 * leader when needed. Does no I/O itself: time and replies are passed in, and calls go out through
 * a link (manager_link.h).
 *
 *   disconnected ──> registering ──> reporting ──> pulling ──┐
 *        ▲                │              │            │      │ apply orders, send the next Pull
 *        └────────────────┴──────────────┴────────────┘ <────┘
 *         connection lost, timeout, NOT_LEADER, an older term
 *
 * Managers are tried in rounds, starting at a random one; if one names the leader, that is tried
 * next. Rounds follow quickly (ROUND_EARLY_MS) while an election may be in progress, then back off
 * with jitter. A manager that did not respond is skipped for a while, because a stopped process
 * (SIGSTOP) still accepts connections.
 *
 * After a Register, the worker reports all its tasks, and only then sends a Pull that requests all
 * orders. From then on, one Pull is always pending at the manager. Leases are renewed beside that,
 * and first of all (renewals.h). A follower reports when the leader has been replaced (lookout.h).
 *
 * Times are milliseconds of the monotonic clock.
 */
#pragma once

#include <stdint.h>

#include "proto/worker.pb-c.h"
#include "server/worker/session/manager_link.h"
#include "server/worker/session/manager_list.h"
#include "server/worker/session/task_table.h"

enum session_time {
    CONNECT_TIMEOUT_MS = 500,
    REGISTER_TIMEOUT_MS = 1500,
    REPORT_TIMEOUT_MS = 5000,
    /* A large cluster's leader may queue reports. The pending Pull shows that it is alive. */
    REPORT_QUEUED_TIMEOUT_MS = 60000,
    PULL_MARGIN_MS = 1000, /* Added to the manager's heartbeat_ms. */
    HEARTBEAT_DEFAULT_MS = 1000,
    ROUND_FIRST_MS = 50,
    ROUND_EARLY_MS = 100,
    ROUND_MAX_MS = 2000,
    ROUNDS_EARLY = 20,
    SKIP_MANAGER_MS = 500,
    ELECTION_MS = 500, /* Time allowed for an election before workers reconnect one by one. */
    OVERLOAD_RETRY_MS = 1000, /* Mean delay before the first retry at an overloaded manager. */
    /* Timeout of a Register after that. Giving up early would waste the manager's handshake. */
    OVERLOAD_TIMEOUT_MS = 5000,
    /* PullResponse.max_extra_timeout_ms until a leader has sent it, as with default settings. */
    MAX_EXTRA_DEFAULT_MS = 4000,
};

struct renewals;
struct session;

struct session_config {
    struct manager_link *link;         /* Borrowed until session_free(). */
    struct manager_link *lookout_link; /* The same, for lookout.h. May be NULL. */
    const char *const *managers;       /* "host:port", from the operator; the link can dial them. */
    size_t manager_count;
    char *const *learnt; /* The managers last passed to on_managers(). */
    size_t learnt_count;
    const Worker__RegisterRequest *identity; /* Borrowed until session_free(). */
    struct agent *agent;                     /* Borrowed until session_free(). */
    struct renewals *renewals;               /* Borrowed until session_free(). May be NULL. */
    uint64_t seed;                           /* For jitter and the choice of the first manager. */

    /* A leader replied with a new term. Store it durably before doing anything else. */
    void (*on_term)(void *context, uint64_t term);

    /* Receives the complete list of managers that can be dialled, to store for the next start.
     * Borrows `managers`. */
    void (*on_managers)(void *context, char *const *managers, size_t count);

    /* Apply the response to a Pull. If this returns < 0, the same Pull is resent, soon enough for
     * the manager to keep the session. */
    int (*on_pull_response)(void *context, uint64_t pull, const Worker__PullResponse *response);
    void *context;
};

/* Create a session; session_due() can be called immediately. Copies `config` and the managers'
 * addresses. */
struct session *session_new(const struct session_config *config);

/* Close the connection and free the session. Accepts NULL. */
void session_free(struct session *session);

/* Return when to call session_due() next, or UINT64_MAX for never. */
uint64_t session_deadline_ms(const struct session *session);

/* Do whatever is due. May be called before the deadline. */
void session_due(struct session *session, uint64_t now_ms);

/* Call these from the callbacks of the link's owner. */
void session_on_reply(struct session *session, uint64_t now_ms, const struct manager_reply *reply);
void session_on_lost(struct session *session, uint64_t now_ms, const char *reason, bool timed_out);

/* Send the agent's reports. Call at the end of each turn. */
void session_report(struct session *session);

/* Set the reason why this host cannot start tasks, or "" if it can. It is sent with each Pull.
 * Copies `impairment`. */
void session_set_impairment(struct session *session, const char *impairment);

/* Set the wall-clock time at `now_ms`. Each Pull has the time, for the leader's vote on clocks. */
void session_set_clock(struct session *session, uint64_t now_ms, uint64_t wall_ms);

/* Return the live list of known managers. Borrowed until session_free(). */
const struct manager_list *session_managers(const struct session *session);

/* Whether the worker is registered with a leader, as far as it knows. */
bool session_is_registered(const struct session *session);

/* Return whether a manager has refused the worker since it last registered. */
bool session_is_refused(const struct session *session);

/* Return whether the leader has reported that this worker was removed. The session then makes no
 * more calls. */
bool session_is_removed(const struct session *session);
