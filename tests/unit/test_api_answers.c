/* Tests what programs rely on in the responses of AWS's APIs: statuses, error codes, members and
 * pagination. */
#include "server/system/log.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

enum { STEPS_MAX = 8, ITEMS = 5 };

/* A call's destination is a form's Version or an X-Amz-Target. */
#define IAM        "2010-05-08"
#define STS        "2011-06-15"
#define SNS        "2010-03-31"
#define EC2        "2016-11-15"
#define ELB        "2015-12-01"
#define WATCH      "2010-08-01"
#define ECS(name)  "AmazonEC2ContainerServiceV20141113." name
#define SQS(name)  "AmazonSQS." name
#define SSM(name)  "AmazonSSM." name
#define LOGS(name) "Logs_20140328." name
#define MAP(name)  "Route53AutoNaming_v20170314." name

#define TRUST_IN(actions)                                                                          \
    "{'Statement':{'Effect':'Allow','Action':" actions ",'Principal':{'Service':'ecs-tasks."       \
    "amazonaws.com'}}}"
#define TRUST              TRUST_IN("'sts:AssumeRole'")
#define SET_TRUST          "Action=UpdateAssumeRolePolicy&RoleName=r&PolicyDocument="
#define TAG(n, key, value) "&Tags.member." #n ".Key=" key "&Tags.member." #n ".Value=" value
#define ALLOW              "{'Statement':{'Effect':'Allow','Action':'ecs:*','Resource':'*'}}"
#define MAKE_ROLE          "Action=CreateRole&RoleName=r&AssumeRolePolicyDocument=" TRUST
#define POLICY_ARN         "arn:aws:iam::000000000000:policy/"
#define TOPIC              "TopicArn=arn:aws:sns:us-east-1:000000000000:t"
#define ENTRY(n, id)                                                                               \
    "&PublishBatchRequestEntries.member." #n ".Id=" id "&PublishBatchRequestEntries.member." #n    \
    ".Message=m"

static const char *region = "us-east-1";
static char saved_value[200]; /* What $ stands for in a body. */

/* Expand a body: ' becomes ", # becomes `number` and $ the saved value. The caller frees the
 * result. */
static char *expand(const char *text, int number)
{
    scope(buffer_fini) struct buffer out = {0};

    for (; *text; text++) {
        if (*text == '#')
            buffer_append_format(&out, "%d", number);
        else if (*text == '$')
            buffer_append_text(&out, saved_value);
        else
            buffer_append(&out, *text == '\'' ? "\"" : text, 1);
    }
    return mem_string(buffer_text(&out));
}

static struct reply call(const char *to, const char *body, int number)
{
    bool is_form = *to == '2';
    scope(text_free) char *expanded_body = expand(body, number);
    scope(text_free) char *form = mem_format("Version=%s&%s", to, expanded_body);
    scope(text_free) char *head =
        mem_format("POST / HTTP/1.1\r\nX-Amz-Date: 20260801T000000Z\r\nAuthorization: "
                   "AWS4-HMAC-SHA256 Credential=AKID/20260801/%s/%s/aws4_request, "
                   "SignedHeaders=host;x-amz-date, Signature=" HEX32 HEX32 "\r\n%s%s\r\n",
                   region, strcmp(to, EC2) == 0 ? "ec2" : "ecs",
                   is_form ? "Content-Type: " : JSON_TYPE "X-Amz-Target: ",
                   is_form ? "application/x-www-form-urlencoded" : to);

    return ask(head, is_form ? form : expanded_body);
}

/* Copy the value that follows `before`. Return false if it is not found. */
static bool find_value(const char *body, const char *before, char *out, size_t size)
{
    scope(text_free) char *needle = expand(before, 0);
    const char *value = strstr(body, needle);

    if (value)
        snprintf(out, size, "%.*s", (int)strcspn(value + strlen(needle), "\"<"),
                 value + strlen(needle));
    return value != NULL;
}

struct step {
    const char *to, *body;
    int status;
    const char *has, *absent;
    const char *save_after; /* The value after this string in the response becomes $. */
};

