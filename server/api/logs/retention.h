/*
 * The retention periods, in days, that AWS allows for a log group. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

bool retention_is_valid(int32_t days);
