/* Test the proxy to the operator's registry against a mock registry: what is forwarded, and what
 * clients receive. */
#include "proto/limits/api.h"
#include "server/api/sts/session.h"
#include "server/base/base64.h"
#include "server/manager/http/http_internal.h"
#include "server/services/ecr/manager/component.h"
#include "server/services/ecr/manager/image_registry.h"
#include "server/system/random_bytes.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"
#include "tests/unit/cluster_settings.h"
#include "tests/unit/mock_upstream.h"

static struct image_registry *operators_registry;

#define DIGEST   "sha256:0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b"
#define MANIFEST "{\"layers\":[{\"size\":3000},{\"size\":4}]}"

static void open_registry(void)
{
    scope(text_free) char *url = open_upstream(), *login = private_file("cais:behind\n");
    const struct image_registry_config config = {.url = url, .login = login};

    ck_assert_ptr_null(image_registry_open(&config, &operators_registry));
    world_settings.states[component_index(&ecr_component)] = operators_registry;
    unlink(login);
    world_open();
}

static void close_registry(void)
{
    world_close();
    image_registry_free(operators_registry);
    close(upstream.listener);
}

/* ---- a client */

/* Return "Authorization: Basic ...", as docker sends it after a login. The caller frees the
 * result. */
static char *login(void)
{
    struct reply reply =
        ask("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
            "X-Amz-Target: AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken\r\n",
            "{}");
    json_t *json = json_loads(reply.body, 0, NULL);
    char *header = mem_format("Authorization: Basic %s\r\n",
                              text_at(json, "authorizationData.0.authorizationToken"));

    json_decref(json);
    free(reply.body);
    return header;
}

static struct reply registry_call(const char *line, const char *more, const char *body)
{
    scope(text_free) char *authorization = login();
    scope(text_free) char *head = mem_format("%s HTTP/1.1\r\n%s%s", line, authorization, more);

    return ask(head, body);
}

static void create_repository(const char *more)
{
    scope(text_free) char *body = mem_format("{\"repositoryName\":\"web\"%s}", more);
    struct reply reply =
        ask("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
            "X-Amz-Target: AmazonEC2ContainerRegistry_V20150921.CreateRepository\r\n",
            body);

    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
}

TEST(a_client_without_a_login_gets_an_authentication_challenge)
{
    struct reply reply = ask("GET /v2/ HTTP/1.1\r\n", "");

    ck_assert_ptr_nonnull(strcasestr(reply.head, "\r\nWWW-Authenticate: Basic "));
    expect(&reply, 401, "\"UNAUTHORIZED\"");
    reply = ask("GET /v2/ HTTP/1.1\r\nAuthorization: Basic QVdTOng=\r\n", ""); /* AWS:x */
    expect(&reply, 401, "get-login-password");
    reply = registry_call("GET /v2/", "", "");
    expect(&reply, 200, "{}");
}

TEST(unknown_repositories_and_invalid_names_get_registry_errors)
{
    struct reply reply = registry_call("GET /v2/web/manifests/v7", "", "");

    expect(&reply, 404, "\"NAME_UNKNOWN\"");
    reply = registry_call("DELETE /v2/web/manifests/v7", "", "");
    expect(&reply, 405, "\"UNSUPPORTED\"");
    reply = registry_call("GET /v2/Web/manifests/v7", "", "");
    expect(&reply, 400, "\"NAME_INVALID\"");
    reply = registry_call("GET /v2/web/manifests/sha256:0", "", "");
    expect(&reply, 400, "\"MANIFEST_INVALID\"");
}

TEST(a_registry_that_hangs_up_is_unavailable)
{
    struct reply reply;

    create_repository("");
    start_upstream("");
    reply = registry_call("PUT /v2/web/manifests/v7", "", MANIFEST);
    end();
    expect(&reply, 502, "registry does not answer");
}

TEST(clients_stay_with_cais)
{
    struct reply reply;

    create_repository("");
    start_upstream(
        "HTTP/1.1 202 Accepted\r\nLocation: http://127.0.0.1:%u/v2/web/blobs/uploads/1?_state=a\r\n"
        "Content-Length: 0\r\nSet-Cookie: a=b\r\n\r\n");
    reply = registry_call("POST /v2/web/blobs/uploads/?from=api&mount=" DIGEST, "", "");
    end();
    ck_assert_ptr_nonnull(strstr(reply.head, "\r\nLocation: /v2/web/blobs/uploads/1?_state=a\r\n"));
    ck_assert_ptr_null(strcasestr(reply.head, "Set-Cookie"));
    expect(&reply, 202, "");
    ck_assert_ptr_eq(strstr(upstream.received[0], "POST /v2/web/blobs/uploads/ HTTP/1.1\r\n"),
                     upstream.received[0]);
    /* cais:behind */
    ck_assert_ptr_nonnull(
        strstr(upstream.received[0], "Authorization: Basic Y2FpczpiZWhpbmQ=\r\n"));
}

TEST(a_layer_that_is_elsewhere_is_fetched_from_there)
{
    struct reply reply;

    create_repository("");
    start_upstream(
        "HTTP/1.1 307 Temporary Redirect\r\nLocation: http://127.0.0.1:%u/store?key=1\r\n"
        "Content-Length: 0\r\nConnection: close\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nlayer");
    reply = registry_call("GET /v2/web/blobs/" DIGEST, "", "");
    end();
    ck_assert_ptr_null(strcasestr(reply.head, "Location"));
    expect(&reply, 200, "layer");
    ck_assert_ptr_eq(strstr(upstream.received[1], "GET /store?key=1 HTTP/1.1\r\n"),
                     upstream.received[1]);
    ck_assert_ptr_null(strstr(upstream.received[1], "Authorization"));
}