static void run_steps(const struct step *steps, int number)
{
    for (const struct step *step = steps; step < steps + STEPS_MAX && step->to; step++) {
        struct reply reply = call(step->to, step->body, number);
        scope(text_free) char *has = expand(step->has ?: "", number);
        scope(text_free) char *absent = expand(step->absent ?: "\n\n", number);

        ck_assert_msg(reply.status == (step->status ?: 200) && strstr(reply.body, has) &&
                          !strstr(reply.body, absent),
                      "%s %s: %d %s", step->to, step->body, reply.status, reply.body);
        ck_assert(!step->save_after ||
                  find_value(reply.body, step->save_after, saved_value, sizeof saved_value));
        free(reply.body);
    }
}

#define STEP(to_, body_, ...)                                                                      \
    {                                                                                              \
        .to = (to_), .body = (body_), __VA_ARGS__                                                  \
    }
#define FAILS(status_, code) .status = (status_), .has = (code)
#define STEPS(...)           run_steps((const struct step[STEPS_MAX]){__VA_ARGS__}, 0)

/* ---- statuses, codes and members */

#define PARAMETER(name) "{'Name':'" name "','Value':'v','Type':'String'}"
#define FIFO_BATCH(second)                                                                         \
    "{'QueueUrl':'$','Entries':[{'Id':'a','MessageBody':'b','MessageGroupId':'g',"                 \
    "'MessageDeduplicationId':'d'},{'Id':'b','MessageBody':'b'," second "}]}"
#define TARGET_IN(zone)                                                                            \
    "Action=RegisterTargets&TargetGroupArn=$&Targets.member.1.Id=10.0.0.1"                         \
    "&Targets.member.1.AvailabilityZone=" zone
#define QUEUE_OF_TOPIC                                                                             \
    STEP(SQS("CreateQueue"),                                                                       \
         "{'QueueName':'q','Attributes':{'Policy':'{\\'Statement\\':{\\'Effect\\':"                \
         "\\'Allow\\',\\'Principal\\':\\'*\\',\\'Action\\':\\'sqs:*\\',\\'Resource\\':\\'*\\'}}'}" \
         "}",                                                                                      \
         .save_after = "'QueueUrl':'"),                                                            \
        STEP(SNS, "Action=CreateTopic&Name=t"),                                                    \
        STEP(                                                                                      \
            SNS,                                                                                   \
            "Action=Subscribe&Protocol=sqs&Endpoint=arn:aws:sqs:us-east-1:000000000000:q&" TOPIC), \
        STEP(SNS, "Action=Publish&Message=m&" TOPIC)
#define MAKE_MAP_SERVICE                                                                           \
    STEP(MAP("CreateHttpNamespace"), "{'Name':'n'}", .save_after = "'OperationId':'"),             \
        STEP(MAP("GetOperation"), "{'OperationId':'$'}", .has = "'CreateDate':17",                 \
             .save_after = "'NAMESPACE':'"),                                                       \
        STEP(MAP("CreateService"), "{'Name':'s','NamespaceId':'$'}", .save_after = "'Id':'")

