/*
 * Determines which tasks of other workers a worker's packet filter must know. It mirrors the sets
 * that server/worker/network/filter/filter_policy.c refers to.
 */
#pragma once

#include "server/model/network/cidr.h"
#include "server/model/network/map_scope.h"

/* What a worker filters. All fields are borrowed. */
struct map_subjects {
    const Network__Attachment *const *attachments; /* Of its tasks; NULL unless awsvpc. */
    size_t count;
    const Network__Peer *own; /* For its machine's groups and its listeners. May be NULL. */
};

/* Stands for the attachment of an awsvpc task that was placed before level 2. */
extern const Network__Attachment default_attachment;

/* The groups that filter a worker's bridge and host tasks. Without any, nothing does. */
struct machine_groups {
    char *const *ids;
    size_t count;
};

/* `own` may be NULL. The result borrows from the arguments. */
struct machine_groups machine_groups_of(const Network__Layout *layout, const Network__Peer *own);

/* Return the scope that the subjects need by the map's layout and peers. The caller frees it. */
Network__Scope *map_needs(const Network__Map *map, const struct map_subjects *subjects);

/* Return whether the map has all tasks that the rules of this attachment refer to. */
bool map_serves(const Network__Map *map, const Network__Attachment *attachment);

/* Return whether the map has all tasks that a block stands for in a rule of this VPC. */
bool map_has_block(const Network__Map *map, const char *vpc_id, const struct cidr *block);

/* Return the block of all tasks' addresses. */
struct cidr cidr_of_all_tasks(bool is_ipv6);

/* Return whether a filter that is built from this map enforces ISOLATION_INBOUND. */
bool map_isolates_inbound(const Network__Map *map);

/* Return whether nothing needs filtering anywhere: users have created no network resources, and the
 * default group allows everything. */
bool layout_is_open(const Network__Layout *layout);

/* Return whether a block in a rule of this VPC stands for the subnet's tasks. */
bool block_covers_subnet(const char *vpc_id, const struct cidr *block,
                         const Network__Subnet *subnet);
