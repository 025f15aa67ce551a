/*
 * Gives each lasting volume a backup plan for the off-site place (server/api/operator/off_site.h),
 * unless it has a plan of its own. Such a plan follows the place, and ends with it.
 */
#pragma once

#include "server/manager/features/volumes/volume_scan.h"

/* Add the BackupVolume requests that are due, as far as they fit. */
int off_site_plans_scan(struct txn *txn, struct volume_commands *out);
