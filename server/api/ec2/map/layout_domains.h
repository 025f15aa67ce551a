/*
 * Adds the domains that the managers' DNS serves to the layout. Workers query the managers for
 * them, never an outside server.
 */
#pragma once

#include "proto/network.pb-c.h"
#include "storage/env/env.h"

int layout_add_domains(struct txn *txn, Network__Layout *layout);