static const struct step scenarios[][STEPS_MAX] = {
    {STEP(IAM, "Action=GetRole&RoleName=r", FAILS(404, "NoSuchEntity")),
     STEP(IAM, MAKE_ROLE "&Tags.member.1.Key=k&Tags.member.1.Value=v"),
     STEP(IAM, MAKE_ROLE, FAILS(409, "EntityAlreadyExists")),
     STEP(IAM, "Action=GetRole&RoleName=r", .has = "</Tags><RoleLastUsed>"),
     STEP(IAM, "Action=PutRolePolicy&RoleName=r&PolicyName=p&PolicyDocument=" ALLOW),
     STEP(IAM, "Action=DeleteRole&RoleName=r", FAILS(409, "DeleteConflict"))},
    {STEP(IAM,
          "Action=CreatePolicy&PolicyName=p&Tags.member.1.Key=k&Tags.member.1.Value=v"
          "&PolicyDocument=" ALLOW,
          .has = "<AttachmentCount>0<"),
     STEP(IAM, "Action=GetUser", .has = "<CreateDate>"),
     STEP(IAM, "Action=GetAccessKeyLastUsed&AccessKeyId=AKIA0000000000000000",
          FAILS(403, "AccessDenied")),
     STEP(STS, "Action=AssumeRole&RoleArn=this-is-not-a-role-arn&RoleSessionName=me",
          FAILS(400, "ValidationError"))},
    {STEP(IAM, MAKE_ROLE TAG(1, "team", "a") TAG(2, "Team", "b"), FAILS(400, ">InvalidInput<")),
     STEP(IAM, "Action=CreateUser&UserName=u" TAG(1, "team", "a") TAG(2, "Team", "b"),
          FAILS(400, "case insensitive")),
     STEP(IAM, "Action=CreatePolicy&PolicyName=p&PolicyDocument=" ALLOW TAG(1, "team", "a")
                   TAG(2, "Team", "b")),
     STEP(IAM, MAKE_ROLE TAG(1, "team", "old")),
     STEP(IAM, "Action=TagRole&RoleName=r" TAG(1, "Team", "new")),
     STEP(IAM, "Action=ListRoleTags&RoleName=r", .has = ">new<", .absent = ">old<"),
     STEP(IAM, "Action=UntagRole&RoleName=r&TagKeys.member.1=TEAM"),
     STEP(IAM, "Action=ListRoleTags&RoleName=r", .absent = "<Key>")},
    {STEP(IAM, "Action=CreateRole&RoleName=r&AssumeRolePolicyDocument=" TRUST_IN("'sts:AsumeRole'"),
          FAILS(400, "MalformedPolicyDocument")),
     STEP(IAM, MAKE_ROLE),
     STEP(IAM, SET_TRUST TRUST_IN("['sts:AssumeRole','sts:GetCallerIdentity']"),
          FAILS(400, "sts:GetCallerIdentity")),
     STEP(IAM, SET_TRUST TRUST_IN("['sts:assumerole','sts:TagSession','sts:Set*']"))},
    {STEP(ELB, "Action=CreateTargetGroup&Name=g&Protocol=HTTP&Port=80&TargetType=ip",
          .save_after = "<TargetGroupArn>"),
     STEP(ELB, TARGET_IN("nowhere"), FAILS(400, "ValidationError")), STEP(ELB, TARGET_IN("all")),
     STEP(ELB, TARGET_IN("us-east-1f"))},
    {QUEUE_OF_TOPIC,
     STEP(SQS("ReceiveMessage"), "{'QueueUrl':'$'}", .has = "\\'UnsubscribeURL\\' : \\'\\'")},
    {STEP(ECS("RegisterTaskDefinition"),
          "{'family':'f','runtimePlatform':{'operatingSystemFamily':'WINDOWS_SERVER_2022_CORE'},"
          "'volumes':[{'name':'v','host':{'sourcePath':'C:/data'}}],"
          "'containerDefinitions':[{'name':'a','image':'i','memory':8}]}",
          FAILS(400, "Windows"))},
    {STEP(SNS, "Action=Publish&Message=m&" TOPIC, FAILS(404, ">NotFound<")),
     STEP(SNS, "Action=CreateTopic&Name=t"),
     STEP(SNS, "Action=PublishBatch&" TOPIC, FAILS(400, "EmptyBatchRequest")),
     STEP(SNS, "Action=PublishBatch&" TOPIC ENTRY(1, "a") ENTRY(2, "a"),
          FAILS(400, "BatchEntryIdsNotDistinct")),
     STEP(SNS, "Action=PublishBatch&" TOPIC ENTRY(1, "a.b"), FAILS(400, "InvalidBatchEntryId"))},
    {STEP(WATCH, "Action=SetAlarmState&AlarmName=a&StateValue=OK&StateReason=r",
          FAILS(404, "ResourceNotFound")),
     STEP(WATCH, "Action=PutCompositeAlarm&AlarmName=a%0Ab&AlarmRule=TRUE",
          FAILS(400, "control characters")),
     STEP(WATCH,
          "Action=PutMetricData&Namespace=n&MetricData.member.1.MetricName=m&MetricData.member.1."
          "Value=nan",
          FAILS(400, ">InvalidParameterValue<")),
     STEP("GraniteServiceVersion20100801.PutMetricData",
          "{'Namespace':'n','MetricData':[{'MetricName':'m','Value':'-Infinity'}]}",
          FAILS(400, "InvalidParameterValue")),
     STEP(EC2, "Action=DescribeVpcs&DryRun=true", FAILS(412, "DryRunOperation"))},
    {STEP(LOGS("CreateLogGroup"), "{'logGroupName':'g'}"),
     STEP(LOGS("ListTagsLogGroup"), "{'logGroupName':'g'}", .has = "'tags':{}")},
    {STEP(SQS("CreateQueue"), "{'QueueName':'q.fifo','Attributes':{'FifoQueue':'true'}}",
          .save_after = "'QueueUrl':'"),
     STEP(SQS("SendMessageBatch"), FIFO_BATCH("'MessageDeduplicationId':'e'"),
          FAILS(400, "MessageGroupId")),
     STEP(SQS("SendMessageBatch"), FIFO_BATCH("'MessageGroupId':'g'"),
          FAILS(400, "ContentBasedDeduplication")),
     STEP(SQS("GetQueueAttributes"), "{'QueueUrl':'$','AttributeNames':['All']}",
          .has = "'ApproximateNumberOfMessages':'0'")},
    {STEP(SSM("PutParameter"), PARAMETER("db")),
     STEP(SSM("PutParameter"), PARAMETER("/db"), FAILS(400, "ParameterAlreadyExists")),
     STEP(SSM("GetParameter"), "{'Name':'/db:1'}", .has = "'Value':'v'"),
     STEP(SSM("GetParametersByPath"), "{'Path':'/'}", .has = "'Name':'db'"),
     STEP(SSM("GetParametersByPath"), "{'Path':'/d'}", .absent = "db"),
     STEP(SSM("DescribeParameters"), "{'ParameterFilters':[{'Key':'Name','Values':['/db']}]}",
          .has = "'Name':'db'"),
     STEP(SSM("DeleteParameter"), "{'Name':'/db'}"),
     STEP(SSM("GetParameter"), "{'Name':'db'}", FAILS(400, "ParameterNotFound"))},
    {STEP(SSM("PutParameter"), PARAMETER("/db")), STEP(SSM("PutParameter"), PARAMETER("/a/b")),
     STEP(SSM("GetParameter"), "{'Name':'db'}", .has = "'Name':'/db'"),
     STEP(SSM("GetParameter"), "{'Name':'a/b'}", FAILS(400, "ParameterNotFound"))},
    {MAKE_MAP_SERVICE,
     STEP(MAP("RegisterInstance"), "{'ServiceId':'$','InstanceId':'i.1','Attributes':{'a':'b'}}",
          .save_after = "'OperationId':'"),
     STEP(MAP("GetOperation"), "{'OperationId':'$'}", .has = "'INSTANCE':'i.1'"),
     STEP(MAP("DiscoverInstances"), "{'NamespaceName':'n','ServiceName':'s'}",
          .has = "'InstancesRevision':")},
};

