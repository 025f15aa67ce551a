/*
 * A new hosted zone or DNS namespace takes its domain from the zones and namespaces that answered
 * for it. So its creator needs the right to change each record that it hides.
 *
 * VPCs are not compared, because `bridge` tasks see all private zones and every client sees all
 * namespaces.
 */
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/elbv2/names.h"
#include "server/api/operator/api.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/service_connect.h"
#include "server/services/rds/api/api.h"
#include "server/services/route53/api/api.h"
#include "server/services/route53/api/names.h"
#include "server/services/route53/api/tables.h"

#define CHANGE "route53:ChangeResourceRecordSets"

enum claimant { PUBLIC_ZONE, PRIVATE_ZONE, DNS_NAMESPACE };

struct claim {
    struct access *access;
    enum claimant by;
    const char *name; /* Canonical. */
};

/* ---- records of zones */

/* The names and types of hidden record sets, as condition keys. They are owned by the access. */
struct hidden {
    const char **names, **types;
    size_t count;
};

static void hidden_fini_scoped(struct hidden *hidden)
{
    free(hidden->names);
    free(hidden->types);
}

/* `only_type` may be NULL. The records with which every zone starts do not count. */
static void add_sets(struct access *access, const Hosted__Zone *zone, const Hosted__Node *node,
                     const char *only_type, struct hidden *hidden)
{
    for (size_t i = 0; i < node->n_sets; i++) {
        const char *type = node->sets[i]->type;

        if ((only_type && !text_equals(type, only_type)) ||
            (text_equals(node->name, zone->name) &&
             (text_equals(type, "NS") || text_equals(type, "SOA"))))
            continue;
        hidden->names = mem_grow(hidden->names, hidden->count, sizeof *hidden->names);
        hidden->types = mem_grow(hidden->types, hidden->count, sizeof *hidden->types);
        hidden->names[hidden->count] = access_record_name(access, node->name);
        hidden->types[hidden->count++] = access_text(access, "%s", type);
    }
}

static int add_node(struct access *access, const Hosted__Zone *zone, const char *name,
                    const char *only_type, struct hidden *hidden)
{
    scope(hosted_node_free) Hosted__Node *node = NULL;
    int r = table_get(access->txn, &hosted_node_table, hosted_node_key(zone->id, name), &node);

    if (r == 0)
        add_sets(access, zone, node, only_type, hidden);
    return r < 0 ? err_up(r) : 0;
}

/* Add the wildcards and delegations above the claimed name, which answer for it too. */
static int add_above(const struct claim *claim, const Hosted__Zone *zone, struct hidden *hidden)
{
    int r = 0;

    for (const char *name = domain_parent(claim->name);
         name && discovery_name_is_in(name, zone->name) && r == 0; name = domain_parent(name)) {
        r = add_node(claim->access, zone, access_text(claim->access, "*.%s", name), NULL, hidden);
        if (r == 0)
            r = add_node(claim->access, zone, name, "NS", hidden);
    }
    return err_up(r);
}

/* One record is enough, unless a policy distinguishes them. */
static int add_below(const struct claim *claim, const Hosted__Zone *zone, struct hidden *hidden)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(claim->access->txn, &hosted_node_table, hosted_node_key(zone->id, claim->name));
    const bool wants_all = access_wants(claim->access, CHANGE);
    const Hosted__Node *node;

    while ((wants_all || hidden->count == 0) && scan_next(&scan, &node))
        add_sets(claim->access, zone, node, NULL, hidden);
    return err_up(scan.error);
}

/* Require the right to change the zone's records for the claimed domain, if it has any. */
static int need_records(const struct claim *claim, const Hosted__Zone *zone)
{
    struct access *access = claim->access;
    scope(hidden_fini) struct hidden hidden = {0};
    struct access_need *need;
    int r = add_above(claim, zone, &hidden);

    if (r == 0)
        r = add_below(claim, zone, &hidden);
    if (r < 0 || hidden.count == 0)
        return err_up(r);
    r = access_hosted_resource(access, CHANGE, &hosted_zone_kind, zone->id);
    need = access->last;
    access_key_values(access, need, CHANGE "Actions", (const char *[]){"DELETE", "UPSERT"}, 2);
    access_key_values(access, need, CHANGE "NormalizedRecordNames", hidden.names, hidden.count);
    access_key_values(access, need, CHANGE "RecordTypes", hidden.types, hidden.count);
    return err_up(r);
}

/* ---- which zones are hidden */

/* A public zone that must wait for a delegation hides nothing. A second one of the same name is
 * refused or is a retry. */
static int need_public_zone_above(const struct claim *claim)
{
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    const struct access *access = claim->access;
    bool waits = false;
    int r = hosted_zone_for(access->txn, claim->name, NULL, &zone);

    if (r != 0 || (claim->by == PUBLIC_ZONE && text_equals(zone->name, claim->name)))
        return r < 0 ? err_up(r) : 0;
    r = claim->by == PUBLIC_ZONE ? hosted_zone_would_wait(access->txn, claim->name, &waits) : 0;
    return err_up(r < 0 || waits ? r : need_records(claim, zone));
}

