#include "server/manager/http/authorize.h"

#include <string.h>

#include "server/api/iam/oidc/api.h"
#include "server/api/operator/sessions.h"
#include "server/api/redact.h"
#include "server/api/sts/api.h"
#include "server/base/err.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/audit/audit_record.h"
#include "server/manager/guard.h"
#include "server/manager/http/audit_calls.h"
#include "server/manager/http/principals.h"
#include "server/manager/http/request_keys.h"
#include "server/manager/http/task_routes.h"
#include "server/model/task/cluster_policies.h"
#include "server/policy/managed.h"
#include "server/system/log.h"

#define ADMINISTRATOR_POLICY_ARN "arn:aws:iam::aws:policy/AdministratorAccess"

/* One inline document and ten managed policies, as AssumeRole accepts. */
enum { SESSION_POLICIES = 11 };

/* The state of one authorization, filled in by guarded work. */
struct authorization {
    const struct http_exchange *exchange;
    const struct caller *caller;
    const Sts__Session *session;
    const ProtobufCMessage *request;
    struct principal *cached; /* The principal as of its last call, or NULL. */
    struct principal *fresh;  /* The current principal, if the cached one is out of date. */
    struct access access;
    struct policy_principal principal;
    struct policy_named session_policies[SESSION_POLICIES];
    size_t session_count;
    /* The last resource's policy, parsed. A thousand needs of DeleteObjects share it. */
    const char *resource_document;
    struct policy *resource_policy;
    struct audit_record *record; /* NULL if the call is not audited. */
    bool only_identifies;        /* The call was already refused. */
    bool was_stale;              /* The tables that were read were missing an acknowledged write. */
    bool lacks_definition;
    Command__Problem *problem;
};

static bool has_policies(const struct caller *caller)
{
    return caller->kind == CALLER_USER || caller->kind == CALLER_ROLE;
}

/* Return whether this is an unsigned request to S3, which only a bucket's policy can allow. */
static bool is_public_request(const struct authorization *authorization)
{
    return authorization->caller->kind == CALLER_ANONYMOUS && authorization->exchange->service;
}

/* A task without an execution role may pull whatever no repository policy denies. */
static bool is_worker_login(const Sts__Session *session)
{
    return session && session->name && !session->role;
}

static bool needs_policy_check(const struct authorization *authorization)
{
    access_collector *access = authorization->exchange->operation->access;

    return has_policies(authorization->caller) || is_public_request(authorization) ||
           is_worker_login(authorization->session) || access == access_assume_role ||
           access == access_web_identity;
}

static State__IdentityKind kind_of(const struct caller *caller)
{
    return caller->kind == CALLER_ROLE ? STATE__IDENTITY_KIND__IDENTITY_ROLE
                                       : STATE__IDENTITY_KIND__IDENTITY_USER;
}

/* ---- the decision */

/* Parse a session's policies. Return 0, -errno, or RENDER_PROBLEM if one is deleted or cannot be
 * parsed, in which case nothing is allowed. */
static int read_session_policies(struct authorization *authorization)
{
    const Sts__Session *session = authorization->session;
    size_t count = session ? session->n_policies + session->n_policy_arns : 0;

    for (size_t i = 0; i < count && i < SESSION_POLICIES; i++) {
        bool managed = i >= session->n_policies;
        const char *arn = managed ? session->policy_arns[i - session->n_policies] : NULL;
        scope(text_free) char *document = managed ? NULL : mem_string(session->policies[i]);
        scope(text_free) char *error = NULL;
        struct policy *policy = NULL;
        int r = managed ? managed_policy_document(authorization->access.txn, arn, &document) : 0;

        if (r < 0)
            return err_up(r);
        if (!document || policy_parse(text_bytes(document), POLICY_IDENTITY, &policy, &error) != 0)
            return RENDER_PROBLEM;
        authorization->session_policies[authorization->session_count++] =
            (struct policy_named){policy, arn ? arn : "the session's policy"};
    }
    return 0;
}

static Command__Problem *refuse(const struct policy_request *question,
                                const struct policy_decision *decision)
{
    scope(buffer_fini) struct buffer text = {0};

    policy_explain(question, decision, &text);
    return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, "%s", buffer_text(&text));
}

/* Return NULL if the policy cannot be parsed. The caller frees the result. */
static struct policy *read_policy(const char *document, enum policy_kind kind)
{
    scope(text_free) char *error = NULL;
    struct policy *policy = NULL;

    if (kind == POLICY_RESOURCE)
        policy_parse_attached(text_bytes(document), &policy, &error);
    else
        policy_parse(text_bytes(document), kind, &policy, &error);
    return policy;
}

