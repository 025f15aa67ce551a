/*
 * The names of shared volumes on disk (volume_stored_name()).
 */
#pragma once

#include <stdbool.h>

/* Return whether `name` is "NAME" or "NAME.SERVICE-NUMBER", and fits in a file name. Such a name is
 * safe to use in a path. The temporary directories beside the volumes never have one. */
bool volume_name_is_valid(const char *name);
