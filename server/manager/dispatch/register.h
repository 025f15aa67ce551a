/*
 * Registration of workers: proposes a command, and responds once it is applied. A worker that
 * reconnects to a new leader is already in the tables, and needs no log entry.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

/* Answer this Register, immediately or once its command is applied. Call within a turn. Takes
 * ownership of `rpc`. */
int dispatch_register(struct dispatch *dispatch, struct rpc *rpc);

/* Answer this Certify, which comes before a worker's first Register (worker_certificates.c). */
int dispatch_certify(struct dispatch *dispatch, struct rpc *rpc);
