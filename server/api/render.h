/*
 * Builds responses from the tables. Shared by the renderers of all operations (read*.c and
 * describe.c of each API).
 *
 * A renderer reads the request, a read transaction and, for a write, the result of applying it. It
 * fills in the response, which is allocated with malloc and freed as a whole. Records that are read
 * may be taken apart: their lists move into the response instead of being copied.
 */
#pragma once

#include <stdbool.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/command.pb-c.h"
#include "proto/limits/names.h"
#include "proto/sts.pb-c.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/random.h"
#include "server/base/scope.h"

enum render_outcome {
    RENDER_PROBLEM = 1, /* render->problem is set, and is the response. */
    /* Rendering was aborted by a bug (guard.h). No renderer returns this itself. */
    RENDER_ABORTED = 2,
};

enum caller_kind {
    CALLER_OPERATOR,  /* On the operator's socket; or anyone, if any key is accepted. */
    CALLER_KEY,       /* With a key from `cais keys`, which has full or read-only access. */
    CALLER_USER,      /* An IAM user, limited by policies. */
    CALLER_ROLE,      /* A role session, limited by policies. */
    CALLER_ANONYMOUS, /* An unsigned call to an open operation. */
};

/* The identity that signed a request. */
struct caller {
    enum caller_kind kind;
    char key[ACCESS_KEY_ID_CHARS + 1];          /* "": the caller needs no key, as in a lab. */
    char name[LIMIT_NAME_CHARS + 1];            /* Name of the key, user or role. */
    char id[ACCESS_KEY_ID_CHARS + 2];           /* The role's id. */
    char session[LIMIT_SESSION_NAME_CHARS + 1]; /* The session's name. */
    bool read_only;
};

/* One manager's response to an OPERATION_READS_LOCAL or OPERATION_WRITES_LOCAL operation. */
struct manager_part {
    const char *manager;
    /* Of type operation.finding (operation.h); NULL: the manager did not respond. */
    const ProtobufCMessage *response;
};

struct render {
    struct txn *txn;
    const State__Settings *settings;
    const void *request;                  /* Has the operation's request type. */
    const Command__CommandResult *result; /* For a write; otherwise NULL. */
    const struct caller *caller;
    const Sts__Session *session; /* The caller's session, or NULL. */
    const char *registry; /* The image registry's host, as configured by the operator; or NULL. */
    /* The API's origin as the caller addressed it: "https://host:4510"; or NULL. */
    const char *origin;
    const char *secret; /* The secret of a newly created token; otherwise "". */
    /* This manager's backup plan (operator/backups.h); or NULL. */
    const struct backup_plan *backups;
    const struct manager_part *parts; /* For an operation that fans out to all managers. */
    size_t part_count;
    uint64_t now_ms; /* Since the epoch. */
    random_source *random_fill;
    void *response; /* Has the operation's response type, with no fields set yet. */
    Command__Problem *problem;
    /* A record that the items of a page mostly share, or NULL. The caller of the renderer frees it.
     */
    ProtobufCMessage *cached;
    /* For operations that report the condition of services; or NULL (operator_services.proto). */
    const struct Operator__RequestErrors *request_errors;
    const struct log_sizes *log_sizes; /* For DescribeLogGroups; or NULL (log_store.h). */
    const char *user_agent;            /* Only while an operation is composed; may be NULL. */
};

/* Set an optional scalar. */
#define SET(message, member, value) ((message)->has_##member = 1, (message)->member = (value))

/* Append to a repeated field. Takes ownership of `item`. */
#define ADD(message, member, item)                                                                 \
    do {                                                                                           \
        (message)->member =                                                                        \
            mem_resize((message)->member, (message)->n_##member + 1, sizeof(message)->member[0]);  \
        (message)->member[(message)->n_##member++] = (item);                                       \
    } while (0)

/* Move a repeated field to another message, in which it must be empty. */
#define MOVE_LIST(to, to_member, from, from_member)                                                \
    ((to)->n_##to_member = (from)->n_##from_member, (to)->to_member = (from)->from_member,         \
     (from)->n_##from_member = 0, (from)->from_member = NULL)

/* Refuse the request: set the problem and evaluate to RENDER_PROBLEM. */
#define render_refuse(render, code, ...)                                                           \
    ((render)->problem = problem_new((code), __VA_ARGS__), RENDER_PROBLEM)

/* Propagate an error or an outcome. */
static inline int render_up_at(int r, const char *file, int line, const char *func)
{
    return r < 0 ? err_up_at(r, file, line, func) : r;
}

#define render_up(r) render_up_at((r), __FILE__, __LINE__, __func__)

/* Set a timestamp from the tables; 0 leaves it absent. */
#define SET_TIME(message, member, ms)                                                              \
    do {                                                                                           \
        if ((ms) != 0)                                                                             \
            SET(message, member, (int64_t)(ms));                                                   \
    } while (0)

/* Clamp a counter from the tables to ECS's integer type. */
static inline int32_t as_count(uint32_t value)
{
    return value > INT32_MAX ? INT32_MAX : (int32_t)value;
}

/* Create a map entry. Copies `key` and takes ownership of `value`. */
Ecs__MapEntry *render_entry(const char *key, char *value);

/* Refuse a write whose new resource was removed before the response was rendered. */
int render_gone(struct render *render);

/* Return values of an `each` callback. */
enum { WALK_CONTINUE = 0, WALK_STOP = 1 };

/* The renderer for operations whose response is built by apply or the leader. If they built none,
 * the response is empty. */
int render_managed(struct render *render);
