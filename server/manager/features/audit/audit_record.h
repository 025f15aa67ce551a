/*
 * A record of the audit trail: one call, in CloudTrail's record format. The caller, the request and
 * the policy statements that allowed it are added as they become known, and the record is printed
 * at the end.
 *
 * Secrets are never included (server/api/redact.h). Cais's additions to CloudTrail's members are in
 * additionalEventData: the manager, the task, its worker and the statements.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/sts.pb-c.h"
#include "server/api/access.h"
#include "server/api/render.h"

enum {
    RECORD_RESOURCES = 20,
    RECORD_REQUEST_BYTES = 16 << 10, /* Parts longer than these limits are omitted. */
    RECORD_RESPONSE_BYTES = 8 << 10,
    RECORD_VERDICT_BYTES = 8 << 10,
};

struct audit_record {
    char *account, *region; /* NULL if unknown. */
    char *task;             /* ARN of the calling task. */
    struct buffer identity; /* This and the next three fields hold JSON, or are empty. */
    struct buffer request, response;
    struct buffer verdicts;            /* Comma-separated objects. */
    char *resources[RECORD_RESOURCES]; /* ARNs. */
    size_t resource_count;
};

struct audit_record *audit_record_new(void);
void audit_record_free(struct audit_record *record); /* Accepts NULL. */

/* Record the caller, with its ARN, the record of its user or role, and its session. `user` and
 * `session` may be NULL. */
void audit_record_caller(struct audit_record *record, const State__Settings *settings,
                         const struct caller *caller, const char *arn, const State__Identity *user,
                         const Sts__Session *session);

/* Record the request. Secrets are redacted in place, so the request is unusable afterwards. */
void audit_record_request(struct audit_record *record, ProtobufCMessage *request);

/* Record a required permission and the policies' decision, which is NULL if the caller has no
 * policies. */
void audit_record_need(struct audit_record *record, const struct access_need *need,
                       const struct policy_decision *decision);

/* Record the response and the resources in it. The response is also redacted in place. */
void audit_record_response(struct audit_record *record, ProtobufCMessage *response);

/* The remaining fields of a record. Pointers may be NULL unless noted. */
struct audit_call {
    const struct operation *operation; /* Not NULL. */
    uint64_t now_ms;
    const char *request_id; /* A version 4 UUID. */
    const char *manager;
    const char *source, *agent;
    const char *worker;          /* The one that is sent the result. */
    const char *error, *message; /* Set if the call was refused. */
    bool has_uid;                /* `uid` identifies the user of the operator's socket. */
    unsigned uid;
};

/* Append the record as one line, without the newline. */
void audit_record_print(const struct audit_record *record, const struct audit_call *call,
                        struct buffer *out);

/* A secret, or some parameters, that a worker is sent. It has no values. */
struct secrets_read {
    const State__Settings *settings;
    const State__Identity *role; /* The execution role, or NULL. */
    const char *session;         /* The name of the role's session. */
    const char *task_arn;        /* NULL if the worker only pulls an image. */
    const char *worker;
    const char *arns[RECORD_RESOURCES];
    size_t count;        /* At least 1. */
    const char *problem; /* Why the worker gets no value, or NULL. */
};

/* Append the record of the call that ECS would make: GetSecretValue or GetParameters. */
void audit_secrets_print(const struct secrets_read *read, uint64_t now_ms, const char *manager,
                         struct buffer *out);

/* Append the record of something that the cluster did by itself as a result of an operator's
 * action. `detail` is the JSON object for requestParameters. */
void audit_event_print(const char *name, uint64_t now_ms, const char *manager, const char *detail,
                       struct buffer *out);
