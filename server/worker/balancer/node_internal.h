/*
 * A node's state, shared by the files that implement it: node.c (lifecycle, configuration,
 * reports), node_turn.c (choosing the next step), node_command.c (runtime changes to HAProxy),
 * node_cut.c (ending sessions), node_load.c (files, starts and reloads), node_old.c (replaced
 * processes), node_guards.c (security groups) and node_udp.c (the UDP relay).
 */
#pragma once

#include <uv.h>

#include "proto/network.pb-c.h"
#include "server/base/bytes.h"
#include "server/system/log.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/balancer/haproxy/proxy.h"
#include "server/worker/balancer/haproxy/proxy_poll.h"
#include "server/worker/balancer/node.h"
#include "server/worker/balancer/node_group.h"
#include "server/worker/balancer/requests.h"

/* A start or reload of HAProxy with a configuration file of a new shape. */
struct loading {
    bool in_progress;
    uint64_t since_ms;
    uint64_t done_ms; /* When the last load succeeded. */
    char shape[SHAPE_CHARS + 1];
    pid_t previous_worker; /* The HAProxy worker that served before; 0 if none. */
    uint32_t failures;
    struct buffer before; /* The previous configuration file. */
    off_t log_len;        /* Length of HAProxy's log when the load started. */
};

/* A listener that made HAProxy refuse its whole configuration. */
struct refusal {
    uint64_t listener;
    uint64_t digest; /* Digest of the listener as it was refused. */
    char *text;      /* HAProxy's error message. */
};

/* Why a listener is not served; NULL if it is. */
struct listener_problems {
    char *whole;
    char *ipv6; /* A problem that affects only its IPv6 address. */
};

enum { MAX_OLD_PROCESSES = 32 };

struct deleted_listener {
    uint64_t seq;
    uint64_t until_ms; /* Its connections may continue until this time. */
};

/* Replaced processes. */
struct old_processes {
    size_t max_count; /* Beyond this many processes, one is terminated with its connections. */
    struct deleted_listener *deleted;
    size_t deleted_count;
};

/* The sessions to cut one by one, as of the last poll. */
struct cuts {
    pid_t pids[MAX_OLD_WORKERS + 1]; /* Their processes that have not been queried yet. */
    size_t pid_count;
    struct polled_server *servers;
    size_t server_count;
    uint64_t reset_ms; /* When a connection to a target was last reset. */
};

enum { MAX_PENDING_COMMANDS = 256 };

/* A command that was sent to HAProxy and awaits its response. */
struct pending_command {
    const char *expected; /* Substring of a successful response; NULL if that is an empty line. */
    void (*done)(struct node *node, const struct pending_command *pending); /* May be NULL. */
    enum slot_command command;
    uint64_t group; /* `group` and `slot` identify the slot, for slot commands. */
    size_t slot;
    char *weight;      /* The line of the weights map, or NULL. */
    char *certificate; /* The ARN, or NULL. */
};

/* Whether HAProxy has the current version of a certificate. */
enum certificate_state { CERTIFICATE_CURRENT, CERTIFICATE_STALE, CERTIFICATE_SENT };

/* The known state of the UDP relay. */
struct node_udp {
    uv_process_t *child; /* Set if this agent started the relay. */
    bool is_gone;        /* Its socket refused a connection, and it has not been started since. */
    uint64_t start_ms;   /* Earliest time for the next start. */
    bool is_stale;       /* The relay needs a new plan now. */
    uint64_t poll_ms;    /* When to send a plan even if nothing has changed. */
    Balancer__UdpPlan *sent;     /* The plan that awaits a response, or NULL. */
    Balancer__UdpPlan *plan;     /* The last plan that the relay acknowledged, or NULL. */
    Balancer__UdpStatus *status; /* The relay's response to `plan`; NULL if nothing is known yet. */
    Balancer__UdpPlan *omitted;  /* Other programs' ports, which the relay is not sent; or NULL. */
    Balancer__Measurements *counts; /* Counters not reported yet, or NULL. */
    uint64_t evicted_flows;         /* Evictions not logged yet. */
    struct log_quota evicted_quota, failed_quota;
};

/* The state of listeners that have security groups. */
struct node_guards {
    char *worker_dir;
    Network__Node *sockets; /* Those that the filter was told are open. */
    char *withheld;         /* Why a listener or one of its addresses is closed, or NULL. */
    uint64_t listener_seq;  /* That listener. */
    uint64_t since_ms;
    bool is_overdue; /* It has waited long enough to be reported as a problem. */
};

