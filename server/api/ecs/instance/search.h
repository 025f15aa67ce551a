/*
 * Finds the workers that may contain a string in any field, without unpacking all the others.
 */
#pragma once

#include "storage/databases.h"

/* Like table_all_workers(), but only for workers whose packed record contains `text`. */
int table_workers_containing(struct txn *txn, const char *text, table_each_seq each, void *context);
