/*
 * Limits on the cluster's settings.
 */
#pragma once

#define LIMIT_SETTINGS            64u
#define LIMIT_SETTING_VALUE_BYTES 4096u
