/* Test secret references, version selection, and the redaction of values in dumps. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/dump.h"
#include "proto/command.pb-c.h"
#include "server/model/task/secret.h"
#include "tests/unit/cases.h"

#define SECRETS "arn:aws:secretsmanager:us-east-1:000000000000:secret:"

static const struct {
    const char *text, *name, *key, *stage, *version;
    bool is_arn, is_parameter;
} references[] = {
    {"prod/db", "prod/db", "", "", "", false, false},
    {"a:b", "a:b", "", "", "", false, false},
    {"", "", "", "", "", false, false},
    {"arn:aws:ssm:us-east-1:000000000000:parameter/prod/db", "prod/db", "", "", "", false, true},
    {SECRETS "prod/db-AbCdEf", "prod/db-AbCdEf", "", "", "", true, false},
    {SECRETS "db-AbCdEf:user::", "db-AbCdEf", "user", "", "", true, false},
    {SECRETS "db-AbCdEf::AWSPREVIOUS:", "db-AbCdEf", "", "AWSPREVIOUS", "", true, false},
    {SECRETS "db-AbCdEf:user:mine:0123", "db-AbCdEf", "user", "mine", "0123", true, false},
    {SECRETS "db:user", "db", "user", "", "", true, false},
    {"arn:aws-cn:secretsmanager:x:y:secret:db", "db", "", "", "", true, false},
    {"arn:aws:secretsmanager:x:y:other:db", "arn:aws:secretsmanager:x:y:other:db", "", "", "",
     false, false},
    {"arn:aws:secretsmanager", "arn:aws:secretsmanager", "", "", "", false, false},
};

TEST(a_reference_is_parsed, .rows = ROWS(references))
{
    scope(secret_reference_fini) struct secret_reference found = {0};

    secret_reference_read(references[_i].text, &found);
    ck_assert_str_eq(found.name, references[_i].name);
    ck_assert_str_eq(found.key, references[_i].key);
    ck_assert_str_eq(found.stage, references[_i].stage);
    ck_assert_str_eq(found.version, references[_i].version);
    ck_assert_int_eq(found.is_arn, references[_i].is_arn);
    ck_assert_int_eq(found.is_parameter, references[_i].is_parameter);
}

TEST(a_version_is_meant_by_its_id_its_stage_or_both)
{
    char *current[] = {"AWSCURRENT"}, *previous[] = {"AWSPREVIOUS", "mine"};
    State__SecretVersion one = STATE__SECRET_VERSION__INIT, two = STATE__SECRET_VERSION__INIT;
    State__SecretVersion *versions[] = {&one, &two};
    State__Secret secret = STATE__SECRET__INIT;

    one.id = "1";
    one.stages = previous;
    one.n_stages = 2;
    two.id = "2";
    two.stages = current;
    two.n_stages = 1;
    secret.versions = versions;
    secret.n_versions = 2;
    ck_assert_ptr_eq(secret_version(&secret, "", ""), &two);
    ck_assert_ptr_eq(secret_version(&secret, "1", ""), &one);
    ck_assert_ptr_eq(secret_version(&secret, "", "mine"), &one);
    ck_assert_ptr_eq(secret_version(&secret, "1", "AWSPREVIOUS"), &one);
    ck_assert_ptr_null(secret_version(&secret, "1", "AWSCURRENT"));
    ck_assert_ptr_null(secret_version(&secret, "3", ""));
}

static const struct {
    const char *text, *value; /* `value` is that of the member "a"; NULL: missing. */
} members[] = {
    {"{\"a\":\"x y\"}", "x y"}, {"{\"a\":5432}", "5432"}, {"{\"a\":[1,true]}", "[1,true]"},
    {"{\"b\":1}", NULL},        {"[\"a\"]", NULL},        {"text", NULL},
    {"{\"a\":\"\"}", ""},
};

TEST(a_member_is_text_or_as_it_is_written, .rows = ROWS(members))
{
    char *value = secret_member(members[_i].text, "a");

    if (members[_i].value)
        ck_assert_str_eq(value, members[_i].value);
    else
        ck_assert_ptr_null(value);
    free(value);
}

