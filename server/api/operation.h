/*
 * The registry of everything that Cais serves: a row for each operation, and a struct for each API.
 * All code that needs to know about operations uses these rows: the API front end, the checks on
 * forwarded calls, Raft commands, the disk space reserve, metrics and tests. See
 * docs/dev/adding-an-operation.md.
 */
#pragma once

#include <stdbool.h>
#include <string.h>

#include "proto/command.pb-c.h"
#include "server/api/access.h"
#include "server/api/command_build.h"
#include "server/api/operator/tokens.h"
#include "server/api/poll_source.h"
#include "server/api/render.h"
#include "server/api/state/timers.h"
#include "server/api/validate_check.h"

/* How the leader executes an operation (calls.c). */
enum operation_kind {
    OPERATION_READS,   /* It only reads. */
    OPERATION_CHANGES, /* With a command that is built from the request alone. */
    /* With a command that has tasks, for which the leader first chooses workers. */
    OPERATION_PLACES,
    OPERATION_COMPOSES, /* The API front end turns it into other requests (composed.h). */
    OPERATION_MANAGES,  /* It acts on the managers, and is not a Raft command (member_changes.h). */
    OPERATION_READS_LOCAL,  /* It reads data that each manager stores locally (members/inquiries.h).
                             */
    OPERATION_WRITES_LOCAL, /* It writes data that each manager stores locally. */
};

/* Whether the audit trail records the calls of an operation. */
enum operation_record {
    RECORD_CHANGES, /* If it changes something. */
    RECORD_ALWAYS,  /* It only reads, but returns secrets, credentials or the whole state. */
    RECORD_NEVER,   /* It changes nothing, whatever its kind is. */
};

/* The connections on which an operation may be called. */
enum operation_reach {
    REACH_ANY,
    REACH_PRIVATE, /* Only over HTTPS or from this machine, because it carries secrets. */
    REACH_SOCKET,  /* Only on the operator's socket: managers call it internally. */
};

/* Find the next request that is needed to fulfil render->request. Sets *out to a request for
 * another operation, which the caller frees, or leaves it NULL if nothing more is needed. `step`
 * counts the requests already executed for this call. Outcomes: enum render_outcome. */
typedef int operation_composer(struct render *render, unsigned step, ProtobufCMessage **out);

/* Return NULL if the request's policy can be evaluated, or else a problem that the
 * caller frees. */
typedef Command__Problem *policy_checker(const ProtobufCMessage *request);

struct operation {
    const struct api_definition *api;
    /* Includes its API's prefix: "secretsmanager.CreateSecret". ECS and operator operations have no
     * prefix. Managers use this name with each other. */
    const char *name;
    const ProtobufCMessageDescriptor *request;
    const ProtobufCMessageDescriptor *response;
    validate_operation *validate; /* Runs after all rules. May be NULL. */
    /* Outcomes: enum render_outcome. With render_managed, apply builds the response. NULL: the
     * response is a stream (Backup, or an upgraded connection). */
    int (*render)(struct render *render);
    enum operation_kind kind;
    /* It adds to the state, so it is refused while the managers are short of disk space. */
    bool grows;
    /* Called before validation to add the manager's own values to the request, such as a new
     * secret. May be NULL. */
    int (*prepare)(ProtobufCMessage *request, random_source *random_fill,
                   char secret[TOKEN_SECRET_TEXT]);
    /* Adds the revision to the task definition family that a request names, before it is
     * authorized again. NULL: definition_pin() (ecs/definition/pin.h). */
    int (*pin)(struct txn *txn, ProtobufCMessage *request);
    command_builder *build;      /* NULL: command_wrap_request(). */
    operation_composer *compose; /* For OPERATION_COMPOSES. */
    const char *rest;            /* API_REST: its template. If two match, the first row wins. */
    /* Declares what it requires of the caller's policies. NULL: use the API's default. */
    access_collector *access;
    /* Checks the policy that a valid request stores, if that is not in one of IAM's members
     * (iam/unsupported.h). May be NULL. */
    policy_checker *check_policy;
    const struct api_resource *resource; /* For render_resource_tags() (kit/resource.h). */
    const struct field_rule *rules;      /* Checked after its API's rules (kit/rules.h). */
    enum operation_record record;
    enum operation_reach reach;
    /* The message that each manager returns for OPERATION_READS_LOCAL and OPERATION_WRITES_LOCAL;
     * NULL: the response type. */
    const ProtobufCMessageDescriptor *finding;
    /* An OPERATION_WRITES_LOCAL that waits for all connected managers instead of a majority, so
     * that a client's bulk data cannot pile up on the way to a slow one. */
    bool awaits_all;
    bool upgrades; /* Its connection becomes a session (operator/sessions.h). */
    /* Allowed without a signature, because the request's contents authorise the sender. */
    bool open;
    const struct poll_source *polls; /* Set if it waits until there is something to change. */
    /* Adds data that needs no table to a rendered response. Unlike a write's renderer, it does not
     * run on the core's thread. May be NULL. */
    void (*complete)(const void *request, void *response);
    /* A write whose renderer reads too much for the core's thread. It runs afterwards like a
     * read's, without the result, so the write must be to tables that are not deferred. */
    bool renders_as_read;
};

