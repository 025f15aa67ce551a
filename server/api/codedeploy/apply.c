/* ChangeCodeDeploy: applies CodeDeploy's write operations and builds their responses. Operations on
 * deployments are in apply_deployment.c. */
#include "server/api/codedeploy/apply.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/codedeploy/api.h"
#include "server/api/codedeploy/group.h"
#include "server/api/codedeploy/names.h"
#include "server/api/ecs/service/service.h"
#include "server/api/kit/tags.h"
#include "server/api/state/quota.h"

enum { UUID_CHARS = 36 };

/* ---- lookups */

int find_code_application(struct apply *a, const char *name, State__CodeApplication **out)
{
    int r = table_code_application(a->txn, name, out);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_APPLICATION_NOT_FOUND,
                                "No application found for name: %.100s", name ? name : "")
                 : err_up(r);
}

int find_deployment_group(struct apply *a, const State__CodeApplication *application,
                          const char *name, State__DeploymentGroup **out)
{
    int r = table_deployment_group(a->txn, application->id, name, out);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_GROUP_NOT_FOUND,
                                "No Deployment Group found for name: %.100s", name ? name : "")
                 : err_up(r);
}

/* ---- applications */

static int check_name_unused(struct apply *a, const char *name)
{
    scope(code_application_record_free) State__CodeApplication *other = NULL;
    int r = table_code_application(a->txn, name, &other);

    return r == 0  ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_APPLICATION_EXISTS,
                                  "The application %.100s already exists.", name)
           : r > 0 ? 0
                   : err_up(r);
}

static int create_application(struct apply *a, const Command__ChangeCodeDeploy *body)
{
    const Codedeploy__CreateApplicationRequest *request = body->create_application;
    Codedeploy__CreateApplicationResponse response = CODEDEPLOY__CREATE_APPLICATION_RESPONSE__INIT;
    State__CodeApplication record = STATE__CODE_APPLICATION__INIT;
    int r;

    if (!code_name_is_valid(request->application_name) || strlen(body->id) != UUID_CHARS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_APPLICATION_NAME,
                            "The application name is missing or invalid.");
    r = check_name_unused(a, request->application_name);
    if (r == 0)
        r = quota_check(a, TABLE_CODE_APPLICATION);
    if (r != 0)
        return out_up(r);
    record.name = request->application_name;
    record.id = body->id;
    record.created_ms = a->now_ms;
    record.tags = request->tags;
    record.n_tags = request->n_tags;
    response.application_id = body->id;
    apply_answer(a, &response.base);
    return err_up(table_put_code_application(a->txn, &record));
}

static int update_application(struct apply *a, const Codedeploy__UpdateApplicationRequest *request)
{
    Codedeploy__UpdateApplicationResponse response = CODEDEPLOY__UPDATE_APPLICATION_RESPONSE__INIT;
    scope(code_application_record_free) State__CodeApplication *record = NULL;
    int r = find_code_application(a, request->application_name, &record);

    if (r != 0)
        return out_up(r);
    apply_answer(a, &response.base);
    if (!code_name_is_valid(request->new_application_name) ||
        strcmp(request->new_application_name, record->name) == 0)
        return 0;
    r = check_name_unused(a, request->new_application_name);
    if (r != 0)
        return out_up(r);
    r = table_del_code_application(a->txn, record);
    text_set(&record->name, request->new_application_name);
    return r < 0 ? err_up(r) : err_up(table_put_code_application(a->txn, record));
}

/* As in CodeDeploy, deleting a nonexistent application succeeds. Running deployments continue. */
static int delete_application(struct apply *a, const Codedeploy__DeleteApplicationRequest *request)
{
    Codedeploy__DeleteApplicationResponse response = CODEDEPLOY__DELETE_APPLICATION_RESPONSE__INIT;
    scope(code_application_record_free) State__CodeApplication *record = NULL;
    int r = table_code_application(a->txn, request->application_name, &record);

    apply_answer(a, &response.base);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    r = table_del_deployment_groups(a->txn, record->id);
    return r < 0 ? err_up(r) : err_up(table_del_code_application(a->txn, record));
}

