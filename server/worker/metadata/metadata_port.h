/*
 * Chooses addresses and ports for serving tasks in the host network. A port is saved in the
 * worker's directory and does not change, because tasks outlive their agent.
 */
#pragma once

#include <stdint.h>

/* Listen on a loopback address. `name` is the file in `dir` that stores the port. The caller closes
 * *out_fd and frees *out_host, which looks like "127.0.0.1:61234". */
int metadata_port_open(const char *dir, const char *name, const char *address, uint64_t seed,
                       int *out_fd, char **out_host);
