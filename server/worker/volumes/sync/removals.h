/*
 * Removes the volumes that the managers order to be removed.
 *
 * A volume is renamed (trash.h) and then deleted in the background, so no kill
 * leaves a part of it under its name. An order is acted on only at the moment when it arrives: by a
 * later time, the name could belong to a new volume.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/volume.pb-c.h"
#include "server/worker/volumes/sync/trash.h"

/* Initialize it with zeroes and the first two fields, which are borrowed. */
struct removals {
    const char *dir; /* The worker's directory. */
    struct trash *trash;
    struct removal *items;
    size_t count;
};

/* Queue the deletions that an earlier agent did not finish, and those of drafts (rebuild.h) whose
 * tasks were lost with the machine's power. */
int removals_resume(struct removals *removals);

/* Act on the newest list of orders. Returns true if a volume is still in place, so that the orders
 * must be fetched again. */
bool removals_execute(struct removals *removals, char *const *names, size_t count);

/* Add the volumes whose files are not yet deleted to a sorted inventory, with their problems. */
void removals_report(const struct removals *removals, Volume__Inventory *inventory);

void removals_fini(struct removals *removals);
