/* Test which trust policies for shared OpenID Connect issuers IAM accepts. */
#include "tests/unit/identity_steps.h"

#define GITHUB "token.actions.githubusercontent.com"
#define WEB    "'Action':'sts:AssumeRoleWithWebIdentity'"

#define TEST_OF(op, key, values) "'" op "':{'" key "':" values "}"
#define SUB(op, values)          TEST_OF(op, GITHUB ":sub", values)
#define ANY_SUB                  SUB("StringLike", "'*'") ","

static const struct {
    const char *why, *condition;
    bool is_accepted;
    const char *issuer, *action; /* NULL: GitHub, and WEB. */
} cases[] = {
    {"one branch", SUB("StringEquals", "'repo:shop/web:ref:refs/heads/main'"), .is_accepted = true},
    {"one owner", SUB("StringLike", "['repo:shop/*','repo:shop@1/*']"), .is_accepted = true},
    {"any case", SUB("StringEqualsIgnoreCase", "'Repo:Shop/web:pull_request'"),
     .is_accepted = true},
    {"a custom subject", SUB("StringLike", "'repository_owner_id:1:*'"), .is_accepted = true},
    {"every token has a subject", SUB("ForAllValues:StringLike", "'repo:shop/*'"),
     .is_accepted = true},
    {"so IfExists changes nothing", SUB("StringLikeIfExists", "'repo:shop/*'"),
     .is_accepted = true},
    {"a workflow", TEST_OF("StringLike", GITHUB ":job_workflow_ref", "'shop/ci/*'"),
     .is_accepted = true},
    {"another claim names the owner",
     ANY_SUB TEST_OF("StringEquals", GITHUB ":repository_owner", "'shop'"), .is_accepted = true},
    {"or its number", ANY_SUB TEST_OF("NumericEquals", GITHUB ":repository_id", "1"),
     .is_accepted = true},
    {"no role is assumed", SUB("StringLike", "'*'"), .is_accepted = true,
     .action = "'Action':'sts:TagSession'"},

    {"no condition", "", .is_accepted = false},
    {"only the audience", TEST_OF("StringEquals", GITHUB ":aud", "'sts.amazonaws.com'"),
     .is_accepted = false},
    {"a wildcard", SUB("StringLike", "'*'"), .is_accepted = false},
    {"several", SUB("StringLike", "'?*?'"), .is_accepted = false},
    {"a wildcard as text", SUB("StringEquals", "'*'"), .is_accepted = false},
    {"one value of a list", SUB("ForAnyValue:StringLike", "['repo:shop/*','*']"),
     .is_accepted = false},
    {"the label", SUB("StringLike", "'repo:*'"), .is_accepted = false},
    {"a part of it", SUB("StringLike", "'re*'"), .is_accepted = false},
    {"another label", SUB("StringLike", "'repository_owner:*'"), .is_accepted = false},
    {"any owner", SUB("StringLike", "'repo:*/web:ref:refs/heads/main'"), .is_accepted = false},
    {"a branch can have any name", SUB("StringLike", "'*shop/web*'"), .is_accepted = false},
    {"the caller's choice", SUB("StringLike", "'repo:${sts:RoleSessionName}/*'"),
     .is_accepted = false},
    {"all but one", SUB("StringNotEquals", "'repo:shop/web:pull_request'"), .is_accepted = false},
    {"all but some", SUB("ForAllValues:StringNotLike", "'repo:shop/*'"), .is_accepted = false},
    {"any subject", SUB("Null", "false"), .is_accepted = false},
    {"the key's case", TEST_OF("StringLike", GITHUB ":SUB", "'*'"), .is_accepted = false},
    {"the key as a value", TEST_OF("StringNotEquals", GITHUB ":aud", "'" GITHUB ":sub'"),
     .is_accepted = false},
    {"any workflow", TEST_OF("StringLike", GITHUB ":job_workflow_ref", "'*'"),
     .is_accepted = false},
    {"or none", TEST_OF("StringLikeIfExists", GITHUB ":job_workflow_ref", "'shop/*'"),
     .is_accepted = false},
    {"or an empty set", TEST_OF("ForAllValues:StringLike", GITHUB ":job_workflow_ref", "'shop/*'"),
     .is_accepted = false},
    {"a pattern of actions", SUB("StringLike", "'*'"), .is_accepted = false,
     .action = "'Action':'sts:*'"},
    {"all other actions", SUB("StringLike", "'*'"), .is_accepted = false,
     .action = "'NotAction':'sts:AssumeRole'"},

    {"a group", TEST_OF("StringLike", "gitlab.com:sub", "'project_path:shop/*'"),
     .is_accepted = true, .issuer = "gitlab.com"},
    {"any group", TEST_OF("StringLike", "gitlab.com:sub", "'project_path:*'"), .is_accepted = false,
     .issuer = "gitlab.com"},
    {"another issuer's key", SUB("StringLike", "'repo:shop/*'"), .is_accepted = false,
     .issuer = "app.terraform.io"},
    {"a team", TEST_OF("StringEquals", "oidc.vercel.com:aud", "'https://vercel.com/shop'"),
     .is_accepted = true, .issuer = "oidc.vercel.com"},
    {"any team", TEST_OF("StringLike", "oidc.vercel.com:aud", "'https://vercel.com/*'"),
     .is_accepted = false, .issuer = "oidc.vercel.com"},
    {"a URL with a final slash", "", .is_accepted = false,
     .issuer = "sts.windows.net/33e01921-4d64-4f8c-a055-5bdaffd5e33d/"},
    {"one's own server", "", .is_accepted = true, .issuer = "gitlab.example.com"},
    {"an enterprise's own issuer", "", .is_accepted = true, .issuer = GITHUB "/shop"},
};

/* Return a document for the body of a step, whose second statement is the case's. */
static char *document_of(int index)
{
    scope(text_free) char *text = mem_format(
        "{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'sts:AssumeRole',"
        "'Principal':{'Service':'ecs-tasks.amazonaws.com'}},{'Effect':'Allow',%s,'Principal':{"
        "'Federated':['" ACCOUNT "oidc-provider/ci.example.com','" ACCOUNT "oidc-provider/%s']},"
        "'Condition':{%s}}]}",
        cases[index].action ? cases[index].action : WEB,
        cases[index].issuer ? cases[index].issuer : GITHUB, cases[index].condition);
    scope(buffer_fini) struct buffer escaped = {0};

    for (const char *at = text; *at; at++)
        buffer_append_format(&escaped, "%s%c", *at == '\'' ? "\\" : "", *at);
    return mem_string(buffer_text(&escaped));
}

TEST(a_role_must_name_a_customer_of_a_shared_issuer)
{
    run_step(&(struct step){"CreateRole",
                            .body = "{'RoleName':'old','AssumeRolePolicyDocument':'" TRUST "'}"});
    for (int i = 0; i < ROWS(cases); i++) {
        scope(text_free) char *document = document_of(i);
        scope(text_free) char *create =
            mem_format("{'RoleName':'r%d','AssumeRolePolicyDocument':'%s'}", i, document);
        scope(text_free) char *update =
            mem_format("{'RoleName':'old','PolicyDocument':'%s'}", document);
        struct step step = {"CreateRole", .body = create};

        if (!cases[i].is_accepted) {
            step.refusal = "MalformedPolicyDocument";
            step.value = "could assume the role";
        }
        run_step(&step);
        step.operation = "UpdateAssumeRolePolicy";
        step.body = update;
        run_step(&step);
    }
}

SUITE(.set_up = world_open, .tear_down = world_close);