/* Return NULL if there is no document or it cannot be parsed. Borrowed until the next call. */
static const struct policy *resource_policy(struct authorization *authorization,
                                            const char *document, enum policy_kind kind)
{
    if (document != authorization->resource_document) {
        policy_free(authorization->resource_policy);
        authorization->resource_policy = document ? read_policy(document, kind) : NULL;
        authorization->resource_document = document;
    }
    return authorization->resource_policy;
}

static void evaluate_need(struct authorization *authorization, const struct policy_set *own,
                          const struct access_need *need)
{
    const char *document = need->trust_policy ? need->trust_policy : need->resource_policy;
    const struct policy *policy = resource_policy(
        authorization, document, need->trust_policy ? POLICY_TRUST : POLICY_RESOURCE);
    const struct policy_named resource = {policy, need->trust_policy ? "the role's trust policy"
                                                                     : "the resource's policy"};
    struct policy_request question = {.principal = authorization->principal};
    struct policy_set set = *own;
    struct policy_decision decision;

    if (document && !policy) {
        authorization->problem =
            problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, "The %s of %s cannot be parsed.",
                        need->trust_policy ? "trust policy" : "policy", need->resource);
        return;
    }
    set.resource = policy ? &resource : NULL;
    need = access_decide(need, &set, &question, &decision);
    if (authorization->record)
        audit_record_need(authorization->record, need, &decision);
    if (decision.verdict != POLICY_ALLOWED)
        authorization->problem = refuse(&question, &decision);
}

/* Evaluate the caller's policies. The operator gets one that allows everything. */
static void evaluate_needs(struct authorization *authorization, const struct principal *principal)
{
    const struct managed_policy *all = managed_policy_find(ADMINISTRATOR_POLICY_ARN);
    scope(policy_free) struct policy *everything = NULL;
    struct policy_named own;
    struct policy_set set = {.session = authorization->session_policies,
                             .session_count = authorization->session_count};

    if (principal) {
        set.identity = principal->policies;
        set.identity_count = principal->policy_count;
        set.boundary = principal->boundary.policy ? &principal->boundary : NULL;
    } else if (is_public_request(authorization)) {
        authorization->principal = (struct policy_principal){0};
    } else if (!caller_is_web_identity(authorization->caller)) {
        everything = read_policy(all->document, POLICY_IDENTITY);
        own = (struct policy_named){everything, all->arn};
        set.identity = &own;
        set.identity_count = 1;
    }
    for (struct access_need *need = authorization->access.needs; need && !authorization->problem;
         need = need->next)
        evaluate_need(authorization, &set, need);
}

static const char *arn_of(struct authorization *authorization, const struct principal *principal)
{
    const struct caller *caller = authorization->caller;
    const char *account = authorization->access.settings->account;

    if (principal && caller->kind == CALLER_ROLE)
        return access_text(&authorization->access, "arn:aws:sts::%s:assumed-role/%s/%s", account,
                           principal->record->name, caller->session);
    if (principal)
        return principal->arn;
    return *caller->key ? access_text(&authorization->access, "arn:aws:iam::%s:user/%s", account,
                                      caller->name)
                        : access_text(&authorization->access, "arn:aws:iam::%s:root", account);
}

/* Look up the caller's current principal. Return 0, -errno, or TABLE_ABSENT. */
static int find_principal(struct authorization *authorization, const struct principal **out)
{
    const struct caller *caller = authorization->caller;
    struct txn *txn = authorization->access.txn;
    uint64_t version;
    int r = table_identity_version(txn, &version);

    if (r == 0 && authorization->cached && authorization->cached->version == version)
        *out = authorization->cached;
    else if (r == 0) {
        r = principal_read(txn, authorization->access.settings, kind_of(caller), caller->name,
                           &authorization->fresh);
        *out = authorization->fresh;
    }
    return r < 0 ? err_up(r) : r;
}

static Command__Problem *refuse_deleted(const struct authorization *authorization)
{
    return problem_new(
        COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT,
        "The security token included in the request is invalid: its %s %s no longer exists.",
        authorization->caller->kind == CALLER_ROLE ? "role" : "user", authorization->caller->name);
}

static Command__Problem *refuse_unparsable(const struct principal *principal)
{
    return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                       "%s has a policy that this manager cannot parse, so nothing is allowed. %s",
                       principal->arn, principal->unparsed);
}

/* Return whether the session's role was deleted and then recreated with the same name. */
static bool is_role_recreated(const struct authorization *authorization,
                              const struct principal *principal)
{
    return authorization->caller->kind == CALLER_ROLE &&
           strcmp(principal->record->id, authorization->caller->id) != 0;
}

/* Return whether a requested resource has a policy of its own, besides the caller's. */
static bool has_other_policies(const struct access *access)
{
    for (const struct access_need *need = access->needs; need; need = need->next)
        if (need->trust_policy || need->resource_policy)
            return true;
    return false;
}

