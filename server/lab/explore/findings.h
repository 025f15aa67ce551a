/*
 * The result of `cais lab explore`, as the JSON that docs/guides/explore.md describes and as text.
 */
#pragma once

#include <jansson.h>

#include "server/lab/explore/search.h"

/* The caller frees the result. Its "scenario" is null until the caller has written that file. */
json_t *findings_of(const struct search *search, enum search_verdict verdict);

/* Print the coverage, and then the summary. */
void findings_print(const json_t *findings);
