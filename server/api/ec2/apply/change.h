/*
 * The operations that change the network. Each works on the in-memory inventory and may refuse at
 * any point: the difference is written only after it has succeeded (apply.c).
 */
#pragma once

#include "proto/ec2.pb-c.h"
#include "server/api/ec2/inventory/defaults.h"
#include "server/api/ec2/inventory/records.h"
#include "server/api/kit/rules.h"
#include "server/api/state/apply_internal.h"
#include "server/base/must.h"

/* One row per operation: its names, its rules (tags and client token are checked separately),
 * the kind of resource that it creates, and whether it may grow the state. */
#define NETWORK_CHANGES(X)                                                                         \
    X(CreateVpc, create_vpc, vpc_rules, KIND_VPC, true)                                            \
    X(DeleteVpc, delete_vpc, NULL, KIND_NONE, false)                                               \
    X(ModifyVpcAttribute, modify_vpc_attribute, vpc_rules, KIND_NONE, false)                       \
    X(AssociateVpcCidrBlock, associate_vpc_cidr_block, vpc_rules, KIND_NONE, false)                \
    X(DisassociateVpcCidrBlock, disassociate_vpc_cidr_block, NULL, KIND_NONE, false)               \
    X(CreateSubnet, create_subnet, subnet_rules, KIND_SUBNET, true)                                \
    X(DeleteSubnet, delete_subnet, NULL, KIND_NONE, false)                                         \
    X(ModifySubnetAttribute, modify_subnet_attribute, NULL, KIND_NONE, false)                      \
    X(AssociateSubnetCidrBlock, associate_subnet_cidr_block, subnet_rules, KIND_NONE, false)       \
    X(DisassociateSubnetCidrBlock, disassociate_subnet_cidr_block, NULL, KIND_NONE, false)         \
    X(CreateInternetGateway, create_internet_gateway, NULL, KIND_INTERNET_GATEWAY, true)           \
    X(AttachInternetGateway, attach_internet_gateway, NULL, KIND_NONE, false)                      \
    X(DetachInternetGateway, detach_internet_gateway, NULL, KIND_NONE, false)                      \
    X(DeleteInternetGateway, delete_internet_gateway, NULL, KIND_NONE, false)                      \
    X(CreateEgressOnlyInternetGateway, create_egress_only_internet_gateway, NULL,                  \
      KIND_EGRESS_GATEWAY, true)                                                                   \
    X(DeleteEgressOnlyInternetGateway, delete_egress_only_internet_gateway, NULL, KIND_NONE,       \
      false)                                                                                       \
    X(CreateVpnGateway, create_vpn_gateway, vpn_gateway_rules, KIND_VPN_GATEWAY, true)             \
    X(AttachVpnGateway, attach_vpn_gateway, NULL, KIND_NONE, false)                                \
    X(DetachVpnGateway, detach_vpn_gateway, NULL, KIND_NONE, false)                                \
    X(DeleteVpnGateway, delete_vpn_gateway, NULL, KIND_NONE, false)                                \
    X(AllocateAddress, allocate_address, nat_rules, KIND_ADDRESS, true)                            \
    X(ReleaseAddress, release_address, NULL, KIND_NONE, false)                                     \
    X(DisassociateAddress, disassociate_address, NULL, KIND_NONE, false)                           \
    X(CreateNatGateway, create_nat_gateway, nat_rules, KIND_NAT_GATEWAY, true)                     \
    X(DeleteNatGateway, delete_nat_gateway, NULL, KIND_NONE, false)                                \
    X(CreateVpcEndpoint, create_vpc_endpoint, vpc_endpoint_rules, KIND_ENDPOINT, true)             \
    X(ModifyVpcEndpoint, modify_vpc_endpoint, vpc_endpoint_rules, KIND_NONE, true)                 \
    X(DeleteVpcEndpoints, delete_vpc_endpoints, vpc_endpoint_rules, KIND_NONE, false)              \
    X(CreateRouteTable, create_route_table, NULL, KIND_ROUTE_TABLE, true)                          \
    X(DeleteRouteTable, delete_route_table, NULL, KIND_NONE, false)                                \
    X(CreateRoute, create_route, route_rules, KIND_NONE, true)                                     \
    X(ReplaceRoute, replace_route, route_rules, KIND_NONE, false)                                  \
    X(DeleteRoute, delete_route, route_rules, KIND_NONE, false)                                    \
    X(AssociateRouteTable, associate_route_table, NULL, KIND_NONE, false)                          \
    X(DisassociateRouteTable, disassociate_route_table, NULL, KIND_NONE, false)                    \
    X(ReplaceRouteTableAssociation, replace_route_table_association, NULL, KIND_NONE, false)       \
    X(CreateSecurityGroup, create_security_group, new_group_rules, KIND_GROUP, true)               \
    X(DeleteSecurityGroup, delete_security_group, NULL, KIND_NONE, false)                          \
    X(AuthorizeSecurityGroupIngress, authorize_security_group_ingress, permission_rules,           \
      KIND_RULE, true)                                                                             \
    X(AuthorizeSecurityGroupEgress, authorize_security_group_egress, permission_rules, KIND_RULE,  \
      true)                                                                                        \
    X(RevokeSecurityGroupIngress, revoke_security_group_ingress, permission_rules, KIND_NONE,      \
      false)                                                                                       \
    X(RevokeSecurityGroupEgress, revoke_security_group_egress, permission_rules, KIND_NONE, false) \
    X(ModifySecurityGroupRules, modify_security_group_rules, permission_rules, KIND_NONE, false)   \
    X(UpdateSecurityGroupRuleDescriptionsIngress, update_security_group_rule_descriptions_ingress, \
      permission_rules, KIND_NONE, false)                                                          \
    X(UpdateSecurityGroupRuleDescriptionsEgress, update_security_group_rule_descriptions_egress,   \
      permission_rules, KIND_NONE, false)                                                          \
    X(CreateLaunchTemplate, create_launch_template, launch_template_rules, KIND_LAUNCH_TEMPLATE,   \
      true)                                                                                        \
    X(CreateLaunchTemplateVersion, create_launch_template_version, launch_template_rules,          \
      KIND_NONE, true)                                                                             \
    X(ModifyLaunchTemplate, modify_launch_template, NULL, KIND_NONE, false)                        \
    X(DeleteLaunchTemplate, delete_launch_template, NULL, KIND_NONE, false)                        \
    X(ImportKeyPair, import_key_pair, key_pair_rules, KIND_KEY_PAIR, true)                         \
    X(DeleteKeyPair, delete_key_pair, NULL, KIND_NONE, false)                                      \
    X(RunInstances, run_instances, run_instances_rules, KIND_INSTANCE, true)                       \
    X(ModifyInstanceAttribute, modify_instance_attribute, instance_rules, KIND_NONE, false)        \
    X(TerminateInstances, terminate_instances, instance_rules, KIND_NONE, false)                   \
    X(CreateNetworkAcl, create_network_acl, NULL, KIND_ACL, true)                                  \
    X(DeleteNetworkAcl, delete_network_acl, NULL, KIND_NONE, false)                                \
    X(CreateNetworkAclEntry, create_network_acl_entry, acl_entry_rules, KIND_NONE, true)           \
    X(ReplaceNetworkAclEntry, replace_network_acl_entry, acl_entry_rules, KIND_NONE, false)        \
    X(DeleteNetworkAclEntry, delete_network_acl_entry, acl_entry_rules, KIND_NONE, false)          \
    X(ReplaceNetworkAclAssociation, replace_network_acl_association, NULL, KIND_NONE, false)       \
    X(CreateTags, create_tags, tagging_rules, KIND_NONE, true)                                     \
    X(DeleteTags, delete_tags, tagging_rules, KIND_NONE, false)

