/*
 * The log groups that hold load balancers' access logs in place of a bucket.
 *
 * A group that Cais creates for them has a tag that names the bucket, and is deleted with it.
 * Groups without the tag stay: those of users, and those of earlier versions.
 */
#pragma once

#include "server/api/logs/tables.h"

/* Anyone who may modify a load balancer chooses the rest of the name. The prefix keeps them from
 * writing to unrelated groups. */
#define ACCESS_LOG_GROUPS     "/aws/elasticloadbalancing/"
#define ACCESS_LOG_BUCKET_TAG "cais:deleted-with-bucket"

/* Start a scan for access_logs_next(). It is empty below the level. */
struct scan access_logs_scan(struct txn *txn, const char *bucket);

/* Return the next group that belongs to the bucket, borrowed from the scan, or NULL. */
const State__LogGroup *access_logs_next(struct scan *scan, const char *bucket);
