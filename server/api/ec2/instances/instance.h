/*
 * EC2 instances (docs/reference/ec2-instances.md). An instance is the record of one worker.
 *
 * Its subnet and tags are in the inventory. Its settings and its machine belong to an Auto Scaling
 * group of size one, which is named after the instance and hidden from that API. The instance
 * becomes a tombstone when the group is removed.
 */
#pragma once

#include "proto/ec2_instance.pb-c.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/kit/rules.h"
#include "server/api/render.h"
#include "server/model/network/worker_groups.h"

/* ---- requests (request.c) */

extern const struct field_rule run_instances_rules[], instance_rules[];

/* Borrowed from the inventory. */
struct instance_network {
    const Vpc__Resource *subnet;
    char *group_ids[LIMIT_SECURITY_GROUPS];
    size_t group_count;
};

/* Find the subnet and security groups that a valid request names or implies. After a refusal the
 * result is incomplete. */
struct instance_network instance_network_of(const struct inventory *inventory, struct check *check,
                                            const Ec2__RunInstancesRequest *request);

/* ---- changes (change.c) */

struct ec2_change;

/* Write the groups of the instances that a request has launched or changed. */
int instances_store(struct ec2_change *c);

/* ---- reading (read.c). With an inventory, all results are in its arena. */

/* Find the registered worker of the instance with this id, or return TABLE_ABSENT. The caller
 * frees *out. */
int instance_worker(struct txn *txn, const char *id, State__Worker **out);

/* *out is NULL if the instance is terminated. */
int instance_group_read(struct inventory *inventory, struct txn *txn, const char *id,
                        Fleet__Group **out);

/* `group` is NULL for a terminated instance. */
Ec2__InstanceState *instance_state_view(struct inventory *inventory, const Fleet__Group *group);

/* Describe an instance as a reservation. `group` is NULL to use the stored one, if any. */
int reservation_view(struct inventory *inventory, struct txn *txn, const Vpc__Resource *instance,
                     Fleet__Group *group, Ec2__RunInstancesResponse *out);

int render_describe_instance_attribute(struct render *render);
int render_describe_instance_types(struct render *render);
