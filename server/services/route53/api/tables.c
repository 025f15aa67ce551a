#include "server/services/route53/api/tables.h"

#include "server/base/text.h"
#include "server/model/network/dns_view.h"
#include "server/services/route53/api/names.h"

struct key hosted_zone_name_prefix(const char *name)
{
    scope(text_free) char *reversed = domain_reversed(name);

    return key_under(reversed);
}

struct key hosted_node_key(const char *zone_id, const char *name)
{
    scope(text_free) char *reversed = domain_reversed(name);

    return key_texts(zone_id, reversed);
}

static struct key zone_name_key(const void *record)
{
    const Hosted__Zone *zone = record;

    return key_with_text(hosted_zone_name_prefix(zone->name), zone->id);
}

static struct key node_key(const void *record)
{
    const Hosted__Node *node = record;

    return hosted_node_key(node->zone_id, node->name);
}

const struct record_table hosted_zone_table = {
    TABLE_HOSTED_ZONE, &hosted__zone__descriptor, .key = {"id"},
    .quota = {200, "hosted zones", "TooManyHostedZones"}};
const struct record_table hosted_zone_name_table = {
    TABLE_HOSTED_ZONE_NAME, &hosted__zone__descriptor, .key_of = zone_name_key};
const struct record_table hosted_node_table = {TABLE_HOSTED_NODE, &hosted__node__descriptor,
                                               .key_of = node_key};
const struct record_table hosted_check_table = {
    TABLE_HOSTED_CHECK, &hosted__check__descriptor, .key = {"id"},
    .quota = {200, "health checks", "TooManyHealthChecks"}};

static int find_zone(struct txn *txn, const char *id, void *out)
{
    return table_get(txn, &hosted_zone_table, key_text(hosted_bare_id(id, HOSTED_ZONE_PREFIX)),
                     out);
}

static int find_check(struct txn *txn, const char *id, void *out)
{
    return table_get(txn, &hosted_check_table, key_text(id), out);
}

const struct api_resource hosted_zone_kind = {
    .table = &hosted_zone_table,
    .find = find_zone,
    .not_found = COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
    .not_found_text = "No hosted zone found with ID: {id}",
};

const struct api_resource hosted_check_kind = {
    .table = &hosted_check_table,
    .find = find_check,
    .not_found = COMMAND__ERROR_CODE__ERROR_OBJECT_NOT_FOUND,
    .not_found_text = "A health check with id {id} does not exist.",
};

const struct api_resource *hosted_kind_of(const char *resource_type)
{
    return text_equals(resource_type, "healthcheck") ? &hosted_check_kind : &hosted_zone_kind;
}

size_t hosted_zone_vpc_index(const Hosted__Zone *zone, const char *vpc_id)
{
    size_t at = 0;

    while (at < zone->n_vpcs && !text_equals(vpc_id, zone->vpcs[at]->vpc_id))
        at++;
    return at;
}

/* Without a view, public zones match. With one, private zones do. */
static bool matches_view(const Hosted__Zone *zone, const char *view)
{
    if (zone->n_vpcs == 0)
        return !view;
    return text_equals(view, DNS_VIEW_ALL) || hosted_zone_vpc_index(zone, view) < zone->n_vpcs;
}

/* Only the view of all VPCs can have several zones of one name. */
static int find_oldest(struct txn *txn, const char *name, const char *view, Hosted__Zone **out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &hosted_zone_name_table, hosted_zone_name_prefix(name));
    scope(hosted_zone_free) Hosted__Zone *oldest = NULL;
    const Hosted__Zone *zone;

    while ((!oldest || text_equals(view, DNS_VIEW_ALL)) && scan_next(&scan, &zone))
        if (matches_view(zone, view) && (!oldest || zone->created_index < oldest->created_index)) {
            hosted_zone_free(oldest);
            oldest = scan_take(&scan);
        }
    if (scan.error < 0 || !oldest)
        return scan.error < 0 ? err_up(scan.error) : TABLE_ABSENT;
    *out = steal(oldest);
    return 0;
}

