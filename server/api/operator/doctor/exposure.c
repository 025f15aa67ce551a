#include "server/api/operator/doctor/exposure.h"

#include "server/api/elbv2/node_ports.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/quotas.h"
#include "server/api/hooks.h"
#include "server/api/iam/tables.h"
#include "server/base/text.h"
#include "server/policy/shared_issuers.h"

/* ---- roles */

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

/* ---- load balancers */

struct port_walk {
    const struct render *render;
    Operator__Inspection *inspection;
    bool is_reported[LOAD_BALANCERS_MAX]; /* By the load balancer's place. */
};

static void report_balancer(const struct port_walk *walk, const struct node_port *port)
{
    scope(text_free) char *subject = mem_format("load balancer %s", port->balancer->spec->name);
    scope(text_free) char *arn = balancer_arn(walk->render->settings, port->balancer);
    scope(text_free) char *fix = mem_format(
        "%s `aws elbv2 add-tags --resource-arns %s --tags Key=" FLOATING_TAG ",Value=off`, or use "
        "Value=on if that is intended.",
        walk->render->settings->level < LEVEL_FLOATING_TAG ? "When all managers are upgraded, run"
                                                           : "Run",
        arn);
    const struct finding_kind kind = {SEVERITY_RISK, "exposure", fix};

    inspection_add(walk->inspection, &kind, subject,
                   "it is internal, but answers at the floating address %s (%u/%s)", port->address,
                   port->port, port->is_udp ? "udp" : "tcp");
}

static void inspect_port(void *context, const struct node_port *port)
{
    struct port_walk *walk = context;
    uint32_t place = port->balancer->place;

    if (!port->is_shared || !balancer_is_exposed_unasked(port->balancer, port->address) ||
        place >= LOAD_BALANCERS_MAX || walk->is_reported[place])
        return;
    walk->is_reported[place] = true;
    report_balancer(walk, port);
}

int inspect_exposure(const struct render *render, Operator__Inspection *inspection)
{
    struct port_walk walk = {.render = render, .inspection = inspection};
    int r = inspect_roles(render->txn, inspection);

    if (r == 0)
        r = HOOKS_CALL(inspect_exposure, render, inspection);
    return err_up(r < 0 ? r : node_ports_visit(render->txn, inspect_port, &walk));
}
