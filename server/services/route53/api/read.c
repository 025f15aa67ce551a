/* Handles Route 53's read operations. Apply builds the responses of the others. */
#include "proto/limits/api.h"
#include "proto/limits/route53.h"
#include "server/api/kit/fields.h"
#include "server/api/kit/paging.h"
#include "server/api/kit/tag_list.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/services/route53/api/api.h"
#include "server/services/route53/api/describe.h"
#include "server/services/route53/api/names.h"

#define TIME_MAX_MS UINT64_C(253402300799999) /* The end of the year 9999. */

/* `requested` is 0 if the request has no MaxItems. */
static size_t page_size(int32_t requested, size_t max)
{
    return requested > 0 && (size_t)requested < max ? (size_t)requested : max;
}

/* Make a scan of keys in ASCII start at `key`, or with the next one. Outcomes: enum render_outcome.
 */
static int start_at(struct render *render, struct scan *scan, struct key key)
{
    if (key.len == 0 || key.len == KEY_BYTES_MAX)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                             "The name to start with must have at most %u characters.",
                             LIMIT_DOMAIN_CHARS);
    if (key.at[key.len - 1] != '\0') { /* Otherwise it is a prefix, and no record's key. */
        key.at[key.len - 1]--;
        key_add_byte(&key, UINT8_MAX);
    }
    scan->key = key;
    return 0;
}

/* ---- zones */

int render_get_hosted_zone(struct render *render)
{
    const Route53__GetHostedZoneRequest *request = render->request;
    Route53__GetHostedZoneResponse *response = render->response;
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r = render_find(render, &hosted_zone_kind, request->id, &zone);

    if (r != 0)
        return render_up(r);
    response->hosted_zone = hosted_zone_describe(zone);
    response->delegation_set = hosted_zone_delegation(zone);
    MOVE_LIST(response, vpcs, zone, vpcs);
    return 0;
}

/* Terraform calls this before it destroys a zone with its records. */
int render_get_dnssec(struct render *render)
{
    const Route53__GetDnssecRequest *request = render->request;
    Route53__GetDnssecResponse *response = render->response;
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;

    response->status = ROUTE53_NEW(dnssec_status);
    response->status->serve_signature = mem_string("NOT_SIGNING");
    return render_up(render_find(render, &hosted_zone_kind, request->hosted_zone_id, &zone));
}

static bool has_requested_type(const void *message, const void *record)
{
    const Route53__ListHostedZonesRequest *request = message;
    const Hosted__Zone *zone = record;

    return !request->hosted_zone_type || zone->n_vpcs > 0;
}

int render_list_hosted_zones(struct render *render)
{
    const Route53__ListHostedZonesRequest *request = render->request;
    Route53__ListHostedZonesResponse *response = render->response;
    size_t size = page_size(request->max_items, LIMIT_PAGE);
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &hosted_zone_table), request->marker, size);
    const Hosted__Zone *zone;

    page.filter = has_requested_type;
    while (page_next(&page, &zone))
        ADD(response, hosted_zones, hosted_zone_describe(zone));
    response->marker = mem_string(request->marker);
    SET(response, max_items, (int32_t)size);
    SET(response, is_truncated, page.more);
    return render_up(page_end(&page, &response->next_marker));
}

static struct key first_zone_key(const Route53__ListHostedZonesByNameRequest *request)
{
    scope(text_free) char *name = domain_canonical(request->dns_name);
    const char *id =
        request->hosted_zone_id ? hosted_bare_id(request->hosted_zone_id, HOSTED_ZONE_PREFIX) : "";
    struct key prefix = hosted_zone_name_prefix(name);

    return prefix.len > 0 && *id ? key_with_text(prefix, id) : prefix;
}

int render_list_hosted_zones_by_name(struct render *render)
{
    const Route53__ListHostedZonesByNameRequest *request = render->request;
    Route53__ListHostedZonesByNameResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &hosted_zone_name_table);
    size_t size = page_size(request->max_items, LIMIT_PAGE);
    const Hosted__Zone *zone;

    if (request->hosted_zone_id && !request->dns_name)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                             "HostedZoneId requires DNSName.");
    if (request->dns_name && start_at(render, &scan, first_zone_key(request)) != 0)
        return RENDER_PROBLEM;
    while (scan_next(&scan, &zone) && response->n_hosted_zones < size)
        ADD(response, hosted_zones, hosted_zone_describe(zone));
    if (zone) {
        response->next_dns_name = domain_for_response(zone->name);
        response->next_hosted_zone_id = mem_string(zone->id);
    }
    response->dns_name = mem_string(request->dns_name);
    response->hosted_zone_id = mem_string(request->hosted_zone_id);
    SET(response, max_items, (int32_t)size);
    SET(response, is_truncated, zone != NULL);
    return err_up(scan.error);
}

static bool has_requested_vpc(const void *message, const void *record)
{
    const Route53__ListHostedZonesByVpcRequest *request = message;
    const Hosted__Zone *zone = record;
    size_t at = hosted_zone_vpc_index(zone, request->vpc_id);

    return at < zone->n_vpcs && text_equals(zone->vpcs[at]->vpc_region, request->vpc_region);
}

int render_list_hosted_zones_by_vpc(struct render *render)
{
    const Route53__ListHostedZonesByVpcRequest *request = render->request;
    Route53__ListHostedZonesByVpcResponse *response = render->response;
    size_t size = page_size(request->max_items, LIMIT_PAGE);
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &hosted_zone_table), request->next_token, size);
    const Hosted__Zone *zone;

    page.filter = has_requested_vpc;
    while (page_next(&page, &zone)) {
        Route53__HostedZoneSummary *summary = ROUTE53_NEW(hosted_zone_summary);

        summary->hosted_zone_id = mem_string(zone->id);
        summary->name = domain_for_response(zone->name);
        summary->owner = ROUTE53_NEW(hosted_zone_owner);
        summary->owner->owning_account = mem_string(render->settings->account);
        ADD(response, hosted_zone_summaries, summary);
    }
    SET(response, max_items, (int32_t)size);
    return render_up(page_end(&page, &response->next_token));
}

