/*
 * Internals shared by the HTTP server's files: `struct http_exchange` (one HTTP request and its
 * response), and the stages it goes through. Only server/manager/http and
 * server/manager/http/proxy include this.
 *
 * An exchange belongs to its connection's thread. It submits a `struct pending_call` to the core.
 * That is allocated separately, because it must outlive the exchange if the API closes first. Both
 * the thread and the core access it, so `lock` guards the link between the two, and nothing that
 * could block is done with it held.
 */
#pragma once

#include <microhttpd.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "proto/codec/problem.h"
#include "proto/wire/rest.h"
#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/api/sts/session.h"
#include "server/base/bytes.h"
#include "server/base/list.h"
#include "server/base/rng.h"
#include "server/consensus/members/inquiries.h"
#include "server/manager/features/prometheus/histogram.h"
#include "server/manager/http/budget.h"
#include "server/manager/http/connections.h"
#include "server/manager/http/http_server.h"
#include "server/manager/quarantine.h"
#include "server/net/occupancy.h"
#include "server/sigv4/signature.h"

enum { OPERATIONS_MAX = 896, RENDER_COSTS = 1024 };

/* Responses are counted by operation and status, for /metrics. */
enum counted_status { COUNTED_200, COUNTED_400, COUNTED_500, COUNTED_OTHER, COUNTED_STATUSES };

/* Requests in progress may use older settings, so all are kept. */
struct api_settings_list {
    struct api_settings value;
    struct api_settings_list *older;
};

struct api {
    struct api_config config;
    struct api_settings_list *_Atomic settings;
    struct https *https; /* Owned by `listener`; may be NULL. */
    struct operation_targets targets;
    struct principals *principals;
    struct session_proxies
        *session_proxies;               /* For operators' sessions (sessions/session_proxy.h). */
    struct api_listener *listener;      /* Set when serving the API port. */
    struct MHD_Daemon *operator_daemon; /* Set when serving the operator's socket. */
    atomic_size_t body_bytes;           /* Total buffered by all exchanges. */
    atomic_size_t client_body_bytes[OCCUPANCY_BUCKETS]; /* The same, by occupancy_bucket(). */
    uint64_t seed; /* Request ids are derived from this and the exchange's number. */
    atomic_uint_fast64_t exchanges;
    atomic_uint output_fetches; /* GetTaskOutput calls in progress. */
    /* The operation of each row of the next two fields: those of the APIs, NULL for requests
     * without one, and those of gateways. */
    const struct operation *counted[OPERATIONS_MAX + 1];
    size_t counted_count;
    atomic_uint_fast64_t answers[OPERATIONS_MAX + 1][COUNTED_STATUSES];
    struct histogram durations[OPERATIONS_MAX + 1];
    atomic_uint render_costs[RENDER_COSTS];  /* Estimates by caller and operation (shares.c). */
    atomic_uint_fast64_t last_caller;        /* A hash of who sent the last call, or 0. */
    atomic_uint_fast64_t contended_until_ms; /* Until then, several callers use the API. */
    struct workload_counts *workload_counts;
    char *_Atomic region;               /* The cluster's region; NULL until it has been read. */
    atomic_uint_fast64_t region_log_ms; /* No region mismatch is logged before this time. */

    pthread_mutex_t lock;  /* Guards the fields below. */
    char other_region[32]; /* The region of the last logged mismatch, or "". */
    struct list
        pending_calls; /* List of struct pending_call: in the core, with an exchange waiting. */
    /* List of struct http_exchange: completed by the core, not yet resumed. */
    struct list returned;
    struct budgets budgets; /* Their claims are those of exchanges. */
    pthread_cond_t paused;  /* Wakes `pause_thread`, which ends the pauses of callers. */
    pthread_t pause_thread;
    bool has_pause_thread;
    /* One for the owner and one for each call in the core. The last one frees the struct. */
    size_t references;
    size_t resuming; /* Completed calls whose connections have not been resumed yet. */
    pthread_cond_t resumed;
    bool closing;
};

