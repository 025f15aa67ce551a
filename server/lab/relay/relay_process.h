/*
 * The relay of tasks that are processes (docs/dev/decisions/0100-connect-is-tapped.md).
 *
 * It is a process of its own, and the parent of the lab's daemon: where Yama is on, only an
 * ancestor may reach into a task. It adopts the lab's orphans, and so stays their ancestor. If the
 * daemon is killed, it heals all lines and goes on until the last of them has ended. If it is
 * killed itself, the daemon takes the lab down. It is ended with the lab's other processes
 * (server/lab/down/hunt.h).
 */
#pragma once

#include "server/lab/layout.h"
#include "server/lab/traffic/traffic.h"

/* The daemon's line to the relay. */
struct relay_process {
    const struct layout *layout;
    const struct roster *roster;
    int channel; /* -1: the lab has no relay. */
    size_t owed; /* Answers that it has not given in time. */
};

/* If the lab has a relay, fork; this returns in the child, and the parent is the relay. Call before
 * there are loops or threads. Borrows layout and directory for good. Sets *out, on failure too. */
int relay_process_start(const struct layout *layout, const char *dir, struct relay_process *out);

/* Be the back end for processes, which without a relay refuses every rule. Borrows relay and roster
 * until traffic_close(). */
void relay_process_attach(struct relay_process *relay, const struct roster *roster,
                          struct traffic *traffic);
