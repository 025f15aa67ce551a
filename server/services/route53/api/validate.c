/* Validates Route 53's requests (route53.proto). */
#include <arpa/inet.h>

#include "proto/limits/ecs.h"
#include "proto/limits/route53.h"
#include "server/base/text.h"
#include "server/services/route53/api/api.h"
#include "server/services/route53/api/names.h"
#include "server/services/route53/api/rdata.h"

enum { ID_CHARS = 64, COMMENT_CHARS = 256, REFERENCE_CHARS = 128, PROBE_TEXT_CHARS = 255 };

/* InvalidDomainName for a zone, and InvalidChangeBatch for records. */
#define check_content(check, ...)                                                                  \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

static bool is_host_name(const char *name)
{
    scope(text_free) char *canonical = domain_canonical(name);

    return domain_is_valid(canonical) && *canonical != '*';
}

/* ---- zones */

static void check_zone(struct check *check, const void *message)
{
    const Route53__CreateHostedZoneRequest *request = message;

    if (!is_host_name(request->name))
        check_content(check, "Name '" QUOTED "' must be a domain name, such as example.org.",
                      request->name);
    if (request->hosted_zone_config && request->hosted_zone_config->private_zone && !request->vpc)
        check_parameter(check, "A private hosted zone must have a VPC.");
}

static const struct field_rule zone_config_rules[] = {{"comment", .max = COMMENT_CHARS}, {0}};

static const struct field_rule vpc_rules[] = {
    {"vpc_id", .required = true, .max = ID_CHARS},
    {"vpc_region", .required = true, .max = ID_CHARS},
    {0},
};

/* ---- records */

static void check_record_name(struct check *check, const char *name)
{
    scope(text_free) char *canonical = domain_canonical(name);

    if (!domain_is_valid(canonical))
        check_content(
            check,
            "'" QUOTED
            "' must be a domain name of letters, digits, - and _, whose first label may be *.",
            name);
}

static void check_type(struct check *check, const char *type)
{
    if (!rdata_type_named(type))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "Type " QUOTED " is not supported by Cais.", type);
}

static void check_values(struct check *check, const void *message)
{
    const Route53__ResourceRecordSet *set = message;
    const struct rdata_type *type = rdata_type_named(set->type);
    bool has_one = set->multi_value_answer || text_in_list(set->type, CHOICES("CNAME", "SOA"));

    if (set->alias_target ? set->has_ttl || set->n_resource_records > 0
                          : !set->has_ttl || set->n_resource_records == 0)
        check_parameter(check,
                        "A record set must have either AliasTarget, or TTL and ResourceRecords.");
    if (has_one && set->n_resource_records > 1)
        check_content(check, "A CNAME, SOA or multivalue record set must have one value.");
    for (size_t i = 0; i < set->n_resource_records && !check->problem; i++) {
        const char *value = set->resource_records[i]->value;
        scope(buffer_fini) struct buffer wire = {0};

        if (!rdata_encode(type, value, &wire))
            check_content(check, "'" QUOTED "' is not a valid %s value, such as: %s", value,
                          type->name, type->example);
        for (size_t j = 0; j < i; j++)
            if (text_equals(value, set->resource_records[j]->value))
                check_content(check, "Duplicate Resource Record: '" QUOTED "'", value);
    }
}

static void check_routing(struct check *check, const void *message)
{
    const Route53__ResourceRecordSet *set = message;
    int policies = !!set->has_weight + !!set->failover + !!set->multi_value_answer;
    scope(text_free) char *name = domain_canonical(set->name);

    if (policies != !!set->set_identifier)
        check_parameter(check, "SetIdentifier must be used together with exactly one of Weight, "
                               "Failover and MultiValueAnswer.");
    if (text_in_list(set->type, CHOICES("NS", "SOA")) &&
        (policies || set->alias_target || *name == '*'))
        check_content(check,
                      "NS and SOA records cannot have a routing policy, an alias or a wildcard.");
    if (set->multi_value_answer && (set->alias_target || text_equals(set->type, "CNAME")))
        check_content(check, "MultiValueAnswer cannot be used with an alias or a CNAME.");
}

static void check_batch_size(struct check *check, const void *message)
{
    const Route53__ChangeBatch *batch = message;
    size_t count = 0;

    for (size_t i = 0; i < batch->n_changes; i++)
        if (batch->changes[i]->resource_record_set)
            count += batch->changes[i]->resource_record_set->n_resource_records;
    if (count > LIMIT_RECORD_BATCH)
        check_content(check, "Number of records limit of %u exceeded.", LIMIT_RECORD_BATCH);
}

static void check_record_start(struct check *check, const void *message)
{
    const Route53__ListResourceRecordSetsRequest *request = message;

    if (request->start_record_type && !request->start_record_name)
        check_parameter(check, "StartRecordType requires StartRecordName.");
    if (request->start_record_identifier && !request->start_record_type)
        check_parameter(check, "StartRecordIdentifier requires StartRecordType.");
}

