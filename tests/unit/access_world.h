/*
 * A cluster with one tagged resource of each kind, and the user eve, who calls it over HTTP under
 * the policy that a test gives her.
 *
 * Requests are JSON with ' for ", and with members named as in the .proto files. A string "$name"
 * is replaced by that variable's value.
 */
#pragma once

#include <time.h>

#include "proto/codec/json_name.h"
#include "server/services/sqs/api/names.h"
#include "server/sigv4/signature.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/request_begins.h"

#define IAM_ARN      "arn:aws:iam::000000000000:"
#define AWS(service) "arn:aws:" service ":us-east-1:000000000000:"
#define ALLOW_ALL    "{'Effect':'Allow','Action':'*','Resource':'*'}"
#define ONE_WORKER   WORKERS "1"

static json_t *variables;

SCOPED(json_t *, json_decref);

/* Replace each ' with ". The caller frees the result. */
static inline char *double_quoted(const char *text)
{
    char *copy = mem_string(text);

    for (char *at = strchr(copy, '\''); at; at = strchr(at, '\''))
        *at = '"';
    return copy;
}

static inline json_t *parsed(const char *text)
{
    scope(text_free) char *copy = double_quoted(text ? text : "{}");
    json_t *json = json_loads(copy, 0, NULL);

    ck_assert_msg(json, "no JSON: %s", copy);
    return json;
}

/* Return the string, or the value of the variable that it names. */
static inline const char *expanded(const char *text)
{
    const char *value =
        *text == '$' ? json_string_value(json_object_get(variables, text + 1)) : text;

    ck_assert_msg(value, "%s is not set", text);
    return value;
}

/* Set a variable to a policy of these statements. */
static inline void set_document(const char *name, const char *statements)
{
    scope(text_free) char *text =
        mem_format("{'Version':'2012-10-17','Statement':[%s]}", statements);
    scope(text_free) char *document = double_quoted(text);

    json_object_set_new(variables, name, json_string(document));
}

/* ---- requests */

static inline const char *operation_short_name(const struct operation *operation)
{
    return operation->name + strlen(operation->api->prefix);
}

/* Find an operation by a name such as "ecs:RunTask". */
static inline const struct operation *operation_called(const char *name)
{
    size_t len = strcspn(name, ":"), count = operation_count();

    for (size_t i = 0; i < count; i++) {
        const struct operation *operation = operation_at(i);
        const char *service = operation->api->service;

        if (strncmp(service, name, len) == 0 && !service[len] &&
            strcmp(operation_short_name(operation), name + len + 1) == 0)
            return operation;
    }
    ck_abort_msg("there is no operation %s", name);
}

static inline json_t *message_of(const ProtobufCMessageDescriptor *type, json_t *members);

static inline json_t *map_of(json_t *entries)
{
    json_t *map = json_deep_copy(entries), *value;
    const char *key;

    json_object_foreach(map, key, value) if (json_is_string(value))
        json_string_set(value, expanded(json_string_value(value)));
    return map;
}

static inline json_t *value_of(const ProtobufCFieldDescriptor *field, json_t *value)
{
    json_t *list, *item;
    size_t i;

    if (json_is_string(value))
        return json_string(expanded(json_string_value(value)));
    if (json_is_object(value) && field->label != PROTOBUF_C_LABEL_REPEATED)
        return message_of(field->descriptor, value);
    if (!json_is_array(value))
        return json_is_object(value) ? map_of(value) : json_deep_copy(value);
    list = json_array();
    json_array_foreach(value, i, item) json_array_append_new(
        list, json_is_object(item) ? message_of(field->descriptor, item) : value_of(field, item));
    return list;
}

/* Return the members that `type` has, renamed as its API spells them. */
static inline json_t *message_of(const ProtobufCMessageDescriptor *type, json_t *members)
{
    json_t *message = json_object();

    for (unsigned i = 0; i < type->n_fields; i++) {
        json_t *value = json_object_get(members, type->fields[i].name);
        scope(buffer_fini) struct buffer name = {0};

        json_name_append(type, type->fields[i].name, &name);
        if (value && !json_is_null(value))
            json_object_set_new(message, buffer_text(&name), value_of(&type->fields[i], value));
    }
    return message;
}