/* A zone whose parent was deleted answers by itself, until another zone above it is created. */
static int need_if_orphan(const struct claim *claim, const Hosted__Zone *zone)
{
    scope(hosted_zone_free) Hosted__Zone *parent = NULL;
    int r = hosted_zone_for(claim->access->txn, domain_parent(zone->name), NULL, &parent);

    return err_up(r == TABLE_ABSENT ? need_records(claim, zone) : r);
}

static int need_other_zone(const struct claim *claim, const Hosted__Zone *zone)
{
    const bool is_around = discovery_name_is_in(claim->name, zone->name);
    const bool is_inside = discovery_name_is_in(zone->name, claim->name);

    if (zone->n_vpcs > 0)
        return is_around && claim->by != PUBLIC_ZONE && (claim->by == DNS_NAMESPACE || !is_inside)
                   ? err_up(need_records(claim, zone))
                   : 0;
    if (is_around || !is_inside || claim->by == DNS_NAMESPACE)
        return 0;
    if (claim->by == PRIVATE_ZONE)
        return err_up(need_records(claim, zone));
    return zone->needs_delegation ? err_up(need_if_orphan(claim, zone)) : 0;
}

static int need_zones(const struct claim *claim)
{
    scope(scan_fini) struct scan scan = scan_all(claim->access->txn, &hosted_zone_name_table);
    const Hosted__Zone *zone;

    while (scan_next(&scan, &zone))
        scan.error = need_other_zone(claim, zone);
    return err_up(scan.error < 0 ? scan.error : need_public_zone_above(claim));
}

/* ---- services of namespaces */

struct namespace_walk {
    const struct claim *claim;
    const char *domain;
};

/* The names below a service's are those of its instances. */
static int need_service(void *context, const State__Registry *service)
{
    const struct namespace_walk *walk = context;
    const struct claim *claim = walk->claim;
    scope(text_free) char *name = mem_format("%s.%s", service->name, walk->domain);

    if (!discovery_name_is_in(name, claim->name) && !discovery_name_is_in(claim->name, name))
        return WALK_CONTINUE;
    return err_up(
        access_discovery_service(claim->access, "servicediscovery:RegisterInstance", service->seq));
}

/* Only a public zone hides a namespace of its own name, and only from clients outside. */
static int need_namespaces(const struct claim *claim)
{
    struct txn *txn = claim->access->txn;
    int r = 0;

    for (const char *name = claim->by == PUBLIC_ZONE ? claim->name : domain_parent(claim->name);
         name && r >= 0; name = domain_parent(name)) {
        scope(namespace_record_free) State__Namespace *record = NULL;

        r = table_namespace_by_name(txn, name, &record);
        if (r == 0 && record->dns)
            r = table_registries_in(txn, record->seq, need_service,
                                    &(struct namespace_walk){claim, name});
    }
    return r < 0 ? err_up(r) : 0;
}

/* ---- calls */

/* No API changes the records in Cais's own domains, and they get new ones at any time. */
static int need_domain(struct access *access, enum claimant by, const char *requested)
{
    scope(text_free) char *name = domain_canonical(requested ? requested : "");
    const struct claim claim = {access, by, name};
    int r;

    if (!domain_is_valid(name))
        return 0;
    if (discovery_name_is_in(name, DB_DOMAIN))
        return err_up(access_all_db_instances(access));
    if (discovery_name_is_in(name, BALANCER_DOMAIN) || discovery_name_is_in(name, CONNECT_DOMAIN))
        return err_up(access_whole_cluster(access));
    r = need_zones(&claim);
    return err_up(r < 0 ? r : need_namespaces(&claim));
}

static int need_associated(struct access *access)
{
    const Route53__AssociateVpcWithHostedZoneRequest *request = (const void *)access->request;
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r = hosted_zone_kind.find(access->txn, request->hosted_zone_id, &zone);

    if (r == 0)
        r = need_domain(access, PRIVATE_ZONE, zone->name);
    return r < 0 ? err_up(r) : 0;
}

int access_hidden_records(struct access *access)
{
    const ProtobufCMessageDescriptor *type = access->request ? access->request->descriptor : NULL;

    if (type == &route53__create_hosted_zone_request__descriptor) {
        const Route53__CreateHostedZoneRequest *request = (const void *)access->request;

        return err_up(
            need_domain(access, request->vpc ? PRIVATE_ZONE : PUBLIC_ZONE, request->name));
    }
    if (type == &discovery__create_private_dns_namespace_request__descriptor)
        return err_up(need_domain(access, DNS_NAMESPACE, access_member(access, "name")));
    return type == &route53__associate_vpc_with_hosted_zone_request__descriptor
               ? err_up(need_associated(access))
               : 0;
}
