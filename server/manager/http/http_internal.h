/*
 * What the files of the API share: an exchange (one HTTP request and its answer), and what it
 * passes on the way. Nobody includes this outside of server/manager/http and
 * server/manager/gateway.
 *
 * An exchange belongs to its connection's thread. What it submits to the core is a `waiting`, on
 * the heap by itself, because it must outlive the exchange when the API closes first. Both the
 * thread and the core reach it, so `lock` guards the link between the two, and nothing is done
 * under it that could wait.
 */
#pragma once

#include <microhttpd.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "proto/base/bytes.h"
#include "proto/base/list.h"
#include "proto/base/rng.h"
#include "proto/codec/problem.h"
#include "proto/sigv4/signature.h"
#include "proto/wire/rest.h"
#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/api/sts/session.h"
#include "server/manager/http/connections.h"
#include "server/manager/http/http_server.h"
#include "server/manager/members/inquiries.h"
#include "server/manager/prometheus/histogram.h"

enum { OPERATIONS_MAX = 640 };

/* Answers by operation and status, for /metrics. */
enum counted_status { COUNTED_200, COUNTED_400, COUNTED_500, COUNTED_OTHER, COUNTED_STATUSES };

struct api {
    struct api_config config;
    struct operation_targets targets;
    struct principals *principals;
    struct carriers *carriers;    /* Of sessions (sessions/carriers.h). */
    struct entrance *entrance;    /* The API's port; or: */
    struct MHD_Daemon *operators; /* the operator's socket. */
    atomic_size_t body_bytes;     /* Of all exchanges. */
    uint64_t seed;                /* With the number of an exchange, what its id is made from. */
    atomic_uint_fast64_t exchanges;
    atomic_uint output_fetches; /* Calls of GetTaskOutput that are under way. */
    atomic_uint_fast64_t answers[OPERATIONS_MAX + 1][COUNTED_STATUSES];
    struct histogram durations[OPERATIONS_MAX + 1];
    struct census *census;
    char *_Atomic region;               /* The cluster's; NULL: not read yet. */
    atomic_uint_fast64_t region_log_ms; /* No request of another region is logged before. */

    pthread_mutex_t lock; /* Guards what follows. */
    struct list waiting; /* Of struct waiting: in the core, with an exchange that waits for them. */
    struct list returned; /* Of struct exchange: back from the core, and not resumed yet. */
    size_t references;    /* The owner's, and one for each call in the core. The last one frees. */
    size_t resuming;      /* Calls that are back, until their connections are resumed. */
    pthread_cond_t resumed;
    bool closing;
};

/* A call in the core. */
struct waiting {
    struct call call;
    struct list link;
    struct api *api;
    struct exchange *exchange; /* NULL: cut loose, nobody waits for it any more. */
    ProtobufCMessage *request; /* Owned; the call borrows it. */
    const struct operation *operation;
    int rendered;               /* As operation.render, when the response is there. */
    ProtobufCMessage *response; /* Owned, as is the problem. */
    Command__Problem *problem;
    char secret[TOKEN_SECRET_TEXT]; /* Of a token that this call makes: only the answer has it. */
    struct caller caller;
    Sts__Session *session; /* The caller's, or NULL. Owned. */
    const char *registry;  /* As in api_config. */
    const struct backup_plan *backups;
    char *origin;           /* As in struct render. Owned. */
    int socket;             /* The exchange's, as long as there is one. */
    struct inquiry inquiry; /* This and the next: of one that goes round all managers (asked.h). */
    struct buffer question;
};

enum exchange_state {
    EXCHANGE_NEW,      /* Its first line has come. */
    EXCHANGE_READING,  /* Head and body arrive. */
    EXCHANGE_WAITING,  /* Suspended, the core has the call. */
    EXCHANGE_RETURNED, /* The core has done with it, and waiting holds the outcome. */
    EXCHANGE_CUT_OFF,  /* The API closed first. */
};

struct exchange {
    struct api *api;
    struct MHD_Connection *connection;
    struct MHD_Daemon *daemon;  /* Whose thread serves it. */
    struct list link;           /* In api.returned, and then among the companions of another. */
    struct list companions;     /* Returned with it, to its thread, which resumes them. */
    char id[37];                /* x-amzn-RequestId */
    uint64_t began_ns;          /* By uv_hrtime(). */
    char *uri;                  /* Path and query as sent; NULL: "/". */
    const char *method;         /* Borrowed from libmicrohttpd. */
    bool from_task;             /* Its worker has brought it (api_take). */
    struct presigned presigned; /* What its query has in place of an Authorization header. */
    enum api_protocol protocol;
    enum exchange_state state;
    struct buffer body; /* As it was sent, and signed. */
    struct buffer unzipped;
    struct bytes content; /* The body, unzipped; or for a link its query. Borrowed. */
    size_t body_seen;     /* Bytes that came, kept or not. */
    bool throttled;       /* No room for this body among all the others. */
    const struct operation *operation;
    struct caller caller;
    Sts__Session *session; /* The caller's, until the core has the call; or NULL. */
    struct waiting *waiting;
    ProtobufCMessage *asked;     /* Not submitted; of one that OPERATION_COMPOSES, for which */
    unsigned steps;              /* so many requests were made until now. */
    bool lacks_definition;       /* As authorize() found it last (struct access). */
    struct audit_record *record; /* NULL: this call is not recorded, or was already (recorded.h). */
    struct carrier *carrier;     /* Of a session, until the connection is upgraded; or NULL. */

