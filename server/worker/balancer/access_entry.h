/*
 * Formats an access log entry with the fields of AWS's Application Load Balancers, from `type` to
 * `classification_reason`. Does no I/O.
 *
 * In data sent by the client, quotes, backslashes and bytes other than printable ASCII are escaped
 * as \xHH. So are spaces within the parts of the request line.
 */
#pragma once

#include "server/worker/balancer/haproxy/proxy_log.h"

/* Append the entry for a long-format request line, and a newline. `group` is the line's target
 * group, or NULL. */
void access_entry_append(struct buffer *out, const struct request_line *line,
                         const Balancer__Listener *listener, const Balancer__TargetGroup *group);
