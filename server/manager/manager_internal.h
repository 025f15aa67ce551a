/*
 * The state of a running manager, shared by the files that connect its parts (manager.h).
 */
#pragma once

#include <uv.h>

#include "server/encryption/encryption.h"
#include "server/encryption/file_keys.h"
#include "server/manager/certificates/certificate.h"
#include "server/manager/controllers/runner.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/dns/unreachable.h"
#include "server/manager/features/prometheus/remote_write.h"
#include "server/manager/impair/pause_gate.h"
#include "server/manager/listeners.h"
#include "server/manager/manager_options.h"
#include "server/manager/manager_store.h"
#include "server/manager/retire.h"
#include "server/manager/startup.h"
#include "server/manager/transport.h"

struct manager {
    struct manager_options options; /* With the cluster's settings as they were at startup. */
    struct settings_sync *settings;
    struct components *components;
    struct listeners listeners;
    struct startup startup;
    char record[MEMBER_TEXT];

    uv_loop_t loop;
    struct core_loop core_loop;
    uv_signal_t term, interrupt, power;
    uv_timer_t linger;

    struct encryption encryption;
    const struct disk_key *disk_key; /* As at startup. NULL without an operator's key. */
    struct key_change *key_change;   /* NULL if nothing is encrypted. */
    struct file_keys file_keys;
    struct manager_store store;
    struct fatal_note *fatal_note;
    struct core *core;
    struct certificate certificate;
    struct transport transport;
    struct pause_gate pause_gate;
    struct api *api;
    struct api *operators;
    struct rpc_server *rpc;
    struct peer_mailbox *mailbox;
    struct audit_trail *audit;         /* NULL if calls are not recorded. */
    struct audit_trail *audit_copies;  /* The other managers' records; may be NULL. */
    struct audit_copier *audit_copier; /* NULL if `audit` is, or while the manager stops. */
    struct metrics *metrics;           /* NULL if this manager stores no metrics. */
    struct log_service *logs;          /* NULL if this manager stores no logs. */
    struct tallies *counters;
    struct inquiries *inquiries;
    struct runner *runner;
    struct controller *capacity; /* Owned by the runner; may be NULL. */
    struct usages *usages;
    struct group_traffic *traffic;
    struct address_reports *address_reports;
    struct request_errors *request_errors;
    struct unreachable *unreachable;
    struct outsiders *outsiders;
    struct missed *missed; /* NULL if this manager stores no metrics. */
    struct remote_write_counts remote_write_counts;
    _Atomic uint64_t scraped_ms;   /* As in api_config; 0 before the first scrape. */
    struct dns_server *dns;        /* NULL if DNS is not served. */
    struct floating_api *floating; /* NULL if the API is only on loopback. */

    struct core_status logged_status; /* The status as last logged. */
    uint32_t level;                   /* The level as last seen; 0 before that. */
    struct retirement retirement;
};

/* manager.c: log which startup step failed, and what to do. Returns `r`. */
int manager_failed(const struct manager *manager, const char *what, const char *where, int r);
/* Print why this manager refuses to start. Takes ownership of `message`. Returns STARTUP_FAILED. */
int manager_refused(char *message);

/* manager_core.c: open the core and run its turns on the loop. */
int manager_open_core(struct manager *manager);
/* Callbacks whose context is the manager: after each turn, and to send a frame to a peer. */
void manager_after_turn(void *context, int r);
void manager_send(void *context, uint64_t to, struct bytes frame);

/* Return the port at which workers' machines are probed, or 0 if they are not. */
uint16_t manager_probe_port(const struct manager *manager);

/* manager_records.c: on failure, such as a full disk, these log an error and the manager runs
 * without the feature. */
void manager_open_file_keys(struct manager *manager, bool is_encryption_due);
void manager_open_metrics(struct manager *manager);
void manager_open_audit(struct manager *manager);
void manager_open_logs(struct manager *manager);

/* manager_doctor.c: respond to the inquiries of `cais doctor`. The context is the manager. */
peer_query_handler manager_inspect;

/* manager_servers.c: start serving, and start the controllers. A nonzero result has already been
 * logged. */
int manager_open_servers(struct manager *manager);

/* manager_floating.c: serve at floating addresses. Closed before the API and DNS. */
void manager_open_floating(struct manager *manager);
void manager_close_floating(struct manager *manager);
/* Let the machine's worker move those addresses away, and then stop the loop. Returns false if the
 * machine holds none, or if this was called before. */
bool manager_hand_over(struct manager *manager);
