/*
 * The controller that keeps this manager's blobs (blob_store.h) in line with the tables. It copies
 * those that it lacks from another manager, one part at a time, and removes those that no image
 * has.
 */
#pragma once

#include "server/manager/controllers/controller.h"

struct blob_store;

/* Borrows `store` for the controller's lifetime. */
struct controller *blob_repair_new(const struct blob_store *store);
