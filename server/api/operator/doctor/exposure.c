#include "server/api/operator/doctor/exposure.h"

#include "server/api/hooks.h"
#include "server/api/iam/tables.h"
#include "server/base/text.h"
#include "server/policy/shared_issuers.h"

static void inspect_role(const State__Identity *role, Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "exposure",
        "Name your organization in a condition, with `aws iam update-assume-role-policy` "
        "(docs/reference/identity.md)."};
    scope(policy_free) struct policy *trust = NULL;
    scope(text_free) char *error = NULL;
    scope(text_free) char *subject = mem_format("role %s", role->name);
    const struct shared_issuer *issuer =
        policy_parse(text_bytes(role->trust_policy), POLICY_TRUST, &trust, &error) == 0
            ? shared_issuer_unrestricted(trust)
            : NULL;

    if (issuer)
        inspection_add(inspection, &kind, subject,
                       "it trusts %s, which anybody can use, without naming a customer in %s",
                       issuer->name, issuer->key);
}

static int inspect_roles(struct txn *txn, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan =
        scan_identities(txn, STATE__IDENTITY_KIND__IDENTITY_ROLE, "");
    const State__Identity *role;

    while (scan_next(&scan, &role))
        inspect_role(role, inspection);
    return err_up(scan.error);
}

int inspect_exposure(const struct render *render, Operator__Inspection *inspection)
{
    int r = inspect_roles(render->txn, inspection);

    return err_up(r < 0 ? r : HOOKS_CALL(inspect_exposure, render, inspection));
}