TEST(responses_are_as_in_aws, .rows = ROWS(scenarios))
{
    run_steps(scenarios[_i], 0);
}

TEST(a_log_of_level_2_is_applied_as_it_was)
{
    world_reopen_at(2, world_open);
    STEPS(STEP(SSM("PutParameter"), PARAMETER("db")), STEP(SSM("PutParameter"), PARAMETER("/db")),
          STEP(SQS("CreateQueue"), "{'QueueName':'q.fifo','Attributes':{'FifoQueue':'true'}}",
               .save_after = "'QueueUrl':'"),
          STEP(SQS("SendMessageBatch"), FIFO_BATCH("'MessageGroupId':'g'"),
               .has = "'SenderFault':true"));
    STEPS(QUEUE_OF_TOPIC, STEP(SQS("ReceiveMessage"), "{'QueueUrl':'$'}", .has = "Timestamp",
                               .absent = "Signature"));
    STEPS(STEP(IAM, MAKE_ROLE TAG(1, "team", "old")),
          STEP(IAM, "Action=TagRole&RoleName=r" TAG(1, "Team", "new")),
          STEP(IAM, "Action=ListRoleTags&RoleName=r", .has = ">old<"),
          STEP(ELB, "Action=CreateTargetGroup&Name=g&Protocol=HTTP&Port=80&TargetType=ip",
               .save_after = "<TargetGroupArn>"),
          STEP(ELB, TARGET_IN("nowhere")));
    world_upgrade();
    STEPS(STEP(SSM("GetParameter"), "{'Name':'db'}", .has = "'Name':'db'"),
          STEP(SSM("GetParameter"), "{'Name':'/db'}", .has = "'Name':'/db'"));
}

