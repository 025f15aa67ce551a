/*
 * Precompiled, and included first in the layers that use most of the schema
 * (deploy/cmake/precompiled.cmake). A source file must still include what it uses: the preset
 * `clang` builds without this header.
 */
#pragma once

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/command.pb-c.h"

#ifdef PRECOMPILE_IO /* For the layers that have an event loop. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#include "proto/peer.pb-c.h"
#include "proto/supervise.pb-c.h"
#include "proto/worker.pb-c.h"
#endif
