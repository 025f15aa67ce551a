/*
 * Shared by the files that apply RDS's commands. Functions that return an int return an enum
 * apply_outcome. Those that take a record change it in memory, and the caller writes it.
 */
#pragma once

#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/services/rds/api/api.h"

/* Refuse with the error that has this name. */
#define db_refuse(a, error, ...)                                                                   \
    (apply_problem((a), COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, __VA_ARGS__),                  \
     text_set(&(a)->result->problem->name, (error)), APPLY_REFUSED)
#define db_refuse_combination(a, ...)                                                              \
    apply_refuse((a), COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, __VA_ARGS__)

/* ---- apply.c */

int db_load(struct apply *a, const struct db_kind *kind, const char *id, void *out);
/* Create a record with a free name. The caller frees *out, also after a failure. */
int db_new(struct apply *a, const struct db_kind *kind, const char *name, void *out);
/* Respond with the record's description. */
int db_respond(struct apply *a, const struct db_kind *kind, const void *record);
/* Write the record, and respond with it. */
int db_save(struct apply *a, const struct db_kind *kind, const void *record);
/* Get a setting of the cluster, or its default, or NULL. The caller frees *out. */
int db_setting(struct apply *a, const char *name, char **out);
/* Replace a list of strings with copies of others. */
void db_set_texts(char ***list, size_t *count, char *const *texts, size_t text_count);

/* ---- apply_settings.c */

/* Replace the settings that a request to create, modify or restore has. */
void db_merge_settings(Database__Instance *instance, const ProtobufCMessage *request);
/* Check the settings against the tables, and fill in what follows from them. */
int db_resolve_settings(struct apply *a, Database__Instance *instance);
/* Start a generation, with the current image and parameters. */
int db_restart(struct apply *a, Database__Instance *instance, const char *transition);
/* Write a password to the instance's secret. With NULL, the controller generates one. */
int db_put_password(struct apply *a, Database__Instance *instance, const char *password);
int db_delete_password(struct apply *a, const Database__Instance *instance);

/* ---- apply_image.c */

/* Store the digest that the tasks of the current generation run, once that is known. */
int db_record_digest(struct apply *a, Database__Instance *instance);
/* The same at any level, for the migration. */
int db_read_digest(struct txn *txn, Database__Instance *instance);
/* Set the image of the next generation. It keeps its digest unless its name changes. */
int db_choose_image(struct apply *a, Database__Instance *instance);
/* The hook revision_creating (server/api/hooks.h). */
int db_pin_image(struct apply *a, const State__Service *service, State__ServiceRevision *revision);

/* ---- apply_instance.c, apply_modify.c */

command_applier db_create_instance, db_restore_instance, db_modify_instance, db_reboot_instance,
    db_delete_instance, db_advance_instance;
/* Reboot within another command. A refusal only sets *out_problem, which the caller frees. */
int db_try_reboot(struct apply *a, const char *id, bool fails_over, char **out_problem);
/* Create a record with the request's settings. The caller frees *out, also after a failure. */
int db_new_instance(struct apply *a, const Rds__CreateDBInstanceRequest *defaults,
                    const ProtobufCMessage *request, Database__Instance **out);
int db_enter_phase(struct apply *a, Database__Instance *instance, Database__Phase phase);

/* ---- apply_definition.c. Both do nothing unless the request's tags name a task definition. */

int db_take_definition(struct apply *a, Database__Instance *instance,
                       const ProtobufCMessage *request);
/* Replace the definition of an instance that has one, and restart it if that matters. */
int db_change_definition(struct apply *a, Database__Instance *instance,
                         const ProtobufCMessage *request);

/* ---- apply_replicas.c */

#define DB_REPLICATION_RELEASE "0.4.0"
#define DB_NAME_FILE_SYSTEM    "name it with `cais settings set rds-file-system=fs-ID`."

struct db_replicas;

command_applier db_advance_replication;
/* Get whether the zones, version and parameters of a PostgreSQL instance allow members. */
int db_can_replicate(struct apply *a, const Database__Instance *instance, bool *out);
/* Make a new instance, or one without MultiAZ, a replicated one. */
int db_start_replication(struct apply *a, Database__Instance *instance);
/* Refuse a parameter group that would break the instance's replication. */
int db_check_parameters(struct apply *a, const Database__Instance *instance,
                        const Database__Group *group);
int db_request_failover(struct apply *a, Database__Instance *instance,
                        const struct db_replicas *replicas);

/* ---- apply_snapshot.c */

command_applier db_create_snapshot, db_delete_snapshot, db_advance_snapshot;
/* Get the repository for snapshots, which `feature` needs. The caller frees *out. */
int db_repository(struct apply *a, const char *feature, char **out);
/* These write the snapshot's record. */
int db_add_final_snapshot(struct apply *a, const Database__Instance *instance, const char *name);
int db_add_automated_snapshot(struct apply *a, Database__Instance *instance);
/* Delete the automated snapshots of an instance that is gone, or let them expire. */
int db_release_snapshots(struct apply *a, const Database__Instance *instance);

/* ---- apply_archive.c, apply_recovery.c */

command_applier db_restore_to_time;
/* Order the archive's uploads from this target, or with NULL end them. */
int db_set_archive(struct apply *a, Database__Instance *instance,
                   const Database__ArchiveTarget *target);
/* Write to the snapshots of the current run of uploads that it ends with the instance's mark. */
int db_end_archive_run(struct apply *a, const Database__Instance *instance);
/* The hook volumes_reported. It writes the instances. */
int db_record_uploads(struct apply *a, const State__Worker *worker, const Volume__Report *report);
int db_record_recovery(struct apply *a, Database__Instance *instance,
                       const Database__AdvanceInstance *advance);

/* ---- apply_rebuild.c */

/* Start to restore an instance that has lost its data, under its own name. This writes it. */
int db_start_rebuild(struct apply *a, Database__Instance *instance,
                     const Rds__RestoreDBInstanceToPointInTimeRequest *request);
/* Enter CREATE, once its old parts are removed. */
int db_continue_rebuild(struct apply *a, Database__Instance *instance);

/* ---- apply_groups.c */

command_applier db_create_subnet_group, db_modify_subnet_group, db_create_parameter_group,
    db_modify_parameter_group, db_reset_parameter_group, db_create_option_group, db_delete_group;
