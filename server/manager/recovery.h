/*
 * Prepares the state of the manager that survives a lost majority (--recover).
 */
#pragma once

struct txn;

/* Discard the pending orders for volumes, in the tables and in the entries that are not applied
 * yet. The lost managers may have finished them, so repeating one could delete newer data. The
 * tables then no longer follow from the log, so it is trimmed, and new managers get a snapshot. */
int recovery_drop_volume_orders(struct txn *txn);
