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

struct blob_names {
    struct blob_name *names; /* Sorted. */
    size_t n_names;
};

/* Replace *out with the blobs of all stored images. The caller frees its array. */
int blob_names_read(struct txn *txn, struct blob_names *out);
