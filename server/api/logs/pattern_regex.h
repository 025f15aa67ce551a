/*
 * Regular expressions in filter patterns: %timed? ?out%. As in AWS they are ASCII, and match
 * anywhere in a string. A search that gives up (pattern_search()) counts as no match.
 */
#pragma once

#include <stdbool.h>

#include "proto/codec/pattern.h"
#include "server/base/bytes.h"

/* Parse a regular expression. *at starts after the opening percent sign, and is advanced past the
 * closing one. If it is malformed, return NULL and set *out_error. The caller frees the result. */
struct pattern *log_regex_read(const char **at, const char **out_error);

bool log_regex_matches(const struct pattern *regex, struct bytes text);
