/* Applies Route 53's command, and its changes of zones and tags. */
#include "server/services/route53/api/apply.h"

#include "proto/limits/route53.h"
#include "server/api/ec2/lookup.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/quota.h"
#include "server/base/text.h"
#include "server/model/task/task_network.h"
#include "server/services/route53/api/api.h"
#include "server/services/route53/api/names.h"

enum { ZONE_ID_CHARS = 17, APEX_SETS = 2 };

void hosted_respond(struct apply *a, ProtobufCMessage *response)
{
    apply_answer(a, response);
    message_free(response);
}

/* For the responses whose only member is a ChangeInfo. */
static void respond_changed(struct apply *a, const ProtobufCMessageDescriptor *type,
                            const char *comment)
{
    ProtobufCMessage *response = message_new(type);

    message_member(response, Route53__ChangeInfo *, type->fields[0].offset) =
        hosted_change_describe(a->now_ms, comment);
    hosted_respond(a, response);
}

static int store_zone(struct apply *a, const Hosted__Zone *zone)
{
    Hosted__Zone untagged = *zone;
    int r = table_put(a->txn, &hosted_zone_table, zone);

    untagged.n_tags = 0;
    return err_up(r < 0 ? r : table_put(a->txn, &hosted_zone_name_table, &untagged));
}

/* Store a zone that is new or has other VPCs, which workers must learn. */
static int publish_zone(struct apply *a, const Hosted__Zone *zone)
{
    int r = store_zone(a, zone);

    return err_up(r < 0 ? r : map_record_layout_change(a));
}

/* ---- VPCs */

/* A NULL `vpc_id` stands for the public. */
static bool is_zone_of(const Hosted__Zone *zone, const char *vpc_id)
{
    return vpc_id ? hosted_zone_vpc_index(zone, vpc_id) < zone->n_vpcs : zone->n_vpcs == 0;
}

/* All zones have the same servers, so a name can have one public zone, and one in each VPC. */
static int check_name_is_free(struct apply *a, const char *name, const char *vpc_id)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &hosted_zone_name_table, hosted_zone_name_prefix(name));
    const Hosted__Zone *other;

    while (scan_next(&scan, &other))
        if (is_zone_of(other, vpc_id))
            return hosted_refuse(a, "ConflictingDomainExists",
                                 "The hosted zone %s already serves %s for %s.", other->id, name,
                                 vpc_id ? vpc_id : "the public");
    return err_up(scan.error);
}

static int add_vpc(struct apply *a, Hosted__Zone *zone, const Route53__VPC *vpc)
{
    char group_id[VPC_ID_BYTES];
    int r;

    if (!vpc || !vpc->vpc_id || !vpc->vpc_region)
        return hosted_refuse_malformed(a);
    r = vpc_default_group(a->txn, vpc->vpc_id, group_id);
    if (r == TABLE_ABSENT)
        return hosted_refuse(
            a, "InvalidVPCId",
            "The VPC " QUOTED " does not exist. Specify one that DescribeVpcs lists.", vpc->vpc_id);
    if (r == 0)
        r = check_name_is_free(a, zone->name, vpc->vpc_id);
    if (r == 0)
        ADD(zone, vpcs, (void *)message_copy(&vpc->base));
    return out_up(r);
}

static int associate(struct apply *a, const Route53__AssociateVpcWithHostedZoneRequest *request)
{
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r = apply_find(a, &hosted_zone_kind, request->hosted_zone_id, &zone);

    if (r != 0)
        return out_up(r);
    if (zone->n_vpcs == 0)
        return hosted_refuse(a, "PublicZoneVPCAssociation",
                             "A public hosted zone cannot have a VPC.");
    if (zone->n_vpcs >= LIMIT_HOSTED_ZONE_VPCS)
        return hosted_refuse(a, "LimitsExceeded", "A hosted zone must have at most %u VPCs.",
                             LIMIT_HOSTED_ZONE_VPCS);
    r = add_vpc(a, zone, request->vpc);
    if (r != 0)
        return out_up(r);
    respond_changed(a, &route53__associate_vpc_with_hosted_zone_response__descriptor,
                    request->comment);
    return err_up(publish_zone(a, zone));
}

