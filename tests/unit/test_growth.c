/* Tests that a request's cost does not grow with unrelated resources, by counting work, and that
 * quotas prevent unbounded growth. */
#include <stdatomic.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/vpc.pb-c.h"
#include "server/api/cloudwatch/metric_list.h"
#include "server/api/state/tables_write.h"
#include "server/manager/features/metrics/metric_answers.h"
#include "server/model/task/task_network.h"
#include "storage/record.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"
#include "tests/unit/request_begins.h"
#include "tests/unit/scratch.h"

static atomic_size_t rules_unpacked, metrics_seen;

__typeof__(protobuf_c_message_unpack) __wrap_protobuf_c_message_unpack,
    __real_protobuf_c_message_unpack;
__typeof__(metric_list_add) __wrap_metric_list_add, __real_metric_list_add;

ProtobufCMessage *__wrap_protobuf_c_message_unpack(const ProtobufCMessageDescriptor *type,
                                                   ProtobufCAllocator *memory, size_t len,
                                                   const uint8_t *packed)
{
    ProtobufCMessage *message = __real_protobuf_c_message_unpack(type, memory, len, packed);

    rules_unpacked += type == &vpc__resource__descriptor && ((Vpc__Resource *)message)->rule;
    return message;
}

void __wrap_metric_list_add(struct metric_list *list, const Cloudwatch__Metric *metric,
                            uint64_t newest_ms)
{
    metrics_seen++;
    __real_metric_list_add(list, metric, newest_ms);
}

/* ---- rules of security groups */

#define FORM                                                                                       \
    "POST / HTTP/1.1\r\nContent-Type: application/x-www-form-urlencoded; charset=utf-8\r\n"        \
    "Authorization: AWS4-HMAC-SHA256 Credential=AKID/20260801/us-east-1/ec2/aws4_request, "        \
    "SignedHeaders=host, Signature=" HEX32 HEX32 "\r\nX-Amz-Date: 20260801T000000Z\r\n"
#define P   "&IpPermissions.1."
#define SSH P "IpProtocol=tcp" P "FromPort=22" P "ToPort=22"
#define LAN P "IpRanges.1.CidrIp=10.0.0.0/8"

enum { OTHER_RULES = 100 };

static void ec2(const char *request)
{
    scope(text_free) char *body = mem_format("Version=2016-11-15&Action=%s", request);
    struct reply reply = ask(FORM, body);

    ck_assert_msg(reply.status == 200, "%s: %d %s", request, reply.status, reply.body);
    free(reply.body);
}

static const char *const network_requests[] = {
    "CreateSecurityGroup&GroupName=small&GroupDescription=d",
    "AuthorizeSecurityGroupIngress&GroupName=small" SSH LAN,
    "AuthorizeSecurityGroupEgress&GroupId=" DEFAULT_GROUP_ID SSH LAN,
    "UpdateSecurityGroupRuleDescriptionsIngress&GroupName=small" SSH LAN,
    "RevokeSecurityGroupIngress&GroupName=small" SSH LAN,
    "CreateTags&ResourceId.1=" DEFAULT_GROUP_ID "&Tag.1.Key=a",
    "DescribeSecurityGroups&GroupName.1=small",
    "DescribeSecurityGroupRules&Filter.1.Name=group-id&Filter.1.Value.1=" DEFAULT_GROUP_ID,
    "DescribeTags&Filter.1.Name=resource-id&Filter.1.Value.1=" DEFAULT_GROUP_ID,
    "DeleteSecurityGroup&GroupName=small",
    "CreateVpc&CidrBlock=10.0.0.0/16",
    "DescribeVpcs",
};

