/*
 * Decides which ports a manager or a worker checks for `cais doctor`: its own, and those of others
 * that it must reach. They come from the cluster's state, never from a request, so that a caller
 * cannot aim probes at anything else. Workers that are not connected are omitted.
 */
#pragma once

#include "server/manager/features/dns/live_managers.h"
#include "server/model/doctor/findings.h"
#include "storage/env/env.h"

/* `probe_port` is 0 if the managers send no probes. The caller frees *out. */
int port_plan_for_manager(struct env *env, struct live_managers *managers,
                          const struct member *self, uint16_t probe_port,
                          Operator__Inspection **out);
int port_plan_for_worker(struct env *env, struct live_managers *managers, const char *worker_id,
                         uint16_t probe_port, Operator__Inspection **out);
