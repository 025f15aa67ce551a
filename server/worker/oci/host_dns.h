/*
 * Keeps /etc/resolv.conf of containers in the host's network equal to the machine's. Other
 * containers query the worker's DNS server, which follows the machine itself.
 *
 * The bundle has a copy of what the worker last wrote. If the container has changed its file since,
 * the worker leaves it alone, as Docker does.
 */
#pragma once

#include "server/worker/network/map/map_watch.h"

#define HOST_DNS_COPY "resolv.conf.given"

/* Copies `dir`, the worker's directory. */
struct map_reconciler host_dns_reconciler(const char *dir);