TEST(the_rules_of_other_groups_are_not_unpacked, .in = "world")
{
    scope(buffer_fini) struct buffer large = {0};

    ec2("CreateSecurityGroup&GroupName=large&GroupDescription=d");
    buffer_append_text(&large, "AuthorizeSecurityGroupIngress&GroupName=large" SSH);
    for (int i = 1; i <= OTHER_RULES; i++)
        buffer_append_format(&large, P "IpRanges.%d.CidrIp=%d.0.0.0/8", i, i);
    ec2(buffer_text(&large));
    for (int i = 0; i < ROWS(network_requests); i++) {
        rules_unpacked = 0;
        ec2(network_requests[i]);
        ck_assert_msg(rules_unpacked < OTHER_RULES / 4, "%s: %zu rules", network_requests[i],
                      (size_t)rules_unpacked);
    }
}

CASE("world", .set_up = world_open, .tear_down = world_close);

/* ---- quotas */

#define CODE_DEPLOY "CodeDeploy_20141006."
#define CLOUD_MAP   "Route53AutoNaming_v20170314."

/* In a request, # stands for a digit and @ for a namespace ID. */
static const struct {
    enum table table;
    size_t limit;
    const char *target, *request, *error;
} quotas[] = {
    {TABLE_CERTIFICATE, 10000, "CertificateManager.ImportCertificate",
     "{'Certificate':'" CERTIFICATE "','PrivateKey':'" CERTIFICATE_KEY "'}",
     "LimitExceededException"},
    {TABLE_CERTIFICATE_ORDER, 1000, "CertificateManager.RequestCertificate",
     "{'DomainName':'example.com'}", "LimitExceededException"},
    {TABLE_HOSTED_ZONE, 200, "AWSDnsV20130401.CreateHostedZone",
     "{'Name':'z#.test','CallerReference':'#'}", "TooManyHostedZones"},
    {TABLE_CODE_APPLICATION, 10000, CODE_DEPLOY "CreateApplication",
     "{'applicationName':'a#','computePlatform':'ECS'}", "ApplicationLimitExceededException"},
    {TABLE_DEPLOYMENT_GROUP, 10000, CODE_DEPLOY "CreateDeploymentGroup",
     "{'applicationName':'shop','deploymentGroupName':'g#','serviceRoleArn':'r',"
     "'ecsServices':[{'clusterName':'default','serviceName':'web'}],'loadBalancerInfo':"
     "{'targetGroupPairInfoList':[{'targetGroups':[{'name':'a'},{'name':'b'}],"
     "'prodTrafficRoute':{'listenerArns':['arn:aws:elasticloadbalancing:us-east-1:000000000000:"
     "listener/app/l/0000000000000001/0000000000000002']}}]}}",
     "DeploymentGroupLimitExceededException"},
    {TABLE_LOG_GROUP, 100000, "Logs_20140328.CreateLogGroup", "{'logGroupName':'g#'}",
     "LimitExceededException"},
    {TABLE_PARAMETER, 100000, "AmazonSSM.PutParameter", "{'Name':'p#','Value':'v','Type':'String'}",
     "ParameterLimitExceeded"},
    {TABLE_REGISTRY, 50000, CLOUD_MAP "CreateService", "{'Name':'s#','NamespaceId':'@'}",
     "ResourceLimitExceeded"},
    {TABLE_REPOSITORY, 100000, "AmazonEC2ContainerRegistry_V20150921.CreateRepository",
     "{'repositoryName':'r#'}", "LimitExceededException"},
    {TABLE_SECRET, 50000, "secretsmanager.CreateSecret", "{'Name':'s#'}", "LimitExceededException"},
};

static char namespace_id[64];

/* Return the response body, which the caller frees. */
static char *call(const char *target, const char *request, char digit)
{
    scope(text_free) char *head =
        mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION "X-Amz-Target: %s\r\n", target);
    scope(buffer_fini) struct buffer body = {0};

    for (const char *c = request; *c; c++) {
        if (*c == '@')
            buffer_append_text(&body, namespace_id);
        else
            buffer_append(&body, *c == '#' ? &digit : *c == '\'' ? "\"" : c, 1);
    }
    return ask(head, buffer_text(&body)).body;
}

