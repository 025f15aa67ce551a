/*
 * Collects the evidence about workers' machines (detection/liveness.h): the leader's own probes,
 * and those that other managers send for it as witnesses.
 */
#pragma once

#include "server/manager/consensus/core/core_internal.h"

/* On the leader: start suspicions, and send the probes that are due. Completes `rules` for the
 * verdicts of this check. */
int machine_probes_check(struct core *core, struct liveness_rules *rules);

/* Handle a ProbeMachine or MachineProbed frame. Return false for any other. */
bool machine_probes_receive(struct core *core, const Peer__PeerFrame *frame);