/* A call that was submitted to the core on behalf of an exchange. */
struct pending_call {
    struct call call;
    struct list link;
    struct api *api;
    struct http_exchange *exchange; /* NULL once detached: nobody waits for the call any more. */
    ProtobufCMessage *request;      /* Owned; the call borrows it. */
    const struct operation *operation;
    int rendered;               /* The result of operation.render, once the response is built. */
    ProtobufCMessage *response; /* Owned, like `problem`. */
    Command__Problem *problem;
    /* Secret of a token that this call creates. Only the response contains it. */
    char secret[TOKEN_SECRET_TEXT];
    struct caller caller;
    Sts__Session *session; /* The caller's session, or NULL. Owned. */
    const char *registry;  /* As in api_settings. */
    const struct backup_plan *backups;
    char *origin;                   /* As in struct render. Owned. */
    int socket;                     /* The exchange's socket; valid only while `exchange` is set. */
    struct fingerprint fingerprint; /* A copy of the exchange's, for the core's thread. */
    /* This and the next fields are for operations that fan out to all managers (fanout.h). */
    struct inquiry inquiry;
    struct buffer packed_request;
    uint64_t submitted_ms;
};

enum exchange_state {
    EXCHANGE_NEW,      /* The request line has arrived. */
    EXCHANGE_READING,  /* Headers and body are arriving. */
    EXCHANGE_QUEUED,   /* Suspended until its caller's budget has room. */
    EXCHANGE_DECIDED,  /* Its claim on that budget was granted or refused. */
    EXCHANGE_WAITING,  /* Suspended while the core has the call. */
    EXCHANGE_RETURNED, /* The core has completed the call; `pending` holds the outcome. */
    EXCHANGE_DETACHED, /* The API closed first, or a session took over the connection. */
};

struct http_exchange {
    struct api *api;
    const struct api_settings *settings; /* As of its arrival. */
    struct MHD_Connection *connection;
    struct MHD_Daemon *daemon; /* The daemon whose thread serves the connection. */
    struct list link;          /* In api.returned, and then in another exchange's `resume_batch`. */
    /* Exchanges of the same daemon that completed with this one. Its thread resumes them. */
    struct list resume_batch;
    char id[37];        /* x-amzn-RequestId */
    uint64_t began_ns;  /* From uv_hrtime(). */
    char *uri;          /* Path and query as sent; NULL means "/". */
    const char *method; /* Borrowed from libmicrohttpd. */
    bool from_task;     /* A task's worker forwarded the connection (api_adopt_connection). */
    struct fingerprint fingerprint; /* Blamed if the manager crashes on this request. */
    struct presigned presigned;     /* Query parameters that replace the Authorization header. */
    enum api_protocol protocol;
    enum exchange_state state;
    struct buffer body; /* As sent and signed. */
    struct buffer unzipped;
    struct bytes content;             /* The decompressed body, or the query of a link. Borrowed. */
    size_t body_seen;                 /* Body bytes received, including discarded ones. */
    atomic_size_t *client_body_bytes; /* In `api`. */
    bool throttled;                   /* The body does not fit in the shared budget. */
    const struct operation *operation;
    struct caller caller;
    Sts__Session *session; /* The caller's session (or NULL), until the call is submitted. */
    uint64_t claimed_ms, granted_ms; /* Of `claim`. */
    struct claim claim;
    struct pending_call *pending;
    /* The parsed request while it is not submitted, as for OPERATION_COMPOSES. */
    ProtobufCMessage *parsed_request;
    unsigned steps;        /* Requests submitted so far for a composed operation. */
    bool lacks_definition; /* The result of the last authorize() (see struct access). */
    /* NULL if the call is not audited, or was already recorded (audit_calls.h). */
    struct audit_record *record;

    /* The service that proxies the request (gateway.h), or NULL. */
    const struct gateway_service *service;
    void *service_state; /* Private to `service`. */
    const void *subject; /* The operation's subject; see access.subject. */
    bool is_receiving;   /* The request is incomplete, so the response must be deferred. */
    struct MHD_Response *deferred_response; /* Sent once the body has arrived; or NULL. */
    unsigned deferred_status;
};

/* request.c: start an API call whose body is complete, continue it if it was queued, and finish it
 * when the core has completed it. Each queues a response or suspends the connection. */
