/* IAM requirements of CodeDeploy operations: the deployment groups or applications that a request
 * names, directly or through a deployment id, iam:PassRole for a group's role, and what the
 * tasks of a deployment need. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/api.h"
#include "server/api/elbv2/api.h"
#include "server/api/iam/service_role.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/app_spec.h"
#include "server/services/codedeploy/api/group.h"
#include "server/services/codedeploy/api/names.h"
#include "server/services/codedeploy/api/tables.h"

/* Require access to a group within its application, or to the application itself if `group` is
 * NULL. */
static int need_named(struct access *access, const char *application, const char *group)
{
    scope(code_application_record_free) State__CodeApplication *owner = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *record = NULL;
    struct access_need *need = access_need(
        access, group
                    ? access_arn(access, "codedeploy", "deploymentgroup:%s/%s", application, group)
                    : access_arn(access, "codedeploy", "application:%s", application));
    int r = table_get(access->txn, &code_application_table, key_text(application), &owner);

    if (r == 0 && group)
        r = table_get(access->txn, &deployment_group_table, key_texts(owner->id, group), &record);
    if (r == 0 && group)
        ACCESS_TAGS(access, need, record->spec);
    else if (r == 0)
        ACCESS_TAGS(access, need, owner);
    return r < 0 ? err_up(r) : 0;
}

static int need_of_deployment(struct access *access, const char *id)
{
    scope(code_deployment_record_free) State__CodeDeployment *record = NULL;
    int r = table_get(access->txn, &code_deployment_table, key_text(id), &record);

    if (r == 0 && record->group && record->group->application_name &&
        record->group->deployment_group_name)
        r = need_named(access, record->group->application_name,
                       record->group->deployment_group_name);
    return r < 0 ? err_up(r) : 0;
}

/* Require access to the groups that the request names, or to the application if it names none. */
static int need_in_application(struct access *access, const char *application)
{
    static const char *const paths[] = {"deployment_group_name", "deployment_group_names",
                                        "current_deployment_group_name",
                                        "new_deployment_group_name"};
    const char *const *groups;
    size_t count = 0;
    int r = 0;

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        for (count += access_values(access, paths[i], &groups); *groups && r == 0; groups++)
            r = need_named(access, application, *groups);
    return count > 0 ? err_up(r) : err_up(need_named(access, application, NULL));
}

static int need_tagged(struct access *access, const char *text)
{
    struct code_arn arn;

    return code_arn_parse(text, &arn)
               ? err_up(need_named(access, arn.application, text_or(arn.group, NULL)))
               : 0;
}

static int need_tasks(struct access *access, const char *app_spec)
{
    scope(text_free) char *problem = NULL;
    Command__AppSpec *spec = app_spec_read((struct bytes){app_spec, strlen(app_spec)}, &problem);
    scope(message_free) ProtobufCMessage *owned = (ProtobufCMessage *)spec;

    return owned ? err_up(access_definition_tasks(access, spec->task_definition)) : 0;
}

static int need_configuration(struct access *access, const char *name)
{
    if (!access->needs)
        access_need(access, access_arn(access, "codedeploy", "deploymentconfig:%s", name));
    return 0;
}

#define CODE_DEPLOY_PRINCIPAL "codedeploy.amazonaws.com"

static int pass_service_role(struct access *access, const char *role)
{
    return err_up(access_pass_role(access, role, CODE_DEPLOY_PRINCIPAL));
}

/* ---- what a group's role does */

static int need_service(struct access *access, const Codedeploy__ECSService *service)
{
    static const char *const actions[] = {"ecs:CreateTaskSet", "ecs:UpdateServicePrimaryTaskSet",
                                          "ecs:DeleteTaskSet"};
    const char *cluster_text = text_or(service->cluster_name, "default");
    const char *text = text_or(service->service_name, "*");
    scope(text_free) char *cluster = NULL, *name = NULL;
    int r = 0;

    if (arn_parse_cluster(cluster_text, &cluster) != 0)
        cluster = mem_string(cluster_text);
    if (arn_parse_member(text, "service", &name) != 0)
        name = mem_string(text);
    for (size_t i = 0; i < sizeof actions / sizeof *actions && r == 0; i++)
        r = access_task_sets(access, actions[i], cluster, name);
    return err_up(r);
}

