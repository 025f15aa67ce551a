/* Documents that clients send inside their requests. Any document must be refused with an error
 * message, or be usable. */
#include "proto/codec/message.h"
#include "server/api/acm/pem.h"
#include "server/api/ec2/instances/user_data.h"
#include "server/api/iam/changes/trust.h"
#include "server/api/sts/jwt.h"
#include "server/base/base64.h"
#include "server/base/utf8.h"
#include "server/manager/http/protocol.h"
#include "server/manager/http/unzip.h"
#include "server/policy/policy.h"
#include "server/services/codedeploy/api/app_spec.h"
#include "server/services/ecr/api/lifecycle.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/targets/http_call.h"
#include "server/services/s3/api/cors.h"
#include "server/services/s3/api/lifecycle.h"
#include "server/services/s3/api/tags.h"
#include "server/services/sns/api/delivery_policy.h"
#include "server/worker/volumes/jobs/backup/environment.h"
#include "tests/fuzz/parsers.h"

#define NOW_MS UINT64_C(1800000000000)

static void run_delivery_policy(const struct sample *sample)
{
    for (int for_topic = 0; for_topic <= 1; for_topic++) {
        struct delivery_policy policy = delivery_policy_http, again = delivery_policy_http;
        scope(buffer_fini) struct buffer text = {0};
        uint64_t delay_ms;

        if (!is_accepted(delivery_policy_parse(sample->text, for_topic, &policy)))
            continue;
        for (unsigned failures = 1; delivery_policy_delay(&policy, failures, &delay_ms); failures++)
            must(failures <= policy.retries && delay_ms <= policy.max_delay_s * UINT64_C(1000));
        delivery_policy_print(&policy, for_topic, &text);
        must(is_accepted(delivery_policy_parse(buffer_text(&text), for_topic, &again)));
    }
}

static void run_image_lifecycle(const struct sample *sample)
{
    State__RepositoryImage tagged = STATE__REPOSITORY_IMAGE__INIT, untagged = tagged;
    State__RepositoryImage *images[] = {&tagged, &untagged};
    scope(lifecycle_free) struct lifecycle *lifecycle = NULL;

    tagged.tags = (char *[]){"v1.0", "latest"};
    tagged.n_tags = 2;
    tagged.digest = "sha256:1";
    untagged.digest = "sha256:2";
    untagged.pushed_ms = NOW_MS;
    if (is_accepted(lifecycle_parse(sample->text, &lifecycle)) &&
        lifecycle_select(lifecycle, NOW_MS, images, 2) > 0)
        must(images[0] == &tagged); /* The other one may still be part of a push. */
}

static void run_app_spec(const struct sample *sample)
{
    char *problem = NULL;
    Command__AppSpec *spec = app_spec_read(sample->bytes, &problem);

    must(is_accepted(problem) == (spec != NULL));
    message_free((ProtobufCMessage *)spec);
}

static void run_user_data(const struct sample *sample)
{
    scope(buffer_fini) struct buffer encoded = {0};

    base64_append(sample->bytes, &encoded);
    free(user_data_cluster(buffer_text(&encoded), "default"));
    free(user_data_cluster(sample->text, NULL));
}

static void run_gzip(const struct sample *sample)
{
    enum { MAX_BYTES = 10000 };
    scope(buffer_fini) struct buffer plain = {0};

    must_imply(unzip(sample->bytes, MAX_BYTES, &plain) != 0, plain.len == 0);
    must(plain.len <= MAX_BYTES);
}

/* The first line is the repository, and the rest is its secret. */
static void run_restic_secret(const struct sample *sample)
{
    struct environment environment = {0};

    if (is_accepted(environment_init(&environment, sample->first, sample->rest, "/tmp")))
        free(environment_hide(&environment, sample->text));
    environment_fini(&environment);
}

/* ---- JSON Web Tokens */