enum MHD_Result exchange_begin(struct http_exchange *exchange);
enum MHD_Result exchange_continue(struct http_exchange *exchange);
enum MHD_Result exchange_finish(struct http_exchange *exchange);
/* Return the path and query as sent. */
const char *exchange_uri(const struct http_exchange *exchange);
/* Return the value of a request header, or NULL if it is absent. */
const char *exchange_header(const struct http_exchange *exchange, const char *name);
/* Return the request in the form that parsers use, with the given body. Borrows `exchange`. */
struct http_request exchange_request(const struct http_exchange *exchange, struct bytes body);
/* Return whether the request is a GET with a form as its query: "/?Action=...". */
bool exchange_is_link(const struct http_exchange *exchange);
/* Respond with an internal error after guarded work was aborted (guard.h). */
enum MHD_Result answer_internal_error(struct http_exchange *exchange);
/* Parse and validate a request. The caller frees *out. On RENDER_PROBLEM the caller frees
 * *out_problem; *out is then also set if a missing cluster must be reported ahead of that
 * problem. */
int operation_read(const struct operation *operation, enum api_protocol protocol,
                   const struct http_request *http, char secret[TOKEN_SECRET_TEXT],
                   ProtobufCMessage **out, Command__Problem **out_problem);
/* The call.collect callback of every write: render the response from the core's transaction. */
void pending_call_collect(struct call *call, const Command__CommandResult *result, struct txn *txn);

