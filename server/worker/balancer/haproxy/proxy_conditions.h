/*
 * The conditions of a listener's rule in HAProxy's words.
 */
#pragma once

#include "proto/balancer.pb-c.h"
#include "proto/base/bytes.h"

/* Append an `acl` line, or some of one name, for each of the rule's conditions. Those of the n-th
 * rule are called "rN.0", "rN.1" and so on. A condition that no request can fulfil is one. */
void conditions_append(struct buffer *out, const Balancer__Rule *rule, size_t n);

/* Append the lines that normalize a request's path for the listener's conditions, if any needs it.
 * They come before those. */
void conditions_append_paths(struct buffer *out, const Balancer__Listener *listener);
