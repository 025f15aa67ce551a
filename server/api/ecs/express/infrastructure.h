/*
 * The permissions to manage an Express service's load balancer, security groups and scaling. Its
 * infrastructure role needs them or, if that does not exist, the caller.
 */
#pragma once

#include "server/api/iam/service_role.h"
#include "server/api/render.h"

/* Does nothing unless the request creates an Express service. */
access_collector access_express_infrastructure;

/* Return what a creation or an update needs of the role. `name` is from express_name(). */
struct role_use express_role_use(const char *role, const char *name);

/* Refuse a creation or an update, or a deletion, that the role does not allow. */
int express_check_infrastructure(struct render *render, const char *role, const char *name);
int express_check_removal(struct render *render, const char *role, const char *name);
