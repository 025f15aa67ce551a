#include "proto/ecr.pb-c.h"
#include "proto/operator.pb-c.h"
#include "proto/operator_images.pb-c.h"
#include "proto/operator_machines.pb-c.h"
#include "proto/operator_volumes.pb-c.h"
#include "server/api/ecs/task/tied.h"
#include "server/api/impair/inject.h"
#include "server/api/impair/injections.h"
#include "server/api/logs/api.h"
#include "server/api/operation.h"
#include "server/api/operator/addresses/api.h"
#include "server/api/operator/api.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/console/api.h"
#include "server/api/operator/cost/api.h"
#include "server/api/operator/cost/prices.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/operator/services/api.h"
#include "server/api/operator/sessions.h"
#include "server/api/operator/settings/api.h"
#include "server/api/operator/tables.h"
#include "server/api/state/deletions.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/read.h"
#include "server/api/volumes/standby/history.h"
#include "server/api/volumes/waits.h"
#include "server/services/ecr/api/api.h"
#include "server/services/s3/api/api.h"

#define OPERATION(Name, name)                                                                      \
    .api = &operator_api, #Name, &operator__##name##_request__descriptor,                          \
    &operator__##name##_response__descriptor
#define READ(Name, name)   .kind = OPERATION_READS, OPERATION(Name, name)
#define CHANGE(Name, name) .kind = OPERATION_CHANGES, OPERATION(Name, name)
#define MANAGE(Name, name)                                                                         \
    .kind = OPERATION_MANAGES, .render = render_managed, OPERATION(Name, name)

#define SESSION(Name, name)                                                                        \
    &operator_api, #Name, &operator__##name##_request__descriptor,                                 \
        &operator__session_response__descriptor, validate_session, NULL, .kind = OPERATION_READS,  \
                                                                         .upgrades = true

/* For operations that give control of the whole cluster. */
#define GRANTS_FULL_ACCESS .reach = REACH_PRIVATE, .access = access_whole_cluster

#define STORED_IMAGE                                                                               \
    .rules = stored_image_rules, .access = access_stored_image, .reach = REACH_PRIVATE

