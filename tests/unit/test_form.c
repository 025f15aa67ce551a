#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/ecs.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "proto/wire/form.h"
#include "tests/unit/cases.h"

static struct bytes bytes_of(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

/* Parse a form and return the message as JSON, or the error text. The caller frees the result. */
static char *form_to_json(const ProtobufCMessageDescriptor *type, const char *form)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    struct buffer out = {0};

    if (form_parse(type, bytes_of(form), &message, &problem) != 0)
        return strdup(problem->text);
    json_print(message, &out);
    buffer_append(&out, "", 1);
    return (char *)out.base;
}

static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *form;
    const char *json;
} rows[] = {
    {&secrets__create_secret_request__descriptor, "", "{\"Tags\":[],\"AddReplicaRegions\":[]}"},
    {&secrets__create_secret_request__descriptor,
     "Action=CreateSecret&Version=1&Name=a%2Fb+c%26&Tags.member.2.Key=y&Tags.member.1.Key=x&"
     "Tags.member.10.Key=z&Tags.member.1.Value=%C3%A9",
     "{\"Name\":\"a/b c&\",\"Tags\":[{\"Key\":\"x\",\"Value\":\"\xc3\xa9\"},{\"Key\":\"y\"},"
     "{\"Key\":\"z\"}],\"AddReplicaRegions\":[]}"},
    {&secrets__create_secret_request__descriptor,
     "Name=50%&Tags=", "{\"Name\":\"50%\",\"Tags\":[],\"AddReplicaRegions\":[]}"},
    {&ecs__list_tasks_request__descriptor, "maxResults=7&family=web",
     "{\"family\":\"web\",\"maxResults\":7}"},
    {&ecs__list_tasks_request__descriptor, "maxResults=many", "Expected integer at maxResults"},
    {&ecs__list_tasks_request__descriptor, "maxResults.member.1=7",
     "Expected integer at maxResults"},
    {&ecs__describe_clusters_request__descriptor, "clusters.1=a&clusters.2=b&include.member.1=TAGS",
     "{\"clusters\":[\"a\",\"b\"],\"include\":[\"TAGS\"]}"},
    {&ecs__describe_clusters_request__descriptor, "clusters.member.x=a",
     "Expected list at clusters"},
    {&ecs__describe_clusters_request__descriptor, "clusters.member.1=a&clusters.other=b",
     "Expected list at clusters"},
    {&ecs__log_configuration__descriptor, "options.entry.1.value=a",
     "Expected entries with a key and a value at options"},
    {&ecs__log_configuration__descriptor,
     "options.entry.1.key=a&options.entry.1.value=b&options.entry.1.more=c",
     "Expected entries with a key and a value at options"},
    {&ecs__log_configuration__descriptor,
     "options.1.Name=a&options.1.Value=b&options.2.Name=a&options.2.Value=c",
     "Expected unique keys at options"},
    {&secrets__create_secret_request__descriptor,
     "Name=a&Tags.1.Key=b&Tags.1.Value=c&ForceOverwriteReplicaSecret=false&SecretBinary=AP8%3D",
     "{\"Name\":\"a\",\"SecretBinary\":\"AP8=\",\"Tags\":[{\"Key\":\"b\",\"Value\":\"c\"}],"
     "\"AddReplicaRegions\":[],\"ForceOverwriteReplicaSecret\":false}"},
    {&ecs__stop_task_request__descriptor,
     "task=a&dryRun=false&X-Amz-Date=1&more=", "{\"task\":\"a\"}"},
    {&ecs__stop_task_request__descriptor, "dryRun=true", "dryRun is not supported by Cais."},
    {&ecs__service_event__descriptor, "createdAt=2026-12-24T08%3A00%3A00.250%2B01%3A00",
     "{\"createdAt\":1798095600.250}"},
    {&ecs__service_event__descriptor, "createdAt=1798095600.25", "{\"createdAt\":1798095600.250}"},
    {&ecs__service_event__descriptor, "createdAt=yesterday",
     "Expected timestamp in seconds at createdAt"},
    {&ecs__scale__descriptor, "value=1e2", "{\"value\":100.0}"},
    {&ecs__scale__descriptor, "value=nan", "Number out of range at value"},
    {&ecs__list_tasks_request__descriptor, "family=a%00b",
     "The body is not a valid form, or has more than 20000 values or 32 levels of nesting"},
    {&ecs__list_tasks_request__descriptor, "maxResults=99999999999999999999",
     "Expected integer at maxResults"},
    {&ecs__describe_clusters_request__descriptor, "clusters=a&clusters.member.1=b",
     "The body is not a valid form, or has more than 20000 values or 32 levels of nesting"},
    {&ecs__health_check__descriptor, "command=a&unknown.member.1=b", "Expected list at command"},
};

TEST(a_form_is_read_as_the_message_that_it_means, .rows = ROWS(rows))
{
    char *json = form_to_json(rows[_i].type, rows[_i].form);

    ck_assert_str_eq(json, rows[_i].json);
    free(json);
}

TEST(a_map_is_in_entries)
{
    char *json =
        form_to_json(&ecs__log_configuration__descriptor,
                     "logDriver=journald&options.entry.1.key=tag&options.entry.1.value=web&"
                     "options.entry.2.key=labels&options.entry.2.value=");

    ck_assert_str_eq(json,
                     "{\"logDriver\":\"journald\",\"options\":{\"tag\":\"web\",\"labels\":\"\"}}");
    free(json);
}

TEST(a_value_is_found_by_its_name)
{
    char *action = form_value(bytes_of("Version=2&MyAction=no&Action=Get%20it&x"), "Action");

    ck_assert_str_eq(action, "Get it");
    free(action);
    ck_assert_ptr_null(form_value(bytes_of("Version=2"), "Action"));
    ck_assert_ptr_null(form_value((struct bytes){0}, "Action"));
}
