/*
 * The controller for the jobs of shared volumes. Once a second it submits what volume_scan.h and
 * standby_scan.h find. Apply moves a job from step to step, so no move waits for this controller.
 */
#pragma once

#include "server/manager/controllers/controller.h"

struct controller *volume_jobs_new(void);
