#include <check.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "proto/application_autoscaling.pb-c.h"
#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/discovery.pb-c.h"
#include "proto/ecs.pb-c.h"
#include "proto/elbv2.pb-c.h"
#include "proto/limits/api.h"
#include "proto/oci.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

static struct bytes text(const char *s)
{
    return (struct bytes){s, strlen(s)};
}

/* Parse JSON that must be valid. The caller frees the returned message. */
static ProtobufCMessage *read_as(const ProtobufCMessageDescriptor *type, const char *json)
{
    scope(problem_free) Command__Problem *problem = NULL;
    ProtobufCMessage *message = NULL;

    if (json_parse_known(type, text(json), &message, &problem) != 0)
        ck_abort_msg("%s: %s", json, problem->text);
    ck_assert_ptr_null(problem);
    return message;
}

static void assert_prints(const ProtobufCMessage *message, const char *expected)
{
    scope(buffer_fini) struct buffer out = {0};

    json_print(message, &out);
    ck_assert_str_eq(buffer_text(&out), expected);
}

static void round_trip(const ProtobufCMessageDescriptor *type, const char *json,
                       const char *expected)
{
    scope(message_free) ProtobufCMessage *message = read_as(type, json);

    assert_prints(message, expected);
}

static const struct {
    const char *why;
    const ProtobufCMessageDescriptor *type;
    const char *json;
    const char *printed;
} echoes[] = {
    {"nothing is an empty object", &ecs__stop_task_request__descriptor, "", "{}"},
    {"an empty object", &ecs__stop_task_request__descriptor, " { } ", "{}"},
    {"an empty string is not absent", &ecs__stop_task_request__descriptor,
     "{\"task\":\"\",\"cluster\":null}", "{\"task\":\"\"}"},
    {"zero and false are not absent", &ecs__container_definition__descriptor,
     "{\"cpu\":0,\"essential\":false}",
     "{\"cpu\":0,\"portMappings\":[],\"essential\":false,\"environment\":[],\"mountPoints\":[],"
     "\"volumesFrom\":[]}"},
    {"what others tell may have members that are unknown", &ecs__update_service_request__descriptor,
     "{\"x\":[{}],\"deploymentConfiguration\":{\"y\":{\"z\":1},\"maximumPercent\":150},"
     "\"loadBalancers\":[{\"what\":null}]}",
     "{\"capacityProviderStrategy\":[],\"deploymentConfiguration\":{\"maximumPercent\":150,"
     "\"lifecycleHooks\":[]},"
     "\"placementConstraints\":[],\"placementStrategy\":[],\"loadBalancers\":[{}],"
     "\"serviceRegistries\":[],\"vpcLatticeConfigurations\":[],\"volumeConfigurations\":[]}"},
    {"the last of two counts", &ecs__stop_task_request__descriptor,
     "{\"task\":\"a\",\"task\":\"b\"}", "{\"task\":\"b\"}"},
    {"the last of two counts, whatever the first was", &ecs__run_task_request__descriptor,
     "{\"count\":\"a\",\"tags\":[{\"key\":\"k\"}],\"group\":\"g\",\"count\":2,\"tags\":[],"
     "\"group\":null}",
     "{\"capacityProviderStrategy\":[],\"count\":2,\"placementConstraints\":[],"
     "\"placementStrategy\":[],\"tags\":[]}"},
    {"the last of two counts in a map", &ecs__log_configuration__descriptor,
     "{\"options\":{\"a\":\"1\",\"b\":\"2\",\"c\":\"3\",\"a\":\"4\",\"b\":null}}",
     "{\"options\":{\"a\":\"4\",\"c\":\"3\"}}"},
    {"a member in snake_case is another member", &ecs__create_cluster_request__descriptor,
     "{\"cluster_name\":\"a\",\"ClusterName\":\"b\"}",
     "{\"tags\":[],\"settings\":[],\"capacityProviders\":[],"
     "\"defaultCapacityProviderStrategy\":[]}"},
    {"bindIP", &ecs__network_binding__descriptor,
     "{\"bindIP\":\"::\",\"bindIp\":\"x\",\"hostPort\":80,\"protocol\":\"udp\"}",
     "{\"bindIP\":\"::\",\"hostPort\":80,\"protocol\":\"udp\"}"},
    {"a port's protocol in capitals", &ecs__port_mapping__descriptor, "{\"protocol\":\"UDP\"}",
     "{\"protocol\":\"udp\"}"},
    {"http is tcp, as in ECS", &ecs__port_mapping__descriptor, "{\"protocol\":\"http\"}",
     "{\"protocol\":\"tcp\"}"},
    {"base", &ecs__capacity_provider_strategy_item__descriptor,
     "{\"base\":1,\"baseCount\":2,\"capacityProvider\":\"p\"}",
     "{\"capacityProvider\":\"p\",\"base\":1}"},
    {"sizeInGiB", &ecs__ephemeral_storage__descriptor, "{\"sizeInGiB\":21,\"sizeInGib\":3}",
     "{\"sizeInGiB\":21}"},
    {"digits inside names", &ecs__network_interface__descriptor,
     "{\"privateIpv4Address\":\"10.0.0.1\",\"ipv6Address\":\"::1\"}",
     "{\"privateIpv4Address\":\"10.0.0.1\",\"ipv6Address\":\"::1\"}"},
    {"maps, in their order; '-' in two values", &ecs__log_configuration__descriptor,
     "{\"logDriver\":\"json-file\",\"options\":{\"z\":\"1\",\"a\":\"\",\"n\":null}}",
     "{\"logDriver\":\"json-file\",\"options\":{\"z\":\"1\",\"a\":\"\"}}"},
    {"lists of enumerations", &ecs__device__descriptor, "{\"permissions\":[\"write\",\"read\"]}",
     "{\"permissions\":[\"write\",\"read\"]}"},
    {"lists of numbers", &ecs__container_restart_policy__descriptor,
     "{\"ignoredExitCodes\":[1,-2,3,0]}", "{\"ignoredExitCodes\":[1,-2,3,0]}"},
    {"lists of long numbers", &command__lose_workers__descriptor, "{\"workerSeqs\":[1,5000000000]}",
     "{\"workerSeqs\":[1,5000000000],\"reason\":\"\",\"sessions\":[],\"silentMs\":0,"
     "\"graceMs\":0,\"flappingMs\":[]}"},
    {"lists of numbers without a sign", &oci__layer__descriptor,
     "{\"size\":7,\"highIds\":[4294967295,1]}",
     "{\"size\":7,\"bootId\":\"\",\"highIds\":[4294967295,1]}"},
    {"what was given is echoed", &ecs__linux_parameters__descriptor,
     "{\"capabilities\":{\"drop\":[\"ALL\"]},\"tmpfs\":[]}",
     "{\"capabilities\":{\"drop\":[\"ALL\"]},\"tmpfs\":[]}"},
    {"the lists a task definition always shows", &ecs__task_definition__descriptor,
     "{\"family\":\"web\"}",
     "{\"family\":\"web\",\"volumes\":[],\"placementConstraints\":[],\"compatibilities\":[]}"},
    {"the lists a service always shows", &ecs__describe_services_response__descriptor, "{}",
     "{\"services\":[],\"failures\":[]}"},
    {"characters that need escapes", &ecs__tag__descriptor,
     "{\"key\":\"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u0001\\u007f\",\"value\":\"\\u00e9\\ud83d\\ude00\"}",
     "{\"key\":\"\\\"\\\\/\\b\\f\\n\\r\\t\\u0001\x7f\",\"value\":\"\xc3\xa9\xf0\x9f\x98\x80\"}"},
    {"numbers", &ecs__resource__descriptor,
     "{\"doubleValue\":0.1,\"longValue\":-9223372036854775808,\"integerValue\":-2147483648}",
     "{\"doubleValue\":0.1,\"longValue\":-9223372036854775808,\"integerValue\":-2147483648,"
     "\"stringSetValue\":[]}"},
    {"a whole double is still one", &ecs__scale__descriptor, "{\"value\":100}",
     "{\"value\":100.0}"},
    {"a double keeps all its digits", &ecs__scale__descriptor, "{\"value\":0.30000000000000004}",
     "{\"value\":0.30000000000000004}"},
    {"Secrets Manager's members begin with a capital",
     &secrets__get_secret_value_response__descriptor,
     "{\"ARN\":\"a\",\"arn\":\"b\",\"Arn\":\"c\",\"VersionId\":\"1\",\"versionId\":\"2\","
     "\"SecretBinary\":\"AP8=\"}",
     "{\"ARN\":\"a\",\"VersionId\":\"1\",\"SecretBinary\":\"AP8=\",\"VersionStages\":[]}"},
    {"times with a fraction", &ecs__service_event__descriptor, "{\"createdAt\":1700000000.123}",
     "{\"createdAt\":1700000000.123}"},
    {"a part of a millisecond is left out", &ecs__service_event__descriptor,
     "{\"createdAt\":1797498421.5379}", "{\"createdAt\":1797498421.537}"},
    {"times as integers", &ecs__service_event__descriptor, "{\"createdAt\":1700000000}",
     "{\"createdAt\":1700000000.000}"},
    {"the last moment", &ecs__service_event__descriptor, "{\"createdAt\":253402300799}",
     "{\"createdAt\":253402300799.000}"},
};

