/*
 * The source's side of rounds (docs/dev/volumes.md#rounds).
 */
#pragma once

#include "proto/volume_standby.pb-c.h"

enum round_cause {
    ROUND_STANDING,
    ROUND_COPY,   /* A job's. It runs on a full disk too, since the job may be the remedy. */
    ROUND_FINISH, /* The same, and the target keeps the state, so that it is there for INSTALL. */
};

/* Run one round for the order's group, which need not be in the plan. While it sends a whole
 * volume, it writes volume.StandbyNews to `progress_fd`, unless that is -1. The caller frees the
 * result. */
Volume__StandbyNews *source_round(const Volume__StandbyPlan *plan,
                                  const Volume__StandbyOrder *order, enum round_cause cause,
                                  int progress_fd);

/* Write a volume.StandbyNews to `fd` for each of the plan's groups that has changed. */
void source_scan(const Volume__StandbyPlan *plan, int fd);

/* Ask one target, on one connection, whether it still has the states of all the idle groups that
 * are sent there. Write a volume.StandbyNews to `fd` for each group. */
void source_check(const Volume__StandbyPlan *plan, const char *peer_address, int fd);
