/* Handles read operations on CodeDeploy deployments: their status, and listing them. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/api.h"
#include "server/api/kit/paging.h"
#include "server/api/text.h"
#include "server/base/endian.h"
#include "server/base/text.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/names.h"
#include "server/services/codedeploy/api/progress.h"
#include "server/services/codedeploy/api/tables.h"

/* ---- one deployment */

/* Load a deployment and its service deployment; either both exist or neither. Return TABLE_ABSENT
 * in the latter case. */
static int load(struct txn *txn, const char *id, State__CodeDeployment **out,
                State__ServiceDeployment **out_rollout)
{
    int r = table_get(txn, &code_deployment_table, key_text(id), out);

    if (r == 0)
        r = table_service_deployment(txn, (*out)->service_seq, (*out)->deployment_seq, out_rollout);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* Return why the deployment ended early. The caller frees the result. */
static char *reason_of(const State__ServiceDeployment *rollout)
{
    const State__Shift *shift = rollout->shift;

    if (rollout->reason[0])
        return mem_string(rollout->reason);
    return shift && shift->given_up ? mem_format("%s: %s.", shift->cause, shift->what)
                                    : mem_string("The deployment did not succeed.");
}

static void add_error(Codedeploy__DeploymentInfo *info, const struct code_progress *progress,
                      const State__ServiceDeployment *rollout)
{
    if (!progress->error_code)
        return;
    info->error_information = mem_new(Codedeploy__ErrorInformation);
    codedeploy__error_information__init(info->error_information);
    info->error_information->code = mem_string(progress->error_code);
    info->error_information->message = reason_of(rollout);
}

static void add_rollback(Codedeploy__DeploymentInfo *info, const State__CodeDeployment *record)
{
    Codedeploy__RollbackInfo *rollback;

    if (!record->rollback_id[0] && !record->rolls_back_id[0])
        return;
    rollback = info->rollback_info = mem_new(Codedeploy__RollbackInfo);
    codedeploy__rollback_info__init(rollback);
    if (record->rollback_id[0]) {
        rollback->rollback_deployment_id = mem_string(record->rollback_id);
        rollback->rollback_message = mem_format(
            "Deployment %s terminated. Automatic rollback is triggered with a DeploymentId %s.",
            record->id, record->rollback_id);
    } else {
        rollback->rollback_triggering_deployment_id = mem_string(record->rolls_back_id);
        rollback->rollback_message =
            mem_format("Deployment %s is triggered to roll back deployment %s.", record->id,
                       record->rolls_back_id);
    }
}

static bool is_status(const struct code_progress *progress, const char *status)
{
    return strcmp(progress->status, status) == 0;
}

/* CodeDeploy counts the service as one instance. */
static void add_overview(Codedeploy__DeploymentInfo *info, const struct code_progress *progress)
{
    Codedeploy__DeploymentOverview *overview = mem_new(Codedeploy__DeploymentOverview);

    codedeploy__deployment_overview__init(overview);
    SET(overview, pending, 0);
    SET(overview, in_progress, is_status(progress, "InProgress"));
    SET(overview, succeeded, is_status(progress, "Succeeded"));
    SET(overview, failed, is_status(progress, "Failed") || is_status(progress, "Stopped"));
    SET(overview, skipped, 0);
    SET(overview, ready, is_status(progress, "Ready"));
    info->deployment_overview = overview;
}

/* Moves members out of `record`. */
static Codedeploy__DeploymentInfo *info_of(State__CodeDeployment *record,
                                           const State__ServiceDeployment *rollout)
{
    const struct code_progress progress = code_progress_of(record, rollout);
    Codedeploy__DeploymentInfo *info = mem_new(Codedeploy__DeploymentInfo);
    Codedeploy__CreateDeploymentGroupRequest *group = record->group;

    codedeploy__deployment_info__init(info);
    info->deployment_id = mem_string(record->id);
    info->application_name = steal(group->application_name);
    info->deployment_group_name = steal(group->deployment_group_name);
    info->deployment_config_name = steal(group->deployment_config_name);
    info->auto_rollback_configuration = steal(group->auto_rollback_configuration);
    info->deployment_style = steal(group->deployment_style);
    info->blue_green_deployment_configuration = steal(group->blue_green_deployment_configuration);
    info->load_balancer_info = steal(group->load_balancer_info);
    info->revision = steal(record->revision);
    if (record->description[0])
        info->description = mem_string(record->description);
    info->status = mem_string(progress.status);
    info->creator = mem_string(record->rolls_back_id[0] ? "codeDeployRollback" : "user");
    info->compute_platform = mem_string("ECS");
    SET(info, instance_termination_wait_time_started, progress.waits_for_termination);
    SET_TIME(info, create_time, record->created_ms);
    SET_TIME(info, start_time, record->created_ms);
    SET_TIME(info, complete_time, progress.complete_ms);
    add_error(info, &progress, rollout);
    add_rollback(info, record);
    add_overview(info, &progress);
    return info;
}

int render_get_deployment(struct render *render)
{
    const Codedeploy__GetDeploymentRequest *request = render->request;
    Codedeploy__GetDeploymentResponse *response = render->response;
    scope(code_deployment_record_free) State__CodeDeployment *record = NULL;
    scope(service_deployment_record_free) State__ServiceDeployment *rollout = NULL;
    int r = load(render->txn, request->deployment_id, &record, &rollout);

    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_NOT_FOUND,
                             CODE_DEPLOYMENT_ABSENT, request->deployment_id);
    if (r == 0)
        response->deployment_info = info_of(record, rollout);
    return err_up(r);
}

