/* Tests Parameter Store's operations as clients send them. */
#include "proto/limits/secrets.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

static struct reply ssm(const char *operation, const char *body)
{
    char *head = mem_format(
        "POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION "X-Amz-Target: AmazonSSM.%s\r\n", operation);
    struct reply reply = ask(head, body);

    free(head);
    return reply;
}

/* Call an operation that must return 200. The caller calls json_decref() on the result. */
static json_t *ssm_ok(const char *operation, const char *body)
{
    struct reply reply = ssm(operation, body);
    json_t *json = json_loads(reply.body, 0, NULL);

    ck_assert_msg(reply.status == 200, "%s %s: %d %s", operation, body, reply.status, reply.body);
    ck_assert_ptr_nonnull(json);
    free(reply.body);
    return json;
}

static void put(const char *name, const char *type, const char *value)
{
    char *body =
        mem_format("{\"Name\":\"%s\",\"Type\":\"%s\",\"Value\":\"%s\"}", name, type, value);

    json_decref(ssm_ok("PutParameter", body));
    free(body);
}

TEST(a_parameter_is_put_read_and_put_again)
{
    json_t *answer;

    put("/prod/url", "String", "one");
    answer = ssm_ok("PutParameter", "{\"Name\":\"/prod/url\",\"Value\":\"two\","
                                    "\"Description\":\"of us\",\"Overwrite\":true}");
    ck_assert_int_eq(number_at(answer, "Version"), 2);
    json_decref(answer);
    answer = ssm_ok("DescribeParameters", "{}");
    ck_assert_str_eq(text_at(answer, "Parameters.0.Description"), "of us");
    json_decref(answer);
    answer = ssm_ok("GetParameter", "{\"Name\":\"/prod/url\"}");
    ck_assert_str_eq(text_at(answer, "Parameter.Value"), "two");
    ck_assert_str_eq(text_at(answer, "Parameter.Type"), "String");
    ck_assert_str_eq(text_at(answer, "Parameter.ARN"),
                     "arn:aws:ssm:us-east-1:000000000000:parameter/prod/url");
    json_decref(answer);
    answer = ssm_ok("GetParameter",
                    "{\"Name\":\"arn:aws:ssm:us-east-1:000000000000:parameter/prod/url:2\"}");
    ck_assert_str_eq(text_at(answer, "Parameter.Selector"), ":2");
    json_decref(answer);
}

static void put_again(const char *value)
{
    char *body = mem_format("{\"Name\":\"p\",\"Value\":\"%s\",\"Overwrite\":true}", value);

    json_decref(ssm_ok("PutParameter", body));
    free(body);
}

TEST(parameter_history_is_returned_in_pages)
{
    json_t *answer;
    char *body;

    put("p", "String", "one");
    put_again("two");
    put_again("three");
    answer = ssm_ok("GetParameterHistory", "{\"Name\":\"p\",\"MaxResults\":2}");
    ck_assert_uint_eq(count_at(answer, "Parameters"), 2);
    ck_assert_int_eq(number_at(answer, "Parameters.0.Version"), 1);
    ck_assert_str_eq(text_at(answer, "Parameters.0.Value"), "one");
    ck_assert_str_eq(text_at(answer, "Parameters.1.Value"), "two");
    body = mem_format("{\"Name\":\"p\",\"NextToken\":\"%s\"}", text_at(answer, "NextToken"));
    json_decref(answer);
    answer = ssm_ok("GetParameterHistory", body);
    ck_assert_uint_eq(count_at(answer, "Parameters"), 1);
    ck_assert_str_eq(text_at(answer, "Parameters.0.Value"), "three");
    ck_assert_ptr_null(at(answer, "NextToken"));
    json_decref(answer);
    answer = ssm_ok("GetParameter", "{\"Name\":\"p:1\"}");
    ck_assert_str_eq(text_at(answer, "Parameter.Value"), "one");
    json_decref(answer);
    free(body);
}

TEST(before_level_2_the_newest_is_kept)
{
    json_t *answer;

    world_reopen_at(1, world_open);
    put("p", "String", "one");
    put_again("two");
    answer = ssm_ok("GetParameterHistory", "{\"Name\":\"p\"}");
    ck_assert_uint_eq(count_at(answer, "Parameters"), 1);
    ck_assert_int_eq(number_at(answer, "Parameters.0.Version"), 2);
    json_decref(answer);
}

TEST(parameter_history_is_limited_by_versions_and_bytes)
{
    char *large = mem_zeroed(1, LIMIT_PARAMETER_BYTES + 1);
    json_t *answer;

    put("p", "String", "1");
    for (unsigned i = 0; i < LIMIT_PARAMETER_VERSIONS; i++)
        put_again("x");
    answer = ssm_ok("GetParameterHistory", "{\"Name\":\"p\"}");
    ck_assert_int_eq(number_at(answer, "Parameters.0.Version"), 2);
    json_decref(answer);
    memset(large, 'x', LIMIT_PARAMETER_BYTES);
    for (int i = 0; i < 20; i++)
        put_again(large);
    answer = ssm_ok("GetParameterHistory", "{\"Name\":\"p\"}");
    ck_assert_uint_eq(count_at(answer, "Parameters"),
                      1 + LIMIT_PARAMETER_HISTORY_BYTES / LIMIT_PARAMETER_BYTES);
    json_decref(answer);
    free(large);
}

TEST(a_secure_string_is_decrypted_only_on_request)
{
    json_t *answer;
    char *first;

    put("key", "SecureString", "hidden");
    answer = ssm_ok("GetParameter", "{\"Name\":\"key\"}");
    first = mem_string(text_at(answer, "Parameter.Value"));
    ck_assert_uint_gt(strlen(first), strlen("(absent)"));
    ck_assert_str_ne(first, "hidden");
    json_decref(answer);
    json_decref(
        ssm_ok("PutParameter", "{\"Name\":\"key\",\"Value\":\"hidden\",\"Overwrite\":true}"));
    answer = ssm_ok("GetParameter", "{\"Name\":\"key\"}");
    ck_assert_str_ne(text_at(answer, "Parameter.Value"), first);
    json_decref(answer);
    free(first);
    answer = ssm_ok("GetParameters", "{\"Names\":[\"key\",\"x\"],\"WithDecryption\":true}");
    ck_assert_str_eq(text_at(answer, "Parameters.0.Value"), "hidden");
    ck_assert_str_eq(text_at(answer, "InvalidParameters.0"), "x");
    json_decref(answer);
}

static const struct {
    const char *operation, *body, *names; /* The last letter of each name. */
} listings[] = {
    {"GetParametersByPath", "{\"Path\":\"/p\"}", "ab"},
    {"GetParametersByPath", "{\"Path\":\"/p/\",\"Recursive\":true}", "abc"},
    {"GetParametersByPath", "{\"Path\":\"/\"}", "d"},
    {"GetParametersByPath", "{\"Path\":\"/p\",\"MaxResults\":1}", "a+"},
    {"DescribeParameters", "{}", "abcd"},
    {"DescribeParameters",
     "{\"ParameterFilters\":[{\"Key\":\"Name\",\"Option\":\"Equals\",\"Values\":[\"/p/b\"]}]}",
     "b"},
    {"DescribeParameters",
     "{\"ParameterFilters\":[{\"Key\":\"Name\",\"Option\":\"BeginsWith\",\"Values\":[\"/p/q\"]}]}",
     "c"},
    {"DescribeParameters",
     "{\"ParameterFilters\":[{\"Key\":\"Path\",\"Option\":\"Recursive\",\"Values\":[\"/p/q\"]}]}",
     "c"},
    {"DescribeParameters", "{\"Filters\":[{\"Key\":\"Type\",\"Values\":[\"StringList\"]}]}", "d"},
    {"DescribeParameters", "{\"ParameterFilters\":[{\"Key\":\"tag:t\"}]}", "a"},
    {"DescribeParameters", "{\"ParameterFilters\":[{\"Key\":\"tag:t\",\"Values\":[\"2\"]}]}", ""},
};

TEST(parameters_are_listed_by_path_and_filter)
{
    put("/p/b", "String", "x");
    put("/p/a", "String", "x");
    put("/p/q/c", "String", "x");
    put("pd", "StringList", "x,y");
    json_decref(ssm_ok("AddTagsToResource",
                       "{\"ResourceType\":\"Parameter\",\"ResourceId\":\"/p/a\",\"Tags\":[{"
                       "\"Key\":\"t\",\"Value\":\"1\"}]}"));
    for (size_t row = 0; row < sizeof listings / sizeof *listings; row++) {
        json_t *list = ssm_ok(listings[row].operation, listings[row].body);
        const char *names = listings[row].names;
        size_t count = strcspn(names, "+");

        ck_assert_uint_eq(count_at(list, "Parameters"), count);
        ck_assert_int_eq(at(list, "NextToken") != NULL, names[count] == '+');
        for (size_t i = 0; i < count; i++) {
            const json_t *entry = json_array_get(at(list, "Parameters"), i);
            const char *name = json_string_value(json_object_get(entry, "Name"));

            ck_assert_int_eq(name[strlen(name) - 1], names[i]);
        }
        json_decref(list);
    }
}

TEST(parameters_are_deleted_and_their_tags_kept_in_step)
{
    json_t *answer;

    put("a", "String", "x");
    json_decref(ssm_ok("AddTagsToResource",
                       "{\"ResourceType\":\"Parameter\",\"ResourceId\":\"a\",\"Tags\":[{\"Key\":"
                       "\"t\",\"Value\":\"1\"},{\"Key\":\"u\",\"Value\":\"2\"}]}"));
    json_decref(ssm_ok("RemoveTagsFromResource", "{\"ResourceType\":\"Parameter\","
                                                 "\"ResourceId\":\"a\",\"TagKeys\":[\"t\"]}"));
    answer = ssm_ok("ListTagsForResource", "{\"ResourceType\":\"Parameter\",\"ResourceId\":\"a\"}");
    ck_assert_uint_eq(count_at(answer, "TagList"), 1);
    ck_assert_str_eq(text_at(answer, "TagList.0.Key"), "u");
    json_decref(answer);
    answer = ssm_ok("DeleteParameters", "{\"Names\":[\"a\",\"b\"]}");
    ck_assert_str_eq(text_at(answer, "DeletedParameters.0"), "a");
    ck_assert_str_eq(text_at(answer, "InvalidParameters.0"), "b");
    json_decref(answer);
    put("a", "String", "x");
    json_decref(ssm_ok("DeleteParameter", "{\"Name\":\"a\"}"));
}

static const struct {
    const char *operation, *body, *type, *piece;
} refusals[] = {
    {"PutParameter", "{\"Name\":\"a\",\"Type\":\"String\",\"Value\":\"hidden\"}",
     "ParameterAlreadyExists", "The parameter already exists."},
    {"PutParameter", "{\"Name\":\"b\",\"Value\":\"hidden\"}", "ValidationException",
     "A parameter type is required"},
    {"PutParameter", "{\"Name\":\"a/b\",\"Type\":\"String\",\"Value\":\"x\"}",
     "ValidationException", "must be a fully qualified name"},
    {"PutParameter", "{\"Name\":\"/SSM/b\",\"Type\":\"String\",\"Value\":\"x\"}",
     "ValidationException", "can't be prefixed with"},
    {"PutParameter", "{\"Name\":\"b\",\"Type\":\"Text\",\"Value\":\"x\"}", "ValidationException",
     "Type must be String, StringList or SecureString."},
    {"PutParameter", "{\"Name\":\"b\",\"Type\":\"SecureString\",\"Value\":\"x\",\"KeyId\":\"k\"}",
     "ValidationException", "KeyId is not supported: Cais has no KMS keys"},
    {"PutParameter", "{\"Name\":\"b\",\"Type\":\"String\",\"Value\":\"x\",\"Tier\":\"Advanced\"}",
     "ValidationException", "Tier is not supported"},
    {"GetParameter", "{\"Name\":\"x\"}", "ParameterNotFound", "Parameter x not found."},
    {"GetParameter", "{\"Name\":\"a:2\"}", "ParameterVersionNotFound", "the newest 100"},
    {"DeleteParameter", "{\"Name\":\"x\"}", "ParameterNotFound", "Parameter x not found."},
    {"GetParametersByPath", "{\"Path\":\"p\"}", "ValidationException", "forward slash"},
    {"DescribeParameters", "{\"ParameterFilters\":[{\"Key\":\"Tier\"}]}", "ValidationException",
     "'Tier' is not supported."},
    {"ListTagsForResource", "{\"ResourceType\":\"Document\",\"ResourceId\":\"a\"}",
     "ValidationException", "ResourceType must be Parameter"},
    {"ListTagsForResource", "{\"ResourceType\":\"Parameter\",\"ResourceId\":\"x\"}",
     "InvalidResourceId", "Parameter x not found."},
    {"LabelParameterVersion", "{\"Name\":\"a\"}", "UnknownOperationException",
     "Cais does not serve ssm:LabelParameterVersion."},
};

TEST(parameter_errors_have_ssm_types_and_never_contain_a_value)
{
    put("a", "String", "x");
    for (size_t row = 0; row < sizeof refusals / sizeof *refusals; row++) {
        struct reply reply = ssm(refusals[row].operation, refusals[row].body);

        ck_assert_refused(&reply, 400, refusals[row].type, refusals[row].piece);
        ck_assert_ptr_null(strstr(reply.body, "hidden"));
        free(reply.body);
    }
}

SUITE(.set_up = open_cluster, .tear_down = world_close);
