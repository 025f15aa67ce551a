#include "server/policy/shared_issuers.h"

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/policy_internal.h"

#define BY_CLAIM(issuer, claim, prefix)                                                            \
    .name = issuer, .key = issuer ":" claim, .common_prefix = prefix
#define TURBONOMIC(issuer) BY_CLAIM(issuer, "sub", "system:serviceaccount:")
#define CLAIMS(...)                                                                                \
    .other_claims = (const char *const[])                                                          \
    {                                                                                              \
        __VA_ARGS__, NULL                                                                          \
    }

static const struct shared_issuer issuers[] = {
    {BY_CLAIM("token.actions.githubusercontent.com", "sub", "repo:"),
     CLAIMS("job_workflow_ref", "workflow_ref", "repository", "repository_id", "repository_owner",
            "repository_owner_id", "enterprise", "enterprise_id", "actor", "actor_id")},
    {BY_CLAIM("vstoken.actions.githubusercontent.com", "sub", "repo:")},
    {BY_CLAIM("oidc-configuration.audit-log.githubusercontent.com", "sub", "https://github.com/")},
    {BY_CLAIM("gitlab.com", "sub", "project_path:"),
     CLAIMS("namespace_id", "namespace_path", "project_id", "project_path", "user_id",
            "user_login")},
    {BY_CLAIM("app.terraform.io", "sub", "organization:"),
     CLAIMS("terraform_organization_id", "terraform_organization_name", "terraform_project_id",
            "terraform_workspace_id")},
    {BY_CLAIM("agent.buildkite.com", "sub", "organization:"),
     CLAIMS("organization_id", "organization_slug", "pipeline_id")},
    {BY_CLAIM("oidc.codefresh.io", "sub", "account:")},
    {BY_CLAIM("studio.datachain.ai/api", "sub", "credentials:")},
    {BY_CLAIM("scalr.io", "sub", "account:")},
    {BY_CLAIM("tokens.cloud.shisho.dev", "sub", "job:")},
    {BY_CLAIM("proidc.upbound.io", "sub", "mcp:")},
    {TURBONOMIC("rh-oidc.s3.us-east-1.amazonaws.com/22ejnvnnturfmt6km08idd0nt4hekbn7")},
    {TURBONOMIC("rh-oidc.s3.us-east-1.amazonaws.com/23e3sd27sju1hoou6ohfs68vbno607tr")},
    {TURBONOMIC("rh-oidc.s3.us-east-1.amazonaws.com/23ne21h005qjl3n33d8dui5dlrmv2tmg")},
    {TURBONOMIC("rh-oidc.s3.us-east-1.amazonaws.com/24jrf12m5dj7ljlfb4ta2frhrcoadm26")},
    {TURBONOMIC("oidc.op1.openshiftapps.com/2f785sojlpb85i7402pk3qogugim5nfb")},
    {TURBONOMIC("oidc.op1.openshiftapps.com/2c51blsaqa9gkjt0o9rt11mle8mmropu")},
    {BY_CLAIM("api.pulumi.com/oidc", "aud", "aws:")},
    {BY_CLAIM("oidc.vercel.com", "aud", "https://vercel.com/")},
    {BY_CLAIM("sandboxes.cloud", "aud", "")},
    {BY_CLAIM("cognito-identity.amazonaws.com", "aud", "")},
    /* Microsoft Sentinel. */
    {.name = "sts.windows.net/33e01921-4d64-4f8c-a055-5bdaffd5e33d",
     .key = "sts:RoleSessionName",
     .common_prefix = "MicrosoftSentinel_"},
};

static bool allows_web_identities(const struct statement *statement)
{
    static const struct policy_request no_keys;
    const struct globs *actions = &statement->actions;
    bool is_listed = false;

    for (size_t i = 0; i < actions->count && !is_listed; i++)
        is_listed =
            glob_match(&actions->items[i], text_bytes("sts:assumerolewithwebidentity"), &no_keys);
    return !statement->is_deny && is_listed != actions->is_except;
}

static bool names_customer(const struct conditions *conditions, const struct shared_issuer *issuer)
{
    for (const char *const *claim = issuer->other_claims; claim && *claim; claim++) {
        scope(text_free) char *key = mem_format("%s:%s", issuer->name, *claim);

        if (conditions_restrict_key(conditions, key, "", true))
            return true;
    }
    return conditions_restrict_key(conditions, issuer->key, issuer->common_prefix, false);
}

const struct shared_issuer *shared_issuer_unrestricted(const struct policy *trust)
{
    for (size_t i = 0; i < trust->count; i++) {
        const struct statement *statement = &trust->statements[i];

        if (!allows_web_identities(statement))
            continue;
        for (size_t n = 0; n < sizeof issuers / sizeof *issuers; n++)
            if (principals_have_issuer(&statement->principals, issuers[n].name) &&
                !names_customer(&statement->conditions, &issuers[n]))
                return &issuers[n];
    }
    return NULL;
}
