/*
 * The log in a member's data directory. It is read from the files, so a member can vote although
 * its PostgreSQL has crashed, hangs, or is still replaying. PostgreSQL's own functions would also
 * be wrong: after a restart, the received position falls back to the start of a segment.
 */
#pragma once

#include "server/services/rds/member/setup.h"
#include "server/services/rds/member/step.h"

/* Sync the log, and return what is on the volume. No process may be writing the log. */
struct member_log log_measure(const struct setup *setup);

/* Return whether there are files of timelines above this one, or durably delete them. PostgreSQL
 * would follow such a timeline although it has no record here, and miss the end of this one. */
bool log_has_timelines_above(const struct setup *setup, uint64_t timeline);
void log_drop_timelines_above(const struct setup *setup, uint64_t timeline);

/* Durably write the history files of the timelines after `from`, up to `to`, whose history is
 * given. PostgreSQL finds a timeline by counting files upwards, so one that is no ancestor gets an
 * empty file, and the lowest is written last. */
void log_write_histories(const struct setup *setup, uint64_t from, uint64_t to,
                         const char *history);
