/*
 * The status codes that pass a health check: "200", "200,202", "200-299", or a comma-separated mix
 * of these.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Return whether `text` has this format and all its codes are between `low` and `high`. */
bool codes_are_valid(const char *text, uint32_t low, uint32_t high);
