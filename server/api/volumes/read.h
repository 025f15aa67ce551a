/*
 * The operator's operations that read about volumes.
 */
#pragma once

#include "server/api/render.h"
#include "server/api/validate_check.h"

validate_operation validate_list_volumes, validate_describe_volume;

int render_list_volumes(struct render *render);
int render_describe_volume(struct render *render);

/* Get the seq of the cluster that a listing is limited to, or 0 if `name` is NULL. */
int render_cluster_filter(struct render *render, const char *name, uint64_t *out_seq);
