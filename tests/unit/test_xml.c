#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/ecs.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "proto/wire/xml.h"
#include "tests/unit/cases.h"

static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *json;
    const char *xml;
    enum xml_dialect dialect;
} rows[] = {
    {&secrets__create_secret_response__descriptor,
     "{\"ARN\":\"arn:x\",\"Name\":\"<a & \\\"b\\\">\"}",
     "<ARN>arn:x</ARN><Name>&lt;a &amp; &quot;b&quot;&gt;</Name>", XML_QUERY},
    {&secrets__create_secret_response__descriptor, "{\"Name\":\"\\u0001\\r\\n\\uffff\xc3\xa9\"}",
     "<Name>\xef\xbf\xbd&#13;\n\xef\xbf\xbd\xc3\xa9</Name>", XML_QUERY},
    {&ecs__log_configuration__descriptor, "{\"logDriver\":\"json-file\",\"options\":{\"a\":\"1\"}}",
     "<logDriver>json-file</logDriver><options><entry><key>a</key><value>1</value></entry></"
     "options>"
     "<secretOptions></secretOptions>",
     XML_QUERY},
    {&ecs__list_tasks_response__descriptor, "{\"taskArns\":[\"a\",\"b\"]}",
     "<taskArns><member>a</member><member>b</member></taskArns>", XML_QUERY},
    {&secrets__create_secret_request__descriptor,
     "{\"Name\":\"a\",\"Tags\":[{\"Key\":\"b\"},{\"Key\":\"c\",\"Value\":\"d\"}]}",
     "<name>a</name><tags><item><key>b</key></item><item><key>c</key><value>d</value></item></tags>"
     "<addReplicaRegions></addReplicaRegions>",
     XML_EC2},
};

static char *print(const ProtobufCMessage *message, enum xml_dialect dialect)
{
    struct buffer out = {0};

    xml_print(message, dialect, &out);
    buffer_append(&out, "", 1);
    return (char *)out.base;
}

TEST(a_message_is_printed_as_its_members, .rows = ROWS(rows))
{
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    struct bytes json = {rows[_i].json, strlen(rows[_i].json)};
    char *xml;

    ck_assert_int_eq(json_parse(rows[_i].type, json, &message, &problem), 0);
    xml = print(message, rows[_i].dialect);
    ck_assert_str_eq(xml, rows[_i].xml);
    free(xml);
}

TEST(times_are_dates)
{
    static const struct {
        int64_t ms;
        const char *xml;
    } times[] = {
        {0, "<createdAt>1970-01-01T00:00:00.000Z</createdAt>"},
        {951782399999, "<createdAt>2000-02-28T23:59:59.999Z</createdAt>"},
        {951868799000, "<createdAt>2000-02-29T23:59:59.000Z</createdAt>"},
        {1798070400001, "<createdAt>2026-12-24T00:00:00.001Z</createdAt>"},
        {4107542400000, "<createdAt>2100-03-01T00:00:00.000Z</createdAt>"},
        {253402300799000, "<createdAt>9999-12-31T23:59:59.000Z</createdAt>"},
    };

    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        Ecs__ServiceEvent event = ECS__SERVICE_EVENT__INIT;
        char *xml;

        event.has_created_at = true;
        event.created_at = times[i].ms;
        xml = print(&event.base, XML_QUERY);
        ck_assert_str_eq(xml, times[i].xml);
        free(xml);
    }
}
