/*
 * Helpers shared by the files that render IAM's read operations.
 */
#pragma once

#include "server/api/iam/tables.h"

/* Read the user, group or role that the request names, or refuse if it does not exist. The caller
 * frees *out. */
int read_identity(struct render *render, State__Identity **out);

/* Render a page of tags. Sorts `tags` by key in place. */
int render_tags(struct render *render, Secrets__Tag **tags, size_t count);