TEST(parsed_json_is_printed_back, .rows = ROWS(echoes))
{
    round_trip(echoes[_i].type, echoes[_i].json, echoes[_i].printed);
}

#define SERIALIZATION COMMAND__ERROR_CODE__ERROR_SERIALIZATION
#define PARAMETER     COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER

TEST(every_millisecond_is_read_as_itself)
{
    for (int ms = 0; ms < 1000; ms++) {
        char text[64];

        snprintf(text, sizeof text, "{\"createdAt\":253402300798.%03d}", ms);
        round_trip(&ecs__service_event__descriptor, text, text);
    }
}

static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *json;
    Command__ErrorCode code;
    const char *problem; /* Expected prefix of the error message. */
} refusals[] = {
    {&ecs__register_task_definition_request__descriptor,
     "{\"containerDefinitions\":[{\"cpu\":\"1\"}]}", SERIALIZATION,
     "Expected integer at containerDefinitions[0].cpu"},
    {&ecs__register_task_definition_request__descriptor,
     "{\"containerDefinitions\":[{},{\"command\":[\"a\",1]}]}", SERIALIZATION,
     "Expected string at containerDefinitions[1].command[1]"},
    {&ecs__register_task_definition_request__descriptor,
     "{\"containerDefinitions\":[{\"dockerLabels\":{\"a\":1}}]}", SERIALIZATION,
     "Expected string at containerDefinitions[0].dockerLabels.a"},
    {&ecs__register_task_definition_request__descriptor,
     "{\"containerDefinitions\":[{\"dockerLabels\":[]}]}", SERIALIZATION,
     "Expected object at containerDefinitions[0].dockerLabels"},
    {&ecs__register_task_definition_request__descriptor, "{\"containerDefinitions\":{}}",
     SERIALIZATION, "Expected list at containerDefinitions"},
    {&ecs__register_task_definition_request__descriptor, "{\"containerDefinitions\":[null]}",
     SERIALIZATION, "Expected object at containerDefinitions[0]"},
    {&ecs__register_task_definition_request__descriptor, "{\"family\":5}", SERIALIZATION,
     "Expected string at family"},
    {&ecs__run_task_request__descriptor, "{\"count\":2.0}", SERIALIZATION,
     "Expected integer at count"},
    {&ecs__run_task_request__descriptor, "{\"count\":2147483648}", SERIALIZATION,
     "Integer out of range at count"},
    {&ecs__run_task_request__descriptor, "{\"count\":-2147483649}", SERIALIZATION,
     "Integer out of range at count"},
    {&ecs__run_task_request__descriptor, "{\"count\":99999999999999999999}", SERIALIZATION,
     "Malformed JSON"},
    {&ecs__run_task_request__descriptor, "{\"enableExecuteCommand\":\"true\"}", SERIALIZATION,
     "Expected boolean at enableExecuteCommand"},
    {&ecs__run_task_request__descriptor, "{\"launchType\":\"EC3\"}", PARAMETER,
     "Value 'EC3' at 'launchType' failed to satisfy constraint: Member must satisfy enum value "
     "set: [EC2, FARGATE, EXTERNAL]"},
    {&ecs__run_task_request__descriptor, "{\"launchType\":1}", SERIALIZATION,
     "Expected string at launchType"},
    {&ecs__attribute__descriptor, "{\"targetType\":\"container_instance\"}", PARAMETER,
     "Value 'container_instance' at 'targetType' failed to satisfy constraint: Member must "
     "satisfy enum value set: [container-instance]"},
    {&ecs__scale__descriptor, "{\"value\":\"NaN\"}", SERIALIZATION, "Expected number at value"},
    {&ecs__service_event__descriptor, "{\"createdAt\":\"now\"}", SERIALIZATION,
     "Expected timestamp in seconds at createdAt"},
    {&ecs__service_event__descriptor, "{\"createdAt\":253402300800}", SERIALIZATION,
     "Timestamp out of range at createdAt"},
    {&ecs__service_event__descriptor, "{\"createdAt\":1e300}", SERIALIZATION,
     "Timestamp out of range at createdAt"},
    {&ecs__service_event__descriptor, "{\"createdAt\":-1}", SERIALIZATION,
     "Timestamp out of range at createdAt"},
    {&ecs__tag__descriptor, "[]", SERIALIZATION, "Expected object at the start"},
    {&ecs__update_service_request__descriptor, "{\"volumeConfigurations\":{}}", SERIALIZATION,
     "Expected list at volumeConfigurations"},
    {&ecs__update_service_request__descriptor, "{\"monitoring\":{\"metricConfigurations\":{}}}",
     SERIALIZATION, "Expected list at monitoring.metricConfigurations"},
    {&ecs__tag__descriptor, "\"text\"", SERIALIZATION, "Malformed JSON"},
    {&ecs__tag__descriptor, "{} x", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"key\":\"a\",}", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"key\":\"a\" \"value\":\"b\"}", SERIALIZATION,
     "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"new\":01}", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__run_task_request__descriptor, "{\"count\":01}", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__scale__descriptor, "{\"value\":1.}", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__scale__descriptor, "{\"value\":1e400}", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"key\":", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"key\":\"\\", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "]", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"key\":\"\xff\"}", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"key\":\"\xed\xa0\x80\"}", SERIALIZATION, "Malformed JSON at byte"},
    {&ecs__tag__descriptor, "{\"key\":\"\\u0000\"}", SERIALIZATION, "Malformed JSON at byte"},
};

