/*
 * The operator's operations that read about volumes.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/render.h"

extern const struct field_rule volume_read_rules[], volume_job_rules[];

int render_list_volumes(struct render *render);
int render_describe_volume(struct render *render);

/* Get the seq of the cluster that a listing is limited to, or 0 if `name` is NULL. */
int render_cluster_filter(struct render *render, const char *name, uint64_t *out_seq);