static int find_longest(struct txn *txn, const char *name, const char *view, Hosted__Zone **out)
{
    int r = TABLE_ABSENT;

    for (; name && r == TABLE_ABSENT; name = domain_parent(name))
        r = find_oldest(txn, name, view, out);
    return render_up(r);
}

/* `servers` may be NULL. */
static bool names_server_of(const Route53__ResourceRecordSet *servers, const Hosted__Zone *zone)
{
    for (size_t i = 0; servers && i < servers->n_resource_records; i++) {
        scope(text_free) char *name = domain_canonical(servers->resource_records[i]->value);

        for (unsigned j = 0; j < HOSTED_NAME_SERVERS; j++) {
            scope(text_free) char *server = hosted_name_server(zone->name, j);

            if (text_equals(name, server))
                return true;
        }
    }
    return false;
}

/* Find the public zone that answers above a name, and its node for the name. Both may stay NULL. */
static int find_parent(struct txn *txn, const char *name, Hosted__Zone **out_zone,
                       Hosted__Node **out_node)
{
    int r = hosted_zone_for(txn, domain_parent(name), NULL, out_zone);

    if (*out_zone)
        r = table_get(txn, &hosted_node_table, hosted_node_key((*out_zone)->id, name), out_node);
    return r < 0 ? err_up(r) : 0;
}

static int find_public(struct txn *txn, const char *name, Hosted__Zone **out)
{
    scope(hosted_zone_free) Hosted__Zone *zone = NULL, *parent = NULL;
    scope(hosted_node_free) Hosted__Node *cut = NULL;
    int r = find_longest(txn, name, NULL, &zone);

    if (zone && zone->needs_delegation)
        r = find_parent(txn, zone->name, &parent, &cut);
    if (r == 0)
        *out = parent && !names_server_of(hosted_node_set(cut, "NS"), zone) ? steal(parent)
                                                                            : steal(zone);
    return render_up(r);
}

int hosted_zone_for(struct txn *txn, const char *name, const char *view, Hosted__Zone **out)
{
    int r = view ? find_longest(txn, name, view, out) : TABLE_ABSENT;

    return render_up(r == TABLE_ABSENT ? find_public(txn, name, out) : r);
}

int hosted_zone_would_wait(struct txn *txn, const char *name, bool *out)
{
    scope(hosted_zone_free) Hosted__Zone *parent = NULL;
    scope(hosted_node_free) Hosted__Node *cut = NULL;
    int r = find_parent(txn, name, &parent, &cut);

    *out = parent && !hosted_node_set(cut, "NS");
    return err_up(r);
}

const Route53__ResourceRecordSet *hosted_node_set(const Hosted__Node *node, const char *type)
{
    for (size_t i = 0; node && i < node->n_sets; i++)
        if (text_equals(node->sets[i]->type, type))
            return node->sets[i];
    return NULL;
}

int record_set_compare(const Route53__ResourceRecordSet *set, const char *type,
                       const char *identifier)
{
    int order = strcmp(set->type, type ? type : "");

    return order ? order
                 : strcmp(set->set_identifier ? set->set_identifier : "",
                          identifier ? identifier : "");
}

const char *alias_balancer_name(const Route53__AliasTarget *alias, const char *zone_id)
{
    if (text_equals(alias->hosted_zone_id, zone_id))
        return NULL;
    return text_starts_with(alias->dns_name, "dualstack.") ? domain_parent(alias->dns_name)
                                                           : alias->dns_name;
}

int hosted_name_points_to(struct txn *txn, const char *name, const char *type, const char *target,
                          bool *out)
{
    scope(text_free) char *canonical = domain_canonical(name);
    scope(text_free) char *expected = domain_canonical(target), *value = NULL;
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    scope(hosted_node_free) Hosted__Node *node = NULL;
    const Route53__ResourceRecordSet *set;
    int r = hosted_zone_for(txn, canonical, NULL, &zone);

    if (zone)
        r = table_get(txn, &hosted_node_table, hosted_node_key(zone->id, canonical), &node);
    set = hosted_node_set(node, type);
    if (set && set->n_resource_records > 0)
        value = domain_canonical(set->resource_records[0]->value);
    *out = text_equals(value, expected);
    return r < 0 ? err_up(r) : 0;
}