TEST(a_dump_does_not_show_values)
{
    scope(buffer_fini) struct buffer text = {0};
    Secrets__CreateSecretRequest request = SECRETS__CREATE_SECRET_REQUEST__INIT;
    Command__ChangeSecret body = COMMAND__CHANGE_SECRET__INIT;
    State__SecretValue value = STATE__SECRET_VALUE__INIT;
    State__Parameter parameter = STATE__PARAMETER__INIT;

    request.name = "db";
    request.secret_string = "hidden";
    request.has_secret_binary = true;
    request.secret_binary = (ProtobufCBinaryData){1, (uint8_t *)"\x99"};
    body.request_case = COMMAND__CHANGE_SECRET__REQUEST_CREATE_SECRET;
    body.create_secret = &request;
    dump_message(&body.base, &text);
    ck_assert_str_eq(buffer_text(&text),
                     "{\"create_secret\":{\"name\":\"db\",\"secret_binary\":\"(not shown)\","
                     "\"secret_string\":\"(not shown)\"}}");
    buffer_clear(&text);
    value.secret_string = "hidden";
    dump_message(&value.base, &text);
    ck_assert_str_eq(buffer_text(&text), "{\"secret_string\":\"(not shown)\"}");
    buffer_clear(&text);
    parameter.name = "url";
    parameter.value = "hidden";
    dump_message(&parameter.base, &text);
    ck_assert_str_eq(buffer_text(&text), "{\"name\":\"url\",\"value\":\"(not shown)\"}");
}

TEST(a_dump_does_not_show_old_parameter_values_or_credentials_of_connections)
{
    scope(buffer_fini) struct buffer text = {0};
    State__ParameterVersion version = STATE__PARAMETER_VERSION__INIT;
    Events__BasicAuthParameters basic = EVENTS__BASIC_AUTH_PARAMETERS__INIT;
    Events__ApiKeyAuthParameters key = EVENTS__API_KEY_AUTH_PARAMETERS__INIT;
    Events__ConnectionParameter header = EVENTS__CONNECTION_PARAMETER__INIT;

    version.value = basic.password = key.api_key_value = header.value = "hidden";
    dump_message(&version.base, &text);
    dump_message(&basic.base, &text);
    dump_message(&key.base, &text);
    dump_message(&header.base, &text);
    ck_assert_str_eq(buffer_text(&text), "{\"value\":\"(not shown)\"}"
                                         "{\"password\":\"(not shown)\"}"
                                         "{\"api_key_value\":\"(not shown)\"}"
                                         "{\"value\":\"(not shown)\"}");
}

TEST(a_dump_does_not_show_what_clients_sign_with)
{
    scope(buffer_fini) struct buffer text = {0};
    Command__CreateAccessKey body = COMMAND__CREATE_ACCESS_KEY__INIT;
    State__AccessKey key = STATE__ACCESS_KEY__INIT;

    body.id = key.id = "CAIS";
    body.secret = key.secret = "hidden";
    dump_message(&body.base, &text);
    ck_assert_str_eq(buffer_text(&text), "{\"id\":\"CAIS\",\"secret\":\"(not shown)\"}");
    buffer_clear(&text);
    dump_message(&key.base, &text);
    ck_assert_str_eq(buffer_text(&text), "{\"id\":\"CAIS\",\"secret\":\"(not shown)\"}");
}

TEST(a_dump_does_not_show_the_keys_of_certificates)
{
    scope(buffer_fini) struct buffer text = {0};
    Acm__ImportCertificateRequest request = ACM__IMPORT_CERTIFICATE_REQUEST__INIT;
    State__Certificate certificate = STATE__CERTIFICATE__INIT;

    request.has_private_key = true;
    request.private_key = certificate.private_key = (ProtobufCBinaryData){1, (uint8_t *)"\x99"};
    dump_message(&request.base, &text);
    ck_assert_str_eq(buffer_text(&text), "{\"private_key\":\"(not shown)\"}");
    buffer_clear(&text);
    dump_message(&certificate.base, &text);
    ck_assert_str_eq(buffer_text(&text), "{\"private_key\":\"(not shown)\"}");
}