/* Get the permissions that the operation needs. Condition keys that the caller's policies do not
 * mention are not computed, unless a resource's policy might mention them. */
static int find_needs(struct authorization *authorization, const struct principal *principal)
{
    struct access *access = &authorization->access;
    int r;

    if (principal && authorization->session_count == 0) {
        access->wanted = principal->keys;
        access->wanted_count = principal->key_count;
    }
    request_keys(access, authorization->exchange, authorization->session, principal);
    r = access_collect(access);
    if (r < 0 || !access->wanted || !has_other_policies(access))
        return err_up(r);
    access->wanted = NULL;
    access->needs = NULL;
    access->request_keys = (struct access_need){0};
    request_keys(access, authorization->exchange, authorization->session, principal);
    return err_up(access_collect(access));
}

/* Outcomes: those of operation.access, and RENDER_PROBLEM. */
static int authorize_as(struct authorization *authorization, const struct principal *principal)
{
    int r = read_session_policies(authorization);

    if (r == RENDER_PROBLEM)
        authorization->problem = problem_new(
            COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
            "A policy of this session was deleted or cannot be parsed, so nothing is allowed.");
    if (r != 0)
        return render_up(r);
    r = find_needs(authorization, principal);
    if (r == 0)
        evaluate_needs(authorization, principal);
    return err_up(r);
}

/* No policies apply to this caller, so only record which resources the call affects. */
static int record_needs(struct authorization *authorization)
{
    static char *const no_keys[1];
    int r;

    authorization->access.wanted = no_keys;
    r = operation_access(authorization->exchange->operation)(&authorization->access);
    for (struct access_need *need = authorization->access.needs; need; need = need->next)
        audit_record_need(authorization->record, need, NULL);
    return err_up(r);
}

static void identify(struct authorization *authorization, const struct principal *principal)
{
    bool is_role = principal && authorization->caller->kind == CALLER_ROLE;

    authorization->principal = (struct policy_principal){.arn = arn_of(authorization, principal),
                                                         .role = is_role ? principal->arn : NULL};
    if (caller_is_web_identity(authorization->caller))
        authorization->principal = (struct policy_principal){
            .service =
                access_text(&authorization->access, OIDC_PROVIDER_ARN,
                            authorization->access.settings->account, authorization->caller->name)};
    if (authorization->record)
        audit_record_caller(authorization->record, authorization->access.settings,
                            authorization->caller, authorization->principal.arn,
                            principal ? principal->record : NULL, authorization->session);
}

/* A call that arrives while the cluster's first log entry is in flight may still be executed. No
 * account is known yet, and the only caller is root. */
static void identify_early(struct authorization *authorization)
{
    static const State__Settings unknown;

    if (authorization->record)
        audit_record_caller(authorization->record, &unknown, authorization->caller, NULL, NULL,
                            NULL);
}

static int authorize_in_txn(struct authorization *authorization, struct txn *txn)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    const struct principal *principal = NULL;
    int r = table_settings(txn, &settings);

    authorization->access.txn = txn;
    authorization->access.settings = settings;
    if (r == TABLE_ABSENT && !needs_policy_check(authorization)) {
        identify_early(authorization);
        return 0;
    }
    if (r == 0 && has_policies(authorization->caller))
        r = find_principal(authorization, &principal);
    if (r == TABLE_ABSENT || (principal && is_role_recreated(authorization, principal)))
        authorization->problem = refuse_deleted(authorization);
    else if (principal && principal->unparsed)
        authorization->problem = refuse_unparsable(principal);
    else if (r == 0 && cluster_policies_of(settings).checks_api_routes &&
             authorization->exchange->from_task)
        r = task_routes_check(txn, settings, authorization->caller->session,
                              authorization->exchange->operation->api->service,
                              &authorization->problem);
    if (r >= 0 && settings)
        identify(authorization, principal);
    if (r != 0 || authorization->problem || authorization->only_identifies)
        return render_up(r);
    r = needs_policy_check(authorization) ? authorize_as(authorization, principal)
                                          : record_needs(authorization);
    return render_up(r);
}

static void authorize_guarded(void *context)
{
    struct authorization *authorization = context;
    scope(guard_read_end) struct txn *txn = NULL;
    int r = guard_read(authorization->exchange->api->config.env, &txn);

    if (r == 0)
        r = authorize_in_txn(authorization, txn);
    authorization->was_stale =
        r == 0 && needs_policy_check(authorization) && tables_read_was_stale(txn);
    authorization->lacks_definition =
        needs_policy_check(authorization) && authorization->access.is_definition_missing;
    for (size_t i = 0; i < authorization->session_count; i++)
        policy_free((struct policy *)(uintptr_t)authorization->session_policies[i].policy);
    policy_free(authorization->resource_policy);
    access_fini(&authorization->access);
    if (r >= 0)
        return;
    log_error("api.authorize_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    authorization->problem = problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                                         "The state of this manager could not be read.");
}

/* Guarded work was aborted, so record the call without its results. */
static void discard_results(struct authorization *authorization)
{
    authorization->fresh = NULL;
    authorization->record = authorization->record ? audit_record_new() : NULL;
    authorization->problem =
        problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                    "An internal error kept this manager from authorizing this call: see "
                    "answer.failed in its log for the location.");
}