/* ---- deployment groups */

int find_group_service(struct apply *a, const Codedeploy__CreateDeploymentGroupRequest *spec,
                       struct loaded **out)
{
    scope(cluster_free) State__Cluster *cluster = NULL;
    const Codedeploy__ECSService *service = spec->n_ecs_services > 0 ? spec->ecs_services[0] : NULL;
    int r;

    if (!service)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_ECS_SERVICE,
                            "The deployment group has no service.");
    r = find_cluster(a, service->cluster_name, &cluster);
    if (r == 0)
        r = find_service(a, cluster->seq, service->service_name, out);
    if (r == 0 && (!service_is_code_deploy((*out)->service->spec) ||
                   (*out)->service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_ECS_SERVICE,
                            "Deployment group's ECS service must be configured for a CODE_DEPLOY "
                            "deployment controller.");
    return out_up(r);
}

struct service_search {
    const Codedeploy__ECSService *service;
    const char *group_id;
    bool found;
};

/* Return the last component of a name or ARN. */
static const char *short_name(const char *text)
{
    const char *slash = strrchr(text, '/');

    return slash ? slash + 1 : text;
}

static int compare_service(void *context, const State__DeploymentGroup *record)
{
    struct service_search *service_search = context;
    const Codedeploy__ECSService *other = record->spec->ecs_services[0];

    service_search->found |= strcmp(record->id, service_search->group_id) != 0 &&
                             strcmp(short_name(other->service_name),
                                    short_name(service_search->service->service_name)) == 0 &&
                             strcmp(short_name(other->cluster_name),
                                    short_name(service_search->service->cluster_name)) == 0;
    return service_search->found;
}

/* Refuse a group that cannot deploy its service. */
static int check_group(struct apply *a, const State__DeploymentGroup *group)
{
    struct service_search service_search = {.group_id = group->id};
    struct check check = {0};
    struct loaded *service;
    int r;

    deployment_group_check(&check, group->spec);
    if (check.problem) {
        apply_problem(a, check.problem->code, "%s", check.problem->text);
        problem_free(check.problem);
        return APPLY_REFUSED;
    }
    service_search.service = group->spec->ecs_services[0];
    r = find_group_service(a, group->spec, &service);
    if (r == 0)
        r = table_deployment_groups(a->txn, "", "", compare_service, &service_search);
    if (r == 0 && service_search.found)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_MAPPING_LIMIT,
                            "The service %.255s already belongs to another deployment group.",
                            service_search.service->service_name);
    return out_up(r);
}

static int check_group_name_unused(struct apply *a, const State__CodeApplication *application,
                                   const char *name)
{
    scope(deployment_group_record_free) State__DeploymentGroup *other = NULL;
    int r = table_deployment_group(a->txn, application->id, name, &other);

    if (r < 0)
        return err_up(r);
    if (r > 0)
        return code_name_is_valid(name)
                   ? 0
                   : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_DEPLOYMENT_GROUP_NAME,
                                  "The deployment group name is missing or invalid.");
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_GROUP_EXISTS,
                        "Deployment group name already exists: %.100s", name);
}

static int create_group(struct apply *a, const Command__ChangeCodeDeploy *body)
{
    const Codedeploy__CreateDeploymentGroupRequest *request = body->create_deployment_group;
    Codedeploy__CreateDeploymentGroupResponse response =
        CODEDEPLOY__CREATE_DEPLOYMENT_GROUP_RESPONSE__INIT;
    scope(code_application_record_free) State__CodeApplication *application = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *record = NULL;
    int r = find_code_application(a, request->application_name, &application);

    if (r == 0)
        r = check_group_name_unused(a, application, request->deployment_group_name);
    if (r == 0)
        r = quota_check(a, TABLE_DEPLOYMENT_GROUP);
    if (r != 0)
        return out_up(r);
    record = mem_new(State__DeploymentGroup);
    state__deployment_group__init(record);
    text_set(&record->id, body->id);
    text_set(&record->application_id, application->id);
    record->created_ms = a->now_ms;
    record->spec = (Codedeploy__CreateDeploymentGroupRequest *)message_copy(&request->base);
    deployment_group_set_defaults(record->spec);
    r = check_group(a, record);
    if (r != 0)
        return out_up(r);
    response.deployment_group_id = record->id;
    apply_answer(a, &response.base);
    return err_up(table_put_deployment_group(a->txn, record));
}

