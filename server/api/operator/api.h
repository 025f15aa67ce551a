/*
 * Operations for operators, and the commands that managers use to maintain a cluster. operations.c
 * has a row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition operator_api;
extern const struct field_rule operator_rules[];

/* Renderers fill the response from the tables (render.h). */
int render_create_token(struct render *render);
int render_rotate_token(struct render *render);
int render_revoke_token(struct render *render);
int render_list_tokens(struct render *render);
int render_create_access_key(struct render *render);
int render_list_access_keys(struct render *render);
int render_list_workers(struct render *render);
int render_describe_readiness(struct render *render);
int render_drain_worker(struct render *render);
int render_activate_worker(struct render *render);
int render_remove_worker(struct render *render);
int render_list_zones(struct render *render);
int render_set_zone(struct render *render);
int render_list_events(struct render *render);
int render_list_backups(struct render *render);
int render_export_recovery_key(struct render *render);

/* Collect the permissions of operations that need more than cais:NAME (access.h). */
access_collector access_whole_cluster;
access_collector access_backup_volume;
access_collector access_restore_volume;
access_collector access_delete_access_key;

/* Return the static string "OPEN", "EVACUATING" or "FENCED". */
const char *zone_status_name(State__ZoneStatus status);

/* These fill in the parts of a request that the manager generates (operation.h). */
int prepare_create_token(ProtobufCMessage *request, random_source *random_fill, char *secret);
int prepare_rotate_token(ProtobufCMessage *request, random_source *random_fill, char *secret);
int prepare_create_access_key(ProtobufCMessage *request, random_source *random_fill, char *secret);
int prepare_export_recovery_key(ProtobufCMessage *request, random_source *random_fill,
                                char *secret);

/* Generate the secret of an access key. */
int access_key_secret(random_source *random_fill, char out[ACCESS_KEY_SECRET_CHARS + 1]);

/* Apply a Raft command to the tables (state/apply_internal.h). */
command_applier apply_expire;
command_applier apply_create_token;
command_applier apply_revoke_token;
command_applier apply_use_token;
command_applier apply_pass_over;
command_applier apply_set_zone;
command_applier apply_report_backup;
command_applier apply_export_recovery_key;
command_applier apply_create_access_key;
command_applier apply_delete_access_key;

/* Delete at most `limit` join tokens that expired or were revoked before `before_ms`. */
int join_tokens_expire(struct apply *a, uint64_t before_ms, uint32_t limit);
int join_tokens_revoke(struct apply *a); /* Revokes all tokens. */
int access_keys_delete_all(struct apply *a);
int recovery_key_delete(struct apply *a); /* The next backup or export creates another. */