/* Missing deployments are omitted. */
int render_batch_get_deployments(struct render *render)
{
    const Codedeploy__BatchGetDeploymentsRequest *request = render->request;
    Codedeploy__BatchGetDeploymentsResponse *response = render->response;

    for (size_t i = 0; i < request->n_deployment_ids; i++) {
        scope(code_deployment_record_free) State__CodeDeployment *record = NULL;
        scope(service_deployment_record_free) State__ServiceDeployment *rollout = NULL;
        int r = load(render->txn, request->deployment_ids[i], &record, &rollout);

        if (r < 0)
            return err_up(r);
        if (r == 0)
            ADD(response, deployments_info, info_of(record, rollout));
    }
    return 0;
}

/* ---- ListDeployments, newest first */

struct sort_key {
    uint8_t at[8 + CODE_DEPLOYMENT_ID_CHARS]; /* Creation time, then id. */
};

struct sort_keys {
    const struct render *render;
    const char *application_id, *group_id; /* NULL matches any. */
    struct sort_key *all;
    size_t count;
};

static int compare_sort_keys(const void *one, const void *other)
{
    return memcmp(other, one, sizeof(struct sort_key));
}

static bool has_status(const struct render *render, const char *status)
{
    const Codedeploy__ListDeploymentsRequest *request = render->request;

    return request->n_include_only_statuses == 0 ||
           text_in_array(status, request->include_only_statuses, request->n_include_only_statuses);
}

static bool is_in_time_range(const struct render *render, uint64_t created_ms)
{
    const Codedeploy__TimeRange *range =
        ((const Codedeploy__ListDeploymentsRequest *)render->request)->create_time_range;

    return !range || ((!range->has_start || (int64_t)created_ms >= range->start) &&
                      (!range->has_end || (int64_t)created_ms <= range->end));
}

static int add_if_matching(struct sort_keys *sort_keys, const State__CodeDeployment *record)
{
    scope(service_deployment_record_free) State__ServiceDeployment *rollout = NULL;
    struct sort_key *sort_key;
    int r;

    if ((sort_keys->application_id &&
         strcmp(record->application_id, sort_keys->application_id) != 0) ||
        (sort_keys->group_id && strcmp(record->group_id, sort_keys->group_id) != 0) ||
        !is_in_time_range(sort_keys->render, record->created_ms))
        return 0;
    r = table_service_deployment(sort_keys->render->txn, record->service_seq,
                                 record->deployment_seq, &rollout);
    if (r != 0 || !has_status(sort_keys->render, code_progress_of(record, rollout).status))
        return r < 0 ? err_up(r) : 0;
    sort_keys->all = mem_resize(sort_keys->all, sort_keys->count + 1, sizeof *sort_keys->all);
    sort_key = &sort_keys->all[sort_keys->count++];
    be64_put(sort_key->at, record->created_ms);
    memcpy(sort_key->at + 8, record->id, CODE_DEPLOYMENT_ID_CHARS);
    return 0;
}