/* Replace the group's member with a copy of the request's, if the request has one. */
static void override_message(ProtobufCMessage **member, const ProtobufCMessage *requested)
{
    if (!requested)
        return;
    message_free(*member);
    *member = message_copy(requested);
}

static void override_string(char **member, const char *requested)
{
    if (requested)
        message_set_text(member, mem_string(requested));
}

#define OVERRIDE(member)                                                                           \
    override_message((ProtobufCMessage **)(void *)&spec->member,                                   \
                     (const ProtobufCMessage *)(const void *)request->member)

static void merge_update(Codedeploy__CreateDeploymentGroupRequest *spec,
                         const Codedeploy__UpdateDeploymentGroupRequest *request)
{
    override_string(&spec->deployment_group_name, request->new_deployment_group_name);
    override_string(&spec->deployment_config_name, request->deployment_config_name);
    override_string(&spec->service_role_arn, request->service_role_arn);
    override_string(&spec->outdated_instances_strategy, request->outdated_instances_strategy);
    OVERRIDE(auto_rollback_configuration);
    OVERRIDE(deployment_style);
    OVERRIDE(blue_green_deployment_configuration);
    OVERRIDE(load_balancer_info);
    if (request->n_ecs_services == 0)
        return;
    for (size_t i = 0; i < spec->n_ecs_services; i++)
        message_free(&spec->ecs_services[i]->base);
    spec->n_ecs_services = 0;
    for (size_t i = 0; i < request->n_ecs_services; i++)
        ADD(spec, ecs_services,
            (Codedeploy__ECSService *)message_copy(&request->ecs_services[i]->base));
}

static int update_group(struct apply *a, const Codedeploy__UpdateDeploymentGroupRequest *request)
{
    Codedeploy__UpdateDeploymentGroupResponse response =
        CODEDEPLOY__UPDATE_DEPLOYMENT_GROUP_RESPONSE__INIT;
    scope(code_application_record_free) State__CodeApplication *application = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *record = NULL, *before = NULL;
    int r = find_code_application(a, request->application_name, &application);

    if (r == 0)
        r = find_deployment_group(a, application, request->current_deployment_group_name, &record);
    if (r != 0)
        return out_up(r);
    before = (State__DeploymentGroup *)message_copy(&record->base);
    merge_update(record->spec, request);
    deployment_group_set_defaults(record->spec);
    if (strcmp(record->spec->deployment_group_name, before->spec->deployment_group_name) != 0)
        r = check_group_name_unused(a, application, record->spec->deployment_group_name);
    if (r == 0)
        r = check_group(a, record);
    if (r != 0)
        return out_up(r);
    apply_answer(a, &response.base);
    r = table_del_deployment_group(a->txn, before);
    return r < 0 ? err_up(r) : err_up(table_put_deployment_group(a->txn, record));
}

/* As with an application, deleting a nonexistent group succeeds. */
static int delete_group(struct apply *a, const Codedeploy__DeleteDeploymentGroupRequest *request)
{
    Codedeploy__DeleteDeploymentGroupResponse response =
        CODEDEPLOY__DELETE_DEPLOYMENT_GROUP_RESPONSE__INIT;
    scope(code_application_record_free) State__CodeApplication *application = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *record = NULL;
    int r = table_code_application(a->txn, request->application_name, &application);

    apply_answer(a, &response.base);
    if (r == 0)
        r = table_deployment_group(a->txn, application->id, request->deployment_group_name,
                                   &record);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    return err_up(table_del_deployment_group(a->txn, record));
}

/* ---- tags */