static const struct field_rule value_rules[] = {
    {"value", .required = true, .max = LIMIT_RECORD_VALUE_CHARS},
    {0},
};

static const struct field_rule alias_rules[] = {
    {"hosted_zone_id", .required = true, .max = ID_CHARS},
    {"dns_name", .required = true, .text = check_record_name},
    {0},
};

static const struct field_rule set_rules[] = {
    {"name", .required = true, .text = check_record_name},
    {"type", .required = true, .text = check_type},
    {"set_identifier", .min = 1, .max = REFERENCE_CHARS},
    {"weight", .max = UINT8_MAX},
    {"failover", .choices = CHOICES("PRIMARY", "SECONDARY")},
    {"ttl", .max = INT32_MAX},
    {"resource_records", .max = LIMIT_RECORD_SET_VALUES, .rules = value_rules},
    {"alias_target", .rules = alias_rules},
    {"health_check_id", .min = 1, .max = ID_CHARS},
    {.check = check_values},
    {.check = check_routing},
    {0},
};

static const struct field_rule change_rules[] = {
    {"action", .required = true, .choices = CHOICES("CREATE", "DELETE", "UPSERT")},
    {"resource_record_set", .required = true, .rules = set_rules},
    {0},
};

static const struct field_rule batch_rules[] = {
    {"comment", .max = COMMENT_CHARS},
    {.check = check_batch_size},
    {"changes", .required = true, .max = LIMIT_RECORD_BATCH, .rules = change_rules},
    {0},
};

/* ---- health checks. An empty string removes a setting. Apply checks their combination. */

static void check_address(struct check *check, const char *text)
{
    struct in6_addr address;

    if (text && *text && inet_pton(strchr(text, ':') ? AF_INET6 : AF_INET, text, &address) != 1)
        check_parameter(check, "IPAddress '" QUOTED "' must be an IPv4 or IPv6 address.", text);
}

static void check_host(struct check *check, const char *name)
{
    if (name && *name && !is_host_name(name))
        check_parameter(check, "FullyQualifiedDomainName '" QUOTED "' must be a domain name.",
                        name);
}

static void check_path(struct check *check, const char *path)
{
    for (; path && *path; path++)
        if (*path <= ' ' || *path > '~')
            check_parameter(check, "ResourcePath must be printable ASCII without spaces.");
}

/* For the members that CreateHealthCheck and UpdateHealthCheck share. */
static void check_probe(struct check *check, const void *message)
{
    static const struct field_rule rules[] = {
        {"ip_address", .text = check_address},
        {"port", .min = 1, .max = UINT16_MAX},
        {"resource_path", .max = PROBE_TEXT_CHARS, .text = check_path},
        {"fully_qualified_domain_name", .text = check_host},
        {"search_string", .max = PROBE_TEXT_CHARS},
        {"failure_threshold", .min = 1, .max = 10},
        {"regions", .max = 8, .max_each = ID_CHARS},
        {0},
    };

    check_rules(check, operation_named("route53.UpdateHealthCheck"), rules, message);
}

static const struct field_rule check_config_rules[] = {
    {"type", .required = true},
    {"type", .choices = CHOICES("HTTP", "HTTPS", "HTTP_STR_MATCH", "HTTPS_STR_MATCH", "TCP"),
     .error = "Type must be HTTP, HTTPS, HTTP_STR_MATCH, HTTPS_STR_MATCH or TCP, not {value}."},
    {"request_interval", .min = 10, .max = 30},
    {.check = check_probe},
    {0},
};

const struct field_rule route53_rules[] = {
    {"id", .required = true, .max = ID_CHARS},
    {"hosted_zone_id", .except = "ListHostedZonesByName", .required = true},
    {"hosted_zone_id", .max = ID_CHARS},
    {"caller_reference", .required = true, .max = REFERENCE_CHARS},
    {"comment", .max = COMMENT_CHARS},
    {"name", .required = true, .max = LIMIT_HOSTED_ZONE_CHARS},
    {"hosted_zone_config", .rules = zone_config_rules},
    {.only = "CreateHostedZone", .check = check_zone},
    {"vpc", .except = "CreateHostedZone", .required = true},
    {"vpc", .rules = vpc_rules},
    {"vpc_id", .required = true},
    {"vpc_region", .required = true},
    {"hosted_zone_type", .choices = CHOICES("PrivateHostedZone")},
    {"max_items", .min = 1, .max = INT32_MAX},
    {"change_batch", .required = true, .rules = batch_rules},
    {.only = "ListResourceRecordSets", .check = check_record_start},
    {"resource_type", .required = true, .choices = CHOICES("hostedzone", "healthcheck")},
    {"resource_id", .required = true, .max = ID_CHARS},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS},
    {"health_check_id", .required = true, .max = ID_CHARS},
    {"health_check_config", .required = true, .rules = check_config_rules},
    {"reset_elements", .max = 64,
     .choices =
         CHOICES("FullyQualifiedDomainName", "Regions", "ResourcePath", "ChildHealthChecks")},
    {.only = "UpdateHealthCheck", .check = check_probe},
    {0},
};
