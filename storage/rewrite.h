/*
 * Rewrites a manager's state into new files (storage/env/env_rewrite.h).
 */
#pragma once

#include "storage/env/env.h"

/* Like env_rewrite. `incoming` is a sibling of the state's directory. */
int state_rewrite(struct env *env, const char *incoming, struct keyring *keys);
