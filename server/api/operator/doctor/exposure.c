#include "server/api/operator/doctor/exposure.h"

#include "server/api/elbv2/names.h"
#include "server/api/elbv2/tables.h"
#include "server/api/hooks.h"
#include "server/api/iam/tables.h"
#include "server/api/operator/doctor/open_groups.h"
#include "server/base/text.h"
#include "server/model/balancing/ssl_policies.h"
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

static int inspect_listeners(const struct render *render, const State__LoadBalancer *balancer,
                             Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_listeners(render->txn, balancer->seq);
    const State__Listener *listener;

    while (scan_next(&scan, &listener)) {
        const struct ssl_policy *policy = ssl_policy_named(listener->spec->ssl_policy);

        if (!policy || !ssl_policy_is_obsolete(policy))
            continue;
        scope(text_free) char *subject = mem_format("load balancer %s", balancer->spec->name);
        scope(text_free) char *arn = listener_arn(render->settings, balancer, listener);
        scope(text_free) char *fix = mem_format(
            "Run `aws elbv2 modify-listener --listener-arn %s --ssl-policy " SSL_POLICY_DEFAULT
            "`.",
            arn);

        inspection_add(inspection, &(struct finding_kind){SEVERITY_PROBLEM, "exposure", fix},
                       subject,
                       "its listener on port %d has the policy %s, which accepts TLS before 1.2",
                       listener->spec->port, policy->name);
    }
    return err_up(scan.error);
}

static int inspect_balancers(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer))
        scan.error = inspect_listeners(render, balancer, inspection);
    return err_up(scan.error);
}

int inspect_exposure(const struct render *render, Operator__Inspection *inspection)
{
    int r = inspect_roles(render->txn, inspection);

    if (r == 0)
        r = inspect_balancers(render, inspection);
    if (r == 0)
        r = inspect_open_groups(render, inspection);
    return err_up(r < 0 ? r : HOOKS_CALL(inspect_exposure, render, inspection));
}