/* Add the tag KEY=prod to a request, or only the key if the request removes tags. Return false if
 * the request has no tags. */
static inline bool add_tag(const struct operation *operation, json_t *members, const char *key)
{
    static const char *const names[] = {"tags", "initial_tags", "tag", "tag_keys"};

    for (size_t i = 0; i < ROWS(names); i++) {
        const ProtobufCFieldDescriptor *field =
            protobuf_c_message_descriptor_get_field_by_name(operation->request, names[i]);

        if (!field)
            continue;
        if (field->type == PROTOBUF_C_TYPE_STRING)
            json_object_set_new(members, names[i], json_pack("[s]", key));
        else if (field->descriptor == &asg__tag__descriptor)
            json_object_set_new(
                members, names[i],
                json_pack("[{ssssss}]", "key", key, "value", "prod", "resource_id", "fleet"));
        else if (field->descriptor == &ecs__map_entry__descriptor)
            json_object_set_new(members, names[i], json_pack("{ss}", key, "prod"));
        else
            json_object_set_new(members, names[i],
                                json_pack("[{ssss}]", "key", key, "value", "prod"));
        return true;
    }
    return false;
}

/* ---- callers */

struct login {
    char key[32], secret[64];
    char token[16384]; /* Empty if there is none. */
};

static const struct login administrator = {"ANY", "any", ""};
static struct login eve;

static inline const char *signed_header(const void *context, const char *name, size_t index)
{
    const char *const *values = context;

    if (index > 0)
        return NULL;
    return strcmp(name, "host") == 0 ? "localhost" : values[strcmp(name, "x-amz-target") == 0];
}

/* Send a signed request. Return the response or error, with the HTTP status added as "status". The
 * caller frees the result. */
static inline json_t *send_as(const struct login *login, const struct operation *operation,
                              json_t *members)
{
    scope(json_decref) json_t *message = message_of(operation->request, members);
    scope(text_free) char *body = json_dumps(message, JSON_COMPACT);
    scope(text_free) char *target =
        mem_format("%s%s", operation->api->target, operation_short_name(operation));
    scope(text_free) char *credential = NULL, *unsigned_yet = NULL, *head = NULL;
    char date[20], signature[SIGNATURE_CHARS + 1], why[SIGV4_WHY_CHARS];
    const char *values[] = {date, target};
    const struct http_request request = {"POST", "/", {body, strlen(body)}, signed_header, values};
    time_t now = time(NULL);
    struct sigv4 parts;
    struct reply reply;
    json_t *response;

    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &(struct tm){0}));
    credential =
        mem_format("AWS4-HMAC-SHA256 Credential=%s/%.8s/us-east-1/%s/aws4_request, "
                   "SignedHeaders=host;x-amz-date;x-amz-target, Signature=",
                   login->key, date,
                   strcmp(operation->api->service, "cloudwatch") == 0 ? "monitoring"
                                                                      : operation->api->service);
    unsigned_yet = mem_format("%s" HEX32 HEX32, credential);
    ck_assert_int_eq(sigv4_parse(unsigned_yet, date, &parts, why), 0);
    signature_make(&parts, &request, date, login->secret, signature);
    head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE "X-Amz-Date: %s\r\nAuthorization: %s%s\r\n"
                      "X-Amz-Target: %s\r\n%s%s%s",
                      date, credential, signature, target,
                      *login->token ? "X-Amz-Security-Token: " : "", login->token,
                      *login->token ? "\r\n" : "");
    reply = ask(head, body);
    response = json_loads(reply.body ? reply.body : "", 0, NULL);
    ck_assert_msg(response, "%s: %d %s", target, reply.status, reply.body);
    json_object_set_new(response, "status", json_integer(reply.status));
    free(reply.body);
    return response;
}

