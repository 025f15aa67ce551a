/*
 * Limits on requests to CodeDeploy.
 */
#pragma once

#define LIMIT_CODE_BATCH             100u /* Names or ids in one request. */
#define LIMIT_CODE_DESCRIPTION_CHARS 256u
#define LIMIT_APP_SPEC_BYTES         65536u
