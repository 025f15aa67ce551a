/*
 * The settings that a node gets if the operator names none: from this machine's name, its routes,
 * its programs, and the manager that it may have.
 */
#pragma once

#include "server/setup/config_file.h"
#include "server/setup/request.h"

enum { SETUP_API_PORT = 4510, SETUP_RPC_PORT = 4511 };

/* Add what a node needs and its file lacks. Returns NULL, or gives why that cannot be done. */
char *setup_add_defaults(const struct setup_request *request, struct config_file *file);

/* For a new worker that runs containers: allow tasks nothing of the machine that the file does not
 * name. */
void setup_confine_tasks(struct config_file *file);

/* HOST:PORT, from that or from HOST, which may be an IPv6 address. Gives. */
char *setup_with_port(const char *host, unsigned port);

/* Where others reach the manager that has these settings: HOST:PORT, with the port that the setting
 * `port_name` has, or else `usual`. Gives. */
char *setup_manager_address(const struct config_file *file, const char *port_name, unsigned usual);

/* The settings of this machine's manager; empty if it has none. Gives. */
struct config_file *setup_local_manager(void);
