/*
 * Load balancer nodes: workers that run HAProxy (`cais worker --balancer`). A load balancer is
 * served by all nodes in its zones.
 */
#pragma once

#include <stdbool.h>

#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/elbv2/tables.h"

/* A load balancer's tag, "on" or "off": whether it is served at floating addresses. */
#define FLOATING_TAG "cais:floating-addresses"

/* Return the addresses at which the worker serves load balancers
 * (server/model/balancing/node_addresses.h), or NULL if it is not a node. The result is borrowed.
 */
const char *node_addresses_of(const State__Worker *worker);

/* Return the node's first IPv6 address, or NULL if it has none. The result is borrowed. */
const char *node_ipv6_of(const State__Worker *worker);

bool balancer_is_dualstack(const State__LoadBalancer *balancer);

bool balancer_is_internal(const State__LoadBalancer *balancer);

/* Return whether the load balancer may be served at a floating address, or at the address that the
 * nodes share. A lab's shared address is on loopback, and serves all load balancers. */
bool balancer_may_float(const State__LoadBalancer *balancer, const char *address);
/* Return the value of FLOATING_TAG, or NULL. Borrowed. */
const char *balancer_floating_tag(const State__LoadBalancer *balancer);

/* Set *out to whether the load balancer has a UDP or TCP_UDP listener. */
int balancer_has_udp(struct txn *txn, const State__LoadBalancer *balancer, bool *out);

/* Return the load balancer's subnets and security groups, borrowed from it. */
struct vpc_names balancer_vpc_names(const State__LoadBalancer *balancer);

/* Return the load balancer's VPC, and the zone of one of its subnets (NULL unless a user created
 * that subnet). The results are borrowed. */
const char *balancer_vpc(const State__LoadBalancer *balancer);
const char *balancer_custom_subnet_zone(const State__LoadBalancer *balancer, size_t index);

/* Return the target group's VPC, borrowed. An AWS VPC id stands for the default VPC. */
const char *target_group_vpc(const State__TargetGroup *group);

/* Return whether the load balancer has a subnet in this zone. With no subnets, or with AWS subnet
 * ids, it is in all zones. */
bool balancer_has_zone(const State__LoadBalancer *balancer, const char *zone);

struct json_t;

/* Find the worker that a target of type `instance` names: by its id, its EC2 instance or its name.
 * `names` is NULL, or an initially empty object that caches all workers' names for further calls.
 */
int table_instance_target(struct txn *txn, const char *id, struct json_t *names,
                          State__Worker **out);
/* Find the worker of a registered target. Search by name only if the original worker is gone,
 * because another worker may have its name now. */
int table_target_worker(struct txn *txn, const State__Target *target, State__Worker **out);