static void append_base64url(const char *text, struct buffer *out)
{
    scope(buffer_fini) struct buffer encoded = {0};

    base64_append(text_bytes(text ? text : ""), &encoded);
    for (const char *at = buffer_text(&encoded); *at && *at != '='; at++)
        buffer_append(out, *at == '+' ? "-" : *at == '/' ? "_" : at, 1);
}

static void must_not_verify(const char *token, const json_t *keys)
{
    scope(jwt_fini) struct jwt jwt = {0};

    if (jwt_decode(token, &jwt))
        must(jwt_claim(&jwt, "sub", 0) && jwt_verify(&jwt, keys, NOW_MS) != 0);
}

/* The first line is the issuer's keys. The rest is a token, or its three parts, decoded, on a line
 * each. */
static void run_jwt(const struct sample *sample)
{
    scope(document_free) json_t *keys = document_parse(sample->first);
    scope(buffer_fini) struct buffer token = {0};
    char *rest = sample->rest;

    must_not_verify(rest, keys);
    for (int i = 0; i < 3; i++) {
        buffer_append_text(&token, i > 0 ? "." : "");
        append_base64url(strsep(&rest, "\n"), &token);
    }
    must_not_verify(buffer_text(&token), keys);
}

/* ---- the settings of buckets */

static void check_header(void *context, const char *name, const char *value)
{
    (void)context, (void)name;
    must(!strpbrk(value, "\r\n"));
}

/* The first line is a request's origin, and also the headers that it asks for. */
static void run_cors(const struct sample *sample)
{
    const struct s3_cors_request request = {sample->first, "GET", sample->first};
    scope(s3_document_fini) struct s3_document document = {0};
    struct s3_refusal refusal = {0};

    if (!strchr(sample->first, '\r') &&
        s3_document_read(sample->rest, &s3_cors_schema, &document, &refusal) == 0 &&
        s3_cors_check(&document, &refusal) == 0)
        (void)s3_cors_allows(sample->rest, &request, check_header, NULL);
    s3_refusal_fini(&refusal);
}

static void run_tagging(const struct sample *sample)
{
    scope(buffer_fini) struct buffer merged = {0};
    struct s3_refusal refusal = {0};
    struct s3_tags tags = {0};

    if (s3_tags_parse(sample->text, &tags, &refusal) == 0)
        must(s3_tags_merge(sample->text, &tags, &merged, &refusal) == 0);
    s3_tags_fini(&tags);
    s3_refusal_fini(&refusal);
}

static void check_expired(void *context, const char *key, const char *version_id,
                          uint64_t modified_ms)
{
    (void)version_id, (void)modified_ms;
    must(key && s3_lifecycle_is_enabled(context));
}

/* The first line is the rules, and the rest is a response of the store. */
static void run_bucket_lifecycle(const struct sample *sample)
{
    scope(s3_document_fini) struct s3_document rules = {0};
    const struct s3_expiry expiry = {&rules, NOW_MS, check_expired, &rules};
    struct s3_version_cursor cursor = {0};
    struct s3_refusal refusal = {0};

    if (s3_lifecycle_read(sample->first, &rules, &refusal) == 0) {
        for (int page = 0; page < 2; page++)
            (void)s3_lifecycle_scan(&expiry, sample->rest, &cursor);
        (void)s3_lifecycle_aborts(&rules, "a/b", "2020-01-01T00:00:00Z", NOW_MS);
    }
    (void)s3_lifecycle_null_is_replaced(sample->rest);
    s3_version_cursor_fini(&cursor);
    s3_refusal_fini(&refusal);
}

/* ---- certificates and API destinations */

static void run_pem(const struct sample *sample)
{
    scope(pem_blocks_fini) struct pem_blocks blocks = {0};

    if (pem_blocks_read(sample->bytes, &blocks))
        return;
    for (size_t i = 0; i < blocks.count; i++) {
        scope(buffer_fini) struct buffer text = {0};

        must(blocks.at[i].len < sample->bytes.len);
        pem_block_print(&blocks.at[i], &text);
    }
}

