/*
 * The target's side of rounds (docs/dev/volumes.md#rounds).
 */
#pragma once

#include "proto/volume_standby.pb-c.h"

/* Serve one accepted connection by the plan's orders, and write volume.StandbyNews to `news_fd`.
 * Takes ownership of `socket`. The process may get a mount namespace of its own. */
void target_serve(const Volume__StandbyPlan *plan, int socket, int news_fd);