static inline json_t *call_as(const struct login *login, const char *name, const char *request)
{
    scope(json_decref) json_t *members = parsed(request);

    return send_as(login, operation_called(name), members);
}

static inline const char *error_text(json_t *response)
{
    return text_at(response, at(response, "message") ? "message" : "Message");
}

static inline bool is_denial(json_t *response)
{
    return strstr(error_text(response), "is not authorized to perform") != NULL;
}

/* Under world_force(CALL_NO_LEADER), return whether the call was valid and authorized. */
static inline bool reached_core(json_t *response)
{
    return strstr(error_text(response), "No leader is known") != NULL;
}

/* Make a call that must succeed. */
static inline void call_ok_as(const struct login *login, const char *name, const char *request)
{
    scope(json_decref) json_t *response = call_as(login, name, request);

    ck_assert_msg(number_at(response, "status") == 200, "%s %s: %s", name, request,
                  error_text(response));
}

/* Make a call that must be refused with a message that contains `piece`. */
static inline void refused_as(const struct login *login, const char *name, const char *request,
                              const char *piece)
{
    scope(json_decref) json_t *answer = call_as(login, name, request);

    ck_assert_msg(number_at(answer, "status") / 100 == 4 && strstr(error_text(answer), piece),
                  "%s %s: %d %s", name, request, number_at(answer, "status"), error_text(answer));
}

/* Read credentials from this member of a response. */
static inline void read_login(json_t *credentials, struct login *out)
{
    ck_assert_ptr_nonnull(credentials);
    snprintf(out->key, sizeof out->key, "%s", text_at(credentials, "AccessKeyId"));
    snprintf(out->secret, sizeof out->secret, "%s", text_at(credentials, "SecretAccessKey"));
    snprintf(out->token, sizeof out->token, "%s",
             at(credentials, "SessionToken") ? text_at(credentials, "SessionToken") : "");
}

static inline void create_eve(void)
{
    scope(json_decref) json_t *response = NULL;

    call_ok_as(&administrator, "iam:CreateUser", "{'user_name':'eve'}");
    response = call_as(&administrator, "iam:CreateAccessKey", "{'user_name':'eve'}");
    read_login(at(response, "AccessKey"), &eve);
}

/* Replace eve's policy with these statements. */
static inline void eve_may(const char *format, ...) __attribute__((format(printf, 1, 2)));
static inline void eve_may(const char *format, ...)
{
    char statements[2048];
    va_list args;

    va_start(args, format);
    vsnprintf(statements, sizeof statements, format, args);
    va_end(args);
    set_document("eve", statements);
    call_ok_as(&administrator, "iam:PutUserPolicy",
               "{'user_name':'eve','policy_name':'p','policy_document':'$eve'}");
}

/* ---- fixtures */

#define CONTAINERS                                                                                 \
    "'container_definitions':[{'name':'Main','image':'i','memory':64,'port_mappings':[{'"          \
    "container_port':80}]}]"
#define SCALED                                                                                     \
    "'service_namespace':'ecs','scalable_dimension':'ecs:service:DesiredCount','resource_id':'"    \
    "service/default/web'"
#define TO_GROUP "[{'type':'forward','target_group_arn':'$group'}]"
#define LAUNCH_CONFIGURATION                                                                       \
    "'launch_configuration_name':'old','image_id':'ami-1','instance_type':'t3.large'"
#define MACHINES                                                                                   \
    "'auto_scaling_group_name':'fleet','min_size':0,'max_size':3,"                                 \
    "'availability_zones':['us-east-1a']," LAUNCH_CONFIGURATION
#define LAUNCH_TEMPLATE "{'launch_template_name':'web','launch_template_data':{'image_id':'ami-1'}}"
#define NEW_INSTANCE                                                                               \
    "{'min_count':1,'max_count':1,'image_id':'ami-1','subnet_id':'$subnet',"                       \
    "'security_group_id':['$guard']}"
