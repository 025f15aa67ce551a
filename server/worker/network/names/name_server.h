/*
 * `cais names DIR`: the DNS server for a worker's containers.
 *
 *   task ──> name_port ──┬─> member_names
 *                        ├─> hosted_names ───> the next one, and perhaps then the last
 *                        ├─> cluster_names ──> agent (name_agent) ──> any manager
 *                        └─> forwarding ─────> the host's DNS servers
 *
 * It is a separate process, so that names resolve while the agent is stopped or gone. The agent
 * starts it with the listening socket of name_control.h. It exits when no client is connected
 * there, and either the worker has no task or another server has replaced it.
 */
#pragma once

enum { NAME_SERVER_LISTENER = 3 }; /* The descriptor that the server inherits. */

int name_server_main(int argc, char **argv);