static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *json;
    Command__ErrorCode code; /* ERROR_NONE if the request is accepted. */
    const char *member;
} unknown[] = {
    {&ecs__update_service_request__descriptor, "{\"x\":{\"y\":[{\"z\":1}]}}",
     COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE, "x"},
    {&ecs__register_task_definition_request__descriptor,
     "{\"containerDefinitions\":[{},{\"linuxParameters\":{\"tmpfs\":[{\"new\":\"a\"}]}}]}",
     COMMAND__ERROR_CODE__ERROR_CLIENT, "containerDefinitions[1].linuxParameters.tmpfs[0].new"},
    {&ecs__create_cluster_request__descriptor, "{\"cluster_name\":\"a\"}",
     COMMAND__ERROR_CODE__ERROR_CLIENT, "cluster_name"},
    {&secrets__create_secret_request__descriptor, "{\"New\":true}", PARAMETER, "New"},
    {&scaling__put_scaling_policy_request__descriptor, "{\"New\":0.5}",
     COMMAND__ERROR_CODE__ERROR_VALIDATION, "New"},
    {&discovery__create_service_request__descriptor, "{\"New\":[\"\",\"a\"]}",
     COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "New"},
    {&ecs__update_service_request__descriptor,
     "{\"a\":null,\"b\":false,\"c\":0,\"d\":0.0,\"e\":\"\",\"f\":[],\"g\":{},\"h\":{\"i\":[],"
     "\"j\":{\"k\":null}}}",
     COMMAND__ERROR_CODE__ERROR_NONE, NULL},
    {&ecs__run_task_request__descriptor, "{\"volumeConfigurations\":[{\"name\":\"\"}]}",
     COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE, "volumeConfigurations"},
    {&scaling__put_scaling_policy_request__descriptor,
     "{\"FutureConfiguration\":{\"MaxCapacityBuffer\":0}}", COMMAND__ERROR_CODE__ERROR_VALIDATION,
     "FutureConfiguration"},
    {&ecs__update_service_request__descriptor, "{\"volumeConfigurations\":[]}",
     COMMAND__ERROR_CODE__ERROR_NONE, NULL},
    {&elbv2__set_subnets_request__descriptor, "{\"EnablePrefixForIpv6SourceNat\":\"off\"}",
     COMMAND__ERROR_CODE__ERROR_NONE, NULL},
    {&elbv2__set_subnets_request__descriptor, "{\"EnablePrefixForIpv6SourceNat\":\"on\"}",
     COMMAND__ERROR_CODE__ERROR_VALIDATION, "EnablePrefixForIpv6SourceNat"},
};

