/*
 * The names of shared volumes on disk (volume_stored_name()).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Return whether `name` is "NAME" or "NAME.SERVICE-NUMBER", and fits in a file name. Such a name is
 * safe to use in a path. The temporary directories beside the volumes never have one. */
bool volume_name_is_valid(const char *name);

/* Return the name of the volume that a superseded copy becomes. It has the form of a member's, so
 * no task definition can name it. The caller frees the result. */
char *volume_name_aside(const char *name, uint64_t number);

/* Compose keeps services together by an empty volume, whose name ends like this. */
#define VOLUME_ANCHOR_SUFFIX "_cais-anchor"

/* Compose's name for an anonymous volume ends with this mark and so many hexadecimal digits. */
#define VOLUME_ANONYMOUS_MARK "-anonymous-"
enum { VOLUME_ANONYMOUS_DIGITS = 18 };

bool volume_name_is_anonymous(const char *name);