static const struct operation operations[] = {
    {MANAGE(ListManagers, list_managers), .record = RECORD_NEVER},
    {MANAGE(RemoveManager, remove_manager)},
    {MANAGE(TransferLeadership, transfer_leadership)},
    {MANAGE(PromoteManager, promote_manager)},
    {MANAGE(DemoteManager, demote_manager)},
    {CHANGE(CreateToken, create_token), .render = render_create_token, .build = build_create_token,
     .prepare = prepare_create_token, GRANTS_FULL_ACCESS},
    {CHANGE(RotateToken, rotate_token), .render = render_rotate_token, .build = build_rotate_token,
     .prepare = prepare_rotate_token, GRANTS_FULL_ACCESS},
    {CHANGE(RevokeToken, revoke_token), .render = render_revoke_token, .build = build_revoke_token},
    {READ(ListTokens, list_tokens), .render = render_list_tokens},
    {CHANGE(CreateAccessKey, create_access_key), .render = render_create_access_key,
     .build = build_create_access_key, .prepare = prepare_create_access_key, GRANTS_FULL_ACCESS},
    {CHANGE(DeleteAccessKey, delete_access_key), .render = render_managed,
     .build = build_delete_access_key, .access = access_delete_access_key},
    {READ(ListAccessKeys, list_access_keys), .render = render_list_access_keys},
    {READ(ListWorkers, list_workers), .render = render_list_workers},
    {CHANGE(DrainWorker, drain_worker), .render = render_drain_worker, .build = build_drain_worker},
    {CHANGE(ActivateWorker, activate_worker), .render = render_activate_worker,
     .build = build_activate_worker},
    {CHANGE(RemoveWorker, remove_worker), .render = render_remove_worker,
     .build = build_remove_worker},
    {CHANGE(MoveVolume, move_volume), .rules = volume_job_rules, .render = render_managed},
    {CHANGE(BackupVolume, backup_volume), .rules = volume_job_rules, .render = render_managed,
     .reach = REACH_PRIVATE, .access = access_backup_volume},
    {CHANGE(RestoreVolume, restore_volume), .rules = volume_job_rules, .render = render_managed,
     .reach = REACH_PRIVATE, .access = access_restore_volume},
    {CHANGE(CancelVolumeJob, cancel_volume_job), .rules = volume_job_rules,
     .render = render_managed},
    {READ(ListZones, list_zones), .render = render_list_zones},
    {CHANGE(SetZone, set_zone), .render = render_set_zone, .build = build_set_zone,
     .renders_as_read = true},
    {CHANGE(RemoveVolume, remove_volume), .render = render_managed},
    {READ(ListVolumes, list_volumes), .rules = volume_read_rules, .render = render_list_volumes},
    {READ(DescribeVolume, describe_volume), .rules = volume_read_rules,
     .render = render_describe_volume},
    {READ(ListVolumeStates, list_volume_states), .rules = volume_states_rules,
     .render = render_list_volume_states},
    {READ(ListWaits, list_waits), .render = render_list_waits},
    {CHANGE(AddAddress, add_address), .render = render_managed, .grows = true},
    {CHANGE(RemoveAddress, remove_address), .render = render_managed},
    {OPERATION(ListAddresses, list_addresses), .kind = OPERATION_READS_LOCAL,
     .render = render_list_addresses, .finding = &operator__address_finding__descriptor},
    {CHANGE(UpdateSettings, update_settings), .validate = validate_update_settings,
     .render = render_managed, GRANTS_FULL_ACCESS},
    {READ(ListSettings, list_settings), .render = render_list_settings, GRANTS_FULL_ACCESS},
    {READ(ListEvents, list_events), .render = render_list_events},
    {READ(GetOverview, get_overview), .rules = console_rules, .render = render_get_overview},
    {READ(ListServiceConditions, list_service_conditions), .rules = service_condition_rules,
     .render = render_list_service_conditions},
    {READ(ListTaskSummaries, list_task_summaries), .rules = console_rules,
     .render = render_list_task_summaries},
    {READ(CheckAccess, check_access), .rules = console_rules, .access = access_unrestricted},
    {READ(GetTaskOutput, get_task_output), .rules = console_rules, .reach = REACH_PRIVATE,
     .access = access_get_task_output},
    {&operator_api, "RecordImage", &ecr__record_image_request__descriptor,
     &ecr__record_image_response__descriptor, .rules = record_image_rules, .render = render_managed,
     .kind = OPERATION_CHANGES, .grows = true, .reach = REACH_SOCKET},
    {OPERATION(FindMissingBlobs, find_missing_blobs), .kind = OPERATION_READS_LOCAL, STORED_IMAGE,
     .render = render_find_missing_blobs, .finding = &operator__blob_finding__descriptor},
    {OPERATION(UploadBlobPart, upload_blob_part), .kind = OPERATION_WRITES_LOCAL, STORED_IMAGE,
     .awaits_all = true, .record = RECORD_NEVER, .render = render_upload_blob_part,
     .finding = &operator__blob_finding__descriptor},
    {CHANGE(RecordStoredImage, record_stored_image), STORED_IMAGE, .render = render_managed,
     .grows = true},
    {&operator_api, "ExpireImage", &ecr__expire_image_request__descriptor,
     &operator__expire_image_response__descriptor, .kind = OPERATION_CHANGES, STORED_IMAGE,
     .render = render_managed},
    {&operator_api, "RecordBucketSetting", &bucket__setting__descriptor,
     &bucket__record_setting_response__descriptor, .rules = bucket_setting_rules,
     .render = render_managed, .kind = OPERATION_CHANGES, .reach = REACH_SOCKET},
    {OPERATION(GetCost, get_cost), .kind = OPERATION_READS_LOCAL, .rules = cost_rules,
     .render = render_get_cost, .finding = &operator__cost_finding__descriptor},
    {READ(GetPrices, get_prices), .render = render_get_prices},
    {CHANGE(PutPrices, put_prices), .validate = validate_put_prices, .render = render_managed},
    {OPERATION(FindTaskLogs, find_task_logs), .kind = OPERATION_READS_LOCAL,
     .render = render_find_task_logs},
    {SESSION(ReadTaskLogs, read_task_logs), .reach = REACH_PRIVATE,
     .access = access_read_task_logs},
    {SESSION(ExecInTask, exec_in_task), .reach = REACH_PRIVATE, .access = access_exec_in_task,
     .record = RECORD_ALWAYS},
    {SESSION(DescribeMachine, describe_machine)},
    {SESSION(RebootMachine, reboot_machine), .record = RECORD_ALWAYS},
    {READ(DescribeReadiness, describe_readiness), .render = render_describe_readiness},
    {SESSION(ListTaskUsage, list_task_usage)},
    {SESSION(CheckWorker, check_worker)},
    {OPERATION(InspectManagers, inspect_managers), .kind = OPERATION_READS_LOCAL,
     .render = render_inspect_managers, .finding = &operator__inspection__descriptor},
    {OPERATION(InspectState, inspect_state), .kind = OPERATION_READS_LOCAL,
     .render = render_inspect_state, .finding = &operator__inspection__descriptor},
    {READ(ListBackups, list_backups), .render = render_list_backups},
    {CHANGE(ExportRecoveryKey, export_recovery_key), .render = render_export_recovery_key,
     .prepare = prepare_export_recovery_key, GRANTS_FULL_ACCESS},
    {READ(Backup, backup), .record = RECORD_ALWAYS, GRANTS_FULL_ACCESS},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_EXPIRE, apply_expire},
    {COMMAND__COMMAND__BODY_ADVANCE_QUEUES, apply_timers},
    {COMMAND__COMMAND__BODY_CREATE_TOKEN, apply_create_token},
    {COMMAND__COMMAND__BODY_REVOKE_TOKEN, apply_revoke_token},
    {COMMAND__COMMAND__BODY_USE_TOKEN, apply_use_token},
    {COMMAND__COMMAND__BODY_PASS_OVER, apply_pass_over},
    {COMMAND__COMMAND__BODY_SET_ZONE, apply_set_zone},
    {COMMAND__COMMAND__BODY_PUT_PRICES, apply_put_prices},
    {COMMAND__COMMAND__BODY_REPORT_BACKUP, apply_report_backup},
    {COMMAND__COMMAND__BODY_EXPORT_RECOVERY_KEY, apply_export_recovery_key},
    {COMMAND__COMMAND__BODY_CREATE_ACCESS_KEY, apply_create_access_key},
    {COMMAND__COMMAND__BODY_DELETE_ACCESS_KEY, apply_delete_access_key},
    {COMMAND__COMMAND__BODY_CHANGE_VOLUME, apply_change_volume},
    {COMMAND__COMMAND__BODY_REPORT_IMPAIRMENT, apply_report_impairment},
    {COMMAND__COMMAND__BODY_CHANGE_ADDRESS, apply_change_address},
    {COMMAND__COMMAND__BODY_CHANGE_SETTINGS, apply_change_settings},
    {COMMAND__COMMAND__BODY_CHANGE_BUCKET, apply_change_bucket},
};

static const struct timer_row timers[] = {
    {TIMER_DELETION, .fire = deletion_resume, .ends_command = true},
};

const struct api_definition operator_api = {
    .service = "cais",
    .target = "Cais.",
    .prefix = "",
    API_ROWS(operations, operation_count),
    .operators = true,
    .readable = true,
    API_ROWS(commands, command_count),
    API_ROWS(timers, timer_count),
    API_TABLES(&join_token_table, &zone_table, &prices_table, &backups_table, &access_key_table,
               &volume_table, &volume_copy_table, &volume_store_table, &volume_history_table,
               &member_slot_table, &floating_address_table, &stored_settings_table,
               &bucket_setting_table, &injection_table),
    .rules = operator_rules,
    .check = check_volume_tables,
    .invalid = COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
    .bad_token = "nextToken must come from an earlier response.",
};
