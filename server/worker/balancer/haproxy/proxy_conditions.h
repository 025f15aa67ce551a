/*
 * Renders the conditions of a listener's rule as HAProxy ACLs.
 */
#pragma once

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"

/* Append one or more `acl` lines of the same name for each of the rule's conditions. The ACLs of
 * rule N are named "rN.0", "rN.1" and so on. A condition that no request can satisfy also gets an
 * ACL. */
void conditions_append(struct buffer *out, const Balancer__Rule *rule, size_t n);

/* Append the lines that normalize a request's path, if any of the listener's conditions needs that.
 * They must come before the ACLs. */
void conditions_append_paths(struct buffer *out, const Balancer__Listener *listener);
