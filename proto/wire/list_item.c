#include "proto/wire/list_item.h"

#include <string.h>

/* RDS's other structures have the name of their type. */
static const struct {
    const char *field, *item;
} rds_items[] = {
    {"attribute_values", "AttributeValue"},
    {"db_parameter_groups", "DBParameterGroup"},
    {"subnet_ids", "SubnetIdentifier"},
    {"values", "Value"},
    {"vpc_security_group_ids", "VpcSecurityGroupId"},
};

const char *list_item_name(const ProtobufCMessageDescriptor *type,
                           const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *item = field->descriptor;

    if (strcmp(type->package_name, "rds") != 0)
        return "member";
    for (size_t i = 0; i < sizeof rds_items / sizeof *rds_items; i++)
        if (strcmp(rds_items[i].field, field->name) == 0)
            return rds_items[i].item;
    return field->type == PROTOBUF_C_TYPE_MESSAGE ? item->short_name : "member";
}
