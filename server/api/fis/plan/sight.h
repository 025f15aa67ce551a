/*
 * What an experiment's role may describe. Its targets find nothing else, so that neither a preview
 * nor a log nor the reason of a failure tells of such a resource, not even that it exists.
 */
#pragma once

#include "server/api/fis/plan/candidates.h"

/* Drop those candidates of this type that the role may not describe. */
int sight_narrow(struct txn *txn, const State__Settings *settings, const char *role_arn,
                 const struct resource_type *type, struct candidates *candidates);
