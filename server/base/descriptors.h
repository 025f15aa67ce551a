/*
 * The limit of open files of this process (RLIMIT_NOFILE).
 */
#pragma once

#include <stdint.h>

/* Set it, as far as the hard limit allows. */
void descriptors_set(uint64_t most);

/* Raise it to the hard limit. Child processes inherit it. */
void descriptors_raise(void);

/* Lower it to 1,024, the usual default, since programs that use select() fail with more. The hard
 * limit stays, so that a program may raise it again. */
void descriptors_lower(void);
