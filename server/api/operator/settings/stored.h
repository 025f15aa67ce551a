/*
 * The record of the cluster's settings, with what each manager has reported about its own.
 *
 * A value is either set by an operator or adopted from flags. A flag is adopted when all managers
 * have it with one value. The setting then follows the last manager that changes or removes that
 * flag, so a cluster can still be configured by its files alone. It outlives managers that are
 * removed or lost, so their replacements inherit it.
 *
 * Changes do not consult the catalog, which differs between versions.
 */
#pragma once

#include "proto/operator_settings.pb-c.h"
#include "server/api/kit/table.h"

#define STORED_SETTINGS_KEY "*"

extern const struct record_table stored_settings_table;

/* The record is empty if nothing is stored. The caller frees *out. */
int stored_settings_get(struct txn *txn, Operator__StoredSettings **out);
void stored_settings_free(Operator__StoredSettings *stored);
SCOPED(Operator__StoredSettings *, stored_settings_free);

/* Read one setting's value, which is NULL if it is not stored or empty. The caller frees *out. */
int stored_setting_read(struct txn *txn, const char *name, char **out);
/* The same from a record, from which the result is borrowed. */
const char *stored_settings_value(const Operator__StoredSettings *stored, const char *name);

/* These return NULL if there is none. */
Operator__StoredSetting *stored_settings_find(const Operator__StoredSettings *stored,
                                              const char *name);
const char *setting_value_in(Operator__Setting *const *list, size_t count, const char *name);

/* Return whether the setting is stored, or a flag of any manager. */
bool stored_settings_mention(const Operator__StoredSettings *stored, const char *name);

/* These change the record in memory, and copy what they need. Every setting in their arguments must
 * have a name and a value. A report without members neither adopts flags nor removes managers. */
void stored_settings_set(Operator__StoredSettings *stored, const char *name, const char *value);
void stored_settings_unset(Operator__StoredSettings *stored, const char *name);
void stored_settings_update(Operator__StoredSettings *stored,
                            const Operator__UpdateSettingsRequest *request);
void stored_settings_report(Operator__StoredSettings *stored,
                            const Operator__ManagerSettings *report);

/* Return how the manager with this id (as in operator.Manager) differs from the cluster, according
 * to its last report. Without one, the result is empty. The caller frees it. */
Operator__ManagerDifferences *stored_settings_compare(const Operator__StoredSettings *stored,
                                                      const char *id);