struct node {
    uv_loop_t *loop;
    char *dir;
    char *source; /* As in node_config. */
    void (*changed)(void *context);
    void *context;
    uv_timer_t timer; /* Schedules the next turn. */

    Balancer__Configuration *configuration; /* NULL until the first one arrives. */
    uint64_t version;
    uint64_t applied_version;
    /* HAProxy is not started before this time, because the configuration is only the saved one. */
    uint64_t hold_start_ms;
    struct node_group *groups;          /* One per group in the configuration, in the same order. */
    struct listener_problems *problems; /* One per listener. */
    uint64_t trial_ms;                  /* When listeners with problems are retried. */

    struct requests *requests;
    struct proxy *proxy;
    /* The poll in progress, or NULL. Likewise `request` is the request in progress. */
    struct proxy_poll *polling;
    struct master_request *request;
    struct pending_command pending[MAX_PENDING_COMMANDS]; /* In the order of HAProxy's responses. */
    size_t pending_count;
    /* The pending commands use the HAProxy worker's own socket instead of the master's. */
    bool is_direct;
    pid_t indirect;             /* An HAProxy worker that did not respond on its own socket. */
    struct processes processes; /* As of the last poll. */
    bool health_changed;        /* The health of a target has changed. */
    bool serves;                /* HAProxy is serving, so target health is worth reporting. */
    bool is_unused;             /* HAProxy has not run since the node last had no listeners. */
    bool was_polled; /* HAProxy has been polled at least once, so targets may be assigned to slots.
                      */
    bool needs_poll; /* Poll as soon as no changes are left, because sessions may have ended. */
    bool is_fresh;   /* HAProxy was polled immediately before this turn. */
    uint64_t next_poll_ms; /* When to poll next. */
    uint64_t polled_ms;    /* When HAProxy last responded to a poll. */
    unsigned failed_polls; /* Since then. */
    uint64_t
        paused_until_ms; /* No commands are sent before this time, after an unexpected response. */

    /* Shape of the file that HAProxy is running with, as HAProxy reports it. */
    char shape[SHAPE_CHARS + 1];
    struct buffer file;           /* The configuration file that HAProxy is running with. */
    struct buffer weights;        /* HAProxy's current weights map. */
    char *wanted_shape;           /* Shape of the desired file; NULL if it must be recomputed. */
    struct buffer wanted_weights; /* The desired weights map, recomputed with `wanted_shape`. */
    /* One per certificate in the configuration, recomputed with `wanted_shape`. */
    enum certificate_state *certificates;
    struct loading loading;
    struct old_processes old;
    struct cuts cuts;
    struct node_udp udp;
    struct node_guards guards;
    struct refusal *refusals;
    size_t refusal_count;
    char *refused;        /* The shape that HAProxy has refused, or NULL. */
    uint64_t load_ms;     /* Earliest time for the next load. */
    uint64_t started_ms;  /* When HAProxy was last started. */
    uint32_t start_count; /* Consecutive starts after which HAProxy did not serve. */
};

/* Run a turn now (node_turn), or later in this iteration of the loop (node_wake). */
void node_turn(struct node *node);
void node_wake(struct node *node);

/* Decide which targets get requests, if any target's health has changed. */
void node_decide(struct node *node);

/* Assign slots to the configuration's targets, and decide which get requests. */
void node_assign_targets(struct node *node);

/* Add a listener's problem to a report. Copies `text`; does nothing if it is NULL. */
void node_report_problem(Balancer__BalanceRequest *request, uint64_t listener_seq,
                         const char *text);

/* ---- node_udp.c */

/* Send the relay its plan if that is due, and start the relay if it is not running. Return false if
 * nothing was due. */
bool node_udp_send(struct node *node, uint64_t now_ms);

/* Add the relay's state to a report: targets with flows are not idle, and ports may have failed to
 * open. */
void node_udp_report(const struct node *node, Balancer__BalanceRequest *request);

/* Return whether the relay has failed to open a port. */
bool node_udp_has_errors(const struct node *node);

/* Add the open flows, and the counters since the last call. */
void node_udp_measure(struct node *node, Balancer__Measurements *all);

