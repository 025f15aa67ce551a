/*
 * Writes the tables of templates and experiments. For apply only.
 */
#pragma once

#include "server/api/events/tables.h"
#include "server/api/fis/tables.h"
#include "server/api/kit/tables_write.h"

/* Add or overwrite a record. table_del_named() removes one. */
int table_put_template(struct txn *txn, const Experiment__Template *record);
int table_put_experiment(struct txn *txn, const Experiment__Experiment *record);
int table_put_experiment_targets(struct txn *txn, const char *id,
                                 const Experiment__Targets *record);
int table_put_experiment_run(struct txn *txn, const Experiment__Run *record);
int table_put_safety_lever(struct txn *txn, const Fis__SafetyLeverState *record);

/* Remove an experiment from all tables that contain it. */
int table_del_experiment(struct txn *txn, const char *id);
