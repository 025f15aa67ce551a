/*
 * Floating addresses (docs/reference/floating-addresses.md): their table, and the operations
 * AddAddress, RemoveAddress and ListAddresses. Which node holds an address is not in the tables:
 * the nodes elect it among themselves, and report it to the leader.
 */
#pragma once

#include "proto/operator_addresses.pb-c.h"
#include "server/api/kit/table.h"
#include "server/api/operation.h"

extern const struct record_table floating_address_table; /* By address. */

/* Return whether `text` is an IPv4 address that a network interface can have, and no task. */
bool floating_address_is_valid(const char *text);

command_applier apply_change_address;
int render_list_addresses(struct render *render);