static void assert_refused(const ProtobufCMessageDescriptor *type, struct bytes json,
                           Command__ErrorCode code, const char *prefix)
{
    scope(problem_free) Command__Problem *problem = NULL;
    ProtobufCMessage *message = NULL;

    ck_assert_int_eq(json_parse(type, json, &message, &problem), JSON_REFUSED);
    ck_assert_ptr_null(message);
    ck_assert_int_eq(problem->code, code);
    ck_assert_msg(strncmp(problem->text, prefix, strlen(prefix)) == 0, "%s", problem->text);
}

TEST(a_value_of_the_wrong_type_is_refused_by_name, .rows = ROWS(refusals))
{
    assert_refused(refusals[_i].type, text(refusals[_i].json), refusals[_i].code,
                   refusals[_i].problem);
}

TEST(an_unknown_member_is_refused_by_name_unless_it_is_empty, .rows = ROWS(unknown))
{
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *message = NULL;
    char expected[200];

    if (unknown[_i].code == COMMAND__ERROR_CODE__ERROR_NONE) {
        ck_assert_int_eq(json_parse(unknown[_i].type, text(unknown[_i].json), &message, &problem),
                         0);
        return;
    }
    snprintf(expected, sizeof expected, "%s is not supported by Cais.", unknown[_i].member);
    assert_refused(unknown[_i].type, text(unknown[_i].json), unknown[_i].code, expected);
}