static int fill_page(struct page *page, struct sort_keys *sort_keys)
{
    Codedeploy__ListDeploymentsResponse *response = sort_keys->render->response;

    qsort(sort_keys->all, sort_keys->count, sizeof *sort_keys->all, compare_sort_keys);
    for (size_t i = 0; i < sort_keys->count; i++) {
        const struct sort_key *sort_key = &sort_keys->all[i];

        if ((page->after.len == 0 || compare_sort_keys(sort_key, page->after.at) > 0) &&
            page_accept_bytes(page, sort_key, sizeof *sort_key))
            ADD(response, deployments,
                mem_format("%.*s", CODE_DEPLOYMENT_ID_CHARS, (const char *)sort_key->at + 8));
    }
    return page_end(page, &response->next_token);
}

int render_list_deployments(struct render *render)
{
    const Codedeploy__ListDeploymentsRequest *request = render->request;
    scope(code_application_record_free) State__CodeApplication *application = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *group = NULL;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &code_deployment_table);
    struct sort_keys sort_keys = {.render = render};
    State__CodeDeployment *record;
    static const struct page_format format = {PAGE_POSITION_LEN(sizeof(struct sort_key))};
    struct page page;
    int r = page_open(&page, render, &format, text_or(request->next_token, NULL), LIMIT_PAGE);

    if (r != 0)
        return r;
    if (request->application_name)
        r = render_find(render, &code_application_kind, request->application_name, &application);
    if (r == 0 && request->deployment_group_name)
        r = need_group(render, application, request->deployment_group_name, &group);
    if (r != 0)
        return render_up(r);
    sort_keys.application_id = application ? application->id : NULL;
    sort_keys.group_id = group ? group->id : NULL;
    while (scan_next(&scan, &record))
        scan.error = add_if_matching(&sort_keys, record);
    if (scan.error == 0 && sort_keys.count > 0)
        scan.error = fill_page(&page, &sort_keys);
    free(sort_keys.all);
    return err_up(scan.error);
}

/* ---- a group's latest deployments */

/* Store the deployment in *out unless that already holds a newer one. Return whether it was
 * stored. */
static bool keep_if_newer(Codedeploy__LastDeploymentInfo **out, const State__CodeDeployment *record,
                          const struct code_progress *progress)
{
    if (*out && (uint64_t)(*out)->create_time > record->created_ms)
        return false;
    if (!*out) {
        *out = mem_new(Codedeploy__LastDeploymentInfo);
        codedeploy__last_deployment_info__init(*out);
    }
    message_set_text(&(*out)->deployment_id, mem_string(record->id));
    message_set_text(&(*out)->status, mem_string(progress->status));
    (*out)->has_end_time = false;
    SET_TIME(*out, end_time, progress->complete_ms);
    SET_TIME(*out, create_time, record->created_ms);
    return true;
}

static int add_if_last(struct txn *txn, const State__CodeDeployment *record,
                       Codedeploy__DeploymentGroupInfo *info)
{
    scope(service_deployment_record_free) State__ServiceDeployment *rollout = NULL;
    struct code_progress progress;
    int r = table_service_deployment(txn, record->service_seq, record->deployment_seq, &rollout);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    progress = code_progress_of(record, rollout);
    keep_if_newer(&info->last_attempted_deployment, record, &progress);
    if (!is_status(&progress, "Succeeded") ||
        !keep_if_newer(&info->last_successful_deployment, record, &progress))
        return 0;
    if (info->target_revision)
        message_free(&info->target_revision->base);
    info->target_revision =
        record->revision ? (Codedeploy__RevisionLocation *)message_copy(&record->revision->base)
                         : NULL;
    return 0;
}

int last_deployments(struct render *render, const State__DeploymentGroup *group,
                     Codedeploy__DeploymentGroupInfo *info)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &code_deployment_table);
    State__CodeDeployment *record;

    while (scan_next(&scan, &record))
        if (strcmp(record->group_id, group->id) == 0)
            scan.error = add_if_last(render->txn, record, info);
    return err_up(scan.error);
}
