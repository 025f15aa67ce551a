/*
 * The setting task-encryption, which decides whether workers on one segment use the overlay
 * (docs/reference/networks.md).
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"
#include "server/api/kit/table.h"

#define TASK_ENCRYPTION_SETTING "task-encryption"

/* Get the stored value or the default, whatever the cluster's level. */
int map_encryption_setting(struct txn *txn, Network__TaskEncryption *out);

/* Get the value that is in effect. */
int map_encryption(struct txn *txn, Network__TaskEncryption *out);

/* Return whether the worker may be on another machine than the other workers, unlike in a lab. */
bool peer_is_remote(const Network__Peer *peer);

/* Return whether a worker's address is IPv6, and not a loopback address. The overlay carries calls
 * to a machine's ports only between IPv4 addresses. */
bool address_evades_overlay(const char *address);

/* Return whether the peer lets ENCRYPTION_WHEN_READY wait. */
bool peer_delays_encryption(const Network__Peer *peer);