/* Parse `json` and append the printed message, or the error text, to `out`. */
static void outcome(struct bytes json, struct buffer *out)
{
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *message = NULL;

    if (json_parse(&ecs__register_task_definition_request__descriptor, json, &message, &problem))
        buffer_append_text(out, problem->text);
    else
        json_print(message, out);
}

static void reads_as_jansson_does(struct bytes json)
{
    scope(buffer_fini) struct buffer ours = {0}, theirs = {0};
    json_t *parsed = json_loadb(json.base, json.len, 0, NULL);
    char *rewritten = parsed ? json_dumps(parsed, 0) : NULL;

    outcome(json, &ours);
    if (rewritten)
        outcome(text(rewritten), &theirs);
    else
        buffer_append_text(&theirs, "Malformed JSON at byte ");
    ck_assert_msg(strncmp(buffer_text(&ours), buffer_text(&theirs), theirs.len) == 0,
                  "%.*s: %s, not %s", (int)json.len, (const char *)json.base, buffer_text(&ours),
                  buffer_text(&theirs));
    json_decref(parsed);
    free(rewritten);
}

TEST(long_strings_are_read_alike_wherever_a_special_byte_stands)
{
    static const char *const specials[] = {"\\n", "\"", "\x1f", "\xc3\xa9", "\xc3"};
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz";

    for (size_t i = 0; i < ROWS(specials); i++) {
        for (int at = 0; at < (int)sizeof plain; at++) {
            char json[64];

            snprintf(json, sizeof json, "{\"family\":\"%.*s%s%s\"}", at, plain, specials[i],
                     plain + at);
            reads_as_jansson_does(text(json));
        }
    }
}

