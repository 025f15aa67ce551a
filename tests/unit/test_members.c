/*
 * Tests that each member of AWS's newest service models is honoured or refused by name.
 * tests/members/members.txt lists the members, and effects.txt lists the tests that cover the
 * honoured ones.
 */
#include <check.h>
#include <fnmatch.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/printed.h"
#include "proto/codec/problem.h"
#include "proto/ecs.pb-c.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/elbv2/attributes.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/manager/http/http_internal.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sqs/api/attributes.h"
#include "server/services/sqs/api/tables.h"
#include "tests/unit/cases.h"

enum { LINE_CHARS = 400, PATH_PARTS = 16, EFFECTS_MAX = 2000 };

#define REFUSED "is not supported by Cais"

/* Fragments of the requests below. */
#define NETWORK   "'networkConfiguration':{'awsvpcConfiguration':{'subnets':['subnet-a']}}"
#define OVERRIDES "'overrides':{'containerOverrides':[{'name':'a'}]}"
#define SHIFT                                                                                      \
    "'deploymentConfiguration':{'strategy':'BLUE_GREEN','bakeTimeInMinutes':1,"                    \
    "'lifecycleHooks':[{'targetType':'PAUSE','lifecycleStages':['PRE_SCALE_UP']}]}"

SCOPED(json_t *, json_decref);
SCOPED(FILE *, fclose);

/* Valid base requests into which a member is inserted, for operations where another error could
 * precede the refusal by name. */
static const struct {
    const char *operation;
    const char *json;
} bases[] = {
    {"RegisterTaskDefinition", "{'family':'f','containerDefinitions':[{'name':'a','image':'i',"
                               "'memory':32,'logConfiguration':{'logDriver':'json-file'}}],"
                               "'volumes':[{'name':'v'}]}"},
    {"CreateService",
     "{'serviceName':'s','taskDefinition':'t','desiredCount':1," NETWORK "," SHIFT "}"},
    {"UpdateService", "{'service':'s'," NETWORK "," SHIFT "}"},
    {"UpdateCluster", "{'cluster':'c'}"},
    {"RunTask", "{'taskDefinition':'t'," NETWORK "," OVERRIDES "}"},
    {"StartTask",
     "{'taskDefinition':'t','containerInstances':['0123456789abcdef0123456789abcdef']," NETWORK
     "," OVERRIDES "}"},
    {"CreateTaskSet", "{'cluster':'c','service':'s','taskDefinition':'t'," NETWORK "}"},
    {"CreateCapacityProvider", "{'name':'p'}"},
    {"UpdateCapacityProvider", "{'name':'p'}"},
    {"secretsmanager.CreateSecret", "{'Name':'n','SecretString':'s'}"},
    {"secretsmanager.UpdateSecret", "{'SecretId':'n'}"},
    {"secretsmanager.PutSecretValue", "{'SecretId':'n','SecretString':'s'}"},
    {"Route53AutoNaming_v20170314.CreateService", "{'Name':'n','NamespaceId':'ns-1'}"},
    {"AmazonSSM.PutParameter", "{'Name':'n','Type':'String','Value':'v'}"},
#define BALANCING "arn:aws:elasticloadbalancing:us-east-1:000000000000:"
    {"elasticloadbalancing.CreateLoadBalancer",
     "{'Name':'n','SubnetMappings':[{'SubnetId':'subnet-a'}]}"},
    {"elasticloadbalancing.SetSubnets",
     "{'LoadBalancerArn':'" BALANCING "loadbalancer/app/n/0123456789abcdef','SubnetMappings':[{"
     "'SubnetId':'subnet-a'}]}"},
    {"elasticloadbalancing.CreateTargetGroup", "{'Name':'n','Protocol':'HTTP','Port':80}"},
    {"elasticloadbalancing.ModifyTargetGroup",
     "{'TargetGroupArn':'" BALANCING "targetgroup/n/0123456789abcdef'}"},
    {"elasticloadbalancing.CreateListener",
     "{'LoadBalancerArn':'" BALANCING "loadbalancer/app/n/0123456789abcdef','Protocol':'HTTP',"
     "'Port':80}"},
    {"elasticloadbalancing.ModifyListener",
     "{'ListenerArn':'" BALANCING "listener/app/n/0123456789abcdef/0123456789abcdef'}"},
};

