/*
 * Collects the evidence about workers' machines (detection/liveness.h): the leader's own probes,
 * and those that other managers send for it as witnesses.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

/* On the leader: start suspicions, and send the probes that are due. Completes `rules` for the
 * verdicts of this check. */
int machine_probes_check(struct dispatch *dispatch, struct liveness_rules *rules);

/* Handle a ProbeMachine or MachineProbed frame. Return false for any other. */
bool machine_probes_receive(struct dispatch *dispatch, const Peer__PeerFrame *frame);

/* As core_probe_answered(). */
bool machine_probes_answered(struct dispatch *dispatch, const struct machine_probe *probe,
                             uint64_t now_ms);