#define KEY_PAIR(name) "{'key_name':'" name "','public_key_material':'" SSH_PUBLIC_KEY "'}"
#define IN_VPC         "{'vpc_id':'$vpc'}"
#define METRIC_ALARM                                                                               \
    "'alarm_name':'hot','namespace':'A','metric_name':'m','statistic':'Sum','period':60,"          \
    "'evaluation_periods':1,'threshold':1,'comparison_operator':'GreaterThanThreshold'"
#define TEMPLATE                                                                                   \
    "'description':'d','role_arn':'" IAM_ARN "role/web','stop_conditions':[{'source':'none'}],"    \
    "'actions':{'a':{'actionId':'aws:fis:wait','parameters':{'duration':'PT1M'}}}"
#define DEPLOYMENT_GROUP                                                                           \
    "'application_name':'shop','deployment_group_name':'one','service_role_arn':'" IAM_ARN         \
    "role/web',"                                                                                   \
    "'ecs_services':[{'cluster_name':'default','service_name':'shop'}],'load_balancer_info':{"     \
    "'target_group_pair_info_list':[{'target_groups':[{'name':'blue'},{'name':'green'}],"          \
    "'prod_traffic_route':{'listener_arns':['$listener']}}]}"
#define REVISION                                                                                   \
    "'revision':{'revision_type':'AppSpecContent','app_spec_content':{'content':'{version: 0.0, "  \
    "Resources: [{s: {Type: AWS::ECS::Service, Properties: {TaskDefinition: app, "                 \
    "LoadBalancerInfo: {ContainerName: Main, ContainerPort: 80}}}}]}'}}"
#define PEM "'certificate':'" CERTIFICATE "','private_key':'" CERTIFICATE_KEY "'"