    const struct gateway_service *service; /* To which it is passed on (gateway.h), or NULL. */
    void *passed;                          /* That service's own. */
    const void *subject;                   /* Of its operation: as access.subject. */
    bool is_coming;                        /* It is not complete, so that its answer has to wait: */
    struct MHD_Response *kept;             /* this one, or NULL. */
    unsigned kept_status;
};

/* request.c: begin with a call of an API, whose body is complete; and finish it when the core has
 * answered. Both queue an answer, or suspend. */
enum MHD_Result exchange_begin(struct exchange *exchange);
enum MHD_Result exchange_finish(struct exchange *exchange);
/* The path and the query as they were sent. */
const char *exchange_uri(const struct exchange *exchange);
/* The request for parsers, with this body. Borrows the exchange. */
struct http_request exchange_request(const struct exchange *exchange, struct bytes body);
/* Is it a GET with a form for its query, "/?Action=..."? */
bool exchange_is_link(const struct exchange *exchange);
/* Guarded work for this exchange was left (guard.h). */
enum MHD_Result answer_left(struct exchange *exchange);
/* Parse and validate what was asked. Gives *out. RENDER_PROBLEM: gives *out_problem, and *out all
 * the same if a cluster that is not there has to be reported before that problem. */
int operation_read(const struct operation *operation, enum api_protocol protocol,
                   const struct http_request *asked, char secret[TOKEN_SECRET_TEXT],
                   ProtobufCMessage **out, Command__Problem **out_problem);
/* call.collect of every write: the answer, from the core's transaction. */
void waiting_collect(struct call *call, const Command__CommandResult *result, struct txn *txn);

/* reply.c: queue an answer. */
/* As answer_text. */
enum MHD_Result answer_printed(struct exchange *exchange, struct buffer *body);
enum MHD_Result answer_problem(struct exchange *exchange, const Command__Problem *problem);
enum MHD_Result answer_refusal(struct exchange *exchange, Command__ErrorCode code,
                               const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Takes the contents of body. */
enum MHD_Result answer_text(struct exchange *exchange, unsigned status, const char *content_type,
                            struct buffer *body);
/* Queue this response. Takes it. */
enum MHD_Result answer_with(struct exchange *exchange, unsigned status,
                            struct MHD_Response *response);
/* An HTTP error outside of the API's own list; allow (may be NULL) is its Allow header. */
enum MHD_Result answer_http(struct exchange *exchange, unsigned status, const char *name,
                            const char *text, const char *allow);

/* unserved.c: exchange has no operation, since Cais has no such operation. */
enum MHD_Result answer_unserved(struct exchange *exchange);
/* Was the request signed for another service than ECS? S3's, say, have paths and methods of their
 * own. */
bool is_of_other_service(const struct exchange *exchange);

/* authenticate.c: the Authorization header, or what stands for it. NULL: there is none. */
const char *exchange_authorization(const struct exchange *exchange);
/* Why nobody has proved who he is, or NULL. Gives. *out_session: the caller's, if he is in one;
 * gives, with a problem too. out_key: gets what he signs with; untouched where any key is good. It
 * may be NULL. */
Command__Problem *caller_problem(const struct exchange *exchange, struct caller *out,
                                 Sts__Session **out_session, uint8_t out_key[SIGNATURE_KEY_BYTES]);
/* Why exchange->caller, who is known, may not call exchange->operation by this connection, whatever
 * policies say; or NULL. Gives. */
Command__Problem *operation_problem(const struct exchange *exchange, const Sts__Session *session);
/* As caller_problem(), of a client that shows a login's password (sts/session.h) and does not sign.
 */
Command__Problem *login_problem(const struct exchange *exchange, const char *password,
                                struct caller *out, Sts__Session **out_session);

/* region.c: log a request that is signed for another region than the cluster's, now and then. */
void region_log_mismatch(const struct exchange *exchange);
/* The problem's text with a note on such a mismatch, if that may be its cause; or NULL. Gives. */
char *region_explain(const struct exchange *exchange, const Command__Problem *problem);

/* status.c: the row of api.answers for an operation (NULL: none), and the operation of a row. */
size_t counted_row(const struct operation *operation);
enum MHD_Result answer_status(struct exchange *exchange);
enum MHD_Result answer_metrics(struct exchange *exchange);

/* The certificate of the authority that signs notifications, which is no secret
 * (notifications/signer.c). */
#define SIGNER_PATH "/SimpleNotificationService-"
enum MHD_Result answer_signer(struct exchange *exchange);

/* backup.c: the state, as a file. */
enum MHD_Result answer_backup(struct exchange *exchange);

/* sessions/upgrade.c: judge a call of an operation that upgrades, and open its session. */
enum MHD_Result answer_upgrade(struct exchange *exchange);

/* http_server.c: a piece of a body has come, for exchange->body. One that is too large, or for
 * which there is no room now (exchange->throttled), is read and forgotten. */
enum MHD_Result exchange_take_body(struct exchange *exchange, const char *data, size_t len);
/* Hand a call to the core and suspend; takes request, which may be NULL for a read.
 * False: closing, nothing was done and the request is freed. secret (NULL: none) is
 * TOKEN_SECRET_TEXT long; copied. */
bool exchange_submit(struct exchange *exchange, const struct operation *operation,
                     ProtobufCMessage *request, bool stale, const char *secret);
