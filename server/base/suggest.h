/*
 * Finds the word that a user probably meant, for "did you mean" in error messages.
 */
#pragma once

#include <stddef.h>

/* Return the candidate nearest to `word` (the first, if several are), or NULL if none is near. Near
 * means about one wrong, missing, extra or swapped letter in three, or that one word starts with
 * the other. Case is ignored, and NULL candidates are skipped. */
const char *suggest_nearest(const char *word, const char *const *candidates, size_t count);
