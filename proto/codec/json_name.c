#include "proto/codec/json_name.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

struct exception {
    const char *ours;
    const char *ecs;
};

static const struct exception members[] = {
    {"base_count", "base"}, /* Every generated struct has a member `base`. */
    {"bind_ip", "bindIP"},        {"enable_ecs_managed_tags", "enableECSManagedTags"},
    {"size_in_gib", "sizeInGiB"}, {NULL, NULL},
};

static const struct exception discovery_members[] = {
    {"resource_arn", "ResourceARN"},
    {"soa", "SOA"},
    {"ttl", "TTL"},
    {NULL, NULL},
};

static const struct exception balancing_members[] = {
    {"dns_name", "DNSName"},
    {"private_ipv4_address", "PrivateIPv4Address"},
    {"ipv6_address", "IPv6Address"},
    {NULL, NULL},
};

static const struct exception network_members[] = {
    {"enable_resource_name_dns_aaaa_record", "EnableResourceNameDnsAAAARecord"},
    {NULL, NULL},
};

static const struct exception identity_members[] = {
    {"aws_service_name", "AWSServiceName"},       {"mfa_devices", "MFADevices"},
    {"ssh_public_key_id", "SSHPublicKeyId"},      {"ssh_public_keys", "SSHPublicKeys"},
    {"virtual_mfa_devices", "VirtualMFADevices"}, {NULL, NULL},
};

static const struct exception alarm_members[] = {
    {"ok_actions", "OKActions"},
    {"resource_arn", "ResourceARN"},
    {NULL, NULL},
};

static const struct exception queue_members[] = {
    {"aws_account_ids", "AWSAccountIds"},
    {"initial_tags", "tags"},
    {"md5_of_body", "MD5OfBody"},
    {"md5_of_message_attributes", "MD5OfMessageAttributes"},
    {"md5_of_message_body", "MD5OfMessageBody"},
    {"md5_of_message_system_attributes", "MD5OfMessageSystemAttributes"},
    {"queue_owner_aws_account_id", "QueueOwnerAWSAccountId"},
    {"source_queue_urls", "queueUrls"},
    {NULL, NULL},
};

static const struct exception event_members[] = {
    {"awsvpc_configuration", "awsvpcConfiguration"},
    {"enable_ecs_managed_tags", "EnableECSManagedTags"},
    {"resource_arn", "ResourceARN"},
    {NULL, NULL},
};

static const struct exception schedule_members[] = {
    {"enable_ecs_managed_tags", "EnableECSManagedTags"},
    {NULL, NULL},
};

static const struct exception certificate_members[] = {{"oid", "OID"}, {NULL, NULL}};
static const struct exception arn_members[] = {{"arn", "ARN"}, {NULL, NULL}};
static const struct exception none[] = {{NULL, NULL}};

/* How a package's members are spelt. */
struct spelling {
    const char *package;
    const struct exception *irregular;
    bool is_small;    /* They begin with a small letter. */
    bool ends_in_arn; /* FooARN, not FooArn. */
};

static const struct spelling spellings[] = {
    /* ECS, CodeDeploy, FIS, ECR, Logs, and Cais's own. */
    {"ecs", members, .is_small = true},
    {"codedeploy", members, .is_small = true},
    {"fis", members, .is_small = true},
    {"ecr", members, .is_small = true},
    {"logs", members, .is_small = true},
    {"command", members, .is_small = true},
    {"state", members, .is_small = true},
    {"operator", members, .is_small = true},
    {"unsupported", members, .is_small = true},
    {"ask", members, .is_small = true},
    {"experiment", members, .is_small = true},
    {"impair", members, .is_small = true},
    {"oci", members, .is_small = true},
    {"peer", members, .is_small = true},
    {"supervise", members, .is_small = true},
    {"worker", members, .is_small = true},
    /* Services with irregular names. */
    {"acm", .irregular = certificate_members},
    {"cloudwatch", .irregular = alarm_members},
    {"discovery", .irregular = discovery_members},
    {"ec2", .irregular = network_members},
    {"elbv2", .irregular = balancing_members},
    {"events", .irregular = event_members},
    {"iam", .irregular = identity_members},
    {"parameters", .irregular = arn_members},
    {"scaling", arn_members, .ends_in_arn = true},
    {"scheduler", .irregular = schedule_members},
    {"secrets", .irregular = arn_members},
    {"sqs", .irregular = queue_members},
    {NULL, .irregular = none}, /* All other services. */
};

/* Messages that are spelt as those of another package. */
static const struct {
    const char *message, *package;
} unlike[] = {
    {"acm.Filters", "ecs"},
    {"codedeploy.DeploymentOverview", "sts"},
    {"codedeploy.TagResourceRequest", "sts"},
    {"codedeploy.UntagResourceRequest", "sts"},
    {"codedeploy.ListTagsForResourceRequest", "sts"},
    {"codedeploy.ListTagsForResourceResponse", "sts"},
    {"sts.PolicyDescriptorType", "ecs"},
};

