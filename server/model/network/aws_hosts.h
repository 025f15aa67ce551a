/*
 * The host names of AWS's APIs, which a lab keeps its clients from reaching. Pure.
 */
#pragma once

#include <stdbool.h>

/* Return whether the name, in any case and with or without a final dot, may be an API's. */
bool aws_host_is_api(const char *host);

/* Return whether one of AWS's domains is at or below this one, which starts with a dot. */
bool aws_host_is_below(const char *domain);
