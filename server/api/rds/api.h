/*
 * Operations and commands of Amazon RDS. They only change records: the controller in
 * server/manager/services/databases runs the engines (docs/dev/rds.md).
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"
#include "server/api/rds/tables.h"

extern const struct api_definition rds_api;
extern const struct field_rule rds_rules[];

/* Renderers (render.h). render_db_list() serves the Describe operation of every kind. */
int render_db_list(struct render *render);
int render_db_parameters(struct render *render);
int render_db_snapshot_attributes(struct render *render);
int render_db_tags(struct render *render);

/* Describe a record as RDS does. The caller frees *out, also after a failure. */
int db_describe(struct txn *txn, const State__Settings *settings, const struct db_kind *kind,
                const void *record, ProtobufCMessage **out);

command_applier apply_change_database;

access_collector access_rds;
/* Require an action on the resource with this name or ARN. */
int access_db(struct access *access, const char *action, const struct db_kind *kind,
              const char *id);
