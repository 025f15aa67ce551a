/*
 * Operations and commands of Amazon RDS. They only change records: the controller in
 * server/services/rds/manager runs the engines (docs/dev/rds.md).
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"
#include "server/services/rds/api/tables.h"

extern const struct api_definition rds_api;
extern const struct hooks rds_hooks;
extern const struct field_rule rds_rules[];

/* Renderers (render.h). render_db_list() serves the Describe operation of every kind. */
int render_db_list(struct render *render);
int render_db_engine_versions(struct render *render);
int render_db_parameters(struct render *render);
int render_db_snapshot_attributes(struct render *render);
int render_db_tags(struct render *render);

/* Describe a record as RDS does. The caller frees *out, also after a failure. */
int db_describe(struct txn *txn, const State__Settings *settings, const struct db_kind *kind,
                const void *record, ProtobufCMessage **out);

command_applier apply_change_database;

/* Return the task definition that a request's tags name, or NULL (apply_definition.c). */
const char *db_named_definition(const ProtobufCMessage *request);

/* Hooks for replicated instances (apply_replicas.c). */
int db_open_channel(struct apply *a, State__Service *service);
int db_attach_member(struct apply *a, const State__Task *task, Network__Attachment *attachment);
int db_add_member_groups(struct txn *txn, Network__Layout *layout);

access_collector access_rds;
/* Require an action on the resource with this name or ARN. */
int access_db(struct access *access, const char *action, const struct db_kind *kind,
              const char *id);

/* Add what a call needs of RDS because it uses parts of DB instances through another API. Call it
 * after the other needs were collected (access_parts.c). */
access_collector access_db_parts;
/* Add those needs for controlling the task with this ARN. There are none for other tasks. */
int access_db_task(struct access *access, const char *arn);
/* The hook `access_task`. */
struct task_rights;
int access_db_task_rights(struct access *access, const struct task_rights *task);
/* Add those for starting tasks of a definition, or only those for its volumes. */
int access_db_definition(struct access *access, const Ecs__RegisterTaskDefinitionRequest *spec);
int access_db_volumes(struct access *access, const Ecs__RegisterTaskDefinitionRequest *spec);
/* Add those for a part that all instances share, including later ones. */
access_collector access_all_db_instances;