/* ---- records */

/* Add a record set to the page, or name it as the start of the next one. */
static void list_set(Route53__ListResourceRecordSetsResponse *response,
                     const Route53__ResourceRecordSet *stored)
{
    Route53__ResourceRecordSet *set;

    if (response->n_resource_record_sets == (size_t)response->max_items) {
        response->is_truncated = true;
        response->next_record_name = domain_for_response(stored->name);
        response->next_record_type = mem_string(stored->type);
        response->next_record_identifier = mem_string(stored->set_identifier);
        return;
    }
    set = (void *)message_copy(&stored->base);
    message_set_text(&set->name, domain_for_response(set->name));
    if (set->alias_target)
        message_set_text(&set->alias_target->dns_name,
                         domain_for_response(set->alias_target->dns_name));
    ADD(response, resource_record_sets, set);
}

static int list_sets(struct render *render, const Hosted__Zone *zone)
{
    const Route53__ListResourceRecordSetsRequest *request = render->request;
    Route53__ListResourceRecordSetsResponse *response = render->response;
    scope(scan_fini) struct scan scan =
        scan_prefix(render->txn, &hosted_node_table, key_under(zone->id));
    scope(text_free) char *first =
        domain_canonical(request->start_record_name ? request->start_record_name : zone->name);
    const Hosted__Node *node;

    if (start_at(render, &scan, hosted_node_key(zone->id, first)) != 0)
        return RENDER_PROBLEM;
    SET(response, max_items, (int32_t)page_size(request->max_items, LIMIT_RECORD_SETS_PAGE));
    SET(response, is_truncated, false);
    while (!response->is_truncated && scan_next(&scan, &node))
        for (size_t i = 0; i < node->n_sets && !response->is_truncated; i++)
            if (!text_equals(node->name, first) ||
                record_set_compare(node->sets[i], request->start_record_type,
                                   request->start_record_identifier) >= 0)
                list_set(response, node->sets[i]);
    return err_up(scan.error);
}

int render_list_resource_record_sets(struct render *render)
{
    const Route53__ListResourceRecordSetsRequest *request = render->request;
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r = render_find(render, &hosted_zone_kind, request->hosted_zone_id, &zone);

    return render_up(r != 0 ? r : list_sets(render, zone));
}

int render_get_change(struct render *render)
{
    const Route53__GetChangeRequest *request = render->request;
    Route53__GetChangeResponse *response = render->response;
    const char *id = hosted_bare_id(request->id, HOSTED_CHANGE_PREFIX);
    uint64_t time_ms;

    if (*id != 'C' || !number_parse(id + 1, 0, TIME_MAX_MS, &time_ms))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "Could not find resource with ID: %s", id);
    response->change_info = hosted_change_describe(time_ms, NULL);
    return 0;
}

/* ---- health checks */

int render_get_health_check(struct render *render)
{
    const Route53__GetHealthCheckRequest *request = render->request;
    Route53__GetHealthCheckResponse *response = render->response;
    scope(hosted_check_free) Hosted__Check *check = NULL;
    int r = render_find(render, &hosted_check_kind, request->health_check_id, &check);

    if (r == 0)
        response->health_check = hosted_check_describe(check);
    return render_up(r);
}

int render_get_health_check_status(struct render *render)
{
    const Route53__GetHealthCheckStatusRequest *request = render->request;
    Route53__GetHealthCheckStatusResponse *response = render->response;
    scope(hosted_check_free) Hosted__Check *check = NULL;
    Route53__HealthCheckObservation *observation;
    int r = render_find(render, &hosted_check_kind, request->health_check_id, &check);

    if (r != 0 || !check->verdict || check->verdict->version != check->version)
        return render_up(r);
    observation = ROUTE53_NEW(health_check_observation);
    observation->region = mem_string(render->settings->region);
    observation->status_report = ROUTE53_NEW(status_report);
    observation->status_report->status = mem_format(
        "%s: %s", check->verdict->passes ? "Success" : "Failure", check->verdict->reason);
    SET_TIME(observation->status_report, checked_time, check->verdict->time_ms);
    ADD(response, health_check_observations, observation);
    return 0;
}

int render_list_health_checks(struct render *render)
{
    const Route53__ListHealthChecksRequest *request = render->request;
    Route53__ListHealthChecksResponse *response = render->response;
    size_t size = page_size(request->max_items, LIMIT_PAGE);
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &hosted_check_table), request->marker, size);
    const Hosted__Check *check;

    while (page_next(&page, &check))
        ADD(response, health_checks, hosted_check_describe(check));
    response->marker = mem_string(request->marker);
    SET(response, max_items, (int32_t)size);
    SET(response, is_truncated, page.more);
    return render_up(page_end(&page, &response->next_marker));
}

/* ---- tags */

int render_hosted_tags(struct render *render)
{
    const Route53__ListTagsForResourceRequest *request = render->request;
    Route53__ListTagsForResourceResponse *response = render->response;
    scope(message_free) ProtobufCMessage *record = NULL;
    int r =
        render_find(render, hosted_kind_of(request->resource_type), request->resource_id, &record);
    Route53__ResourceTagSet *set;

    if (r != 0)
        return render_up(r);
    set = response->resource_tag_set = ROUTE53_NEW(resource_tag_set);
    set->resource_type = mem_string(request->resource_type);
    set->resource_id = mem_string(field_text(record, "id"));
    tags_move(set, record);
    return 0;
}