TEST(any_change_of_a_byte_is_read_as_jansson_reads_it)
{
    static const char bytes[] = "{}[]\":,\\ -0.eunt\x1f\xc3";
    char json[] =
        "{\"family\" :\"w\\u0065b\",\"new\":[0,{\"a\":null}],\"tags\":[{\"key\":\"a\\n\"}],"
        "\"containerDefinitions\":[{\"cpu\":10,\"essential\":true,\"command\":[\"\",\"b\"],"
        "\"dockerLabels\":{\"a\":\"1\",\"b\":\"2\"}},{}]}";

    for (size_t at = 0; at < sizeof json - 1; at++) {
        char was = json[at];

        for (size_t i = 0; i < sizeof bytes; i++) { /* Including the terminating NUL. */
            json[at] = bytes[i];
            reads_as_jansson_does((struct bytes){json, sizeof json - 1});
        }
        json[at] = was;
        reads_as_jansson_does((struct bytes){json, at + 1});
    }
}

/* Append an object whose unknown member holds nested lists. */
static void nest(struct buffer *json, size_t depth)
{
    buffer_append_text(json, "{\"x\":");
    memset(buffer_extend(json, depth), '[', depth);
    memset(buffer_extend(json, depth), ']', depth);
    buffer_append_text(json, "}");
}

TEST(depth_is_bounded_even_where_it_is_ignored)
{
    scope(buffer_fini) struct buffer fits = {0}, deep = {0};

    nest(&fits, LIMIT_JSON_DEPTH - 1);
    nest(&deep, LIMIT_JSON_DEPTH);
    round_trip(&ecs__tag__descriptor, buffer_text(&fits), "{}");
    assert_refused(&ecs__tag__descriptor, text(buffer_text(&deep)), SERIALIZATION,
                   "Request body has more than");
}

TEST(the_number_of_values_is_bounded)
{
    scope(buffer_fini) struct buffer json = {0};

    buffer_append_text(&json, "{\"x\":[0");
    for (unsigned i = 0; i < LIMIT_JSON_NODES; i++)
        buffer_append_text(&json, ",0");
    buffer_append_text(&json, "]}");
    assert_refused(&ecs__tag__descriptor, text(buffer_text(&json)), SERIALIZATION,
                   "Request body has more than");
}

TEST(brackets_and_commas_in_strings_are_not_counted)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(buffer_fini) struct buffer json = {0};

    buffer_append_text(&json, "{\"key\":\"\\\"");
    for (unsigned i = 0; i < LIMIT_JSON_NODES; i++)
        buffer_append_text(&json, "[,");
    buffer_append_text(&json, "\"}");
    message = read_as(&ecs__tag__descriptor, buffer_text(&json));
    ck_assert_uint_eq(strlen(((Ecs__Tag *)message)->key), 2 * LIMIT_JSON_NODES + 1);
}