TEST(a_store_that_refuses_a_layer_is_not_the_registry)
{
    struct reply reply;

    create_repository("");
    start_upstream(
        "HTTP/1.1 307 Temporary Redirect\r\nLocation: http://127.0.0.1:%u/store?key=1\r\n"
        "Content-Length: 0\r\nConnection: close\r\n\r\n",
        "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    reply = registry_call("GET /v2/web/blobs/" DIGEST, "", "");
    end();
    expect(&reply, 502, "redirected to another server");
}

TEST(a_registry_that_does_not_know_us_is_not_the_client_s_fault)
{
    struct reply reply;

    create_repository("");
    start_upstream("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"behind\"\r\n"
                   "Content-Length: 0\r\nConnection: close\r\n\r\n");
    reply = registry_call("GET /v2/web/manifests/v7", "", "");
    end();
    ck_assert_ptr_null(strcasestr(reply.head, "WWW-Authenticate"));
    expect(&reply, 502, "--registry-login");
}

#define CREATED "HTTP/1.1 201 Created\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"

TEST(an_image_is_listed_by_the_time_its_push_returns)
{
    struct reply reply;

    create_repository(",\"imageTagMutability\":\"IMMUTABLE\"");
    start_upstream(CREATED);
    reply = registry_call("PUT /v2/web/manifests/v7", "Content-Type: application/x-manifest\r\n",
                          MANIFEST);
    end();
    expect(&reply, 201, "");
    ck_assert_ptr_nonnull(strstr(upstream.received[0], "\r\n\r\n" MANIFEST));
    reply = ask("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                "X-Amz-Target: AmazonEC2ContainerRegistry_V20150921.DescribeImages\r\n",
                "{\"repositoryName\":\"web\"}");
    ck_assert_ptr_nonnull(strstr(reply.body, "\"imageSizeInBytes\":3004"));
    ck_assert_ptr_nonnull(strstr(reply.body, "application/x-manifest"));
    expect(&reply, 200, "\"imageTags\":[\"v7\"]");
    /* The request to move the tag to another image is not forwarded to the registry. */
    reply = registry_call("PUT /v2/web/manifests/v7", "", "{}");
    expect(&reply, 400, "\"TAG_INVALID\"");
}

TEST(an_image_that_nobody_could_record_is_to_be_pushed_again)
{
    scope(text_free) char *authorization = NULL, *head = NULL;
    struct reply reply;

    create_repository("");
    authorization = login();
    head = mem_format("PUT /v2/web/manifests/v7 HTTP/1.1\r\n%s", authorization);
    start_upstream(CREATED);
    world_force(CALL_NO_LEADER);
    reply = ask(head, MANIFEST);
    end();
    expect(&reply, 503, "push it again");
}

/* Return "Authorization: Basic ..." for a login with this session name and expiry. The caller frees
 * the result. */
static char *login_of(const char *name, uint64_t expires_ms)
{
    State__Settings settings = current_settings();
    Sts__Session session = STS__SESSION__INIT;
    scope(text_free) char *password = NULL, *pair = NULL;
    scope(buffer_fini) struct buffer encoded = {0};

    session.name = (char *)(uintptr_t)name;
    SET(&session, expires_ms, expires_ms);
    ck_assert_int_eq(login_issue(&settings, &session, random_bytes, &password), 0);
    pair = mem_format("AWS:%s", password);
    base64_append((struct bytes){pair, strlen(pair)}, &encoded);
    return mem_format("Authorization: Basic %s\r\n", buffer_text(&encoded));
}

static struct reply request_with(const char *line, const char *authorization)
{
    scope(text_free) char *head = mem_format("%s HTTP/1.1\r\n%s", line, authorization);

    return ask(head, "{}");
}

TEST(a_worker_s_login_pulls_and_pushes_nothing)
{
    scope(text_free) char *login = login_of("image-pull", UINT64_MAX);
    struct reply reply;

    create_repository("");
    start_upstream("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}");
    reply = request_with("GET /v2/web/manifests/v7", login);
    end();
    expect(&reply, 200, "{}");
    reply = request_with("PUT /v2/web/manifests/v7", login);
    expect(&reply, 403, "\"DENIED\"");
    reply = request_with("POST /v2/web/blobs/uploads/", login);
    expect(&reply, 403, "may only pull");
}

TEST(a_login_ends)
{
    scope(text_free) char *login = login_of("image-pull", 1);
    struct reply reply = request_with("GET /v2/", login);

    expect(&reply, 401, "expired");
}

TEST(a_manifest_has_a_limit)
{
    scope(text_free) char *body = mem_zeroed(1, LIMIT_BODY_BYTES + 2);
    struct reply reply;

    create_repository("");
    memset(body, ' ', LIMIT_BODY_BYTES + 1);
    reply = registry_call("PUT /v2/web/manifests/v7", "", body);
    expect(&reply, 413, "\"SIZE_INVALID\"");
    world.api->body_bytes += LIMIT_API_BODIES_BYTES;
    reply = registry_call("PUT /v2/web/manifests/v7", "", body + 1);
    expect(&reply, 429, "no buffer space");
}

SUITE(.set_up = open_registry, .tear_down = close_registry);
