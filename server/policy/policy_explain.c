#include <stdio.h>

#include "server/policy/policy.h"

/* AWS's names for the kinds of policies, as used after "no" and after "with an explicit deny
 * in". */
static const struct {
    const char *none, *one;
} names[POLICY_PARTS] = {
    [POLICY_OF_IDENTITY] = {"identity-based policy", "an identity-based policy"},
    [POLICY_OF_BOUNDARY] = {"permissions boundary", "a permissions boundary"},
    [POLICY_OF_SESSION] = {"session policy", "a session policy"},
    [POLICY_OF_RESOURCE] = {"resource-based policy", "a resource-based policy"},
    [POLICY_OF_TRUST] = {"role trust policy", "the role trust policy"},
};

static void name_statement(const struct policy_decision *decision, struct buffer *out)
{
    buffer_append_format(out, ": %s, statement ", decision->by->name);
    if (decision->sid)
        buffer_append_text(out, decision->sid);
    else
        buffer_append_format(out, "%zu", decision->statement);
    if (decision->unsupported_key)
        buffer_append_format(out, ", whose condition key %s is not supported",
                             decision->unsupported_key);
}

void policy_explain(const struct policy_request *request, const struct policy_decision *decision,
                    struct buffer *out)
{
    const struct policy_principal *principal = &request->principal;
    const char *who = principal->arn ? principal->arn : principal->service;

    buffer_append_format(out, "User: %s is not authorized to perform: %s on resource: %s ",
                         who ? who : "anonymous", request->action, request->resource);
    if (decision->verdict == POLICY_DENIED) {
        buffer_append_format(out, "with an explicit deny in %s", names[decision->part].one);
        name_statement(decision, out);
        return;
    }
    buffer_append_format(out, "because no %s allows the %s action", names[decision->part].none,
                         request->action);
}
