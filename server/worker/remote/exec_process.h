/*
 * The exec process, `cais beside ID`: runs an operator's command (`cais exec`) alongside a
 * container and relays its input and output.
 *
 *   the agent ──socket──> cais beside ──> cais enter ──exec──> the command
 *
 * It is not a child of the agent, so the command survives the agent and a new agent can connect to
 * it. It runs in the task's directory and listens there on exec-SESSION.sock; the first agent is
 * connected to its standard input. If the operator's connection breaks, the command waits for a
 * reconnect. It stops when the operator leaves or the task stops.
 *
 * Both sides send frames of proto/ask.proto, starting with the agent's `question`. The agent's
 * `taken` is the number of frames that it has delivered to the operator, and its `end` means that
 * the operator left. A close without `end` means that the connection was lost.
 */
#pragma once

#include "server/base/mem.h"

/* Longer than any real session name. */
enum { EXEC_SESSION_MAX_CHARS = 64 };

/* Return the name of a session's socket, or NULL if the session cannot be resumed. The caller frees
 * the result. */
char *exec_process_socket_name(const char *session);

int exec_process_main(int argc, char **argv);