/* The resource that an ARN names: an application, or one of its groups. */
struct tagged {
    State__CodeApplication *application;
    State__DeploymentGroup *group; /* NULL if the ARN names the application itself. */
};

static void tagged_fini(struct tagged *tagged)
{
    code_application_record_free(tagged->application);
    deployment_group_record_free(tagged->group);
}

static inline void tagged_fini_scoped(struct tagged *tagged)
{
    tagged_fini(tagged);
}

static int find_tagged(struct apply *a, const char *arn, struct tagged *out)
{
    struct code_arn parsed;
    int r;

    if (!code_arn_parse(arn, &parsed))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "The ARN is not valid.");
    r = find_code_application(a, parsed.application, &out->application);
    if (r == 0 && parsed.group[0])
        r = find_deployment_group(a, out->application, parsed.group, &out->group);
    return out_up(r);
}

static struct tag_list tags_of(const struct tagged *tagged)
{
    if (tagged->group)
        return (struct tag_list){&tagged->group->spec->tags, &tagged->group->spec->n_tags};
    return (struct tag_list){&tagged->application->tags, &tagged->application->n_tags};
}

static int put_tagged(struct apply *a, const struct tagged *tagged)
{
    return err_up(tagged->group ? table_put_deployment_group(a->txn, tagged->group)
                                : table_put_code_application(a->txn, tagged->application));
}

static int tag(struct apply *a, const Codedeploy__TagResourceRequest *request)
{
    Codedeploy__TagResourceResponse response = CODEDEPLOY__TAG_RESOURCE_RESPONSE__INIT;
    scope(tagged_fini) struct tagged tagged = {0};
    int r = find_tagged(a, request->resource_arn, &tagged);

    if (r == 0) {
        const struct tag_list tags = tags_of(&tagged);

        r = tags_put(a, &tags, request->tags, request->n_tags);
    }
    if (r != 0)
        return out_up(r);
    apply_answer(a, &response.base);
    return err_up(put_tagged(a, &tagged));
}

static int untag(struct apply *a, const Codedeploy__UntagResourceRequest *request)
{
    Codedeploy__UntagResourceResponse response = CODEDEPLOY__UNTAG_RESOURCE_RESPONSE__INIT;
    scope(tagged_fini) struct tagged tagged = {0};
    int r = find_tagged(a, request->resource_arn, &tagged);

    if (r != 0)
        return out_up(r);
    for (size_t i = 0; i < request->n_tag_keys; i++) {
        const struct tag_list tags = tags_of(&tagged);

        tags_drop(&tags, request->tag_keys[i]);
    }
    apply_answer(a, &response.base);
    return err_up(put_tagged(a, &tagged));
}

/* ---- the command */

int apply_change_code_deploy(struct apply *a, const void *message)
{
    const Command__ChangeCodeDeploy *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_CREATE_APPLICATION:
        return out_up(create_application(a, body));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_UPDATE_APPLICATION:
        return out_up(update_application(a, body->update_application));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_DELETE_APPLICATION:
        return out_up(delete_application(a, body->delete_application));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_CREATE_DEPLOYMENT_GROUP:
        return out_up(create_group(a, body));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_UPDATE_DEPLOYMENT_GROUP:
        return out_up(update_group(a, body->update_deployment_group));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_DELETE_DEPLOYMENT_GROUP:
        return out_up(delete_group(a, body->delete_deployment_group));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_CREATE_DEPLOYMENT:
        return out_up(create_code_deployment(a, body));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_STOP_DEPLOYMENT:
        return out_up(stop_code_deployment(a, body->stop_deployment));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_CONTINUE_DEPLOYMENT:
        return out_up(continue_code_deployment(a, body->continue_deployment));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_TAG_RESOURCE:
        return out_up(tag(a, body->tag_resource));
    case COMMAND__CHANGE_CODE_DEPLOY__REQUEST_UNTAG_RESOURCE:
        return out_up(untag(a, body->untag_resource));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER,
                            "The command has an unknown request type.");
    }
}
