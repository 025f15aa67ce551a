/*
 * A third-party server that the lab starts when it is first needed.
 *
 * Managers are given the address of a socket of the daemon, which only the lab's owner may use. The
 * first connection to it starts the server, and connections wait until that listens, so a lab that
 * does not use the server never runs it. If it exits, the next connection starts it again. It is in
 * no zone, and faults do not affect it.
 */
#pragma once

#include <stdint.h>
#include <uv.h>

#define ON_DEMAND_SOCKET "socket" /* In the server's directory, which other users cannot enter. */

struct on_demand;

struct on_demand_options {
    const char *lab_dir, *name; /* Borrowed until it is closed. */
    const char *variable;       /* Set to the URL for the managers. */
    /* Start the server with on_demand_spawn(). It must listen on ON_DEMAND_SOCKET. */
    int (*start)(void *owner, pid_t *out_pid);
    /* The waiting connections were refused. `r` is -errno, or 0 if the server has exited or does
     * not listen. */
    void (*failed)(void *owner, int r);
    void *owner;
};

/* Listen. Call before any thread starts. Copies `options`. The caller closes *out. */
int on_demand_open(uv_loop_t *loop, const struct on_demand_options *options,
                   struct on_demand **out);
/* Kill the server and reset its connections. There are no further callbacks. A later loop iteration
 * frees `server`. */
void on_demand_close(struct on_demand *server);

/* Find distinct free ports. */
int on_demand_find_ports(uint16_t *ports, size_t count);

/* Start a program in LAB_DIR/NAME, with its output in LAB_DIR/NAME.log. It gets only `variables`,
 * which end with NULL: with the user's, it would accept their AWS keys, and use their proxy. */
int on_demand_spawn(const struct on_demand *server, const char *const *argv,
                    const char *const *variables, pid_t *out_pid);
