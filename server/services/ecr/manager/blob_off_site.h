/*
 * The controller with which the leader copies the blobs of stored images to the off-site place
 * (server/api/operator/off_site.h), and fetches those that it lacks from there, as after a restore.
 * Failures count as those of the copies of backups.
 */
#pragma once

#include "server/manager/controllers/controller.h"
#include "server/services/ecr/manager/blob_store.h"

/* Borrows its arguments for the controller's life. `manager` is this manager's name. */
struct controller *blob_off_site_new(const struct blob_store *store, const char *manager);