static const struct {
    struct step make, tag;
} tagged[] = {
    {STEP(IAM, MAKE_ROLE),
     STEP(IAM, "Action=TagRole&RoleName=r&Tags.member.1.Key=k#&Tags.member.1.Value=v",
          FAILS(409, ">LimitExceeded<"))},
    {STEP(SNS, "Action=CreateTopic&Name=t", .save_after = "<TopicArn>"),
     STEP(SNS, "Action=TagResource&ResourceArn=$&Tags.member.1.Key=k#&Tags.member.1.Value=v",
          FAILS(400, ">TagLimitExceeded<"))},
    {STEP(ELB, "Action=CreateTargetGroup&Name=g&Protocol=HTTP&Port=80",
          .save_after = "<TargetGroupArn>"),
     STEP(ELB, "Action=AddTags&ResourceArns.member.1=$&Tags.member.1.Key=k#&Tags.member.1.Value=v",
          FAILS(400, ">TooManyTags<"))},
    {STEP(SSM("PutParameter"), PARAMETER("p")),
     STEP(SSM("AddTagsToResource"),
          "{'ResourceType':'Parameter','ResourceId':'p','Tags':[{'Key':'k#','Value':'v'}]}",
          FAILS(400, "TooManyTagsError"))},
    {STEP("AmazonEC2ContainerRegistry_V20150921.CreateRepository", "{'repositoryName':'web'}",
          .save_after = "'repositoryArn':'"),
     STEP("AmazonEC2ContainerRegistry_V20150921.TagResource",
          "{'resourceArn':'$','tags':[{'Key':'k#','Value':'v'}]}",
          FAILS(400, "TooManyTagsException"))},
};

TEST(the_tag_that_is_one_too_many_has_the_apis_error, .rows = ROWS(tagged))
{
    STEPS(tagged[_i].make);
    for (int i = 1; i <= 50; i++)
        run_steps((const struct step[STEPS_MAX]){STEP(tagged[_i].tag.to, tagged[_i].tag.body)}, i);
    STEPS(tagged[_i].tag);
}

static const int value_counts[] = {50, 300, 1200};

TEST(a_url_with_many_values_gets_a_response, .rows = ROWS(value_counts))
{
    scope(buffer_fini) struct buffer head = {0};
    struct reply reply;

    buffer_append_text(&head, "GET /nothing?k=v");
    for (int i = 0; i < value_counts[_i]; i++)
        buffer_append_text(&head, "&key=v");
    buffer_append_text(&head, " HTTP/1.1\r\n");
    reply = ask(buffer_text(&head), "");
    ck_assert_int_eq(reply.status, 404);
    free(reply.body);
}

/* ---- task definitions */

static const char *const given[] = {
    "'linuxParameters':{'capabilities':{'add':[],'drop':['NET_RAW']}}",
    "'linuxParameters':{'capabilities':{'add':['KILL'],'drop':[]}}",
    "'linuxParameters':{'capabilities':{'drop':['NET_RAW']}}",
    "'linuxParameters':{'devices':[],'initProcessEnabled':true}",
    "'linuxParameters':{'tmpfs':[]}",
    ("'linuxParameters':{'tmpfs':[{'containerPath':'/a','size':1},"
     "{'containerPath':'/b','size':1,'mountOptions':[]}]}"),
    "'logConfiguration':{'logDriver':'json-file','options':{},'secretOptions':[]}",
    "'logConfiguration':{'logDriver':'json-file'}",
    "'restartPolicy':{'enabled':true,'ignoredExitCodes':[],'restartAttemptPeriod':60}",
    "'dockerLabels':{}",
    "'secrets':[]",
};

TEST(a_task_definition_has_the_empty_lists_that_it_was_given, .rows = ROWS(given))
{
    scope(text_free) char *body =
        mem_format("{'family':'f','containerDefinitions':[{'name':'a','image':'i','memory':8},"
                   "{'name':'b','image':'i','memory':8,%s}]}",
                   given[_i]);
    struct reply reply;

    STEPS(STEP(ECS("RegisterTaskDefinition"), body, .has = given[_i], .absent = "emptyLists"),
          STEP(ECS("DescribeTaskDefinition"), "{'taskDefinition':'f'}", .has = given[_i],
               .absent = "ulimits"));
    reply = call(ECS("DescribeTaskDefinition"), "{'taskDefinition':'f'}", 0);
    /* The member must be absent from the first container. */
    snprintf(saved_value, sizeof saved_value, "%.7s", given[_i] + 1);
    ck_assert(strstr(reply.body, saved_value) > strstr(reply.body, "\"name\":\"b\""));
    free(reply.body);
}