/* reply.c: queue a response. */
/* Like answer_text(), for a successful response in the request's protocol. */
enum MHD_Result answer_printed(struct http_exchange *exchange, struct buffer *body);
enum MHD_Result answer_problem(struct http_exchange *exchange, const Command__Problem *problem);
enum MHD_Result answer_refusal(struct http_exchange *exchange, Command__ErrorCode code,
                               const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Takes ownership of the contents of `body`. */
enum MHD_Result answer_text(struct http_exchange *exchange, unsigned status,
                            const char *content_type, struct buffer *body);
/* Count a response that does not go through libmicrohttpd. */
void answer_count(const struct http_exchange *exchange, unsigned status);
/* Queue `response`, taking ownership of it. */
enum MHD_Result answer_with(struct http_exchange *exchange, unsigned status,
                            struct MHD_Response *response);
/* Send an HTTP error that is not one of the API's own. `allow` is the Allow header, or NULL. */
enum MHD_Result answer_http(struct http_exchange *exchange, unsigned status, const char *name,
                            const char *text, const char *allow);

/* admission.c: update the request's fingerprint, first when its headers have arrived, and then when
 * its operation and content are known. Both return false if the quarantine refuses it. */
bool exchange_admit_headers(struct http_exchange *exchange);
bool exchange_admit_call(struct http_exchange *exchange);
enum MHD_Result answer_quarantined(struct http_exchange *exchange);

/* shares.c: claim the request's cost for its authenticated caller. On CLAIM_WAITING the connection
 * is suspended. `is_zipped` says that exchange->content is yet to be decompressed. */
enum claim_state share_claim(struct http_exchange *exchange, bool is_zipped);
/* Release the claim, if there is one, and resume the exchanges that were waiting for that. */
void share_release(struct http_exchange *exchange);
/* Record the CPU time of a read's response, as the estimate for the caller's next one. Call these
 * before and after rendering it, on one thread. The first returns `began_us`. */
uint64_t share_begin_render(void);
void share_count_render(const struct http_exchange *exchange, uint64_t began_us);
/* Return the call's place in the core's fair queue. `write` is NULL for a read. */
struct fair_item share_of(const struct http_exchange *exchange, const struct operation *operation,
                          const ProtobufCMessage *write);
/* Close the connections of all queued exchanges. Call with api->lock held. */
void shares_detach_waiting(struct api *api);
/* Call after that, without the lock. */
void shares_stop(struct api *api);

/* unserved.c: respond to a request for an operation that Cais does not implement. */
enum MHD_Result answer_unserved(struct http_exchange *exchange);
/* Return whether the request was signed for a service other than ECS. Some, such as S3, have their
 * own paths and methods. */
bool is_for_other_service(const struct http_exchange *exchange);

/* authenticate.c: return the Authorization header or its presigned equivalent, or NULL. */
const char *exchange_authorization(const struct http_exchange *exchange);
/* Return whether the connection may carry secrets: it has TLS, or is local. */
bool connection_is_private(struct MHD_Connection *connection);
/* Return whether the client may read /metrics, or all of /cais/status. If not, the second sets
 * *out_problem if the client's key was refused; the caller frees it. */
bool may_read_metrics(const struct http_exchange *exchange);
bool may_read_status(struct http_exchange *exchange, Command__Problem **out_problem);
/* Return why a lab serves nothing to this request, or NULL: it comes from another user, or may come
 * from a web page (DNS rebinding). */
const char *lab_refusal(const struct http_exchange *exchange);
/* Authenticate the request. Return NULL, or a problem that the caller frees. *out_session gets the
 * session, if any; the caller frees it even if there is a problem. `out_key` (may be NULL) gets the
 * signing key, and is untouched when any key is accepted. */
Command__Problem *caller_problem(const struct http_exchange *exchange, struct caller *out,
                                 Sts__Session **out_session, uint8_t out_key[SIGNATURE_KEY_BYTES]);
/* Check whether the authenticated exchange->caller may call exchange->operation over this
 * connection, regardless of policies. Return NULL, or a problem that the caller frees. */
Command__Problem *operation_problem(const struct http_exchange *exchange,
                                    const Sts__Session *session);
/* Return whether the request uses plain HTTP, from a machine that may not. */
bool exchange_needs_https(const struct http_exchange *exchange);
/* Refuse a connection whoever the caller is, such as plain HTTP from another machine. Return NULL,
 * or a problem that the caller frees. */
Command__Problem *connection_problem(const struct http_exchange *exchange);
/* Like caller_problem(), for a client that presents a login password (sts/session.h) instead of a
 * signature. `refuse_login` creates the service's problem for an expired or invalid password. */
typedef Command__Problem *login_refusal(bool has_expired);
Command__Problem *login_problem(const struct http_exchange *exchange, const char *password,
                                login_refusal *refuse_login, struct caller *out,
                                Sts__Session **out_session);

/* region.c: log a request that is signed for a region other than the cluster's. Rate-limited. */
void region_log_mismatch(const struct http_exchange *exchange);
/* Return the region of the last logged mismatch, or "". The caller frees the result. */
char *region_last_mismatch(struct api *api);
/* Return the problem's text with a note on the region mismatch, if that may be its cause; otherwise
 * NULL. The caller frees the result. */
char *region_explain(const struct http_exchange *exchange, const Command__Problem *problem);

/* status.c: return the row of api.answers for an operation, or for NULL (no operation). */
size_t counted_row(const struct api *api, const struct operation *operation);
void counted_rows_init(struct api *api);
enum MHD_Result answer_status(struct http_exchange *exchange);
enum MHD_Result answer_metrics(struct http_exchange *exchange);

/* endpoints.c: send what a client needs besides a key: region, endpoints and CA certificate. */
enum MHD_Result answer_endpoints(struct http_exchange *exchange);

/* backup.c: send the state as a file. */
enum MHD_Result answer_backup(struct http_exchange *exchange);

/* sessions/upgrade.c: authorize a call that upgrades the connection, and open its session. */
enum MHD_Result answer_upgrade(struct http_exchange *exchange);
/* Open the WebSocket of an ECS ExecuteCommand. */
enum MHD_Result answer_websocket(struct http_exchange *exchange);

/* http_server.c: append a piece of the body to exchange->body. A body that is too large, or that
 * does not fit in the budget now (exchange->throttled), is read and discarded. */
enum MHD_Result exchange_append_body(struct http_exchange *exchange, const char *data, size_t len);
/* Append to the body and count it, even beyond the budget. */
void exchange_store_body(struct http_exchange *exchange, const char *data, size_t len);
/* Resume a list of exchanges that are counted in api->resuming. Each may end immediately. Call
 * without api->lock, which the woken daemon thread acquires. */
void exchanges_resume(struct api *api, struct list *exchanges);
/* Submit a call to the core and suspend the connection. Takes ownership of `request`, which may be
 * NULL for a read. Return false if the API is closing: nothing was done and `request` is freed.
 * Copies `secret`, which is NULL or TOKEN_SECRET_TEXT bytes long. */
bool exchange_submit(struct http_exchange *exchange, const struct operation *operation,
                     ProtobufCMessage *request, bool stale, const char *secret);