static int access_group_deployments(struct access *access, const void *subject)
{
    const Codedeploy__CreateDeploymentGroupRequest *spec = subject;
    const Codedeploy__LoadBalancerInfo *balancer = spec->load_balancer_info;
    int r = 0;

    for (size_t i = 0; i < spec->n_ecs_services && r == 0; i++)
        r = need_service(access, spec->ecs_services[i]);
    for (size_t i = 0; balancer && i < balancer->n_target_group_pair_info_list && r == 0; i++) {
        const Codedeploy__TargetGroupPairInfo *pair = balancer->target_group_pair_info_list[i];

        r = access_modify_rule(access, traffic_route_listener(pair->prod_traffic_route));
        if (r == 0)
            r = access_modify_rule(access, traffic_route_listener(pair->test_traffic_route));
    }
    return err_up(r);
}

struct role_use group_role_use(const State__Settings *settings,
                               const Codedeploy__CreateDeploymentGroupRequest *spec, char **out_arn)
{
    *out_arn = mem_format("arn:aws:codedeploy:%s:%s:deploymentgroup:%s/%s", settings->region,
                          settings->account, text_or(spec->application_name, ""),
                          text_or(spec->deployment_group_name, ""));
    return (struct role_use){spec->service_role_arn, access_group_deployments, spec,
                             CODE_DEPLOY_PRINCIPAL, *out_arn};
}

static int need_deployments(struct access *access,
                            const Codedeploy__CreateDeploymentGroupRequest *spec)
{
    return err_up(
        access_without_role(access, (struct role_use){spec->service_role_arn,
                                                      access_group_deployments, .subject = spec}));
}

/* Whoever changes what a group's role does passes that role again. */
static int need_changed_group(struct access *access)
{
    const Codedeploy__UpdateDeploymentGroupRequest *request = (const void *)access->request;
    scope(code_application_record_free) State__CodeApplication *owner = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *group = NULL;
    Codedeploy__CreateDeploymentGroupRequest after =
        CODEDEPLOY__CREATE_DEPLOYMENT_GROUP_REQUEST__INIT;
    int r;

    if (!request->service_role_arn && !request->load_balancer_info && request->n_ecs_services == 0)
        return 0;
    r = table_get(access->txn, &code_application_table,
                  key_text(text_or(request->application_name, "*")), &owner);
    if (r == 0)
        r = table_get(access->txn, &deployment_group_table,
                      key_texts(owner->id, text_or(request->current_deployment_group_name, "*")),
                      &group);
    if (r < 0)
        return err_up(r);
    if (group)
        after = *group->spec;
    after.service_role_arn = (char *)text_or(request->service_role_arn, after.service_role_arn);
    if (request->load_balancer_info)
        after.load_balancer_info = request->load_balancer_info;
    if (request->n_ecs_services > 0) {
        after.ecs_services = request->ecs_services;
        after.n_ecs_services = request->n_ecs_services;
    }
    r = pass_service_role(access, after.service_role_arn);
    return err_up(r < 0 ? r : need_deployments(access, &after));
}

static int need_group_role(struct access *access)
{
    const ProtobufCMessageDescriptor *type = access->request->descriptor;

    if (settings_are_before(access->settings, LEVEL_SERVICE_ROLES))
        return 0;
    if (type == &codedeploy__create_deployment_group_request__descriptor)
        return err_up(need_deployments(access, (const void *)access->request));
    return type == &codedeploy__update_deployment_group_request__descriptor
               ? err_up(need_changed_group(access))
               : 0;
}

int access_code_deploy(struct access *access)
{
    static const struct {
        const char *path;
        int (*need)(struct access *access, const char *value);
    } members[] = {
        {"application_name", need_in_application},
        {"application_names", need_in_application},
        {"new_application_name", need_in_application},
        {"deployment_id", need_of_deployment},
        {"deployment_ids", need_of_deployment},
        {"resource_arn", need_tagged},
        {"deployment_config_name", need_configuration},
        {"service_role_arn", pass_service_role},
        {"revision.app_spec_content.content", need_tasks},
    };
    const char *const *values;
    int r = 0;

    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        for (access_values(access, members[i].path, &values); *values && r == 0; values++)
            r = members[i].need(access, *values);
    if (r == 0)
        r = need_group_role(access);
    return r < 0 || access->needs ? err_up(r) : err_up(access_any(access));
}
