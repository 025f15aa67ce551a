/*
 * Default settings for a node, derived from this machine's host name, routes and installed
 * programs, and from its local manager if it has one.
 */
#pragma once

#include "server/setup/config_file.h"
#include "server/setup/request.h"

enum { SETUP_API_PORT = 4510, SETUP_RPC_PORT = 4511 };

/* Add the required settings that are missing from `file`. Return NULL, or an error message that the
 * caller frees. */
char *setup_add_defaults(const struct setup_request *request, struct config_file *file);

/* Return HOST:PORT, appending `port` unless `host` already has one. HOST may be an IPv6 address.
 * The caller frees the result. */
char *setup_with_port(const char *host, unsigned port);

/* Return the HOST:PORT at which other nodes reach the manager configured by `file`. The port is the
 * setting `port_name`, or else `default_port`. The caller frees the result. */
char *setup_manager_address(const struct config_file *file, const char *port_name,
                            unsigned default_port);

/* Load the settings of this machine's manager, which are empty if it has none. The caller frees the
 * result. */
struct config_file *setup_local_manager(void);
