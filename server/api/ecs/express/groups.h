/*
 * The security groups of an Express service that names groups of its own. As in ECS, those need not
 * admit the load balancer: it joins NAME-lb, which admits clients, and the tasks join NAME, which
 * admits NAME-lb and allows nothing else.
 */
#pragma once

#include "server/api/ecs/express/desired.h"

/* Set *out to the next request that the groups need. Once there is none, add the tasks' group to
 * the desired network. */
int express_groups_compose(const struct render *render, const struct express *current,
                           struct desired *desired, ProtobufCMessage **out);

/* Set *out to a request that deletes one of the groups, if any is left. */
int express_groups_compose_delete(const struct render *render, const struct express *current,
                                  ProtobufCMessage **out);

/* Remove the tasks' group from a response, which shows what the user named. Accepts NULL. */
int express_groups_hide(const struct render *render, const struct express *current,
                        Ecs__ExpressGatewayServiceNetworkConfiguration *network);

/* Delete the groups of a service that has just been stored as INACTIVE, if it has any. */
struct apply;
int express_groups_release(struct apply *a, const State__Service *service);
