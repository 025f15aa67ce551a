/*
 * Serves AWS's session-manager-plugin after an ECS ExecuteCommand. It opens the plugin's token, and
 * then acts like `cais exec` on this manager's DIR/ask.sock: it also reconnects to the command
 * after a change of leader or a restart of the agent.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/manager/http/sessions/session_end.h"

struct plugin_session;

/* Takes ownership of `settings`. Borrows `dir` until it is freed. Copies `source`, the client's
 * address. */
struct plugin_session *plugin_session_new(State__Settings *settings, const char *dir,
                                          const char *source);
void plugin_session_free(struct plugin_session *session);

/* Serve a WebSocket until the session is over. Blocks. */
void plugin_session_run(struct plugin_session *session, struct session_end *client);
