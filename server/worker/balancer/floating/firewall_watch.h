/*
 * Finds out whether this machine's own input chains keep it from serving at a floating address. The
 * rules are read on the thread pool. Rules that cannot be read or evaluated block nothing.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/balancer.pb-c.h"

struct firewall_watch;

/* What is blocked at one address: messages, or NULL. Initialize it with zeros. */
struct blocked {
    char *vrrp, *listener;
    uint64_t read_count; /* Which reading of the rules this is based on; 0: none yet. */
};

/* The caller closes the result. */
struct firewall_watch *firewall_watch_open(uv_loop_t *loop);
void firewall_watch_close(struct firewall_watch *watch);

/* Update *blocked if the rules have been read since the last call. They are read every few seconds,
 * as long as this is called. */
void firewall_watch_poll(struct firewall_watch *watch, const Balancer__Configuration *configuration,
                         const char *address, const char *interface, struct blocked *blocked);
void blocked_fini(struct blocked *blocked);