/* Each gets the tag env=prod if its request takes tags. */
static const struct fixture {
    const char *operation, *request;
    /* The variable is set to the value at `path` in the response; NULL for none. */
    const char *variable, *path;
} fixtures[] = {
    {"iam:CreateUser", "{'user_name':'ann'}", NULL, NULL},
    {"iam:CreateAccessKey", "{'user_name':'ann'}", "key", "AccessKey.AccessKeyId"},
    {"iam:CreateOpenIDConnectProvider", "{'url':'https://ci.test'}", NULL, NULL},
    {"iam:CreateGroup", "{'group_name':'crew'}", NULL, NULL},
    {"iam:CreateRole", "{'role_name':'web','assume_role_policy_document':'$trust'}", NULL, NULL},
    {"iam:CreateRole", "{'role_name':'fetch','assume_role_policy_document':'$trust'}", NULL, NULL},
    {"iam:AttachRolePolicy", .request = "{'role_name':'web','policy_arn':'arn:aws:iam::aws:policy/"
                                        "AWSCodeDeployRoleForECSLimited'}"},
    {"iam:CreatePolicy", "{'policy_name':'p','policy_document':'$allow'}", NULL, NULL},

    {"ecs:TagResource", "{'resource_arn':'" ARN "cluster/default'}", NULL, NULL},
    {"ecs:TagResource", "{'resource_arn':'" ARN "container-instance/default/" ONE_WORKER "'}", NULL,
     NULL},
    {"ecs:TagResource", "{'resource_arn':'" ARN "task-definition/web:1'}", NULL, NULL},
    {"ecs:RegisterTaskDefinition",
     "{'family':'app','cpu':'.25 "
     "vCPU','memory':'512','task_role_arn':'web','execution_role_arn':'fetch'," CONTAINERS "}",
     NULL, NULL},
    {"ecs:CreateCapacityProvider",
     "{'name':'pool','auto_scaling_group_provider':{'auto_scaling_group_arn':'pool'}}", NULL, NULL},
    {"ecs:RunTask", "{'task_definition':'web:1'}", "task", "tasks.0.taskArn"},
    {"ecs:CreateService", "{'service_name':'web','task_definition':'web','desired_count':0}", NULL,
     NULL},
    {"application-autoscaling:RegisterScalableTarget",
     "{" SCALED ",'min_capacity':0,'max_capacity':4}", "scaled", "ScalableTargetARN"},

    {"elasticloadbalancing:CreateLoadBalancer", "{'name':'front'}", "balancer",
     "LoadBalancers.0.LoadBalancerArn"},
    {"elasticloadbalancing:CreateTargetGroup", "{'name':'blue','protocol':'HTTP','port':80}",
     "group", "TargetGroups.0.TargetGroupArn"},
    {"elasticloadbalancing:CreateTargetGroup", "{'name':'green','protocol':'HTTP','port':80}", NULL,
     NULL},
    {"elasticloadbalancing:CreateListener",
     "{'load_balancer_arn':'$balancer','protocol':'HTTP','port':80,'default_actions':" TO_GROUP "}",
     "listener", "Listeners.0.ListenerArn"},
    {"elasticloadbalancing:CreateRule",
     "{'listener_arn':'$listener','priority':1,'conditions':[{'field':'path-pattern','values':['/"
     "a']}],'actions':" TO_GROUP "}",
     "rule", "Rules.0.RuleArn"},
    {"acm:ImportCertificate", "{" PEM "}", "certificate", "CertificateArn"},

    {"route53:CreateHostedZone", "{'name':'a.test','caller_reference':'a'}", "hosted_zone",
     "HostedZone.Id"},
    {"route53:ChangeTagsForResource",
     .request = "{'resource_type':'hostedzone','resource_id':'$hosted_zone'}"},
    {"route53:CreateHealthCheck",
     "{'caller_reference':'a','health_check_config':{'type':'HTTP','ip_address':'127.0.0.1'}}",
     "health_check", "HealthCheck.Id"},
    {"route53:ChangeTagsForResource",
     .request = "{'resource_type':'healthcheck','resource_id':'$health_check'}"},

    {"ecs:CreateService",
     "{'service_name':'shop','task_definition':'app','desired_count':0,'deployment_controller':{'"
     "type':'CODE_DEPLOY'},'load_balancers':[{'target_group_arn':'$group','container_name':'Main','"
     "container_port':80}]}",
     NULL, NULL},
    {"codedeploy:CreateApplication", "{'application_name':'shop','compute_platform':'ECS'}", NULL,
     NULL},
    {"codedeploy:CreateDeploymentGroup", "{" DEPLOYMENT_GROUP "}", NULL, NULL},
    {"codedeploy:CreateDeployment", "{" DEPLOYMENT_GROUP "," REVISION "}", "deployment",
     "deploymentId"},

    {"servicediscovery:CreateHttpNamespace", "{'name':'town'}", "operation", "OperationId"},
    {"servicediscovery:ListNamespaces", NULL, "namespace", "Namespaces.0.Id"},
    {"servicediscovery:ListNamespaces", NULL, "namespace_arn", "Namespaces.0.Arn"},
    {"servicediscovery:CreateService", "{'name':'api','namespace_id':'$namespace'}", "registry",
     "Service.Id"},
    {"servicediscovery:ListServices", NULL, "registry_arn", "Services.0.Arn"},

    {"secretsmanager:CreateSecret", "{'name':'db','secret_string':'s'}", "secret", "ARN"},
    {"ssm:PutParameter", "{'name':'/app/db','value':'1','type':'String'}", NULL, NULL},
    {"cais:UpdateSettings", "{'set':[{'name':'rds-backups','value':'/backups'}]}", NULL, NULL},
    {"rds:CreateDBInstance",
     "{'db_instance_identifier':'db','engine':'postgres','db_instance_class':'db.t3.micro','master_"
     "username':'app','master_user_password':'password'}",
     NULL, NULL},
    {"rds:CreateDBSnapshot", "{'db_instance_identifier':'db','db_snapshot_identifier':'db'}", NULL,
     NULL},
    {"rds:CreateDBSubnetGroup", "{'db_subnet_group_name':'db','subnet_ids':['subnet-us-east-1a']}",
     NULL, NULL},
    {"rds:CreateDBParameterGroup",
     "{'db_parameter_group_name':'db','db_parameter_group_family':'postgres17'}", NULL, NULL},
    {"rds:CreateOptionGroup",
     "{'option_group_name':'db','engine_name':'postgres','major_engine_version':'17'}", NULL, NULL},
    {"ecr:CreateRepository", "{'repository_name':'web'}", NULL, NULL},
    {"logs:CreateLogGroup", "{'log_group_name':'web'}", NULL, NULL},
    {"cloudwatch:PutMetricAlarm", "{" METRIC_ALARM "}", NULL, NULL},
    {"sqs:CreateQueue", "{'queue_name':'jobs'}", NULL, NULL},
    {"sns:CreateTopic", "{'name':'news'}", NULL, NULL},
    {"sns:Subscribe",
     "{'topic_arn':'" AWS("sns") "news','protocol':'sqs','endpoint':'" AWS("sqs") "jobs'}",
     "subscription", "SubscriptionArn"},
    {"events:PutRule", "{'name':'daily','schedule_expression':'rate(1 day)'}", NULL, NULL},
    {"scheduler:CreateScheduleGroup", "{'name':'night'}", NULL, NULL},
    {"fis:CreateExperimentTemplate", "{" TEMPLATE "}", "template", "experimentTemplate.id"},
    {"fis:GetExperimentTemplate", "{'id':'$template'}", "template_arn", "experimentTemplate.arn"},
    {"fis:StartExperiment", "{'experiment_template_id':'$template'}", "experiment",
     "experiment.id"},

    {"ec2:CreateVpc", "{'cidr_block':'10.0.0.0/16','amazon_provided_ipv6_cidr_block':true}", "vpc",
     "Vpc.VpcId"},
    {"ec2:DescribeVpcs", "{'vpc_id':['$vpc']}", "vpc_block",
     "VpcSet.0.Ipv6CidrBlockAssociationSet.0.AssociationId"},
    {"ec2:CreateSubnet",
     "{'vpc_id':'$vpc','cidr_block':'10.0.1.0/24','availability_zone':'us-east-1b'}", "subnet",
     "Subnet.SubnetId"},
    {"elasticfilesystem:CreateFileSystem", "{'creation_token':'t'}", "file_system",
     "FileSystemArn"},
    {"elasticfilesystem:CreateAccessPoint", "{'file_system_id':'$file_system','client_token':'t'}",
     "access_point", "AccessPointArn"},
    {"elasticfilesystem:CreateMountTarget",
     "{'file_system_id':'$file_system','subnet_id':'$subnet'}", "mount_target", "MountTargetId"},
    {"ec2:CreateInternetGateway", NULL, "gateway", "InternetGateway.InternetGatewayId"},
    {"ec2:AttachInternetGateway", "{'vpc_id':'$vpc','internet_gateway_id':'$gateway'}", NULL, NULL},
    {"ec2:CreateEgressOnlyInternetGateway", IN_VPC, "egress",
     "EgressOnlyInternetGateway.EgressOnlyInternetGatewayId"},
    {"ec2:CreateVpnGateway", NULL, "vpn", "VpnGateway.VpnGatewayId"},
    {"ec2:AllocateAddress", NULL, "address", "AllocationId"},
    {"ec2:CreateNatGateway", "{'subnet_id':'$subnet','allocation_id':'$address'}", "nat",
     "NatGateway.NatGatewayId"},
    {"ec2:CreateVpcEndpoint",
     "{'vpc_id':'$vpc','service_name':'com.amazonaws.us-east-1.s3','subnet_id':null,'route_table_"
     "id':null}",
     "vpce", "VpcEndpoint.VpcEndpointId"},
    {"ec2:CreateRouteTable", IN_VPC, "table", "RouteTable.RouteTableId"},
    {"ec2:AssociateRouteTable", "{'route_table_id':'$table','subnet_id':'$subnet'}", "association",
     "AssociationId"},
    {"ec2:CreateLaunchTemplate", LAUNCH_TEMPLATE, "launch", "LaunchTemplate.LaunchTemplateId"},
    {"ec2:ImportKeyPair", KEY_PAIR("ann"), "key_pair", "KeyPairId"},
    {"ec2:CreateTags", "{'resource_id':['$vpce','$launch','$key_pair']}", NULL, NULL},
    {"iam:CreateInstanceProfile", "{'instance_profile_name':'web'}", NULL, NULL},
    {"autoscaling:CreateLaunchConfiguration", "{" LAUNCH_CONFIGURATION "}", NULL, NULL},
    {"autoscaling:CreateAutoScalingGroup", "{" MACHINES "}", NULL, NULL},
    {"ec2:CreateSecurityGroup", "{'vpc_id':'$vpc','group_name':'web','group_description':'d'}",
     "firewall", "GroupId"},
    {"ec2:CreateSecurityGroup", "{'vpc_id':'$vpc','group_name':'machine','group_description':'d'}",
     "guard", "GroupId"},
    {"ec2:RunInstances", NEW_INSTANCE, "machine", "InstancesSet.0.InstanceId"},
    {"ec2:CreateTags", "{'resource_id':['$machine','$guard']}", NULL, NULL},
    {"ec2:CreateNetworkAcl", IN_VPC, "acl", "NetworkAcl.NetworkAclId"},
    {"ec2:CreateTags",
     "{'resource_id':['$vpc','$subnet','$gateway','$egress','$vpn','$address','$nat','$table','$"
     "firewall',"
     "'$acl']}",
     NULL, NULL},
};