static Command__Problem *authorize_once(struct http_exchange *exchange, const Sts__Session *session,
                                        const ProtobufCMessage *request, bool only_identifies,
                                        bool *out_was_stale)
{
    const struct caller *caller = &exchange->caller;
    struct principals *principals = exchange->api->principals;
    struct authorization authorization = {
        .exchange = exchange,
        .caller = caller,
        .session = session,
        .request = request,
        .record = is_recorded(exchange) ? audit_record_new() : NULL,
        .only_identifies = only_identifies,
        .access = {
            .operation = exchange->operation, .request = request, .subject = exchange->subject}};

    *out_was_stale = false;
    if (!needs_policy_check(&authorization) && !authorization.record)
        return NULL;
    if (has_policies(caller))
        authorization.cached = principals_find(principals, kind_of(caller), caller->name);
    if (!guard_run(exchange->operation->name, authorize_guarded, &authorization))
        discard_results(&authorization);
    if (!needs_policy_check(&authorization)) { /* No check was made that could refuse the call. */
        problem_free(authorization.problem);
        authorization.problem = NULL;
    }
    audit_record_free(exchange->record);
    exchange->record = authorization.record;
    if (authorization.fresh)
        principals_put(principals, authorization.fresh);
    principal_free(authorization.fresh);
    principal_free(authorization.cached);
    exchange->lacks_definition = authorization.lacks_definition;
    *out_was_stale = authorization.was_stale;
    return authorization.problem;
}

/* Policies can depend on deferred tables, such as a task's tags or a family's newest revision. Most
 * calls read none that has uncommitted changes, so wait only if this one did. */
Command__Problem *authorize(struct http_exchange *exchange, const Sts__Session *session,
                            const ProtobufCMessage *request)
{
    bool was_stale;
    Command__Problem *problem = authorize_once(exchange, session, request, false, &was_stale);

    if (!was_stale)
        return problem;
    problem_free(problem);
    if (read_catch_up(&exchange->api->config.handle) < 0)
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                           "This manager is stopping, or its disk is full, so it cannot check the "
                           "caller's permissions: " NOTHING_DONE ". Try again.");
    return authorize_once(exchange, session, request, false, &was_stale);
}

static bool is_allowed(struct http_exchange *exchange, const struct operation *other,
                       const Sts__Session *session, const ProtobufCMessage *request)
{
    const struct operation *operation = exchange->operation;
    struct audit_record *record = steal(exchange->record);
    scope(problem_free) Command__Problem *problem = NULL;

    exchange->operation = other;
    problem = authorize(exchange, session, request);
    audit_record_free(exchange->record);
    exchange->record = record;
    exchange->operation = operation;
    return !problem;
}

bool authorize_also(struct http_exchange *exchange, const ProtobufCMessage *request)
{
    return is_allowed(exchange, operation_of_request(request->descriptor), exchange->session,
                      request);
}

/* ---- containers' output */

/* A service has up to 100 events, so the last decision is kept. */
struct logs_decision {
    struct http_exchange *exchange;
    char *service; /* NULL before the first decision; "" for all services. */
    bool is_allowed;
};

static int access_subject_logs(struct access *access)
{
    return err_up(access_service_logs(access, access->subject));
}

static bool may_read_logs(void *context, const char *service)
{
    struct logs_decision *last = context;
    struct http_exchange *exchange = last->exchange;
    struct operation reading = *exchange->operation;

    if (exchange->caller.read_only || text_equals(last->service, service ? service : ""))
        return last->is_allowed;
    reading.access = access_subject_logs;
    exchange->subject = service;
    last->is_allowed = is_allowed(exchange, &reading, exchange->pending->session, NULL);
    exchange->subject = NULL;
    free(last->service);
    last->service = mem_string(service ? service : "");
    return last->is_allowed;
}

void authorize_output(struct http_exchange *exchange, ProtobufCMessage *response)
{
    struct logs_decision last = {.exchange = exchange};

    if (has_policies(&exchange->caller) || exchange->caller.read_only)
        redact_output(response, may_read_logs, &last);
    free(last.service);
}

void record_refused(struct http_exchange *exchange, const Sts__Session *session)
{
    bool was_stale;

    if (is_recorded(exchange))
        problem_free(authorize_once(exchange, session, NULL, true, &was_stale));
}
