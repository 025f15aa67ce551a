/*
 * Matches the status codes that a target group counts as success: "200", "200,202" or "200-299".
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

bool matcher_has(const char *matcher, uint32_t code);
