/*
 * Limits of Route 53. Those on the number of zones and health checks are in
 * server/api/state/quota.c.
 */
#pragma once

#define LIMIT_DOMAIN_CHARS      253u
#define LIMIT_HOSTED_ZONE_CHARS 240u /* Leaves space for the names in its SOA and NS records. */
#define LIMIT_HOSTED_ZONE_VPCS  20u
#define LIMIT_HOSTED_ZONE_SETS  10000u
#define LIMIT_HOSTED_ZONE_BYTES                                                                    \
    (1u << 20)                        /* Bounds what one batch of changes reads and writes.        \
                                       */
#define LIMIT_HOSTED_NODE_SETS   100u /* Record sets with one name. */
#define LIMIT_HOSTED_NODE_BYTES  16384u
#define LIMIT_RECORD_SET_VALUES  400u
#define LIMIT_RECORD_VALUE_CHARS 4000u
#define LIMIT_RECORD_BATCH       1000u /* Changes in a batch, and also their values. */
#define LIMIT_RECORD_SETS_PAGE   300u
