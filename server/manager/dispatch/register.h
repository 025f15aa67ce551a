/*
 * Registration of workers: proposes a command, and responds once it is applied. A worker that
 * reconnects to a new leader is already in the tables, and needs no log entry.
 */
#pragma once

#include "server/manager/consensus/core/core_internal.h"

/* Answer this Register, immediately or once its command is applied. Call within a turn. Takes
 * ownership of `rpc`. */
int dispatch_register(struct core *core, struct rpc *rpc);
