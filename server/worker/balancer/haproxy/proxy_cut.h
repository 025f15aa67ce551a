/*
 * Responds with 502 to the requests whose sessions the agent cuts.
 *
 * HAProxy omits its own 502 whenever the failure might be that of an idle connection, and closes
 * the client's connection or resets its stream, so that the client sends the request again. In
 * version 2.6.12 that applies to all of HTTP/2 and to every request but a connection's first. No
 * option changes this (`abort_keep_alive` in its http_ana.c). Only `tcp-response content` rules run
 * earlier, and only a Lua action can respond from there. Version 3.0.11 runs no such rules for a
 * session that is shut down, and sends no response at all.
 *
 * That action runs only if a response is missing, but cannot see why. So the agent announces a cut,
 * and the action responds only during the next second. At other times, a timeout or a target that
 * closes its connection has its usual result.
 */
#pragma once

#include "base/bytes.h"

#define CUT_SCRIPT_FILE  "cut.lua"
/* The command that must precede those that shut down sessions. */
#define CUT_ANNOUNCEMENT "announce-cut"

/* Return the content of CUT_SCRIPT_FILE, which is static. */
struct bytes proxy_cut_script(void);

/* Append the lines for the global section, and those for an HTTP backend. They have no effect in an
 * HAProxy that was built without Lua. */
void proxy_cut_append_global(struct buffer *out);
void proxy_cut_append_backend(struct buffer *out);