/* A member of an operation's request. */
struct request_member {
    const struct operation *operation;
    const char *code; /* Error code for unsupported members. */
    char *parts[PATH_PARTS];
    size_t count;
    char path[LINE_CHARS];
};

static FILE *data_open(const char *name)
{
    char path[1000];
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", TESTS_DIR, name);
    file = fopen(path, "r");
    ck_assert_msg(file != NULL, "%s", path);
    return file;
}

static const struct operation *operation_of(const char *name)
{
    const struct operation *operation = operation_named(name);

    return operation && !operation->api->operators ? operation : NULL;
}

static void member_split(struct request_member *member, const char *path)
{
    static char text[LINE_CHARS];
    char *rest = NULL;

    snprintf(member->path, sizeof member->path, "%s", path);
    snprintf(text, sizeof text, "%s", path);
    member->count = 0;
    for (char *part = strtok_r(text, ".", &rest); part; part = strtok_r(NULL, ".", &rest)) {
        ck_assert_uint_lt(member->count, PATH_PARTS);
        member->parts[member->count++] = part;
    }
}

/* ---- requests */

static json_t *base_of(const struct operation *operation)
{
    for (size_t i = 0; i < sizeof bases / sizeof bases[0]; i++) {
        char *text;
        json_t *json;

        if (strcmp(bases[i].operation, operation->name) != 0)
            continue;
        text = mem_string(bases[i].json);
        for (char *at = text; *at; at++)
            if (*at == '\'')
                *at = '"';
        json = json_loads(text, 0, NULL);
        ck_assert_msg(json != NULL, "%s", text);
        free(text);
        return json;
    }
    return json_object();
}

static json_t *value_for(const ProtobufCFieldDescriptor *field, unsigned value_index)
{
    const ProtobufCEnumDescriptor *values;

    if (!field)
        return json_string("x");
    switch (field->type) {
    case PROTOBUF_C_TYPE_BOOL:
        return json_true();
    case PROTOBUF_C_TYPE_ENUM:
        values = field->descriptor;
        return json_string(json_name_of_value(&values->values[value_index]));
    case PROTOBUF_C_TYPE_STRING:
        return json_string("x");
    case PROTOBUF_C_TYPE_BYTES:
        return json_string("eA==");
    case PROTOBUF_C_TYPE_MESSAGE:
        return field->descriptor == &ecs__map_entry__descriptor ? json_pack("{s:s}", "x", "x")
                                                                : json_object();
    default:
        return json_integer(1);
    }
}

static bool is_list(const ProtobufCFieldDescriptor *field)
{
    return field && field->label == PROTOBUF_C_LABEL_REPEATED &&
           field->descriptor != &ecs__map_entry__descriptor && !field_is_keyed(field);
}

/* Return the object that holds the next path component, creating it if needed. */
static json_t *step_into(json_t *at, const char *name, bool list)
{
    json_t *inner = json_object_get(at, name);

    if (!inner) {
        inner = list ? json_pack("[{}]") : json_object();
        json_object_set_new(at, name, inner);
    }
    return list ? json_array_get(inner, 0) : inner;
}

/* Set the member to `value`, or to a non-empty value if `value` is NULL. Takes ownership of
 * `value`. Return how many values there are to try. */
