/*
 * A lab that lasts for one scenario or test, in a temporary directory and on a free port. Up to 99
 * run side by side.
 */
#pragma once

#include "server/lab/layout.h"

struct temp_lab {
    char *dir;   /* NULL if there is no lab. */
    int port_fd; /* Reserves the port. */
};

/* Create the directory and set options->api_port, ready for up_quietly(). Returns an exit code, and
 * prints its errors. */
int temp_lab_open(const char *program, struct layout_options *options, struct temp_lab *out);

/* Stop the lab and delete its files. Accepts a zeroed struct. */
void temp_lab_close(struct temp_lab *lab);