static const struct exception values[] = {
    {"json_file", "json-file"},
    {"container_instance", "container-instance"},
    {NULL, NULL},
};

enum { NAME_MAX_BYTES = 96 }; /* Longer than any field's name in the schema. */

/* Names are compared for each member of each message, and most differ in their first letter. */
static bool is_same(const char *name, const char *other)
{
    return *name == *other && strcmp(name, other) == 0;
}

static const char *ecs_of(const struct exception *table, const char *ours)
{
    for (; table->ours; table++)
        if (is_same(table->ours, ours))
            return table->ecs;
    return NULL;
}

static const char *ours_of(const struct exception *table, const char *ecs)
{
    for (; table->ours; table++)
        if (is_same(table->ecs, ecs))
            return table->ours;
    return NULL;
}

static const struct spelling *spelling_of(const ProtobufCMessageDescriptor *type)
{
    const struct spelling *spelling = spellings;
    const char *package = type->package_name;

    if (is_same(package, spelling->package)) /* Most are ECS's. */
        return spelling;
    for (size_t i = 0; i < sizeof unlike / sizeof *unlike; i++)
        if (is_same(unlike[i].message, type->name))
            package = unlike[i].package;
    while (spelling->package && !is_same(spelling->package, package))
        spelling++;
    return spelling;
}

static bool ends_with(const char *text, size_t len, const char *end)
{
    return len > strlen(end) && memcmp(text + len - strlen(end), end, strlen(end)) == 0;
}

static uint8_t capital(char letter)
{
    return (uint8_t)(letter >= 'a' && letter <= 'z' ? letter - 'a' + 'A' : letter);
}

void json_name_append(const ProtobufCMessageDescriptor *type, const char *field, struct buffer *out)
{
    const struct spelling *spelling = spelling_of(type);
    const char *irregular = ecs_of(spelling->irregular, field);
    size_t len = strlen(field);
    uint8_t *at;
    size_t used = 0;

    if (irregular) {
        buffer_append_text(out, irregular);
        return;
    }
    at = buffer_extend(out, len);
    for (const char *from = field; *from; from++)
        at[used++] = *from == '_' && from[1] ? capital(*++from) : (uint8_t)*from;
    if (!spelling->is_small)
        at[0] = capital(*field);
    if (spelling->ends_in_arn && ends_with(field, len, "_arn")) {
        at[used - 2] = 'R';
        at[used - 1] = 'N';
    }
    out->len -= len - used;
}

/* Convert a regular JSON name to snake_case. Returns false for one with '_', which would otherwise
 * be a second spelling. */
static bool to_snake(const char *member, char out[NAME_MAX_BYTES])
{
    size_t used = 0;

    for (; *member; member++) {
        if (used + 3 > NAME_MAX_BYTES || *member == '_')
            return false;
        if (*member >= 'A' && *member <= 'Z')
            out[used++] = '_';
        out[used++] = (char)tolower((unsigned char)*member);
    }
    out[used] = '\0';
    return true;
}

/* The field for a name that ends with "ARN": resource_arn for ResourceARN. */
static const ProtobufCFieldDescriptor *arn_field(const ProtobufCMessageDescriptor *type,
                                                 const char *member, size_t len)
{
    char regular[NAME_MAX_BYTES], name[NAME_MAX_BYTES];

    if (len >= sizeof regular)
        return NULL;
    memcpy(regular, member, len + 1);
    regular[len - 2] = 'r';
    regular[len - 1] = 'n';
    if (!to_snake(regular, name) || name[0] != '_')
        return NULL;
    return protobuf_c_message_descriptor_get_field_by_name(type, name + 1);
}

const ProtobufCFieldDescriptor *json_name_field(const ProtobufCMessageDescriptor *type,
                                                const char *member)
{
    const struct spelling *spelling = spelling_of(type);
    const char *irregular = ours_of(spelling->irregular, member);
    size_t len = strlen(member);
    char text[NAME_MAX_BYTES], *name = text;

    if (irregular)
        return protobuf_c_message_descriptor_get_field_by_name(type, irregular);
    if (spelling->ends_in_arn && ends_with(member, len, "ARN"))
        return arn_field(type, member, len);
    if (spelling->ends_in_arn && ends_with(member, len, "Arn"))
        return NULL;
    if (!to_snake(member, text) || (!spelling->is_small && *name++ != '_') ||
        ecs_of(spelling->irregular, name))
        return NULL;
    return protobuf_c_message_descriptor_get_field_by_name(type, name);
}

const ProtobufCEnumValue *json_name_value(const ProtobufCEnumDescriptor *type, const char *text)
{
    const char *irregular = ours_of(values, text);

    if (!irregular && ecs_of(values, text))
        return NULL;
    return protobuf_c_enum_descriptor_get_value_by_name(type, irregular ? irregular : text);
}

const char *json_name_of_value(const ProtobufCEnumValue *value)
{
    const char *irregular = ecs_of(values, value->name);

    return irregular ? irregular : value->name;
}