TEST(a_body_may_be_as_large_as_the_limit_and_no_larger)
{
    static char body[LIMIT_BODY_BYTES + 1];

    memset(body, ' ', sizeof body);
    body[0] = '{';
    body[1] = '}';
    assert_refused(&ecs__tag__descriptor, (struct bytes){body, sizeof body}, SERIALIZATION,
                   "Request body exceeds");
    body[LIMIT_BODY_BYTES] = '\0';
    round_trip(&ecs__tag__descriptor, body, "{}");
}

TEST(a_user_s_text_in_a_problem_is_cut)
{
    scope(buffer_fini) struct buffer json = {0};
    scope(problem_free) Command__Problem *problem = NULL;
    ProtobufCMessage *message = NULL;

    buffer_append_text(&json, "{\"launchType\":\"");
    memset(buffer_extend(&json, 5000), 'x', 5000);
    buffer_append_text(&json, "\"}");
    ck_assert_int_eq(json_parse(&ecs__run_task_request__descriptor, text(buffer_text(&json)),
                                &message, &problem),
                     JSON_REFUSED);
    ck_assert_uint_lt(strlen(problem->text), 300);
    ck_assert_ptr_nonnull(strstr(problem->text, "EXTERNAL"));
}

static const struct {
    const char *raw;
    const char *printed;
} bad_bytes[] = {
    {"a\xff"
     "b",
     "\"a\xef\xbf\xbd"
     "b\""},
    {"\xc3", "\"\xef\xbf\xbd\""},                                 /* Truncated. */
    {"\xc0\x80", "\"\xef\xbf\xbd\xef\xbf\xbd\""},                 /* Overlong NUL. */
    {"\xed\xa0\x80", "\"\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\""}, /* A surrogate. */
    {"\xf4\x90\x80\x80", "\"\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\""}, /* Too high. */
    {"\xf0\x9f\x98\x80", "\"\xf0\x9f\x98\x80\""},
};

TEST(printed_text_is_always_utf8, .rows = ROWS(bad_bytes))
{
    scope(buffer_fini) struct buffer out = {0};

    json_print_text(bad_bytes[_i].raw, &out);
    ck_assert_str_eq(buffer_text(&out), bad_bytes[_i].printed);
}

TEST(a_byte_is_printed_alike_wherever_it_stands, .first_row = 1, .rows = 256)
{
    scope(buffer_fini) struct buffer alone = {0};
    char text[20] = {(char)_i};

    json_print_text(text, &alone);
    for (int at = 0; at < (int)sizeof text - 1; at++) {
        scope(buffer_fini) struct buffer out = {0};
        scope(text_free) char *expected = NULL;

        memset(text, ' ', sizeof text - 1);
        text[at] = (char)_i;
        expected = mem_format("\"%.*s%.*s%s\"", at, text, (int)alone.len - 2,
                              (const char *)alone.base + 1, text + at + 1);
        json_print_text(text, &out);
        ck_assert_str_eq(buffer_text(&out), expected);
    }
}

TEST(printing_appends)
{
    scope(buffer_fini) struct buffer out = {0};
    Ecs__Tag tag = ECS__TAG__INIT;

    buffer_append_text(&out, "data: ");
    json_print(&tag.base, &out);
    ck_assert_str_eq(buffer_text(&out), "data: {}");
}

TEST(values_from_a_newer_release_do_not_break_the_response)
{
    Ecs__Task task = ECS__TASK__INIT;
    scope(buffer_fini) struct buffer out = {0};

    task.has_launch_type = true;
    task.launch_type = (Ecs__LaunchType__Value)99;
    json_print(&task.base, &out);
    ck_assert_ptr_nonnull(strstr(buffer_text(&out), "\"launchType\":null"));
}