static int disassociate(struct apply *a,
                        const Route53__DisassociateVpcFromHostedZoneRequest *request)
{
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r = apply_find(a, &hosted_zone_kind, request->hosted_zone_id, &zone);
    size_t at;

    if (r != 0)
        return out_up(r);
    at = hosted_zone_vpc_index(zone, request->vpc ? request->vpc->vpc_id : NULL);
    if (at == zone->n_vpcs)
        return hosted_refuse(a, "VPCAssociationNotFound",
                             "The VPC is not associated with the hosted zone %s.", zone->id);
    if (zone->n_vpcs == 1)
        return hosted_refuse(a, "LastVPCAssociation",
                             "A private hosted zone must keep one VPC. Delete the zone instead.");
    message_free(&zone->vpcs[at]->base);
    zone->vpcs[at] = zone->vpcs[--zone->n_vpcs];
    respond_changed(a, &route53__disassociate_vpc_from_hosted_zone_response__descriptor,
                    request->comment);
    return err_up(publish_zone(a, zone));
}

/* ---- zones */

static void respond_created(struct apply *a, const Hosted__Zone *zone)
{
    Route53__CreateHostedZoneResponse *response = ROUTE53_NEW(create_hosted_zone_response);

    response->hosted_zone = hosted_zone_describe(zone);
    response->change_info = hosted_change_describe(a->now_ms, NULL);
    response->delegation_set = hosted_zone_delegation(zone);
    if (zone->n_vpcs > 0)
        response->vpc = (void *)message_copy(&zone->vpcs[0]->base);
    hosted_respond(a, &response->base);
}

/* Unlike in AWS, a retry gets its zone, since a change of leader may have cost it the response. */
static int respond_if_repeated(struct apply *a, const Hosted__Zone *zone, const Route53__VPC *vpc)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &hosted_zone_name_table);
    const Hosted__Zone *other;

    while (scan_next(&scan, &other)) {
        if (!text_equals(other->caller_reference, zone->caller_reference) &&
            !text_equals(other->id, zone->id))
            continue;
        if (!text_equals(other->name, zone->name) || !is_zone_of(other, vpc ? vpc->vpc_id : NULL))
            return hosted_refuse(
                a, "HostedZoneAlreadyExists",
                "A hosted zone has already been created with the specified caller reference.");
        respond_created(a, other);
        return APPLY_ANSWERED;
    }
    return err_up(scan.error);
}

/* Store what decides between a new zone and the others that contain its name. */
static int set_precedence(struct apply *a, Hosted__Zone *zone)
{
    bool waits = false;
    int r;

    if (apply_is_before(a, LEVEL_ZONE_DELEGATION))
        return 0;
    r = zone->n_vpcs == 0 ? hosted_zone_would_wait(a->txn, zone->name, &waits) : 0;
    zone->needs_delegation = waits;
    zone->created_index = a->index;
    return err_up(r);
}

static int create_zone(struct apply *a, const char *id,
                       const Route53__CreateHostedZoneRequest *request)
{
    scope(hosted_zone_free) Hosted__Zone *zone = (void *)message_new(&hosted__zone__descriptor);
    int r;

    zone->name = domain_canonical(request->name ? request->name : "");
    if (strlen(id) != ZONE_ID_CHARS || !domain_is_valid(zone->name))
        return hosted_refuse_malformed(a);
    text_set(&zone->id, id);
    text_set(&zone->caller_reference, request->caller_reference);
    if (request->hosted_zone_config)
        text_set(&zone->comment, request->hosted_zone_config->comment);
    r = respond_if_repeated(a, zone, request->vpc);
    if (r == 0)
        r = quota_check(a, &hosted_zone_table);
    if (r == 0)
        r = request->vpc ? add_vpc(a, zone, request->vpc) : check_name_is_free(a, zone->name, NULL);
    if (r == 0)
        r = set_precedence(a, zone);
    if (r == 0)
        r = hosted_records_create_apex(a, zone);
    if (r != 0)
        return out_up(r);
    respond_created(a, zone);
    return err_up(publish_zone(a, zone));
}

