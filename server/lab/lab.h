/*
 * `cais lab COMMAND`: runs a multi-zone cluster on one machine, and injects faults.
 *
 * `up` starts a daemon (server/lab/daemon.h), which starts real `cais manager` and `cais worker`
 * processes. All other commands call the daemon through its control socket.
 */
#pragma once

int lab_main(int argc, char **argv);
