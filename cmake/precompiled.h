/*
 * Precompiled, and included first in the layers that use most of the schema
 * (cmake/precompiled.cmake). A source file must still include what it uses: the preset `clang`
 * builds without this header.
 */
#pragma once

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/command.pb-c.h"