static int update_zone(struct apply *a, const Route53__UpdateHostedZoneCommentRequest *request)
{
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    Route53__UpdateHostedZoneCommentResponse *response;
    int r = apply_find(a, &hosted_zone_kind, request->id, &zone);

    if (r != 0)
        return out_up(r);
    text_set(&zone->comment, request->comment);
    response = ROUTE53_NEW(update_hosted_zone_comment_response);
    response->hosted_zone = hosted_zone_describe(zone);
    hosted_respond(a, &response->base);
    return err_up(store_zone(a, zone));
}

static int delete_zone(struct apply *a, const Route53__DeleteHostedZoneRequest *request)
{
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r = apply_find(a, &hosted_zone_kind, request->id, &zone);

    if (r != 0)
        return out_up(r);
    if (zone->set_count > APEX_SETS)
        return hosted_refuse(a, "HostedZoneNotEmpty",
                             "The specified hosted zone contains non-required resource record sets "
                             "and so cannot be deleted.");
    respond_changed(a, &route53__delete_hosted_zone_response__descriptor, NULL);
    r = table_del_at(a->txn, &hosted_node_table, hosted_node_key(zone->id, zone->name));
    if (r == 0)
        r = table_del(a->txn, &hosted_zone_name_table, zone);
    if (r == 0)
        r = table_del(a->txn, &hosted_zone_table, zone);
    return err_up(r < 0 ? r : map_record_layout_change(a));
}

static int change_records(struct apply *a, const Route53__ChangeResourceRecordSetsRequest *request)
{
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r;

    if (!request->change_batch)
        return hosted_refuse_malformed(a);
    r = apply_find(a, &hosted_zone_kind, request->hosted_zone_id, &zone);
    if (r == 0)
        r = hosted_records_change(a, zone, request->change_batch);
    if (r != 0)
        return out_up(r);
    respond_changed(a, &route53__change_resource_record_sets_response__descriptor,
                    request->change_batch->comment);
    return err_up(store_zone(a, zone));
}

static int change_tags(struct apply *a, const Route53__ChangeTagsForResourceRequest *request)
{
    const struct api_resource *kind = hosted_kind_of(request->resource_type);
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = apply_find(a, kind, request->resource_id, &record);

    if (r == 0)
        r = tags_change(a, NULL, record, request);
    return out_up(r != 0 ? r : table_put(a->txn, kind->table, record));
}

int apply_change_hosted(struct apply *a, const void *message)
{
    const Hosted__Change *change = message;

    switch (change->request_case) {
    case HOSTED__CHANGE__REQUEST_CREATE_ZONE:
        return out_up(create_zone(a, change->id, change->create_zone));
    case HOSTED__CHANGE__REQUEST_UPDATE_ZONE:
        return out_up(update_zone(a, change->update_zone));
    case HOSTED__CHANGE__REQUEST_DELETE_ZONE:
        return out_up(delete_zone(a, change->delete_zone));
    case HOSTED__CHANGE__REQUEST_ASSOCIATE:
        return out_up(associate(a, change->associate));
    case HOSTED__CHANGE__REQUEST_DISASSOCIATE:
        return out_up(disassociate(a, change->disassociate));
    case HOSTED__CHANGE__REQUEST_CHANGE_RECORDS:
        return out_up(change_records(a, change->change_records));
    case HOSTED__CHANGE__REQUEST_CHANGE_TAGS:
        return out_up(change_tags(a, change->change_tags));
    case HOSTED__CHANGE__REQUEST_CREATE_CHECK:
        return out_up(hosted_check_create(a, change->id, change->create_check));
    case HOSTED__CHANGE__REQUEST_UPDATE_CHECK:
        return out_up(hosted_check_update(a, change->update_check));
    case HOSTED__CHANGE__REQUEST_DELETE_CHECK:
        return out_up(hosted_check_delete(a, change->delete_check));
    case HOSTED__CHANGE__REQUEST_RECORD_VERDICT:
        return out_up(hosted_check_record(a, change->record_verdict));
    default:
        return hosted_refuse_malformed(a);
    }
}