/* A server error contains this phrase if the call is safe to retry, whatever it changes. */
#define NOTHING_DONE "nothing was done"

/* Return the function that declares the operation's policy requirements. */
access_collector *operation_access(const struct operation *operation);

static inline bool operation_reads(const struct operation *operation)
{
    return operation->kind == OPERATION_READS || operation->kind == OPERATION_READS_LOCAL;
}

/* Return whether the operation uses data that managers store locally, without involving the
 * core. */
static inline bool operation_fans_out(const struct operation *operation)
{
    return operation->kind == OPERATION_READS_LOCAL || operation->kind == OPERATION_WRITES_LOCAL;
}

/* Return whether the operation asks the core to change something. */
static inline bool operation_writes(const struct operation *operation)
{
    return !operation_reads(operation) && operation->kind != OPERATION_COMPOSES &&
           operation->kind != OPERATION_WRITES_LOCAL;
}

/* Return whether the audit trail records its calls. */
static inline bool operation_is_recorded(const struct operation *operation)
{
    return operation->record == RECORD_ALWAYS ||
           (operation->record == RECORD_CHANGES && !operation_reads(operation));
}

/* An API's name for an error. A typed SDK knows only the errors that the service model lists for
 * the operation, whereas the tables and apply use one code for each kind of failure. */
struct error_row {
    const char *operation; /* Without prefix; NULL: all operations. The first matching row wins. */
    Command__ErrorCode code;
    const char *name;
};

/* The rows for failed authentication that IAM and similar query APIs share. */
/* clang-format off */
#define QUERY_AUTHENTICATION_ERRORS                                                                \
    {NULL, COMMAND__ERROR_CODE__ERROR_MISSING_AUTHENTICATION_TOKEN, "MissingAuthenticationToken"}, \
    {NULL, COMMAND__ERROR_CODE__ERROR_INCOMPLETE_SIGNATURE, "IncompleteSignature"},                \
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_SIGNATURE, "SignatureDoesNotMatch"},                 \
    {NULL, COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT, "InvalidClientTokenId"},                \
    {NULL, COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN, "ExpiredToken"},                              \
    {NULL, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, "AccessDenied"}
/* clang-format on */

/* An error whose code in the query protocol differs from its name. */
struct query_error {
    const char *name; /* "QueueDoesNotExist" */
    const char *code; /* "AWS.SimpleQueueService.NonExistentQueue" */
};

/* An error of a REST API whose HTTP status is not 400. */
struct error_status {
    const char *name;
    unsigned status;
};

/* Wire protocols. An API is served in each protocol for which its struct has the fields that
 * identify the operation. */
enum api_protocol {
    API_JSON, /* The operation is in X-Amz-Target; requests and responses are JSON. */
    /* /service/TARGET/operation/NAME; requests and responses are CBOR (proto/wire/cbor.h). */
    API_CBOR,
    /* The request is a form (proto/wire/form.h) whose Action is the operation; the response is
     * XML. */
    API_QUERY,
    API_EC2,      /* Like API_QUERY, in EC2's own dialect of forms and XML. */
    API_REST,     /* Method and path select the operation (proto/wire/rest.h); bodies are JSON. */
    API_REST_XML, /* Like API_REST, with bodies in XML. */
};

static inline bool protocol_is_rest(enum api_protocol protocol)
{
    return protocol == API_REST || protocol == API_REST_XML;
}

struct apply;
struct tables_check;

/* Applies a Raft command whose body is `message`. Returns 0, enum apply_outcome or -errno. */
typedef int command_applier(struct apply *a, const void *message);

struct command_row {
    Command__Command__BodyCase body;
    command_applier *apply;
};

