/*
 * The off-site place, which the setting backup-copy names (docs/guides/recovery.md). Beside the
 * copies of the state, it has a directory for each kind of data:
 *
 *     volumes-TAG/CLUSTER/VOLUME  a restic repository
 *     databases-TAG               as the setting rds-backups
 *     images-TAG                  a file for each blob of a stored image
 *
 * TAG and the password are derived from the recovery key. So clusters can share a place, and a new
 * key never meets files that it cannot open.
 */
#pragma once

#include "proto/volume.pb-c.h"
#include "server/base/scope.h"
#include "storage/env/env.h"

/* A backup plan names the password as this secret. No real secret can have that name. */
#define OFF_SITE_SECRET "cais!off-site"

struct off_site {
    char *place;         /* NULL if none is set, or if nothing may leave the cluster yet. */
    char *rclone_config; /* May be NULL. */
    char *tag, *password;
};

/* *out must be zeroed. Call off_site_fini() also after a failure. */
int off_site_read(struct txn *txn, struct off_site *out);
void off_site_fini(struct off_site *site);

static inline void off_site_fini_scoped(struct off_site *site)
{
    off_site_fini(site);
}

/* Return the directory for one kind of data, in the form of backup-copy or as a location for
 * restic. The caller frees the result. */
char *off_site_path(const struct off_site *site, const char *kind);
char *off_site_repository(const struct off_site *site, const char *kind);

/* Return whether a location for restic is in the directory of this kind. `site` may have no place.
 */
bool off_site_has(const struct off_site *site, const char *kind, const char *repository);

/* Add what a worker needs if the repository of the order's plan is in the place. */
int off_site_complete_order(struct txn *txn, Volume__Order *order);
