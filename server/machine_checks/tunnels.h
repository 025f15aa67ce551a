/*
 * Finds out which WireGuard tunnels of this machine work.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

/* Append the addresses behind all tunnels that had a handshake in the last minutes, for
 * tunnels_reach(). Appends none if `wg` fails. Blocks. */
void tunnels_read(struct buffer *out);

/* Return whether such a tunnel leads to the machine with this IPv4 address. */
bool tunnels_reach(struct buffer *tunnels, const char *address);
