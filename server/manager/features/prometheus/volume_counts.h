/*
 * The lines of /metrics about shared volumes. They are part of workload_counts.h, and cached with
 * it.
 *
 * A volume's copies are summed up, so the number of series does not depend on the number of
 * workers. Each kind of trouble is a family of its own, with series only for the volumes that have
 * it, so healthy volumes cannot push it over the limit.
 */
#pragma once

#include "server/base/bytes.h"
#include "storage/env/env.h"

enum { VOLUME_SERIES_MAX = 10000 }; /* For each family. */

/* Append the lines; none if there are no volumes. */
int volume_counts_collect(struct txn *txn, struct buffer *out);