static inline void add_fixture(const struct fixture *fixture)
{
    const struct operation *operation = operation_called(fixture->operation);
    scope(json_decref) json_t *members = parsed(fixture->request), *response = NULL;
    scope(text_free) char *text = NULL;

    add_tag(operation, members, "env");
    response = send_as(&administrator, operation, members);
    text = json_dumps(response, 0);
    ck_assert_msg(number_at(response, "status") == 200 &&
                      (!fixture->path || at(response, fixture->path)),
                  "%s: %s", fixture->operation, text);
    if (fixture->variable)
        json_object_set(variables, fixture->variable, at(response, fixture->path));
}

static inline void init_variables(void)
{
    variables = json_object();
    set_document("allow", ALLOW_ALL);
    set_document(
        "trust",
        "{'Effect':'Allow','Action':['sts:AssumeRole','sts:TagSession'],'Principal':{'AWS':'"
        "000000000000',"
        "'Service':['ecs-tasks.amazonaws.com','fis.amazonaws.com','scheduler.amazonaws.com',"
        "'ecs.amazonaws.com','codedeploy.amazonaws.com']}}");
}

/* Open an empty cluster, and create eve. */
static inline void open_empty_access(void)
{
    cluster_capability = "cais.efs.any";
    open_cluster();
    init_variables();
    create_eve();
}

static inline void open_access(void)
{
    scope(text_free) char *move = move_task_handle("jobs", 1);
    scope(text_free) char *pattern =
        double_quoted("{'source':['shop'],'detail-type':['sale'],'detail':{'eventTypeCode':['code']"
                      ",'service':['ECS'],"
                      "'userIdentity':{'principalId':['ann']}}}");

    open_empty_access();
    for (size_t i = 0; i < ROWS(fixtures); i++)
        add_fixture(&fixtures[i]);
    register_worker_of(3, "fleet");
    json_object_set_new(variables, "task_id", json_string(strrchr(expanded("$task"), '/') + 1));
    json_object_set_new(variables, "move", json_string(move));
    json_object_set_new(variables, "pattern", json_string(pattern));
}

static inline void close_access(void)
{
    json_decref(variables);
    world_close();
}