struct ec2_change {
    struct apply *a;
    struct inventory *inventory;
    struct id_source ids;
    struct check check; /* Holds the refusal, if any. */
    const ProtobufCMessage *request;
    ProtobufCBinaryData digest;
    void *response; /* The operation's response message, in the inventory's arena. */
    /* Versions of launch templates are too large for the inventory, and are written after it. */
    const Fleet__TemplateVersion *new_version;
    const char *deleted_template;
    /* So are the groups behind instances. */
    Fleet__Group **groups;
    size_t n_groups;
    bool ignores_quotas; /* For migrations, which cannot be refused. */
};

/* Change the network as part of another command, without a request (apply.c). change_begin() reads
 * c->inventory. change_end() writes the difference, or refuses the command. */
int change_begin(struct ec2_change *c);
int change_end(struct ec2_change *c);

/* Perform a validated request. Return 0, APPLY_REFUSED with a problem in c->check, or -errno. */
typedef int change_handler(struct ec2_change *c, const void *request);

#define DECLARE_CHANGER(Name, name, rules, makes, grows) change_handler change_##name;
NETWORK_CHANGES(DECLARE_CHANGER)
#undef DECLARE_CHANGER

struct change_row {
    const ProtobufCMessageDescriptor *request;
    change_handler *change;
    enum kind created_kind;
};

/* Return the row for a request, which must be one of NETWORK_CHANGES. */
const struct change_row *change_row_of(const ProtobufCMessage *request);

/* ---- helpers shared by the operations (steps.c). A NULL result means the request was refused. */

#define change_refuse(c, name, ...) (check_named(&(c)->check, (name), __VA_ARGS__), APPLY_REFUSED)

