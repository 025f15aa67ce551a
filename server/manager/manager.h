/*
 * `cais manager`: a member of the replicated control plane.
 *
 * Connects the core to a uv loop, its peers, the API's threads and the worker RPC thread, and shuts
 * them down in dependency order.
 */
#pragma once

/* Run the command. Returns the exit code. */
int manager_main(int argc, char **argv);
