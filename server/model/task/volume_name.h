/*
 * The names of shared volumes on disk (volume_stored_name()).
 */
#pragma once

#include <stdbool.h>

/* Return whether `name` is "NAME" or "NAME.SERVICE-NUMBER", and fits in a file name. Such a name is
 * safe to use in a path. The temporary directories beside the volumes never have one. */
bool volume_name_is_valid(const char *name);

/* Compose's name for an anonymous volume ends with this mark and so many hexadecimal digits. */
#define VOLUME_ANONYMOUS_MARK "-anonymous-"
enum { VOLUME_ANONYMOUS_DIGITS = 18 };

bool volume_name_is_anonymous(const char *name);