/* The parts are the endpoint, a parameter and the event. An event must not change the host. */
static void run_destination(const struct sample *sample)
{
    State__ApiDestination destination = STATE__API_DESTINATION__INIT;
    State__EventConnection connection = STATE__EVENT_CONNECTION__INIT;
    Events__CreateApiDestinationRequest spec = EVENTS__CREATE_API_DESTINATION_REQUEST__INIT;
    Events__CreateConnectionRequest connection_spec = EVENTS__CREATE_CONNECTION_REQUEST__INIT;
    Events__AuthParameters auth = EVENTS__AUTH_PARAMETERS__INIT;
    Events__HttpParameters http = EVENTS__HTTP_PARAMETERS__INIT;
    Events__Target target = EVENTS__TARGET__INIT;
    Ecs__MapEntry entry = ECS__MAP_ENTRY__INIT, *entries = &entry;
    char *rest = sample->text, *endpoint = next_part(&rest), *parameter = next_part(&rest);
    size_t host_end = strlen("https://");
    struct http_call call;

    if (!rest || !text_starts_with(endpoint, "https://"))
        return;
    host_end += strcspn(endpoint + host_end, "/");
    destination.spec = &spec;
    spec.invocation_endpoint = endpoint;
    connection.spec = &connection_spec;
    connection_spec.auth_parameters = &auth;
    target.http_parameters = &http;
    entry.key = entry.value = parameter;
    http.path_parameter_values = (char *[]){parameter, parameter};
    http.n_path_parameter_values = 2;
    http.header_parameters = http.query_string_parameters = &entries;
    http.n_header_parameters = http.n_query_string_parameters = 1;
    if (http_call_build(&destination, &connection, &target, rest, &call)) {
        const char *url = buffer_text(&call.url);

        must(strncmp(url, endpoint, host_end) == 0 && strchr("/?&", url[host_end]));
        must_imply(strpbrk(url, "\r\n #"), strpbrk(endpoint, "\r\n #"));
        for (size_t i = 0; i < call.n_headers; i++)
            must(!strpbrk(call.headers[i], "\r\n"));
    }
    http_call_fini(&call);
}

/* ---- trust policies */

static const struct trust_rewrite deleted_role = {"arn:aws:iam::000000000000:role/r", "AROA1",
                                                  "arn:aws:sts::000000000000:assumed-role/r/"};

/* In a policy, a single value stands for a list of one. Return NULL at the end. */
static json_t *item_of(json_t *list, size_t index)
{
    return json_is_array(list) ? json_array_get(list, index) : index == 0 ? list : NULL;
}

static void replace_principals(json_t *list)
{
    json_t *principal;

    for (size_t i = 0; (principal = item_of(list, i)); i++) {
        const char *name = json_string_value(principal);
        scope(text_free) char *session = text_starts_with(name, deleted_role.sessions)
                                             ? mem_format("%s:%s", deleted_role.replacement,
                                                          name + strlen(deleted_role.sessions))
                                             : NULL;

        if (session || text_equals(name, deleted_role.arn))
            json_string_set(principal, session ? session : deleted_role.replacement);
    }
}

/* Editing the text must have the same result as editing the parsed document. */
static void run_trust(const struct sample *sample)
{
    json_auto_t *expected = NULL, *found = NULL;
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL, *rewritten = NULL;
    json_t *statement;

    rewritten = trust_rewrite_document(&deleted_role, sample->text);
    if (policy_parse(text_bytes(sample->text), POLICY_TRUST, &policy, &error) != 0)
        return;
    expected = json_loads(strchr(sample->text, '{'), 0, NULL); /* Skip a byte-order mark. */
    found = json_loads(strchr(rewritten ? rewritten : sample->text, '{'), 0, NULL);
    for (size_t i = 0; (statement = item_of(json_object_get(expected, "Statement"), i)); i++)
        replace_principals(json_object_get(json_object_get(statement, "Principal"), "AWS"));
    must(json_equal(found, expected));
}

