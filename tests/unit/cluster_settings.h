/*
 * The settings with which fixtures bootstrap a cluster. Tests run at the current level. Only a test
 * of an upgrade, or of how an old log is applied, names another.
 */
#pragma once

#include "proto/level/level.h"
#include "server/migrations/state/levels.h"

enum { CURRENT_LEVEL = 0 }; /* Stands for levels_known.highest, also where a constant is needed. */

/* Return the settings that the first leader of a cluster at this level proposes. */
static inline State__Settings settings_at(uint32_t level)
{
    State__Settings settings = STATE__SETTINGS__INIT;

    settings.region = (char *)"us-east-1";
    settings.account = (char *)"000000000000";
    settings.level = level == CURRENT_LEVEL ? levels_known.highest : level;
    settings.guarded_default =
        settings.level > 1 && settings_are_before(&settings, LEVEL_UNMARKED_RECORDS);
    return settings;
}

static inline State__Settings current_settings(void)
{
    return settings_at(CURRENT_LEVEL);
}