static unsigned set_member(const struct request_member *member, json_t *json, json_t *value,
                           unsigned value_index)
{
    const ProtobufCMessageDescriptor *type = member->operation->request;
    const ProtobufCFieldDescriptor *field = NULL;

    for (size_t i = 0; i < member->count; i++) {
        field = type ? json_name_field(type, member->parts[i]) : NULL;
        if (i + 1 < member->count)
            json = step_into(json, member->parts[i], is_list(field));
        type = field && field->type == PROTOBUF_C_TYPE_MESSAGE ? field->descriptor : NULL;
        if (type && field_is_keyed(field)) {
            json = step_into(json, "x", false);
            type = type->fields[1].descriptor;
        }
    }
    if (!value) {
        value = value_for(field, value_index);
        if (is_list(field))
            value = json_pack("[o]", value);
    }
    json_object_set_new(json, member->parts[member->count - 1], value);
    return field && field->type == PROTOBUF_C_TYPE_ENUM
               ? ((const ProtobufCEnumDescriptor *)field->descriptor)->n_values
               : 1;
}

/* Return the "not supported" problem, or NULL if the request is valid or refused for another
 * reason. */
static Command__Problem *refusal(const struct request_member *member, json_t *json)
{
    scope(message_free) ProtobufCMessage *request = NULL;
    Command__Problem *problem = NULL;
    char *text = json_dumps(json, JSON_COMPACT);

    if (json_parse(member->operation->request, (struct bytes){text, strlen(text)}, &request,
                   &problem) == 0)
        (void)validate_request(request, &problem);
    free(text);
    if (problem && strstr(problem->text, REFUSED))
        return problem;
    problem_free(problem);
    return NULL;
}

/* Return whether a refusal names the member or a structure around it, and offers no other value.
 * Otherwise it is about the sample value or the rest of the request. */
static bool refuses_member(const char *text, const struct request_member *member)
{
    if (strstr(text, " other than ") || strstr(text, " must be ") || strstr(text, "'x'") ||
        strstr(text, " x "))
        return false;
    for (size_t i = 0; i < member->count; i++)
        if (strcasestr(text, member->parts[i]))
            return true;
    return false;
}

/* Return whether the member is refused by name for every value, and check that the operation's own
 * error code is used. */
static bool is_refused(const struct request_member *member)
{
    unsigned value_count = 1;

    for (unsigned value_index = 0; value_index < value_count; value_index++) {
        scope(json_decref) json_t *json = base_of(member->operation);
        scope(problem_free) Command__Problem *problem = NULL;

        value_count = set_member(member, json, NULL, value_index);
        problem = refusal(member, json);
        if (!problem)
            return false;
        ck_assert_msg(strcmp(problem_name(problem->code), member->code) == 0, "%s %s: %s, not %s",
                      member->operation->name, member->path, problem_name(problem->code),
                      member->code);
        if (!refuses_member(problem->text, member))
            return false;
    }
    return true;
}

/* Return whether the member is inside a list item, which counts as set whatever it contains. */
static bool is_in_list(const struct request_member *member)
{
    const ProtobufCMessageDescriptor *type = member->operation->request;

    for (size_t i = 0; i + 1 < member->count && type; i++) {
        const ProtobufCFieldDescriptor *field = json_name_field(type, member->parts[i]);

        if (is_list(field))
            return true;
        type = field && field->type == PROTOBUF_C_TYPE_MESSAGE ? field->descriptor : NULL;
    }
    return false;
}

/* Check that empty values are accepted even though the member is unsupported. */
static void check_empty_values_accepted(const struct request_member *member)
{
    static const char *const nothing[] = {"null", "false", "0", "\"\"", "[]", "{}"};

    for (size_t i = 0; i < sizeof nothing / sizeof nothing[0]; i++) {
        scope(json_decref) json_t *json = base_of(member->operation);
        scope(problem_free) Command__Problem *problem = NULL;

        if (member->count > 1 && strcmp(nothing[i], "0") == 0)
            continue; /* Inside a structure, 0 was set deliberately. */

        set_member(member, json, json_loads(nothing[i], JSON_DECODE_ANY, NULL), 0);
        problem = refusal(member, json);
        ck_assert_msg(!problem, "%s %s is %s: %s", member->operation->name, member->path,
                      nothing[i], problem->text);
    }
}

typedef void member_fn(const struct request_member *member);

