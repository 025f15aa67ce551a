/*
 * Network settings of tasks: addresses and subnets for networkMode awsvpc, links for bridge.
 *
 * Each zone has one subnet: zone eu-1a has subnet-eu-1a. That subnet also has an AWS-style id, for
 * clients that look up subnets through the EC2 API (server/api/ec2). Service files may contain ids
 * of real AWS subnets. These map to no zone here, so a task with one of them may run in any zone.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

bool task_has_address(const Ecs__RegisterTaskDefinitionRequest *spec);

/* Return the number of addresses that a task needs: one with awsvpc; with bridge, one for each
 * container that has a network. */
uint32_t task_addresses(const Ecs__RegisterTaskDefinitionRequest *spec);

/* Return the attachment id of an awsvpc task: the task id formatted as a UUID. The caller frees the
 * result. */
char *task_attachment_id(const char *task_id);

/* Split a link between containers of a bridge task: "db:store" reaches the container db under the
 * name `store`, and "db" under its own name. The caller frees the result of link_container();
 * link_alias() points into `link`. */
char *link_container(const char *link);
const char *link_alias(const char *link);

/* Return a pointer to the zone in a subnet's name, or NULL if it is not a Cais subnet. */
const char *subnet_zone(const char *subnet);

/* AWS-style ids of Cais's default resources start with these digits. */
#define VPC_PREFIX       "0ca15"
#define VPC_DIGITS       VPC_PREFIX "000000000000"
#define VPC_ID           "vpc-" VPC_DIGITS
#define DEFAULT_GROUP_ID "sg-" VPC_DIGITS
#define VPC_ADDRESSES    "10.64.0.0/10"

/* Ids of resources that users create with the EC2 API start with these digits. */
#define VPC_USER_PREFIX "0ca16"

/* While a group with this id exists, its rules also apply to the workers that have no groups. Only
 * an upgrade creates it, to keep their ports open. */
#define KEPT_PORTS_GROUP_ID "sg-" VPC_USER_PREFIX "ffffffff0000"

/* Return whether an id of any kind, "subnet-..." or "sg-...", is that of a user-created
 * resource. */
bool vpc_id_is_user_created(const char *id);

/* Return whether an IPv4 address is in VPC_ADDRESSES. */
static inline bool vpc_has_address(uint32_t address)
{
    return (address & 0xffc00000) == 0x0a400000;
}

enum {
    SUBNET_PARTS = 16,         /* Number of parts that the VPC's addresses are divided into. */
    SUBNET_ADDRESSES = 262144, /* Addresses per part. */
};

/* Return the 0-based part of the VPC's addresses that a zone's subnet has. Two zones may get the
 * same part. */
unsigned subnet_part_of_zone(const char *zone);
char *subnet_addresses_of_zone(const char *zone); /* "10.92.0.0/14". The caller frees the result. */

/* Return the AWS-style id of a zone's subnet. The caller frees the result. */
char *subnet_id_of_zone(const char *zone);

/* The worker attribute that holds that id. Only placement sees it. */
#define SUBNET_ATTRIBUTE "cais.subnet-id"

/* Attributes of workers that may get tasks with user-created subnets or groups: workers that filter
 * packets, and workers that run plain processes on loopback addresses and so have nothing to
 * filter. */
#define SECURITY_GROUPS_ATTRIBUTE "cais.capability.security-groups"
#define LOOPBACK_TASKS_ATTRIBUTE  "cais.capability.loopback-tasks"

/* Return whether an AWS-style id was assigned by Cais, to a zone's subnet or a user-created one, or
 * whether it is a real AWS id. */
bool subnet_is_cais_id(const char *subnet);
bool subnet_is_aws_id(const char *subnet);

/* Whether this looks like an id of an AWS security group. */
bool security_group_is_aws_id(const char *group);

/* Return the name of a zone's subnet. The caller frees the result. */
char *subnet_of_zone(const char *zone);

/* Return whether `subnet` is the name of the zone's subnet. subnet_is_of_zone() also accepts its
 * id. */
bool subnet_is_named_after(const char *subnet, const char *zone);
bool subnet_is_of_zone(const char *subnet, const char *zone);

/* Return whether `network` lists the zone's subnet by name, or
 * has no awsvpc configuration. */
bool subnets_include(const Ecs__NetworkConfiguration *network, const char *zone);

/* Return ECS's error message if a task definition cannot run with this network configuration, or
 * NULL if it can. */
const char *network_config_error(const Ecs__RegisterTaskDefinitionRequest *spec,
                                 const Ecs__NetworkConfiguration *network);
