/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const rds_condition_keys[] = {
    "rds:DatabaseClass",
    "rds:DatabaseEngine",
    "rds:DatabaseName",
    "rds:ManageMasterUserPassword",
    "rds:MultiAz",
    "rds:PubliclyAccessible",
    "rds:StorageEncrypted",
    "rds:StorageSize",
    "rds:db-tag/",
    "rds:og-tag/",
    "rds:pg-tag/",
    "rds:req-tag/",
    "rds:snapshot-tag/",
    "rds:subgrp-tag/",
    NULL,
};
