/*
 * The HTTP server for the APIs. It runs on its own threads.
 *
 * A request is parsed and validated here, and submitted to the core (call.h). Once the core has
 * completed it, a read is answered from a read transaction, and a write from what was collected
 * during the core's turn. The core's thread handles no JSON and no sockets. GET /cais/status and
 * GET /metrics report this manager's health from local state, even without a leader, and
 * GET /cais/endpoints how clients reach the cluster. Everything else goes to the APIs, in the
 * protocols of protocol.h.
 *
 * The same code serves the operator's socket, DIR/operator.sock, where the file mode controls
 * access and requests need no signature. The operations of proto/operator.proto (X-Amz-Target:
 * Cais.NAME) are served there and on the API port, but not to tasks.
 *
 * Requests on the API port are signed (AWS Signature Version 4) with an access key that the
 * operator creates. With any_key the signature only has to be well-formed.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "server/consensus/core/call.h"
#include "server/manager/http/https.h"
#include "storage/env/env.h"

struct api;
struct usages;
struct group_traffic;
struct audit_trail;
struct backups;
struct controller;
struct pause_gate;
struct inquiries;
struct live_managers;
struct metrics;
struct outsiders;
struct remote_write_counts;

enum { COMPONENTS_MAX = 32 };

/* What may change while the API runs. Everything is borrowed until api_close(), and may be NULL. */
struct api_settings {
    const char *names;    /* For api_set_settings(): replaces https_config.names. */
    const char *registry; /* The operator's host name for images; NULL for ECR's naming. */
    const struct backups *backups;
    const struct remote_write_counts *remote_write;
    struct oidc_issuers *issuers;
    /* Each component's state (components/component.h). api_close() stops those of gateways. */
    void *states[COMPONENTS_MAX];
};

struct api_config {
    struct api_settings settings; /* Until api_set_settings(). */
    /* Returns NULL, or the reason to refuse the request, which the caller frees. May be NULL. */
    char *(*check_settings)(void *context, const Operator__UpdateSettingsRequest *request);
    void *check_context;
    struct core_handle handle;
    struct env *env;               /* The tables; only read. */
    uint64_t state_limit_bytes;    /* For /metrics; 0 if there is no limit. */
    const struct sockaddr *listen; /* IPv4 or IPv6; port 0 picks a free port. */
    int socket;                    /* An already listening socket, as in listener_config. */
    /* Holds the operator's sockets, including this server's if `listen` is NULL. */
    const char *operator_dir;
    const struct disk_key *disk_key; /* As in backup_key_choose(). */
    bool any_key;                    /* Signatures are not checked. */
    /* NULL disables HTTPS. Copied, like the rest of this struct. */
    const struct https_config *https;
    bool has_own_certificate;       /* The cluster's CA does not verify the API. */
    struct outsiders *outsiders;    /* Borrowed; NULL admits none. */
    struct live_managers *managers; /* Borrowed; may be NULL. */
    /* This and the next two fields are for /metrics, which omits NULL ones. Borrowed until
     * api_close(). */
    struct usages *usages;
    struct group_traffic *traffic;
    struct controller *capacity;
    struct audit_trail *audit;     /* NULL disables auditing. Borrowed, like `metrics`. */
    struct metrics *metrics;       /* NULL if this manager stores no metrics. */
    struct inquiries *inquiries;   /* NULL if other managers cannot be queried. */
    struct pause_gate *pause_gate; /* Blocks requests while closed; may be NULL. */
    const char *lab_panel; /* The URL at which the lab accepts the console's commands, or NULL. */
    const char *name;      /* This manager's name. */
    const char *zone;
    struct request_errors *request_errors; /* Borrowed; may be NULL. */
    struct log_service *logs;              /* The same. */
    _Atomic uint64_t *scraped_ms; /* The same. Set to clock_steady_ms() at each GET /metrics. */
};

/* Listen and serve. Copies `config`; borrows handle.core, env and the strings until api_close().
 * The caller closes *out. Return -EADDRINUSE or similar if the address cannot be bound. */
int api_open(const struct api_config *config, struct api **out);

/* Stop serving. Safe in any state of the core, and from any thread but the API's own. Returns when
 * all API threads have exited. Calls still in the core are detached: the core may call their `done`
 * later, or never. Accepts NULL. */
void api_close(struct api *api);

/* Serve a task's connection that its worker forwarded here. Takes ownership of `fd`, a stream
 * socket. Such a client only gets API responses to validly signed requests. Return false if the
 * connection limit is reached. Callable from any thread until api_close(). */
bool api_adopt_connection(struct api *api, int fd);

/* Use a copy of `settings` for the requests that arrive from now on. Call from one thread. */
void api_set_settings(struct api *api, const struct api_settings *settings);

/* See api_listener_set_extra(). */
void api_set_extra_socket(struct api *api, size_t index, int fd);

/* Return the port that the API listens on. */
uint16_t api_port(const struct api *api);