/* Append the UDP part of node_list_listeners(). */
void node_udp_list(const struct node *node, struct buffer *out);

/* The relay keeps running. */
void node_udp_fini(struct node *node);

/* ---- node_guards.c */

void node_guards_init(struct node_guards *guards, const char *worker_dir);
void node_guards_fini(struct node_guards *guards);

/* Remove from `next` the new addresses of listeners whose groups are not in force there. Return for
 * how many addresses they are not. With `waits`, block while the filter is being changed. */
size_t node_withhold(struct node *node, Balancer__Configuration *next, bool waits);

/* Record whether another program has a listener's socket, whose traffic its groups must then not
 * filter. Return whether the socket must stay closed: also until they apply again. */
bool node_set_foreign(struct node *node, const char *address, uint32_t port, bool udp,
                      bool is_foreign);
bool node_is_foreign(const struct node *node, const char *address, uint32_t port, bool udp);

/* Return whether the socket is a manager's, which is left alone even while that is down. */
bool node_is_reserved(const struct node *node, const char *address, uint32_t port, bool udp);

/* Call when only the sockets of the current configuration are open. */
void node_release_sockets(struct node *node);

/* ---- node_command.c */

/* Send HAProxy the next commands that bring it to the desired state. Return false if it is already
 * there. */
bool node_command(struct node *node);

/* Free the records of the pending commands. */
void node_clear_pending(struct node *node);

/* Return whether a closed slot, or its twin in the fallback, may still have sessions that wait for
 * the target to accept them. These must not be cut: HAProxy is about to try them at another. */
bool node_may_be_connecting(const struct slot *slot, bool is_fallback);

/* ---- node_cut.c */

/* After a poll, find the sessions to cut. */
void node_find_cuts(struct node *node, const struct poll_result *polled);

/* Cut those sessions in the next process. Return false if no process is left. */
bool node_cut(struct node *node);

/* ---- node_load.c */

/* Find out which listeners cannot be opened. */
void node_try_listeners(struct node *node);

/* Invalidate the desired file and weights, so that they are recomputed. */
void node_invalidate_plan(struct node *node);

/* Return whether HAProxy needs a file of a different shape than it has. */
bool node_needs_load(struct node *node);

/* Write the files and reload HAProxy, or start it if it is not running. */
void node_load(struct node *node);

/* After a poll, check whether HAProxy has loaded the new file. */
void node_check_load(struct node *node, const struct processes *processes);

/* Handle HAProxy's exit. If it refused its file, the next file may omit the offending listener. */
void node_start_failed(struct node *node);

/* Return the next line of the weights map that HAProxy lacks, as "KEY VALUE", or NULL. The caller
 * frees the result. */
char *node_next_weight(struct node *node);

/* Record that HAProxy now has this line. */
void node_weight_done(struct node *node, const char *line);

/* ---- node_old.c */

/* Record the listeners that `next` no longer has. */
void node_record_deleted(struct node *node, const Balancer__Configuration *next);

/* Return whether the listener was deleted, and its connections have had their time. */
bool node_cuts_listener(const struct node *node, uint64_t seq);

/* After a poll, terminate a replaced process if there are too many. */
void node_limit_old(struct node *node, const struct poll_result *polled);

void node_old_fini(struct node *node);

/* ---- node_refusals.c */

/* After HAProxy has refused its file, find the offending listener from its log. Return false if
 * there is none. */
bool node_find_refusal(struct node *node);

/* Return why HAProxy refused this listener, or NULL if it did not or the listener has changed
 * since. The string is borrowed. */
const char *node_refusal(const struct node *node, const Balancer__Listener *listener);

/* Return the current length of HAProxy's log, truncating the log first if it has grown too long. */
off_t node_log_len(const struct node *node);

void node_refusals_fini(struct node *node);

/* ---- node_certificates.c */

/* Find out which certificates were renewed since HAProxy read them. */
void node_compare_certificates(struct node *node);

/* Return the next certificate command, without a process prefix, or NULL if all certificates are
 * current. The caller frees the result; *out_arn is borrowed. */
char *node_next_certificate(struct node *node, const char **out_arn, const char **out_expected);

/* Record that HAProxy has executed the command. */
void node_certificate_done(struct node *node, const char *arn);

/* Record that HAProxy rejected the certificate. It presents the old one until another arrives. */
void node_certificate_given_up(struct node *node, const char *arn);
