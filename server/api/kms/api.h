/*
 * The Key Management Service, only as far as needed to look up the names in keys.h.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition kms_api;