struct api_definition {
    const char *service;        /* Its name in IAM and in signatures: "ssm". */
    enum api_protocol protocol; /* Its clients' protocol; the primary one if there are several. */
    const char *target;  /* API_JSON, API_CBOR: the service's name in its model, and a dot. */
    const char *version; /* API_QUERY: "2011-06-15". */
    const char *prefix;  /* The prefix of operation.name. */
    const struct operation *operations;
    size_t operation_count;
    const struct error_row *errors;
    size_t error_count;
    const struct query_error *query_errors;
    size_t query_error_count;
    const struct error_status *statuses;
    size_t status_count;
    const struct command_row *commands;
    size_t command_count;
    const struct timer_row *timers; /* Its kinds of timer (state/timers.h). */
    size_t timer_count;
    const struct member_key *member_keys;
    size_t member_key_count;
    const struct tagging *taggings; /* Without a matching row, the action is TagResource. */
    size_t tagging_count;
    const char *request_tag_prefix;  /* The API's own form of "aws:RequestTag/". May be NULL. */
    const char *resource_tag_prefix; /* The same for "aws:ResourceTag/". */
    const char *tls_version_key;     /* Its condition key for the version of TLS. May be NULL. */
    const struct record_table *const *tables; /* NULL-terminated (kit/table.h). May be NULL. */
    const struct field_rule *rules;           /* Validation rules for its requests (kit/rules.h). */
    Command__ErrorCode invalid; /* Error code for a rule's own message and for `bad_token`. */
    const char *bad_token;      /* Error message for an invalid page token. */
    /* Checks the consistency of its tables. May be NULL. */
    int (*check)(struct tables_check *check);
    /* Set if its resources have URLs at this server, to which clients may post. Copies what the URL
     * names into the parsed request. Its renderers get render.origin. */
    void (*locate)(ProtobufCMessage *request, const char *uri);
    /* Copies what apply must know about the caller into a valid request. May be NULL. */
    void (*set_caller)(ProtobufCMessage *request, const struct caller *caller);
    /* A form names its operation only in its body, so all forms get the size limit of this request.
     * NULL: the default limit. */
    const ProtobufCMessageDescriptor *largest_form;
    bool is_global;             /* SDKs sign its requests for us-east-1, whatever their region. */
    bool has_header_parameters; /* So all x-amz- headers of its requests must be signed. */
    bool sends_query_errors;    /* Errors have the header x-amzn-query-error without being asked. */
    access_collector *access;   /* Default for operations without their own. NULL: access_any(). */
    bool operators;             /* Cais's own API for operators; tasks may not call it. */
    bool readable;              /* Read-only access keys may call its listing operations. */
};

/* In an api_definition, set the array with this name and its length. */
#define API_ROWS(name, count) .name = (name), .count = sizeof(name) / sizeof *(name)
#define API_TABLES(...)       .tables = ((const struct record_table *const[]){__VA_ARGS__, NULL})

/* Return the operation's name without the API's prefix: "CreateSecret". */
static inline const char *operation_action(const struct operation *operation)
{
    return operation->name + strlen(operation->api->prefix);
}

/* Whether a read-only access key may call it. */
static inline bool operation_only_lists(const struct operation *operation)
{
    if (!operation->api->readable || operation->reach != REACH_ANY)
        return false;
    return operation->api->operators ? !operation_is_recorded(operation)
                                     : operation_reads(operation);
}

/* All APIs (apis.c). */
extern const struct api_definition *const apis[];
extern const size_t api_count;

/* Return the row for this command, or NULL if this program does not know it. */
const struct command_row *command_row_of(Command__Command__BodyCase body);
/* Return a table's declaration, or the type of its records. NULL: they are not messages. */
const struct record_table *record_table_of(enum table table);
const ProtobufCMessageDescriptor *record_type(enum table table);

/* Return the operation with this name, including its prefix, or NULL. */
const struct operation *operation_named(const char *name);
/* Return the operation with this X-Amz-Target, or NULL. This needs no table, and is slower. */
const struct operation *operation_search_target(const char *target);
/* A hash table of all operations by X-Amz-Target, in which each request is looked up. */
enum { OPERATION_SLOTS = 2048 };
struct operation_targets {
    const struct operation *slots[OPERATION_SLOTS]; /* NULL: free. */
};
void operation_targets_init(struct operation_targets *targets);
/* Look up an operation by X-Amz-Target, or return NULL. With `operators`, operator operations are
 * included. */
const struct operation *operation_of_target(const struct operation_targets *targets,
                                            const char *target, bool operators);

/* Return the API's name for an error: "ClusterNotFoundException". `operation` is NULL if it is
 * unknown. */
const char *operation_error(const struct operation *operation, Command__ErrorCode code);
/* Return the HTTP status for the error with this name. */
unsigned operation_error_status(const struct operation *operation, Command__ErrorCode code,
                                const char *name);
/* Return the query protocol's code for the error with this name. `operation` is NULL if it is
 * unknown. */
const char *operation_query_error(const struct operation *operation, const char *name);

/* Look up an operation by its request type, or return NULL. */
const struct operation *operation_of_request(const ProtobufCMessageDescriptor *type);

/* Return the operation with this 0-based index, or NULL past the end. */
const struct operation *operation_at(size_t index);
size_t operation_index(const struct operation *operation);
size_t operation_count(void);

/* Look up an operation by a path that ends in "/service/TARGET/operation/NAME". */
const struct operation *operation_of_path(const struct operation_targets *targets, const char *path,
                                          bool operators);

/* Look up an operation by method and path, using operation.rest. */
const struct operation *operation_of_rest(enum api_protocol protocol, const char *method,
                                          const char *uri);

/* Look up an operation by a form's Action and Version. The version selects the API. */
const struct operation *operation_of_form(const char *action, const char *version);

/* Return the API for an X-Amz-Target, or NULL if Cais does not serve it. */
const struct api_definition *api_of_target(const char *target);

enum validate_outcome {
    VALIDATE_REFUSED = 1,
    VALIDATE_NO_ID = 2, /* A malformed id. ECS first reports a missing cluster. */
};

/* Check that a request is well-formed; its type determines the operation. Apply does the checks
 * that need the tables. On failure, *out_problem is the first problem found, with the API's code
 * and wording; the caller frees it. Outcomes: enum validate_outcome. */
int validate_request(const ProtobufCMessage *request, Command__Problem **out_problem);