static void each_member(member_fn *visit)
{
    scope(fclose) FILE *file = data_open("members/members.txt");
    struct request_member member = {0};
    char line[LINE_CHARS], code[LINE_CHARS];

    while (fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = '\0';
        if (*line == '#')
            continue;
        if (*line != ' ') {
            snprintf(code, sizeof code, "%s", strchr(line, ' ') + 1);
            *strchr(line, ' ') = '\0';
            member.operation = operation_of(line);
            member.code = code;
        } else if (member.operation) {
            member_split(&member, line + strspn(line, " "));
            visit(&member);
        }
    }
}

/* ---- effects */

static struct effect {
    char operation[LINE_CHARS], member[LINE_CHARS], file[LINE_CHARS], test[LINE_CHARS];
    bool used;
} effects[EFFECTS_MAX];
static size_t effect_count;
static struct buffer complaints;

static void effects_read(void)
{
    scope(fclose) FILE *file = data_open("members/effects.txt");
    char line[LINE_CHARS];

    while (fgets(line, sizeof line, file)) {
        struct effect *row = &effects[effect_count];

        if (*line == '#')
            continue;
        ck_assert_uint_lt(effect_count + 1, EFFECTS_MAX);
        if (sscanf(line, "%s %s %s %s", row->operation, row->member, row->file, row->test) >= 3)
            effect_count++;
    }
}

/* Score how specifically a row matches the member's path; -1 if it does not match. */
static int match_score(const struct effect *row, const struct request_member *member)
{
    size_t len = strcmp(row->member, "*") == 0 ? 0 : strlen(row->member);

    if (fnmatch(row->operation, member->operation->name, 0) != 0)
        return -1;
    if (len > 0 && (strncmp(row->member, member->path, len) != 0 ||
                    (member->path[len] != '\0' && member->path[len] != '.')))
        return -1;
    return (int)(len * LINE_CHARS + strlen(row->operation));
}

static struct effect *effect_of(const struct request_member *member)
{
    struct effect *best = NULL;
    int best_score = -1;

    for (size_t i = 0; i < effect_count; i++) {
        int score = match_score(&effects[i], member);

        if (score <= best_score)
            continue;
        best_score = score;
        best = &effects[i];
    }
    return best;
}

static void check_member(const struct request_member *member)
{
    struct effect *effect;

    if (is_refused(member)) {
        if (!is_in_list(member))
            check_empty_values_accepted(member);
        return;
    }
    effect = effect_of(member);
    if (!effect) {
        buffer_append_format(
            &complaints, "\n%s %s is taken: effects.txt does not say which test sees its effect",
            member->operation->name, member->path);
        return;
    }
    effect->used = true;
}

/* ---- attributes, which are treated like members */

/* Find the effects row for an attribute, or record a complaint. `of` is "attribute" for Elastic
 * Load Balancing, "queue", and so on. */
static const struct effect *need_row(const char *of, const char *key)
{
    for (size_t i = 0; i < effect_count; i++) {
        if (strcmp(effects[i].operation, of) == 0 && fnmatch(effects[i].member, key, 0) == 0) {
            effects[i].used = true;
            return &effects[i];
        }
    }
    buffer_append_format(&complaints,
                         "\n%s %s is taken: effects.txt does not say which test sees its effect",
                         of, key);
    return NULL;
}

static void check_balancing_attributes(void)
{
    for (enum attribute_owner of = OF_APPLICATION; of <= OF_TLS_LISTENER; of++) {
        Elbv2__Attribute **all = NULL;
        size_t count = 0;

        attributes_append(of, NULL, 0, &all, &count);
        for (size_t i = 0; i < count; i++) {
            /* No attribute's default, and the only other value of desync_mitigation_mode. */
            if (attribute_check(of, all[i]->key, "strictest") != ATTRIBUTE_IS_UNSUPPORTED)
                need_row("attribute", all[i]->key);
            elbv2__attribute__free_unpacked(all[i], NULL);
        }
        free(all);
    }
}

