/* Tests that secrets are never recorded: what is redacted in the requests and responses of all
 * operations. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/ecs.pb-c.h"
#include "server/api/operation.h"
#include "server/api/redact.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

enum { MAX_DEPTH = 12 };

/* A member whose name contains one of these words may hold a secret. */
static const char *const suspicious[] = {
    "secret", "password", "token",  "private", "credential", "command",    "entry",
    "value",  "content",  "binary", "digest",  "options",    "certificate"};

/* Return whether a member only names something, and so holds no secret. */
static bool is_name(const char *field)
{
    static const char *const ends[] = {"_id",   "_ids",  "_arn",    "_arns",
                                       "_name", "_type", "_status", "value_from"};
    size_t len = strlen(field);

    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        if (len >= strlen(ends[i]) && strcmp(field + len - strlen(ends[i]), ends[i]) == 0)
            return true;
    return strcmp(field, "subject_from_web_identity_token") == 0;
}

/* Tags, attributes and settings have values that anyone may read. */
static bool has_open_values(const char *type)
{
    static const char *const types[] = {"Tag", "Attribute", "Setting", "AccountSetting"};

    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strstr(type, types[i]))
            return true;
    return false;
}

static void check_fields(const ProtobufCMessageDescriptor *type, const char *operation, int depth)
{
    for (unsigned i = 0; i < type->n_fields && depth < MAX_DEPTH; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];

        if (field->type == PROTOBUF_C_TYPE_MESSAGE)
            check_fields(field->descriptor, operation, depth + 1);
        if (field->type != PROTOBUF_C_TYPE_STRING && field->type != PROTOBUF_C_TYPE_BYTES)
            continue;
        for (size_t n = 0; n < sizeof suspicious / sizeof *suspicious; n++)
            ck_assert_msg(!strstr(field->name, suspicious[n]) || !is_shown(type, field) ||
                              is_name(field->name) || has_open_values(type->short_name),
                          "%s: %s.%s is shown", operation, type->name, field->name);
    }
}

TEST(no_operation_has_a_member_that_gives_a_secret_away)
{
    for (size_t i = 0; i < operation_count(); i++) {
        const struct operation *operation = operation_at(i);

        check_fields(operation->request, operation->name, 0);
        check_fields(operation->response, operation->name, 0);
    }
}

static const char definition[] =
    "{\"family\":\"web\",\"containerDefinitions\":[{\"name\":\"main\",\"image\":\"nginx\","
    "\"memory\":64,\"command\":[\"--password\",\"hunter2!\"],\"environment\":[{\"name\":\"KEY\","
    "\"value\":\"hunter2!\"}]}],\"tags\":[{\"key\":\"team\",\"value\":\"blue\"}]}";

TEST(names_stay_and_secrets_go)
{
    scope(buffer_fini) struct buffer out = {0};
    ProtobufCMessage *request;
    Command__Problem *problem;

    ck_assert_int_eq(json_parse(&ecs__register_task_definition_request__descriptor,
                                (struct bytes){definition, strlen(definition)}, &request, &problem),
                     0);
    ck_assert(quotes_secret(request, "The value hunter2! is none."));
    ck_assert(!quotes_secret(request, "There is no nginx."));
    redact_secrets(request);
    json_print(request, &out);
    ck_assert_ptr_null(strstr(buffer_text(&out), "hunter2"));
    ck_assert_ptr_nonnull(strstr(buffer_text(&out), "\"name\":\"KEY\",\"value\":\"" REDACTED_TEXT));
    ck_assert_ptr_nonnull(strstr(buffer_text(&out), "\"image\":\"nginx\""));
    ck_assert_ptr_nonnull(strstr(buffer_text(&out), "\"value\":\"blue\""));
    message_free(request);
}

TEST(long_texts_are_cut)
{
    Ecs__StopTaskRequest *request =
        (Ecs__StopTaskRequest *)message_new(&ecs__stop_task_request__descriptor);

    request->reason = mem_format("%*s", 3 * SHOWN_TEXT_MAX, "x");
    redact_secrets(&request->base);
    ck_assert_uint_eq(strlen(request->reason), SHOWN_TEXT_MAX + 3);
    message_free(&request->base);
}
