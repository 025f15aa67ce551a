/*
 * `cais volume-standby`: the process that executes a worker's standby orders
 * (docs/dev/volumes.md#rounds). It only schedules and listens, and leaves all work on the store to
 * children.
 *
 * Standard input is a stream socket to the agent (standbys.h), with frames of volume.StandbyPlan
 * one way and volume.StandbyNews the other. The process and its children end when that is closed.
 */
#pragma once

#define STANDBY_COMMAND "volume-standby"

int standby_service_main(int argc, char **argv);