/* ---- finding a request's operation, without libmicrohttpd's connection */

static struct buffer response_body;

__typeof__(MHD_lookup_connection_value) __wrap_MHD_lookup_connection_value;
__typeof__(MHD_create_response_from_buffer) __wrap_MHD_create_response_from_buffer,
    __real_MHD_create_response_from_buffer;
__typeof__(MHD_queue_response) __wrap_MHD_queue_response;

/* The connection is a list of "NAME: VALUE" strings, which ends with an empty one. */
const char *__wrap_MHD_lookup_connection_value(struct MHD_Connection *connection,
                                               enum MHD_ValueKind kind, const char *name)
{
    (void)kind;
    for (const char *line = (const char *)connection; *line; line += strlen(line) + 1)
        if (text_starts_with(line, name) && text_starts_with(line + strlen(name), ": "))
            return line + strlen(name) + strlen(": ");
    return NULL;
}

struct MHD_Response *__wrap_MHD_create_response_from_buffer(size_t len, void *body,
                                                            enum MHD_ResponseMemoryMode mode)
{
    buffer_append(&response_body, body, len);
    return __real_MHD_create_response_from_buffer(len, body, mode);
}

enum MHD_Result __wrap_MHD_queue_response(struct MHD_Connection *connection, unsigned status,
                                          struct MHD_Response *response)
{
    (void)connection, (void)response;
    must(status == MHD_HTTP_BAD_REQUEST);
    return MHD_YES;
}

static struct api *shared_api(void)
{
    static struct api *api;

    if (!api) {
        api = mem_new(struct api);
        operation_targets_init(&api->targets);
        counted_rows_init(api);
    }
    return api;
}

/* The parts are the method, the URI, the headers and the body. The refusal of an unknown operation
 * must be well-formed, although it quotes the request. */
static void run_request(const struct sample *sample)
{
    struct http_exchange exchange = {.api = shared_api()};
    char *rest = sample->text, *method = next_part(&rest), *uri = next_part(&rest);
    char *lines = next_part(&rest);
    scope(text_free) char *headers = rest ? mem_format("%s\n", lines) : NULL;
    json_auto_t *json = NULL;
    const char *body;

    if (!headers)
        return;
    for (char *at = headers; strsep(&at, "\n");)
        continue;
    exchange.connection = (struct MHD_Connection *)headers;
    exchange.method = method;
    exchange.uri = uri;
    exchange.content = text_bytes(rest);
    if (strchr(uri, '?'))
        presigned_read(text_bytes(strchr(uri, '?') + 1), &exchange.presigned);
    exchange.protocol = protocol_detect(&exchange);
    if (!protocol_operation(&exchange)) {
        must(answer_unserved(&exchange) == MHD_YES);
        body = buffer_text(&response_body);
        json = json_loads(body, 0, NULL);
        must_imply(*body == '{', json);
        must_imply(*body == '<', utf8_length(body) == response_body.len && !strstr(body, "<!"));
    }
    presigned_fini(&exchange.presigned);
    buffer_fini(&response_body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct parser parsers[] = {
        {"delivery_policy", run_delivery_policy},
        {"image_lifecycle", run_image_lifecycle},
        {"app_spec", run_app_spec},
        {"user_data", run_user_data},
        {"gzip", run_gzip},
        {"restic_secret", run_restic_secret},
        {"jwt", run_jwt},
        {"cors", run_cors},
        {"tagging", run_tagging},
        {"bucket_lifecycle", run_bucket_lifecycle},
        {"pem", run_pem},
        {"destination", run_destination},
        {"trust", run_trust},
        {"request", run_request},
        {0},
    };

    return parsers_run(parsers, data, size);
}