static void create_parents(void)
{
    scope(text_free) char *listed = NULL;

    free(call(CODE_DEPLOY "CreateApplication", "{'applicationName':'shop','computePlatform':'ECS'}",
              0));
    free(call(CLOUD_MAP "CreateHttpNamespace", "{'Name':'n'}", 0));
    listed = call(CLOUD_MAP "ListNamespaces", "{}", 0);
    ck_assert_int_eq(sscanf(strstr(listed, "\"ns-"), "\"%63[^\"]", namespace_id), 1);
}

/* Grow or shrink a table to `wanted` keys, using keys without records that sort before all
 * others. */
static void resize(enum table table, size_t wanted)
{
    static uint64_t added;
    struct txn *txn;
    struct key key;
    size_t count;
    int r;

    ck_assert_int_eq(env_write(world.env, &txn), 0);
    for (r = txn_count(txn, table, &count); r == 0 && count < wanted; count++) {
        key_seq(&key, added++);
        r = record_mark(txn, table, &key);
    }
    for (; r == 0 && count > wanted; count--) {
        key_seq(&key, --added);
        r = record_drop(txn, table, &key);
    }
    ck_assert_int_eq(r, 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

static void ck_assert_full(int row, char digit, bool is_full)
{
    scope(text_free) char *answer = call(quotas[row].target, quotas[row].request, digit);
    scope(text_free) char *error = mem_format("\"%s\"", quotas[row].error);

    ck_assert_msg((strstr(answer, error) != NULL) == is_full, "%c: %s", digit, answer);
}

TEST(quotas_hold_from_level_3_on, .in = "world", .rows = ROWS(quotas))
{
    world_reopen_at(2, world_open);
    create_parents();
    resize(quotas[_i].table, quotas[_i].limit);
    ck_assert_full(_i, '1', false);
    world_reopen_at(CURRENT_LEVEL, world_open); /* A migration would read those keys. */
    create_parents();
    resize(quotas[_i].table, quotas[_i].limit);
    ck_assert_full(_i, '2', true);
    resize(quotas[_i].table, quotas[_i].limit - 1);
    ck_assert_full(_i, '3', false);
}

#define ECS_TARGET "AmazonEC2ContainerServiceV20141113."

static void ck_assert_ecs(const char *target, const char *request, const char *piece)
{
    scope(text_free) char *answer = call(target, request, 0);

    ck_assert_msg(strstr(answer, piece), "%s", answer);
}

/* Add 9,999 clusters to the first, and make that count 19,999 services. */
static void fill_clusters(void)
{
    State__ClusterCount count = STATE__CLUSTER_COUNT__INIT;
    State__Cluster cluster = STATE__CLUSTER__INIT;
    struct txn *txn;

    ck_assert_int_eq(env_write(world.env, &txn), 0);
    cluster.status = STATE__CLUSTER_STATUS__CLUSTER_ACTIVE;
    for (cluster.seq = 101; cluster.seq < 10100; cluster.seq++) {
        scope(text_free) char *name = mem_format("c%u", (unsigned)cluster.seq);

        cluster.name = name;
        must_succeed(table_add_cluster(txn, &cluster));
    }
    count.active_services = 19999;
    ck_assert_int_eq(table_put_cluster_count(txn, 1, &count), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

TEST(deleted_clusters_and_services_leave_their_quotas, .in = "world")
{
    static const char one[] = "{'serviceName':'one','deploymentController':{'type':'EXTERNAL'}}";
    static const char two[] = "{'serviceName':'two','deploymentController':{'type':'EXTERNAL'}}";

    ck_assert_ecs(ECS_TARGET "CreateCluster", "{}", "ACTIVE");
    fill_clusters();
    ck_assert_ecs(ECS_TARGET "CreateCluster", "{'clusterName':'new'}", "10000 clusters");
    ck_assert_ecs(ECS_TARGET "DeleteCluster", "{'cluster':'c101'}", "INACTIVE");
    ck_assert_ecs(ECS_TARGET "CreateCluster", "{'clusterName':'new'}", "ACTIVE");
    ck_assert_ecs(ECS_TARGET "CreateService", one, "ACTIVE");
    ck_assert_ecs(ECS_TARGET "CreateService", two, "20000 services");
    ck_assert_ecs(ECS_TARGET "DeleteService", "{'service':'one'}", "serviceArn");
    ck_assert_ecs(ECS_TARGET "CreateService", two, "ACTIVE");
}

/* ---- metrics */

enum { METRICS = 1000 };

static struct metrics *metrics;

static void *parse(const ProtobufCMessageDescriptor *type, const char *json)
{
    ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;

    ck_assert_int_eq(json_parse(type, (struct bytes){json, strlen(json)}, &message, &problem), 0);
    return message;
}

static void put_metrics(void)
{
    const struct metrics_config config = {.manager_dir = scratch, .max_bytes = 64 << 20};

    scratch_make();
    ck_assert_int_eq(metrics_open(&config, &metrics), 0);
    for (int i = 0; i < METRICS; i++) {
        scope(text_free) char *json =
            mem_format("{\"Namespace\":\"n%d\",\"MetricData\":[{\"MetricName\":\"m%d\",\"Value\":1,"
                       "\"Dimensions\":[{\"Name\":\"host\",\"Value\":\"h%d\"},"
                       "{\"Name\":\"d%d\",\"Value\":\"host\"}]}]}",
                       i % 100, i % 250, i, i % 500);
        scope(message_free) ProtobufCMessage *request =
            parse(&cloudwatch__put_metric_data_request__descriptor, json);

        ck_assert_uint_eq(metrics_put(metrics, (void *)request, (uint64_t)time(NULL) * 1000), 0);
    }
}

static void remove_metrics(void)
{
    metrics_close(metrics);
    scratch_remove();
}

static const struct {
    const char *request;
    size_t listed, seen;
} listings[] = {
    {"{\"Namespace\":\"n7\"}", 10, 10},
    {"{\"MetricName\":\"m7\"}", 4, 4},
    {"{\"Namespace\":\"n7\",\"MetricName\":\"m7\"}", 2, 2},
    {"{\"Dimensions\":[{\"Name\":\"host\",\"Value\":\"h7\"}]}", 1, 1},
    {"{\"Dimensions\":[{\"Name\":\"host\"},{\"Name\":\"d7\"}]}", 2, 2},
    {"{\"MetricName\":\"absent\"}", 0, 0},
    {"{\"MetricName\":\"h7\"}", 0, 1},
    {"{}", METRICS_PER_PAGE, METRICS},
};

TEST(listing_visits_only_metrics_that_may_match, .in = "metrics", .rows = ROWS(listings))
{
    scope(message_free) ProtobufCMessage *request =
        parse(&cloudwatch__list_metrics_request__descriptor, listings[_i].request);
    scope(buffer_fini) struct buffer packed = {0}, answer = {0};
    struct peer_query question = {"cloudwatch.ListMetrics", .at_ms = (uint64_t)time(NULL) * 1000};
    Cloudwatch__ListMetricsResponse *page;

    peer_query_pack(request, &packed);
    question.request = (struct bytes){packed.base, packed.len};
    ck_assert_int_eq(metric_query_handler(metrics, &question, &answer), 0);
    page = cloudwatch__list_metrics_response__unpack(NULL, answer.len, answer.base);
    ck_assert_uint_eq(page->n_metrics, listings[_i].listed);
    ck_assert_uint_eq(metrics_seen, listings[_i].seen);
    message_free(&page->base);
}

CASE("metrics", .set_up = put_metrics, .tear_down = remove_metrics);
