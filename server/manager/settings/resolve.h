/*
 * Combines a manager's flags with the cluster's settings. In order of precedence, a value is the
 * one that an operator has set, the manager's own flag, the adopted flag, or the default.
 *
 * Both functions read the files that the settings name, so they must not run on the core's loop.
 */
#pragma once

#include "proto/operator_settings.pb-c.h"
#include "server/manager/manager_options.h"

/* Set *out to the options to use, which borrow strings from all arguments. Settings that need a
 * restart keep their values from `running`, which is NULL at startup. A group of settings that this
 * machine cannot use keeps the values of `flags`. Return NULL, or the reasons for that, which the
 * caller frees. */
char *settings_resolve(const struct manager_options *flags, const struct manager_options *running,
                       const Operator__StoredSettings *stored, struct manager_options *out);

/* Return NULL if this machine can use the groups that a validated request changes, or else an error
 * message that the caller frees. Applies the request to `stored`. */
char *settings_check_update(const struct manager_options *flags, Operator__StoredSettings *stored,
                            const Operator__UpdateSettingsRequest *request);
