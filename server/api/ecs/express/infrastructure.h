/*
 * The permissions to create an Express service's load balancer, security groups and scaling. Its
 * infrastructure role needs them or, if that does not exist, the caller.
 */
#pragma once

#include "server/api/access.h"
#include "server/api/render.h"

/* Does nothing unless the request creates an Express service. */
access_collector access_express_infrastructure;

/* Refuse a creation that its role does not allow. `name` is from express_name(). */
int express_check_infrastructure(struct render *render, const char *name);
