/*
 * Cuts isolated workers off from the rounds of standby copies, which go straight from one worker to
 * another. The sockets of `cais volume-standby` get a filter that drops the other side's packets.
 * Accepted connections inherit it.
 */
#pragma once

#include <stdbool.h>

struct daemon;

/* Apply the traffic's conditions. Call it when they have changed, and periodically for new
 * listeners. *is_filtering starts as false, and records whether there are filters to remove. */
void standby_ports_update(const struct daemon *daemon, bool *is_filtering);
