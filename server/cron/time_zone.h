/*
 * Time zones from IANA's database, parsed from TZif files (RFC 9636; time_zone_file.h finds them).
 * All times are seconds since 1970. A local time is the wall clock reading interpreted as if it
 * were UTC.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

struct time_zone;

/* Return UTC. The caller frees the result. */
struct time_zone *time_zone_utc(void);
/* Parse a TZif file. Returns NULL if it is corrupt. The caller frees the result. */
struct time_zone *time_zone_read(struct bytes file);
void time_zone_free(struct time_zone *zone);

/* Return the zone's offset ahead of UTC at this instant, in seconds. */
int32_t time_zone_offset(const struct time_zone *zone, int64_t at_s);

/* Convert a local time to an instant. A repeated time gives its first occurrence; a skipped time is
 * delayed by the length of the gap. */
int64_t time_zone_instant(const struct time_zone *zone, int64_t local_s);

SCOPED(struct time_zone *, time_zone_free);