/* ---- pagination */

#define IAM_PAGE(action) IAM, "Action=" action "&MaxItems=2", "&Marker=", "", "<Marker>"

/* Each item appears in the listing as "item" followed by its number. */
static const struct {
    const char *to, *list, *before_token, *after_token, *token;
    struct step begin[STEPS_MAX], add[STEPS_MAX], remove[STEPS_MAX];
} listings[] = {
    {IAM_PAGE("ListRolePolicies&RoleName=r"),
     {STEP(IAM, MAKE_ROLE)},
     {STEP(IAM, "Action=PutRolePolicy&RoleName=r&PolicyName=item#&PolicyDocument=" ALLOW)},
     {STEP(IAM, "Action=DeleteRolePolicy&RoleName=r&PolicyName=item#")}},
    {IAM_PAGE("ListAttachedRolePolicies&RoleName=r"),
     {STEP(IAM, MAKE_ROLE)},
     {STEP(IAM, "Action=CreatePolicy&PolicyName=item#&PolicyDocument=" ALLOW),
      STEP(IAM, "Action=AttachRolePolicy&RoleName=r&PolicyArn=" POLICY_ARN "item#")},
     {STEP(IAM, "Action=DetachRolePolicy&RoleName=r&PolicyArn=" POLICY_ARN "item#")}},
    {IAM_PAGE("ListRoleTags&RoleName=r"),
     {STEP(IAM, MAKE_ROLE)},
     {STEP(IAM, "Action=TagRole&RoleName=r&Tags.member.1.Key=item#&Tags.member.1.Value=v")},
     {STEP(IAM, "Action=UntagRole&RoleName=r&TagKeys.member.1=item#")}},
    {IAM_PAGE("ListGroupsForUser&UserName=u"),
     {STEP(IAM, "Action=CreateUser&UserName=u")},
     {STEP(IAM, "Action=CreateGroup&GroupName=item#"),
      STEP(IAM, "Action=AddUserToGroup&GroupName=item#&UserName=u")},
     {STEP(IAM, "Action=RemoveUserFromGroup&GroupName=item#&UserName=u")}},
    {LOGS("DescribeMetricFilters"),
     "{'limit':2",
     ",'nextToken':'",
     "'",
     "'nextToken':'",
     {STEP(LOGS("CreateLogGroup"), "{'logGroupName':'g'}")},
     {STEP(LOGS("PutMetricFilter"),
           "{'logGroupName':'g','filterName':'item#','filterPattern':'a','metricTransformations':"
           "[{'metricName':'m','metricNamespace':'n','metricValue':'1'}]}")},
     {STEP(LOGS("DeleteMetricFilter"), "{'logGroupName':'g','filterName':'item#'}")}},
    {MAP("ListInstances"),
     "{'ServiceId':'$','MaxResults':2",
     ",'NextToken':'",
     "'",
     "'NextToken':'",
     {MAKE_MAP_SERVICE},
     {STEP(MAP("RegisterInstance"),
           "{'ServiceId':'$','InstanceId':'item#','Attributes':{'a':'b'}}")},
     {STEP(MAP("DeregisterInstance"), "{'ServiceId':'$','InstanceId':'item#'}")}},
    {MAP("GetInstancesHealthStatus"),
     "{'ServiceId':'$','MaxResults':2",
     ",'NextToken':'",
     "'",
     "'NextToken':'",
     {MAKE_MAP_SERVICE},
     {STEP(MAP("RegisterInstance"),
           "{'ServiceId':'$','InstanceId':'item#','Attributes':{'a':'b'}}")},
     {STEP(MAP("DeregisterInstance"), "{'ServiceId':'$','InstanceId':'item#'}")}},
};

static struct reply read_page(size_t row, const char *token)
{
    bool is_form = *listings[row].to == '2';
    scope(buffer_fini) struct buffer body = {0};