/* Find the resource with this id. `id` may be NULL. */
Vpc__Resource *change_find(struct ec2_change *c, enum kind kind, const char *id);
/* The same, but the resource must be in the same VPC as `other`. */
Vpc__Resource *change_find_in_same_vpc(struct ec2_change *c, enum kind kind, const char *id,
                                       const Vpc__Resource *other);
/* Find the VPC or subnet that has an association with this id, which must start with `prefix`.
 * `not_found` is the name of the error. */
Vpc__Resource *change_find_holder(struct ec2_change *c, const char *id, const char *prefix,
                                  const char *not_found);

/* Add a resource with the request's tags and client token. */
Vpc__Resource *change_create_resource(struct ec2_change *c, enum kind kind, char *vpc_id);

/* Find the resource that an earlier request with the same client token created; *out is NULL if
 * there is none. Refuse if that request had different parameters. */
int change_find_by_client_token(struct ec2_change *c, enum kind kind, Vpc__Resource **out);

/* Refuse to delete a resource because `by` depends on it. */
int change_refuse_dependency(struct ec2_change *c, const Vpc__Resource *resource, const char *by);
/* The same for an attached internet gateway, or for its VPC. */
int change_refuse_attached(struct ec2_change *c, const Vpc__Resource *resource,
                           const Vpc__Resource *gateway);

/* Refuse in the same way if a task, service, load balancer or worker uses this subnet or group. */
int change_check_unused(struct ec2_change *c, const Vpc__Resource *resource);

/* Return the VPC or subnet that has an association with this id, or NULL. */
Vpc__Resource *association_holder(const struct inventory *inventory, const char *id);

/* Return the length of the request's list member `name`, or 0 if its type has no such member. `out`
 * is the address of a pointer that receives the items. */
size_t request_list(const ProtobufCMessage *request, const char *name, void *out);

/* ---- security groups (groups.c) */

/* Return the VPC's group with this name, ignoring case, or NULL. */
Vpc__Resource *group_named(const struct inventory *inventory, const char *vpc_id, const char *name);
/* Like change_find(), but without an id, look the group up by its name in a VPC. */
Vpc__Resource *change_find_group(struct ec2_change *c, const char *id, const char *vpc_id,
                                 const char *name);
/* Add a group without rules. Borrows the strings. */
Vpc__Resource *group_add(struct inventory *inventory, char *id, const Vpc__Resource *vpc,
                         const char *name, const char *description);
/* Remove a group and its rules. */
void group_remove(struct inventory *inventory, const Vpc__Resource *group);

/* Delete the groups of this name, in any VPC, as part of another command. Those that are in use
 * stay (apply.c). */
int groups_delete_unused(struct apply *a, const char *name);

/* Replace an instance with its tombstone, as part of the command that removes its group (apply.c).
 */
int instance_remove(struct apply *a, const char *id, char *reason);

/* ---- tags (tags.c) */

/* Return the request's TagSpecification for this kind, or NULL. */
const Ec2__TagSpecification *tags_requested(const ProtobufCMessage *request, enum kind kind);
void check_tag_specifications(struct check *check, size_t count, const void *elements);
/* Put the tags from the request's TagSpecifications on a new resource. */
void change_tag_new(struct ec2_change *c, Vpc__Resource *resource);

/* ---- request validation (forms.c, and the file of each kind) */

/* Parts of rows. ONLY() allows the field to be absent, empty or this value. */
#define REQUIRED                                                                                   \
    .missing = "The request must contain the parameter {name}", .error_name = "MissingParameter"
#define ONLY(value)                                                                                \
    .error = "{name} other than " value " is not supported by Cais.", .choices = CHOICES("", value)

void check_present(struct check *check, bool is_present, const char *member);
/* Require a CIDR block of this address family. */
void check_block(struct check *check, const char *member, const char *text, bool ipv6);
/* Check a protocol with its ports, or with its ICMP type and code. Absent members are NULL. */
void check_protocol(struct check *check, const char *protocol, const int32_t *from,
                    const int32_t *to);
/* Check the description of a group or rule, or the name of a group. */
void check_description(struct check *check, const char *member, const char *text);
/* Like check_unsupported(), but with EC2's error code. */
void check_ec2_unsupported(struct check *check, bool is_requested, const char *what);

/* Return the address of an optional number, or NULL if it is absent. */
#define OPTIONAL(message, member) ((message)->has_##member ? &(message)->member : NULL)

extern const struct field_rule vpc_rules[], subnet_rules[], vpn_gateway_rules[], nat_rules[],
    vpc_endpoint_rules[], route_rules[], new_group_rules[], permission_rules[], acl_entry_rules[],
    tagging_rules[];
