/*
 * Finds what the leader must do for standby copies (docs/dev/volumes.md#standby-copies): form the
 * groups of volumes, review their targets, move them off drained workers, and fail them over. It
 * only reads the tables, and has no clock.
 */
#pragma once

#include "server/manager/features/volumes/volume_scan.h"

/* Add PlaceStandby, MoveVolumeRequest, RestoreVolumeRequest and Advance messages to `out`.
 * `scan_count` numbers the calls, which are about a second apart. */
int standby_scan(struct txn *txn, uint64_t wall_ms, uint64_t scan_count,
                 struct volume_commands *out);