    buffer_append_format(&body, "%s%s", listings[row].list,
                         *token ? listings[row].before_token : "");
    for (const char *at = token; *at; at++)
        buffer_append_format(&body, is_form ? "%%%02X" : "%c", *at);
    buffer_append_format(&body, "%s%s", *token ? listings[row].after_token : "",
                         is_form ? "" : "}");
    return call(listings[row].to, buffer_text(&body), 0);
}

TEST(a_loop_that_deletes_what_it_reads_sees_all, .rows = ROWS(listings))
{
    static const int order[ITEMS] = {3, 1, 4, 0, 2};
    char token[500] = "";
    int seen = 0;
    bool more = true;

    run_steps(listings[_i].begin, 0);
    for (int i = 0; i < ITEMS; i++)
        run_steps(listings[_i].add, order[i]);
    while (more) {
        struct reply reply = read_page((size_t)_i, token);

        ck_assert_msg(reply.status == 200, "%s", reply.body);
        more = find_value(reply.body, listings[_i].token, token, sizeof token);
        for (int i = 0; i < ITEMS; i++) {
            scope(text_free) char *name = mem_format("item%d", i);
            const char *found = strstr(reply.body, name);

            if (!found || found[-1] == ':') /* Ignore matches inside a token. */
                continue;
            run_steps(listings[_i].remove, i);
            seen++;
        }
        free(reply.body);
    }
    ck_assert_int_eq(seen, ITEMS);
}

/* ---- subnets, and other regions */

#define MAKE_SUBNET(zone) "Action=CreateSubnet&VpcId=$&CidrBlock=10.1.0.0/24&AvailabilityZone=" zone

static void make_vpc(void)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    STEPS(STEP(ECS("CreateCluster"), "{}"));
    body.id = (char *)HEX32;
    body.session = 1;
    body.name = (char *)"w";
    body.cluster = (char *)"default";
    body.zone = (char *)"us-east-1a";
    body.cpu = body.memory = 1024;
    command.body_case = COMMAND__COMMAND__BODY_REGISTER_WORKER;
    command.register_worker = &body;
    world_do(&command);
    STEPS(STEP(EC2, "Action=CreateVpc&CidrBlock=10.1.0.0/16", .save_after = "<vpcId>"));
}

TEST(a_subnet_has_the_default_type_of_host_names)
{
    make_vpc();
    STEPS(
        STEP(EC2, MAKE_SUBNET("us-east-1a"), .save_after = "<subnetId>"),
        STEP(EC2, "Action=DescribeSubnets&SubnetId.1=$",
             .has = "<hostnameType>ip-name</hostnameType><enableResourceNameDnsARecord>false"
                    "</enableResourceNameDnsARecord><enableResourceNameDnsAAAARecord>false"),
        STEP(EC2, "Action=ModifySubnetAttribute&SubnetId=$&PrivateDnsHostnameTypeOnLaunch=ip-name"),
        STEP(EC2,
             "Action=ModifySubnetAttribute&SubnetId=$&PrivateDnsHostnameTypeOnLaunch=resource-name",
             FAILS(400, "is not supported by Cais")));
}

static void on_log_event(void *context, enum log_level level, const char *event)
{
    (void)level;
    if (strstr(event, "api.other_region"))
        buffer_append_format(context, "%s\n", event);
}

TEST(a_request_for_another_region_works_and_the_mismatch_is_named)
{
    scope(buffer_fini) struct buffer events = {0};

    make_vpc();
    log_divert(on_log_event, &events);
    STEPS(STEP(EC2, MAKE_SUBNET("eu-west-1a"), .status = 400, .absent = "signed for"));
    region = "eu-west-1";
    STEPS(STEP(IAM, MAKE_ROLE), /* A global service. */
          STEP(SSM("PutParameter"), PARAMETER("p")),
          STEP(SSM("GetParameter"), "{'Name':'p'}", .has = "arn:aws:ssm:us-east-1:"),
          STEP(EC2, MAKE_SUBNET("eu-west-1a"),
               FAILS(400, "signed for the region eu-west-1, but this cluster is us-east-1")));
    log_divert(NULL, NULL);
    ck_assert_str_eq(buffer_text(&events), "api.other_region action=AmazonSSM.PutParameter "
                                           "signed=\"eu-west-1\" region=us-east-1\n");
}

SUITE(.set_up = world_open, .tear_down = world_close);
