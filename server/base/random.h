/*
 * Function type for a source of secure random bytes, which is passed to pure code. Returns 0 or
 * -errno. random_bytes() (server/system/random_bytes.h) implements it with the kernel's source.
 */
#pragma once

#include <stddef.h>

typedef int random_source(void *out, size_t len);
