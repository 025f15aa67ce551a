/*
 * The mark in the ids of users' access keys: the last four characters are a checksum of the others.
 *
 * It lets a manager distinguish keys that Cais issued from AWS keys that people have configured,
 * even before it has learned of a key or after the key was deleted. In a cluster that accepts any
 * key, Cais's own keys must still be enforced.
 */
#pragma once

#include <stdbool.h>

/* Write the mark into an id of ACCESS_KEY_ID_CHARS characters. */
void key_mark(char *id);
bool key_is_marked(const char *id);
