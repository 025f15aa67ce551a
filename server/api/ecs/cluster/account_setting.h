/*
 * ECS account settings: their names, the values that Cais allows, and their defaults. There is one
 * account and no per-user settings, so a setting applies to everyone.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

struct account_setting {
    const char *name;
    const char *default_value;
    const char *values[4];   /* NULL-terminated. */
    const char *restriction; /* Why ECS's other values are refused; NULL if there are no others. */
};

enum { ACCOUNT_SETTINGS = 10 };

extern const struct account_setting account_settings[ACCOUNT_SETTINGS]; /* Sorted by name. */

/* Look up a setting by its ECS name. Return NULL if it is unknown. */
const struct account_setting *account_setting_named(const char *name);

bool account_setting_accepts(const struct account_setting *setting, const char *value);

/* Return whether the principal is the account itself, arn:aws:iam::ACCOUNT:root. NULL counts as the
 * account. */
bool account_setting_is_root(const char *principal_arn);

/* Return the value that was set, borrowed from `settings`, or NULL. */
const char *account_setting_of(const State__Settings *settings, const char *name);
