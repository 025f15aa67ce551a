/*
 * Decides what a client on another machine gets because of its address: plain HTTP, /metrics
 * without a key, and private DNS names. Each has a setting that lists networks.
 *
 * Before the cluster has LEVEL_CLOSED_TO_OUTSIDERS, everyone gets all three, and `cais doctor`
 * names the clients that rely on that. Thread-safe.
 */
#pragma once

#include <stdbool.h>
#include <sys/socket.h>

#include "server/model/doctor/findings.h"
#include "server/model/network/cidr.h"

enum outsider_use { OUTSIDER_HTTP, OUTSIDER_METRICS, OUTSIDER_DNS, OUTSIDER_USES };

struct outsiders;
struct settings_sync;

/* Borrows `settings`. */
struct outsiders *outsiders_new(const struct settings_sync *settings);
void outsiders_free(struct outsiders *outsiders);

/* Return an IPv4 or IPv6 client's address. An IPv4-mapped one becomes IPv4. */
struct cidr outsider_address(const struct sockaddr *client);

/* Return whether the text is a comma-separated list of addresses and CIDR blocks. */
bool outsider_list_is_valid(const char *list);

/* Return whether the client is allowed this use. With NULL `outsiders`, none is. */
bool outsiders_admit(const struct outsiders *outsiders, enum outsider_use use,
                     const struct sockaddr *client);

/* Remember an admitted client, if an upgrade would cut it off. `who` describes its key, or is "".
 */
void outsiders_record(struct outsiders *outsiders, enum outsider_use use,
                      const struct sockaddr *client, const char *who);

/* Report those clients, and the settings that admit everyone. */
void outsiders_inspect(struct outsiders *outsiders, Operator__Inspection *inspection);