static bool queue_accepts(const char *name, const char *value)
{
    scope(queue_record_free) State__Queue *queue = queue_record_new("q.fifo");
    scope(problem_free) Command__Problem *problem = queue_attribute_set(queue, name, value);

    return !problem;
}

static bool topic_accepts(const char *name, const char *value)
{
    scope(text_free) char *why = topic_attribute_problem(name, value);

    return !why;
}

static bool subscription_accepts(const char *name, const char *value)
{
    Ecs__MapEntry entry = ECS__MAP_ENTRY__INIT;
    scope(text_free) char *why = NULL;

    entry.key = (char *)name;
    entry.value = (char *)value;
    why = subscription_attributes_problem("http", (Ecs__MapEntry *[]){&entry}, 1);
    return !why;
}

/* Attribute values have many forms, so every attribute needs a row. Those marked "refused" are
 * tried with sample values. */
static void check_named_attributes(const char *of, const char *(*name_at)(size_t index),
                                   bool (*accepts)(const char *name, const char *value))
{
    static const char *const values[] = {"true", "2", "1024", "x", "{\"a\":[1]}"};

    for (size_t i = 0; name_at(i); i++) {
        const struct effect *row = need_row(of, name_at(i));

        for (int n = 0; row && strcmp(row->file, "refused") == 0 && n < ROWS(values); n++)
            ck_assert_msg(!accepts(name_at(i), values[n]), "%s %s is taken as %s", of, name_at(i),
                          values[n]);
    }
}

/* A setting with only one allowed value changes nothing, so it needs no row. */
static void check_account_settings(void)
{
    for (size_t i = 0; i < ACCOUNT_SETTINGS; i++)
        if (account_settings[i].values[1])
            need_row("account", account_settings[i].name);
}

TEST(each_member_is_honoured_or_refused_by_name)
{
    effects_read();
    each_member(check_member);
    check_balancing_attributes();
    check_named_attributes("queue", queue_attribute_name, queue_accepts);
    check_named_attributes("topic", topic_attribute_name, topic_accepts);
    check_named_attributes("subscription", subscription_attribute_name, subscription_accepts);
    check_account_settings();
    for (size_t i = 0; i < effect_count; i++)
        if (!effects[i].used)
            buffer_append_format(&complaints, "\neffects.txt: %s %s is refused, or not there",
                                 effects[i].operation, effects[i].member);
    ck_assert_msg(complaints.len == 0, "%s", buffer_text(&complaints));
}

static bool file_has(const char *name, const char *piece)
{
    scope(fclose) FILE *file = data_open(name);
    char line[1000];

    while (fgets(line, sizeof line, file))
        if (strstr(line, piece))
            return true;
    return false;
}

TEST(the_tests_that_see_effects_are_there)
{
    effects_read();
    for (size_t i = 0; i < effect_count; i++) {
        const struct effect *row = &effects[i];
        char piece[LINE_CHARS + 20], with_options[LINE_CHARS + 20];

        ck_assert_msg(strcmp(row->member, "*") != 0 ||
                          row->operation[strlen(row->operation) - 1] != '*',
                      "%s * would hide new members: name operations or members", row->operation);
        if (strcmp(row->file, "none") == 0 || strcmp(row->file, "refused") == 0)
            continue;
        snprintf(piece, sizeof piece, strstr(row->file, ".py") ? "def %s(" : "TEST(%s)", row->test);
        snprintf(with_options, sizeof with_options, "TEST(%s,", row->test);
        ck_assert_msg(file_has(row->file, piece) || file_has(row->file, with_options),
                      "%s has no %s", row->file, row->test);
    }
}

TEST(each_operation_is_listed)
{
    for (size_t i = 0; i < operation_count(); i++) {
        const struct operation *operation = operation_at(i);
        char line[LINE_CHARS];

        snprintf(line, sizeof line, "%s ", operation->name);
        if (!operation->api->operators)
            ck_assert_msg(file_has("members/members.txt", line), "%s: run tests/members/renew",
                          operation->name);
    }
}
