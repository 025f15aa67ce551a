/*
 * The share of traffic that each revision of a service gets during a traffic shift.
 *
 * The weights are stored in the service deployment's record by the command that starts a stage, so
 * they are the same on all managers and survive a leader change. The same command writes them into
 * the rules of the service's load balancers (shift_rules.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/state.pb-c.h"

/* In tenths of a percent. The weights of all revisions add up to 1,000, unless the service's first
 * revision has no traffic yet. */
struct traffic {
    uint32_t production;
    uint32_t test;
};

/* Get the weights of a deployment's revision in this service deployment. Return false if it does
 * not shift traffic. */
bool traffic_of(const State__ServiceDeployment *record, uint64_t deployment_seq,
                struct traffic *out);

/* Return the deployment that is primary from the load balancers' point of view: a new one only
 * after all traffic has moved to it. `shifting` is the service deployment that is shifting traffic,
 * or NULL. */
uint64_t traffic_main_deployment(const State__Service *service,
                                 const State__ServiceDeployment *shifting);
