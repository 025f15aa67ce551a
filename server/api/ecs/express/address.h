/*
 * The addresses at which an Express service is reachable.
 *
 * AWS shares one load balancer between all Express services and routes by host name. That needs DNS
 * servers that know these names, and users without one could reach nothing. So in Cais each service
 * has its own load balancer, and also its own port where nodes use one address for several load
 * balancers (server/model/balancing/node_addresses.h).
 */
#pragma once

#include "server/api/ecs/express/express.h"

/* Choose a port for this load balancer's new listener: 80, or else the first free one from 8080. */
int address_choose_port(struct txn *txn, const State__LoadBalancer *balancer, int32_t *out);

/* Append the ingress paths: the address that all nodes share, or else the load balancer's DNS name
 * followed by each node's address, for clients that cannot resolve the name. */
int address_append(struct render *render, const struct express *express,
                   Ecs__ExpressGatewayServiceConfiguration *out);
