/*
 * Limits of RDS (docs/reference/limits.md).
 */
#pragma once

#define LIMIT_DB_INSTANCES        40u
#define LIMIT_DB_SNAPSHOTS        2000u /* Including automated ones. */
#define LIMIT_DB_GROUPS           50u   /* Of each kind. */
#define LIMIT_DB_IDENTIFIER_CHARS 63u
#define LIMIT_DB_SUBNETS          16u
#define LIMIT_DB_SECURITY_GROUPS  5u
#define LIMIT_DB_PARAMETERS       60u /* In one group. */
#define LIMIT_DB_VALUE_CHARS      400u
#define LIMIT_DB_RETENTION_DAYS   35u
