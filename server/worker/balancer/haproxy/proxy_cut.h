/*
 * Responds with 502 to the requests whose sessions the agent cuts.
 *
 * A session that HAProxy 3.0 is told to shut down gets no response at all: stream_shutdown_self()
 * writes one before the stream has a buffer for it. So the agent resets HAProxy's connection to the
 * target, as a machine would that has restarted.
 *
 * HAProxy omits its own 502 whenever the failure might be that of an idle connection, and closes
 * the client's connection or resets its stream, so that the client sends the request again. In 2.6
 * that applies to HTTP/2 and to a client's reused connection, and in 3.0 to a target's. No option
 * changes this (`abort_keep_alive` in its http_ana.c). Only `tcp-response content` rules run
 * earlier, and only a Lua action can respond from there.
 *
 * That action runs only if a response is missing, but cannot see why. So the agent announces a cut,
 * and the action responds only during the next second. At other times, a timeout or a target that
 * closes its connection has its usual result.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/worker/balancer/haproxy/master_responses.h"

#define CUT_SCRIPT_FILE  "cut.lua"
/* The command that must precede a cut. */
#define CUT_ANNOUNCEMENT "announce-cut"

/* Return the content of CUT_SCRIPT_FILE, which is static. */
struct bytes proxy_cut_script(void);

/* Append the lines for the global section, and those for an HTTP backend. They have no effect in an
 * HAProxy that was built without Lua. */
void proxy_cut_append_global(struct buffer *out);
void proxy_cut_append_backend(struct buffer *out);

/* Reset the connection that process `pid` has as descriptor `fd`. Return false if that is no longer
 * a connection to `server`, or if the agent may not trace the process (see pidfd_getfd(2)). */
bool proxy_cut_reset(pid_t pid, int fd, const struct server_row *server);
