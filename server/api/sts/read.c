/* Caller identity and temporary credentials. The credentials are not stored (session.h). */
#include <string.h>

#include "proto/sts.pb-c.h"
#include "server/api/iam/names.h"
#include "server/api/iam/oidc/api.h"
#include "server/api/iam/principal.h"
#include "server/api/render.h"
#include "server/api/sts/api.h"
#include "server/api/sts/jwt.h"
#include "server/api/sts/session.h"
#include "server/base/text.h"

enum {
    ROLE_SESSION_S = 60 * 60, /* Default session durations. */
    USER_SESSION_S = 12 * 60 * 60,
};

/* ---- GetCallerIdentity */

static int describe_user(struct render *render, Sts__GetCallerIdentityResponse *response)
{
    scope(identity_record_free) State__Identity *user = NULL;
    int r =
        table_get(render->txn, &identity_table,
                  identity_key(STATE__IDENTITY_KIND__IDENTITY_USER, render->caller->name), &user);

    if (r != 0)
        return r > 0 ? render_gone(render) : err_up(r);
    response->user_id = mem_string(user->id);
    response->arn = identity_arn(render->settings, user);
    return 0;
}

/* An access key from `cais keys` appears as a user of the account. A caller that needs no key
 * appears as the account root. */
int render_get_caller_identity(struct render *render)
{
    Sts__GetCallerIdentityResponse *response = render->response;
    const struct caller *caller = render->caller;
    const char *account = render->settings->account;

    response->account = mem_string(account);
    switch (caller->kind) {
    case CALLER_USER:
        return render_up(describe_user(render, response));
    case CALLER_ROLE:
        response->user_id = mem_format("%s:%s", caller->id, caller->session);
        response->arn = mem_format("arn:aws:sts::%s:assumed-role/%s/%s", account, caller->name,
                                   caller->session);
        return 0;
    case CALLER_KEY:
        response->user_id = mem_string(caller->key);
        response->arn = mem_format("arn:aws:iam::%s:user/%s", account, caller->name);
        return 0;
    case CALLER_ANONYMOUS:
    case CALLER_OPERATOR:
        break;
    }
    response->user_id = mem_string(account);
    response->arn = mem_format("arn:aws:iam::%s:root", account);
    return 0;
}

/* ---- sessions */

/* Create credentials for the session that expire after `seconds`. */
static int issue(struct render *render, Sts__Session *session, uint64_t seconds,
                 Sts__Credentials **out)
{
    struct session_credentials issued;
    int r;

    SET(session, issued_ms, render->now_ms);
    SET(session, expires_ms, render->now_ms + seconds * 1000);
    r = session_issue(render->settings, session, render->random_fill, &issued);
    if (r < 0)
        return err_up(r);
    *out = mem_new(Sts__Credentials);
    sts__credentials__init(*out);
    (*out)->access_key_id = mem_string(issued.key);
    (*out)->secret_access_key = mem_string(issued.secret);
    (*out)->session_token = mem_string(issued.token);
    SET_TIME(*out, expiration, session->expires_ms);
    session_credentials_fini(&issued);
    return 0;
}

int render_get_session_token(struct render *render)
{
    const Sts__GetSessionTokenRequest *request = render->request;
    Sts__GetSessionTokenResponse *response = render->response;
    Sts__Session session = STS__SESSION__INIT;

    if (render->session)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                             "Cannot call GetSessionToken with session credentials");
    session.key = (char *)(uintptr_t)render->caller->key;
    return err_up(
        issue(render, &session,
              request->has_duration_seconds ? (uint64_t)request->duration_seconds : USER_SESSION_S,
              &response->credentials));
}

/* Determine the session's duration. A role that assumes another role is limited to one hour. */
static int check_duration(struct render *render, const Sts__AssumeRoleRequest *request,
                          const State__Identity *role, uint64_t *out)
{
    uint64_t seconds =
        request->has_duration_seconds ? (uint64_t)request->duration_seconds : ROLE_SESSION_S;
    bool chained = render->caller->kind == CALLER_ROLE;

    if (seconds > role->session_s && request->has_duration_seconds)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                             "The requested DurationSeconds exceeds the MaxSessionDuration set for "
                             "this role.");
    if (chained && seconds > ROLE_SESSION_S)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                             "The requested DurationSeconds exceeds the 1 hour session limit for "
                             "roles assumed by role chaining");
    *out = seconds;
    return 0;
}

/* Fill in the session. It borrows from `request` and `role`, except for the policy_arns array,
 * which the caller frees. */
