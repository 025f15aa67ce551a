#include "server/api/route53/tables.h"

#include "proto/base/text.h"
#include "proto/network/dns_view.h"
#include "server/api/route53/names.h"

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

const struct record_table hosted_zone_table = {TABLE_HOSTED_ZONE, &hosted__zone__descriptor,
                                               .key = {"id"}};
const struct record_table hosted_zone_name_table = {
    TABLE_HOSTED_ZONE_NAME, &hosted__zone__descriptor, .key_of = zone_name_key};
const struct record_table hosted_node_table = {TABLE_HOSTED_NODE, &hosted__node__descriptor,
                                               .key_of = node_key};
const struct record_table hosted_check_table = {TABLE_HOSTED_CHECK, &hosted__check__descriptor,
                                                .key = {"id"}};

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

static int find_longest(struct txn *txn, const char *name, const char *view, Hosted__Zone **out)
{
    for (; name; name = domain_parent(name)) {
        scope(scan_fini) struct scan scan =
            scan_prefix(txn, &hosted_zone_name_table, hosted_zone_name_prefix(name));
        const Hosted__Zone *zone;

        while (scan_next(&scan, &zone))
            if (matches_view(zone, view)) {
                *out = scan_take(&scan);
                return 0;
            }
        if (scan.error < 0)
            return err_up(scan.error);
    }
    return TABLE_ABSENT;
}

int hosted_zone_for(struct txn *txn, const char *name, const char *view, Hosted__Zone **out)
{
    int r = view ? find_longest(txn, name, view, out) : TABLE_ABSENT;

    return render_up(r == TABLE_ABSENT ? find_longest(txn, name, NULL, out) : r);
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
