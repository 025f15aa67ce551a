#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/application_autoscaling.pb-c.h"
#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/ecs.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "proto/wire/cbor.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

/* The caller frees the result. */
static struct bytes from_hex(const char *hex)
{
    size_t len = strlen(hex) / 2;
    uint8_t *bytes = mem_zeroed(1, len + 1);

    for (size_t i = 0; i < len; i++) {
        char digits[] = {hex[2 * i], hex[2 * i + 1], '\0'};

        bytes[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
    return (struct bytes){bytes, len};
}

static void free_bytes(struct bytes bytes)
{
    free((void *)(uintptr_t)bytes.base);
}

/* All of RFC 8949 appendix A. Numbers beyond 64 bits become reals or bytes, and values that JSON
 * cannot represent become null or a string. NULL means refused, because the map keys are not
 * strings. */
static const struct {
    const char *hex;
    const char *json;
} vectors[] = {
    {"00", "0"},
    {"01", "1"},
    {"0a", "10"},
    {"17", "23"},
    {"1818", "24"},
    {"1819", "25"},
    {"1864", "100"},
    {"1903e8", "1000"},
    {"1a000f4240", "1000000"},
    {"1b000000e8d4a51000", "1000000000000"},
    {"1bffffffffffffffff", "1.8446744073709552e19"},
    {"c249010000000000000000", "\"AQAAAAAAAAAA\""},
    {"3bffffffffffffffff", "-1.8446744073709552e19"},
    {"c349010000000000000000", "\"AQAAAAAAAAAA\""},
    {"20", "-1"},
    {"29", "-10"},
    {"3863", "-100"},
    {"3903e7", "-1000"},
    {"f90000", "0.0"},
    {"f98000", "-0.0"},
    {"f93c00", "1.0"},
    {"fb3ff199999999999a", "1.1000000000000001"},
    {"f93e00", "1.5"},
    {"f97bff", "65504.0"},
    {"fa47c35000", "100000.0"},
    {"fa7f7fffff", "3.4028234663852886e38"},
    {"fb7e37e43c8800759c", "1.0000000000000001e300"},
    {"f90001", "5.9604644775390625e-8"},
    {"f90400", "6.103515625e-5"},
    {"f9c400", "-4.0"},
    {"fbc010666666666666", "-4.0999999999999996"},
    {"f97c00", "\"Infinity\""},
    {"f97e00", "\"NaN\""},
    {"f9fc00", "\"-Infinity\""},
    {"fa7f800000", "\"Infinity\""},
    {"fa7fc00000", "\"NaN\""},
    {"faff800000", "\"-Infinity\""},
    {"fb7ff0000000000000", "\"Infinity\""},
    {"fb7ff8000000000000", "\"NaN\""},
    {"fbfff0000000000000", "\"-Infinity\""},
    {"f4", "false"},
    {"f5", "true"},
    {"f6", "null"},
    {"f7", "null"},
    {"f0", "null"},
    {"f8ff", "null"},
    {"c074323031332d30332d32315432303a30343a30305a", "\"2013-03-21T20:04:00Z\""},
    {"c11a514b67b0", "1363896240"},
    {"c1fb41d452d9ec200000", "1363896240.5"},
    {"d74401020304", "\"AQIDBA==\""},
    {"d818456449455446", "\"ZElFVEY=\""},
    {"d82076687474703a2f2f7777772e6578616d706c652e636f6d", "\"http://www.example.com\""},
    {"40", "\"\""},
    {"4401020304", "\"AQIDBA==\""},
    {"60", "\"\""},
    {"6161", "\"a\""},
    {"6449455446", "\"IETF\""},
    {"62225c", "\"\\\"\\\\\""},
    {"62c3bc", "\"\xc3\xbc\""},
    {"63e6b0b4", "\"\xe6\xb0\xb4\""},
    {"64f0908591", "\"\xf0\x90\x85\x91\""},
    {"80", "[]"},
    {"83010203", "[1,2,3]"},
    {"8301820203820405", "[1,[2,3],[4,5]]"},
    {"98190102030405060708090a0b0c0d0e0f101112131415161718181819",
     "[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25]"},
    {"a0", "{}"},
    {"a201020304", NULL},
    {"a26161016162820203", "{\"a\":1,\"b\":[2,3]}"},
    {"826161a161626163", "[\"a\",{\"b\":\"c\"}]"},
    {"a56161614161626142616361436164614461656145",
     "{\"a\":\"A\",\"b\":\"B\",\"c\":\"C\",\"d\":\"D\",\"e\":\"E\"}"},
    {"5f42010243030405ff", "\"AQIDBAU=\""},
    {"7f657374726561646d696e67ff", "\"streaming\""},
    {"9fff", "[]"},
    {"9f018202039f0405ffff", "[1,[2,3],[4,5]]"},
    {"9f01820203820405ff", "[1,[2,3],[4,5]]"},
    {"83018202039f0405ff", "[1,[2,3],[4,5]]"},
    {"83019f0203ff820405", "[1,[2,3],[4,5]]"},
    {"9f0102030405060708090a0b0c0d0e0f101112131415161718181819ff",
     "[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25]"},
    {"bf61610161629f0203ffff", "{\"a\":1,\"b\":[2,3]}"},
    {"826161bf61626163ff", "[\"a\",{\"b\":\"c\"}]"},
    {"bf6346756ef563416d7421ff", "{\"Fun\":true,\"Amt\":-2}"},
    /* Malformed items from section 5.3.2 and appendix F. */
    {"", NULL},
    {"0000", NULL},
    {"18", NULL},
    {"1a0102", NULL},
    {"1c", NULL},
    {"1f", NULL},
    {"3f", NULL},
    {"41", NULL},
    {"5bffffffffffffffff010203", NULL},
    {"5f00ff", NULL},
    {"5f5f4100ffff", NULL},
    {"5f4100", NULL},
    {"5f6100ff", NULL},
    {"7f4100ff", NULL},
    {"81", NULL},
    {"9b7fffffffffffffff", NULL},
    {"9f", NULL},
    {"9f0102", NULL},
    {"a161", NULL},
    {"bf616100616200", NULL},
    {"bf6161ff", NULL},
    {"c0", NULL},
    {"dfff", NULL},
    {"f818", NULL},
    {"f800", NULL},
    {"fc", NULL},
    {"ff", NULL},
    {"81ff", NULL},
    {"61ff", NULL},     /* Invalid UTF-8. */
    {"62ed9f", NULL},   /* Truncated UTF-8. */
    {"63006161", NULL}, /* Contains a NUL. */
};

TEST(items_decode_as_in_the_standard_s_test_vectors, .rows = ROWS(vectors))
{
    struct bytes item = from_hex(vectors[_i].hex);
    json_t *json = cbor_to_json(item);
    char *text = json ? json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;

    free_bytes(item);
    json_decref(json);
    if (vectors[_i].json)
        ck_assert_str_eq(text, vectors[_i].json);
    else
        ck_assert_ptr_null(text);
    free(text);
}

/* Messages that must survive a round trip through CBOR. */
static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *json;
} messages[] = {
    {&ecs__stop_task_request__descriptor, "{}"},
    {&ecs__stop_task_request__descriptor, "{\"cluster\":\"\",\"task\":\"\xc3\xa9\"}"},
    {&ecs__log_configuration__descriptor,
     "{\"logDriver\":\"json-file\",\"options\":{\"z\":\"1\",\"a\":\"\"}}"},
    {&ecs__device__descriptor, "{\"hostPath\":\"/\",\"permissions\":[\"write\",\"read\"]}"},
    {&ecs__resource__descriptor,
     "{\"doubleValue\":0.1,\"longValue\":-9223372036854775808,\"integerValue\":-2147483648,"
     "\"stringSetValue\":[\"a\",\"b\",\"c\",\"d\",\"e\"]}"},
    {&ecs__scale__descriptor, "{\"value\":100.0}"},
    {&ecs__service_event__descriptor, "{\"createdAt\":1700000000.123}"},
    {&ecs__service_event__descriptor, "{\"createdAt\":1700000000.000}"},
    {&secrets__get_secret_value_response__descriptor,
     "{\"ARN\":\"a\",\"SecretBinary\":\"AP8=\",\"VersionStages\":[\"x\"]}"},
    {&ecs__describe_services_response__descriptor,
     "{\"services\":[{\"serviceName\":\"web\",\"loadBalancers\":[],\"serviceRegistries\":[],"
     "\"desiredCount\":70000,\"capacityProviderStrategy\":[],\"taskSets\":[],"
     "\"deployments\":[],\"events\":[],\"placementConstraints\":[],\"placementStrategy\":[],"
     "\"tags\":[],\"enableECSManagedTags\":true}],\"failures\":[]}"},
};

TEST(a_message_comes_back_as_it_was, .rows = ROWS(messages))
{
    scope(message_free) ProtobufCMessage *message = NULL, *again = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer cbor = {0}, first = {0}, second = {0};
    const char *json = messages[_i].json;

    ck_assert_int_eq(
        json_parse(messages[_i].type, (struct bytes){json, strlen(json)}, &message, &problem), 0);
    cbor_print(message, &cbor);
    if (cbor_parse(messages[_i].type, (struct bytes){cbor.base, cbor.len}, &again, &problem) != 0)
        ck_abort_msg("%s", problem->text);
    json_print(message, &first);
    json_print(again, &second);
    ck_assert_str_eq(buffer_text(&first), buffer_text(&second));
}

static const struct {
    const char *label;
    const ProtobufCMessageDescriptor *type;
    const char *hex;
    const char *expected; /* The message as JSON, or the error message. */
} requests[] = {
    {"nothing is an empty map", &ecs__stop_task_request__descriptor, "", "{}"},
    {"a time needs its tag no more than its fraction", &ecs__service_event__descriptor,
     "a1696372656174656441741a514b67b0", "{\"createdAt\":1363896240.000}"},
    {"an integer is a real number too", &ecs__scale__descriptor, "a16576616c75651864",
     "{\"value\":100.0}"},
    {"null and undefined are absent", &ecs__stop_task_request__descriptor,
     "a2647461736bf667636c7573746572f7", "{}"},
    {"indefinite lengths, and a name in two pieces", &ecs__stop_task_request__descriptor,
     "bf7f627461627"
     "36bff7f61616162ffff",
     "{\"task\":\"ab\"}"},
    {"a union may name its type", &ecs__stop_task_request__descriptor, "a1665f5f747970656161",
     "{}"},
    {"what Cais lacks and says nothing", &ecs__stop_task_request__descriptor, "a16378797a80", "{}"},
    {"what Cais lacks", &ecs__stop_task_request__descriptor, "a16378797a01",
     "xyz is not supported by Cais."},
    {"a list", &ecs__stop_task_request__descriptor, "80", "Expected object at the start"},
    {"a member of another type", &ecs__stop_task_request__descriptor, "a1647461736b01",
     "Expected string at task"},
    {"a member twice", &ecs__stop_task_request__descriptor, "a2647461736b6161647461736b6162",
     "Expected one value at task"},
    {"a key twice", &ecs__log_configuration__descriptor, "a1676f7074696f6e73a2616161616161616162",
     "Expected unique keys at options"},
    {"a number that is none", &ecs__scale__descriptor, "a16576616c7565f97e00",
     "Number out of range at value"},
    {"a time that is none", &ecs__service_event__descriptor,
     "a1696372656174656441"
     "74c1f97e00",
     "Timestamp out of range at createdAt"},
    {"a large integer", &ecs__deployment_configuration__descriptor,
     "a16e6d6178696d756d50657263656e741a80000000", "Integer out of range at maximumPercent"},
    {"bytes after the end", &ecs__stop_task_request__descriptor, "a000",
     "Malformed CBOR at byte 1"},
    {"a list broken off", &ecs__describe_clusters_request__descriptor,
     "a168636c75737465727383616161", "Malformed CBOR at byte 14"},
};

TEST(a_request_is_read_or_refused, .rows = ROWS(requests))
{
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer json = {0};
    struct bytes bytes = from_hex(requests[_i].hex);

    if (cbor_parse(requests[_i].type, bytes, &message, &problem) == 0)
        json_print(message, &json);
    else
        buffer_append_text(&json, problem->text);
    free_bytes(bytes);
    ck_assert_str_eq(buffer_text(&json), requests[_i].expected);
}

/* Excessive depth or value counts are refused before they become expensive. */
TEST(depth_and_number_are_bounded)
{
    static const struct {
        uint8_t byte;
        const char *expected;
    } rows[] = {{0x81, "Request body has more than 32 levels of nesting"},
                {0xc1, "Malformed CBOR at byte 100000"},
                {0x00, "Request body has more than 20000 values"}};

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(buffer_fini) struct buffer body = {0};
        scope(problem_free) Command__Problem *problem = NULL;
        ProtobufCMessage *message = NULL;

        buffer_append(&body, "\xa1\x61x\x9f", 4);
        memset(buffer_extend(&body, 100000 - 4), rows[i].byte, 100000 - 4);
        ck_assert_int_eq(cbor_parse(&ecs__stop_task_request__descriptor,
                                    (struct bytes){body.base, body.len}, &message, &problem),
                         JSON_REFUSED);
        ck_assert_str_eq(problem->text, rows[i].expected);
    }
}

TEST(no_text_leaves_that_is_not_utf_8)
{
    scope(buffer_fini) struct buffer out = {0};

    cbor_print_text("a\xff\xc3z", &out);
    ck_assert_uint_eq(out.len, 9);
    ck_assert_mem_eq(out.base,
                     "\x68"
                     "a\xef\xbf\xbd\xef\xbf\xbdz",
                     9);
}