static void describe(const Sts__AssumeRoleRequest *request, const State__Identity *role,
                     Sts__Session *out)
{
    out->role = role->name;
    out->id = role->id;
    out->name = request->role_session_name;
    out->n_policies = request->policy != NULL;
    out->policies = (char **)(uintptr_t)&request->policy;
    out->n_tags = request->n_tags;
    out->tags = request->tags;
    out->policy_arns = mem_new_array(char *, request->n_policy_arns + 1);
    for (size_t i = 0; i < request->n_policy_arns; i++)
        out->policy_arns[out->n_policy_arns++] = request->policy_arns[i]->arn;
}

/* Check only that the session policies exist. They are looked up again when they are used. */
static int check_policies(struct render *render, const Sts__AssumeRoleRequest *request)
{
    for (size_t i = 0; i < request->n_policy_arns; i++) {
        scope(text_free) char *document = NULL;
        int r = managed_policy_document(render->txn, request->policy_arns[i]->arn, &document);

        if (r < 0)
            return err_up(r);
        if (!document)
            return render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                 "Managed policy %.255s does not exist.",
                                 request->policy_arns[i]->arn);
    }
    return 0;
}

/* `provider` is the ARN of a web identity's provider, or NULL. */
static int assume(struct render *render, const Sts__AssumeRoleRequest *request, char *provider,
                  Sts__AssumeRoleResponse *response)
{
    scope(identity_record_free) State__Identity *role = NULL;
    Sts__Session session = STS__SESSION__INIT;
    Sts__AssumedRoleUser *user;
    uint64_t seconds;
    int r = table_identity_by_arn(render->txn, request->role_arn, &role);

    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                             "Role %.255s does not exist.", request->role_arn);
    if (r == 0)
        r = check_duration(render, request, role, &seconds);
    if (r == 0)
        r = check_policies(render, request);
    if (r != 0)
        return render_up(r);
    describe(request, role, &session);
    session.provider = provider;
    r = issue(render, &session, seconds, &response->credentials);
    free(session.policy_arns);
    if (r == 0 && strlen(response->credentials->session_token) > SESSION_TOKEN_BYTES)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
            "The session's policies and tags produce a token of more than %d bytes.",
            SESSION_TOKEN_BYTES);
    response->assumed_role_user = user = mem_new(Sts__AssumedRoleUser);
    sts__assumed_role_user__init(user);
    user->assumed_role_id = mem_format("%s:%s", role->id, request->role_session_name);
    user->arn = mem_format("arn:aws:sts::%s:assumed-role/%s/%s", render->settings->account,
                           role->name, request->role_session_name);
    return err_up(r);
}

int render_assume_role(struct render *render)
{
    return render_up(assume(render, render->request, NULL, render->response));
}

/* ---- AssumeRoleWithWebIdentity */

/* Check that the token is meant for a provider of this account, and describe it in the response. */
static int accept_token(struct render *render, const char *token)
{
    Sts__AssumeRoleWithWebIdentityResponse *response = render->response;
    scope(oidc_provider_record_free) State__OidcProvider *provider = NULL;
    scope(jwt_fini) struct jwt jwt;
    const char *audience;
    int r = jwt_decode(token, &jwt) && caller_is_web_identity(render->caller)
                ? table_get(render->txn, &oidc_provider_table, key_text(render->caller->name),
                            &provider)
                : TABLE_ABSENT;

    if (r != 0)
        return r < 0
                   ? err_up(r)
                   : render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                                   "No OpenIDConnect provider found in your account for https://%s",
                                   render->caller->name);
    for (size_t i = 0; (audience = jwt_claim(&jwt, "aud", i)); i++)
        if (text_in_array(audience, provider->client_ids, provider->n_client_ids))
            break;
    if (!audience)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                             "Incorrect token audience");
    response->audience = mem_string(audience);
    response->subject_from_web_identity_token = mem_string(jwt_claim(&jwt, "sub", 0));
    response->provider = mem_format(OIDC_PROVIDER_ARN, render->settings->account, provider->name);
    return 0;
}

int render_web_identity(struct render *render)
{
    const Sts__AssumeRoleWithWebIdentityRequest *request = render->request;
    Sts__AssumeRoleWithWebIdentityResponse *response = render->response;
    const Sts__AssumeRoleRequest plain = {
        .role_arn = request->role_arn,
        .role_session_name = request->role_session_name,
        .policy = request->policy,
        .policy_arns = request->policy_arns,
        .n_policy_arns = request->n_policy_arns,
        .duration_seconds = request->duration_seconds,
        .has_duration_seconds = request->has_duration_seconds,
    };
    Sts__AssumeRoleResponse assumed = STS__ASSUME_ROLE_RESPONSE__INIT;
    int r = accept_token(render, request->web_identity_token);

    if (r == 0)
        r = assume(render, &plain, response->provider, &assumed);
    response->credentials = assumed.credentials;
    response->assumed_role_user = assumed.assumed_role_user;
    return render_up(r);
}
