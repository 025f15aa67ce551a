#include "proto/ecr.pb-c.h"
#include "proto/operator.pb-c.h"
#include "server/api/ecr/api.h"
#include "server/api/logs/api.h"
#include "server/api/operation.h"
#include "server/api/operator/api.h"
#include "server/api/operator/console/api.h"
#include "server/api/operator/cost/api.h"
#include "server/api/operator/sessions.h"

#define OPERATION(Name, name)                                                                      \
    &operator_api, #Name, &operator__##name##_request__descriptor,                                 \
        &operator__##name##_response__descriptor

#define SESSION(Name, name)                                                                        \
    &operator_api, #Name, &operator__##name##_request__descriptor,                                 \
        &operator__session_response__descriptor, validate_session, NULL, .kind = OPERATION_READS,  \
                                                                         .upgrades = true

/* For operations whose response gives control of the whole cluster. */
#define GRANTS_FULL_ACCESS .reach = REACH_PRIVATE, .access = access_whole_cluster

static const struct operation operations[] = {
    {OPERATION(ListManagers, list_managers), validate_list_managers, render_managed,
     .kind = OPERATION_MANAGES, .record = RECORD_NEVER},
    {OPERATION(RemoveManager, remove_manager), validate_remove_manager, render_managed,
     .kind = OPERATION_MANAGES},
    {OPERATION(TransferLeadership, transfer_leadership), validate_transfer_leadership,
     render_managed, .kind = OPERATION_MANAGES},
    {OPERATION(PromoteManager, promote_manager), validate_promote_manager, render_managed,
     .kind = OPERATION_MANAGES},
    {OPERATION(DemoteManager, demote_manager), validate_demote_manager, render_managed,
     .kind = OPERATION_MANAGES},
    {OPERATION(CreateToken, create_token), validate_create_token, render_create_token,
     .kind = OPERATION_CHANGES, .build = build_create_token, .prepare = prepare_create_token,
     GRANTS_FULL_ACCESS},
    {OPERATION(RotateToken, rotate_token), validate_rotate_token, render_rotate_token,
     .kind = OPERATION_CHANGES, .build = build_rotate_token, .prepare = prepare_rotate_token,
     GRANTS_FULL_ACCESS},
    {OPERATION(RevokeToken, revoke_token), validate_revoke_token, render_revoke_token,
     .kind = OPERATION_CHANGES, .build = build_revoke_token},
    {OPERATION(ListTokens, list_tokens), validate_list_tokens, render_list_tokens,
     .kind = OPERATION_READS},
    {OPERATION(CreateAccessKey, create_access_key), validate_create_access_key,
     render_create_access_key, .kind = OPERATION_CHANGES, .build = build_create_access_key,
     .prepare = prepare_create_access_key, GRANTS_FULL_ACCESS},
    {OPERATION(DeleteAccessKey, delete_access_key), validate_delete_access_key, render_managed,
     .kind = OPERATION_CHANGES, .build = build_delete_access_key,
     .access = access_delete_access_key},
    {OPERATION(ListAccessKeys, list_access_keys), validate_list_access_keys,
     render_list_access_keys, .kind = OPERATION_READS},
    {OPERATION(ListWorkers, list_workers), validate_list_workers, render_list_workers,
     .kind = OPERATION_READS},
    {OPERATION(DrainWorker, drain_worker), validate_drain_worker, render_drain_worker,
     .kind = OPERATION_CHANGES, .build = build_drain_worker},
    {OPERATION(ActivateWorker, activate_worker), validate_activate_worker, render_activate_worker,
     .kind = OPERATION_CHANGES, .build = build_activate_worker},
    {OPERATION(RemoveWorker, remove_worker), validate_remove_worker, render_remove_worker,
     .kind = OPERATION_CHANGES, .build = build_remove_worker},
    {OPERATION(ListZones, list_zones), validate_list_zones, render_list_zones,
     .kind = OPERATION_READS},
    {OPERATION(SetZone, set_zone), validate_set_zone, render_set_zone, .kind = OPERATION_CHANGES,
     .build = build_set_zone},
    {OPERATION(ListEvents, list_events), validate_list_events, render_list_events,
     .kind = OPERATION_READS},
    {OPERATION(GetOverview, get_overview), validate_get_overview, render_get_overview,
     .kind = OPERATION_READS},
    {OPERATION(ListTaskSummaries, list_task_summaries), validate_list_task_summaries,
     render_list_task_summaries, .kind = OPERATION_READS},
    {OPERATION(CheckAccess, check_access), validate_check_access, NULL, .kind = OPERATION_READS,
     .access = access_unrestricted},
    {OPERATION(GetTaskOutput, get_task_output), validate_get_task_output, NULL,
     .kind = OPERATION_READS, .reach = REACH_PRIVATE, .access = access_get_task_output},
    {&operator_api, "RecordImage", &ecr__record_image_request__descriptor,
     &ecr__record_image_response__descriptor, validate_record_image, render_managed,
     .kind = OPERATION_CHANGES, .grows = true, .reach = REACH_SOCKET},
    {OPERATION(GetCost, get_cost), validate_get_cost, render_get_cost,
     .kind = OPERATION_READS_LOCAL, .finding = &operator__cost_finding__descriptor},
    {OPERATION(GetPrices, get_prices), validate_get_prices, render_get_prices,
     .kind = OPERATION_READS},
    {OPERATION(PutPrices, put_prices), validate_put_prices, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(FindTaskLogs, find_task_logs), validate_find_task_logs, render_find_task_logs,
     .kind = OPERATION_READS_LOCAL},
    {SESSION(ReadTaskLogs, read_task_logs), .reach = REACH_PRIVATE,
     .access = access_read_task_logs},
    {SESSION(ExecInTask, exec_in_task), .reach = REACH_PRIVATE, .access = access_exec_in_task,
     .record = RECORD_ALWAYS},
    {SESSION(ListTaskUsage, list_task_usage)},
    {SESSION(CheckWorker, check_worker)},
    {OPERATION(ListBackups, list_backups), validate_list_backups, render_list_backups,
     .kind = OPERATION_READS},
    {OPERATION(Backup, backup), validate_backup, NULL, .kind = OPERATION_READS,
     .record = RECORD_ALWAYS, GRANTS_FULL_ACCESS},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_EXPIRE, apply_expire},
    {COMMAND__COMMAND__BODY_CREATE_TOKEN, apply_create_token},
    {COMMAND__COMMAND__BODY_REVOKE_TOKEN, apply_revoke_token},
    {COMMAND__COMMAND__BODY_PASS_OVER, apply_pass_over},
    {COMMAND__COMMAND__BODY_SET_ZONE, apply_set_zone},
    {COMMAND__COMMAND__BODY_PUT_PRICES, apply_put_prices},
    {COMMAND__COMMAND__BODY_REPORT_BACKUP, apply_report_backup},
    {COMMAND__COMMAND__BODY_CREATE_ACCESS_KEY, apply_create_access_key},
    {COMMAND__COMMAND__BODY_DELETE_ACCESS_KEY, apply_delete_access_key},
};

static const struct record_row records[] = {
    {TABLE_JOIN_TOKEN, &state__join_token__descriptor},
    {TABLE_ZONE, &state__zone__descriptor},
    {TABLE_PRICES, &operator__get_prices_response__descriptor},
    {TABLE_BACKUPS, &state__backups__descriptor},
    {TABLE_ACCESS_KEY, &state__access_key__descriptor},
};

const struct api_definition operator_api = {
    .service = "cais",
    .target = "Cais.",
    .prefix = "",
    API_ROWS(operations, operation_count),
    .operators = true,
    .readable = true,
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
};
