/*
 * `cais setup`: makes this machine a manager or a worker of a cluster with a single command.
 *
 * It turns its arguments (request.h) and defaults (defaults.h) into a settings file
 * (config_file.h), starts the node (service.h), watches the node's log until it has joined
 * (join_wait.h), and prints the next steps (invitation.h). If the node fails to join, all changes
 * are rolled back.
 */
#pragma once

int setup_main(int argc, char **argv);
