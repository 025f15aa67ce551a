/*
 * What a container's report says about its image's VOLUME paths
 * (server/model/task/image_volumes.h).
 */
#pragma once

#include "proto/supervise.pb-c.h"

/* Return the reason of a running container, which may be "". The caller frees it. */
char *image_report_volumes(const Supervise__Container *container);

/* Return the reason for which the container must wait before its first start, or NULL. The caller
 * frees it. */
char *image_report_unkept(const Supervise__Spec *task, const Supervise__Container *container);
