#include "proto/wire/list_item.h"

#include <string.h>

/* Other structures have the name of their type. */
static const struct {
    const char *field, *item;
} items[] = {
    {"attribute_values", "AttributeValue"},
    {"db_parameter_groups", "DBParameterGroup"},
    {"name_servers", "NameServer"},
    {"regions", "Region"},
    {"subnet_ids", "SubnetIdentifier"},
    {"values", "Value"},
    {"vpc_security_group_ids", "VpcSecurityGroupId"},
};

const char *list_item_name(const ProtobufCMessageDescriptor *type,
                           const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *item = field->descriptor;

    if (strcmp(type->package_name, "rds") != 0 && strcmp(type->package_name, "route53") != 0)
        return "member";
    for (size_t i = 0; i < sizeof items / sizeof *items; i++)
        if (strcmp(items[i].field, field->name) == 0)
            return items[i].item;
    return field->type == PROTOBUF_C_TYPE_MESSAGE ? item->short_name : "member";
}
