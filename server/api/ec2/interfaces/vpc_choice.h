/*
 * Resolves the subnets and security groups named in a task's networkConfiguration or by a load
 * balancer.
 *
 * Ids from templates written for AWS are accepted: such a subnet stands for the default subnet of
 * any zone, and such a group for the VPC's default group.
 */
#pragma once

#include "proto/ecs.pb-c.h"
#include "proto/network.pb-c.h"
#include "server/base/scope.h"
#include "storage/env/env.h"

struct vpc_names {
    size_t subnet_count; /* 0 means the default subnets of all zones. */
    char *const *subnets;
    size_t group_count; /* 0 means the VPC's default group. */
    char *const *groups;
};

/* `network` may be NULL. The result borrows from it. */
struct vpc_names vpc_names_of(const Ecs__NetworkConfiguration *network);

/* Reasons to refuse a request with these names. */
enum choice_error {
    CHOICE_OK,
    CHOICE_MISSING_SUBNET,
    CHOICE_MISSING_GROUP,
    CHOICE_MIXES_SUBNETS, /* A subnet is in a different VPC than the first one. */
    CHOICE_MIXES_GROUPS,  /* A group is in a different VPC than the subnets. */
};

struct chosen_subnet {
    const char *name;
    char *zone; /* Set only for a user-created subnet; otherwise NULL. */
    bool has_ipv6;
    bool is_private; /* The subnet has no route to an internet gateway. */
};

/* Returns false for an AWS subnet id, which identifies no zone. */
bool chosen_subnet_is_in(const struct chosen_subnet *subnet, const char *zone);

/* A configuration stored earlier may have become invalid, but is still safe to use: a deleted
 * subnet is in no zone, and a deleted group allows no traffic. */
struct vpc_choice {
    char *vpc_id;
    struct chosen_subnet *subnets; /* In the order in which they were named. */
    size_t subnet_count;
    char **group_ids; /* Sorted, without duplicates. */
    size_t group_count;
    bool has_custom_subnet;
    bool has_custom_group;     /* Not counting a VPC's default group. */
    const char *foreign_group; /* The first group with an AWS id, or NULL. */
    enum choice_error error;   /* The first error found. */
    const char *error_name;    /* The name that caused the error. */
};

/* Borrows the strings in `names` until vpc_choice_fini(), which must be called on *out even on
 * failure. */
int vpc_choice_read(struct txn *txn, struct vpc_names names, struct vpc_choice *out);
void vpc_choice_fini(struct vpc_choice *choice);

static inline void vpc_choice_fini_scoped(struct vpc_choice *choice)
{
    vpc_choice_fini(choice);
}

/* Return ECS's message for the choice's error, or NULL if it has none. The caller frees the
 * result. */
char *vpc_choice_error_message(const struct vpc_choice *choice);

/* Tasks that use user-created subnets or groups need a worker that can filter their traffic. */
static inline bool vpc_choice_is_custom(const struct vpc_choice *choice)
{
    return choice->has_custom_subnet || choice->has_custom_group;
}

/* Return the first subnet in this zone, or NULL. */
const struct chosen_subnet *vpc_choice_subnet(const struct vpc_choice *choice, const char *zone);

/* Return the attachment for something in this zone: in vpc_choice_subnet(), or else in the zone's
 * default subnet. The caller frees the result. */
Network__Attachment *vpc_choice_attachment(const struct vpc_choice *choice, const char *zone);

/* Return an expression in the cluster query language (server/model/cluster_query/query.h) that
 * matches workers in the subnets' zones, or NULL if any worker will do. The caller frees the
 * result. */
char *vpc_choice_expression(const struct vpc_choice *choice);
