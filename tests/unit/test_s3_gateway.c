/* Tests the S3 gateway and the expiry of objects against a mock store: which requests never reach
 * the store, and what clients receive when it fails. */
#include "proto/limits/api.h"
#include "server/api/kit/tables_write.h"
#include "server/base/text.h"
#include "server/manager/http/http_internal.h"
#include "server/services/s3/api/settings.h"
#include "server/services/s3/manager/component.h"
#include "server/services/s3/manager/s3_expiry.h"
#include "server/services/s3/manager/s3_store.h"
#include "tests/unit/access_world.h"
#include "tests/unit/mock_upstream.h"

static struct s3_store *operators_store;

#define KEYS                   "aws_access_key_id = a\naws_secret_access_key = b\n"
/* The body ends with the connection. */
#define RESPONSE(status, rest) "HTTP/1.1 " status " X\r\nConnection: close\r\n" rest
#define EMPTY(status)          RESPONSE(status, "Content-Length: 0\r\n\r\n")
#define XML(root, content)     RESPONSE("200", "\r\n<" root ">" content "</" root ">")
#define DELETE_A               "<Delete><Object><Key>a</Key></Object></Delete>"

static char *try_store(const char *url, const char *keys, struct s3_store **out)
{
    scope(text_free) char *path = private_file(keys);
    char *error = s3_store_open(&(struct s3_store_config){.url = url, .keys = path}, out);

    unlink(path);
    return error;
}

static void open_gateway(void)
{
    scope(text_free) char *url = open_upstream();

    ck_assert_ptr_null(try_store(url, KEYS, &operators_store));
    world_settings.states[component_index(&s3_component)] = operators_store;
    s3_store_set_kind(operators_store, S3_STORE_OTHER);
    open_empty_access();
}

static void close_gateway(void)
{
    close_access();
    s3_store_free(operators_store);
    close(upstream.listener);
}

static const char *const misconfigurations[][3] = {
    {"127.0.0.1:1", KEYS, "not a valid store URL"},
    {"http://127.0.0.1:1/bucket", KEYS, "not a valid store URL"},
    {"http://127.0.0.1:1/", "aws_access_key_id = a\n", "must have the line `aws_secret_access_key"},
    {"http://127.0.0.1:1", KEYS "store = seaweed\n", "must be seaweedfs"},
    {"http://127.0.0.1:1", KEYS "lifecyle = cais\n", ":3: the line must be"},
    {"http://127.0.0.1:1", "[a]\n" KEYS "[b]\n" KEYS, ":4: a second profile"},
};

TEST(a_misconfigured_store_is_refused, .in = "configuration", .rows = ROWS(misconfigurations))
{
    const char *const *row = misconfigurations[_i];
    struct s3_store *store;
    scope(text_free) char *error = try_store(row[0], row[1], &store);

    ck_assert_msg(error && strstr(error, row[2]), "%s", error);
}

/* ---- requests */

/* The signature is only checked if `key` is a user's. */
static struct reply s3_as(const char *key, const char *line, const char *headers, const char *body)
{
    scope(text_free) char *head =
        mem_format("%s HTTP/1.1\r\nAuthorization: AWS4-HMAC-SHA256 "
                   "Credential=%s/20260801/us-east-1/s3/aws4_request, "
                   "SignedHeaders=host;x-amz-date, Signature=" HEX32 HEX32 "\r\n"
                   "X-Amz-Date: 20260801T000000Z\r\n%s",
                   line, key, headers);

    return ask(head, body);
}

static void expect_s3(const char *line, const char *headers, const char *body, int status,
                      const char *substring)
{
    struct reply reply = s3_as("ANY", line, headers, body);

    expect(&reply, status, substring);
}

TEST(every_amz_header_must_be_signed)
{
    struct reply reply = s3_as(eve.key, "PUT /b-1/a", "X-Amz-Copy-Source: b-2/a\r\n", "");

    expect(&reply, 403, "not signed: X-Amz-Copy-Source");
    reply = ask("GET /b-1/a?AWSAccessKeyId=a&Signature=b HTTP/1.1\r\n", "");
    expect(&reply, 400, "Please use AWS4-HMAC-SHA256");
}

TEST(a_damaged_list_of_objects_deletes_nothing)
{
    expect_s3("POST /b-1?delete", "Content-MD5: AAAAAAAAAAAAAAAAAAAAAA==\r\n", DELETE_A, 400,
              "BadDigest");
    expect_s3("POST /b-1?delete", "x-amz-content-sha256: " HEX32 HEX32 "\r\n", DELETE_A, 400,
              "XAmzContentSHA256Mismatch");
    expect_s3("POST /b-1?delete",
              "x-amz-content-sha256: STREAMING-UNSIGNED-PAYLOAD-TRAILER\r\n"
              "x-amz-decoded-content-length: 999\r\n",
              "2e\r\n" DELETE_A "\r\n", 400, "IncompleteBody");
}

TEST(a_request_beyond_a_limit_is_refused)
{
    scope(text_free) char *long_body = mem_format("%*s", LIMIT_BODY_BYTES + 2, DELETE_A);
    scope(buffer_fini) struct buffer headers = {0}, objects = {0};

    for (int i = 0; i < 64; i++)
        buffer_append_format(&headers, "x-amz-meta-%d: a\r\n", i);
    expect_s3("PUT /b-1/a", buffer_text(&headers), "a", 400, "MetadataTooLarge");
    for (int i = 0; i <= 1000; i++)
        buffer_append_format(&objects, "%s<Object><Key>a</Key></Object>", i ? "" : "<Delete>");
    buffer_append_text(&objects, "</Delete>");
    expect_s3("POST /b-1?delete", "", buffer_text(&objects), 400, "MalformedXML");
    expect_s3("POST /b-1?delete", "", long_body, 400, "MaxMessageLengthExceeded");
    world.api->body_bytes += LIMIT_API_BODIES_BYTES;
    expect_s3("POST /b-1?delete", "", DELETE_A, 503, "SlowDown");
}

static const struct {
    enum s3_store_kind kind;
    const char *line, *response;
    int status;
    const char *substring;
} failures[] = {
    {S3_STORE_OTHER, "PUT /b-1/a", "", 503, "ServiceUnavailable"},
    {S3_STORE_OTHER, "PUT /b-1/a", EMPTY("403"), 502, "--s3-keys"},
    {S3_STORE_OTHER, "PUT /b-1?versioning", EMPTY("501"), 501, "support PutBucketVersioning"},
    {S3_STORE_OTHER, "GET /b-1?policy", "", 503, "ServiceUnavailable"},
    /* A write must not be forwarded if the checks before it have failed. */
    {S3_STORE_UNKNOWN, "PUT /b-1/a", EMPTY("500"), 503, "responded with status 500"},
    {S3_STORE_SEAWEEDFS, "PUT /b-1/a", "", 503, "ServiceUnavailable"},
    {S3_STORE_SEAWEEDFS, "PUT /b-1/a", EMPTY("403"), 502, "--s3-keys"},
};

TEST(a_failure_of_the_store_is_a_server_error, .rows = ROWS(failures))
{
    s3_store_set_kind(operators_store, failures[_i].kind);
    start_upstream(failures[_i].response);
    expect_s3(failures[_i].line, "", *failures[_i].line == 'P' ? "a" : "", failures[_i].status,
              failures[_i].substring);
    end();
}

#define NULL_VERSION(size, etag, type)                                                             \
    RESPONSE("200", "x-amz-version-id: null\r\nContent-Length: " size "\r\nETag: \"" etag          \
                    "\"\r\nContent-Type: " type "\r\n\r\n")
#define VERSIONED XML("VersioningConfiguration", "<Status>Enabled</Status>")

/* The responses after the store has reported that there is no directory "d/". */
static const struct {
    int status;
    const char *responses[5];
} parents[] = {
    /* Others have created the directory since, and may have removed it again. */
    {200, {NULL_VERSION("0", "", "a/b"), VERSIONED, EMPTY("404"), EMPTY("200")}},
    {200, {NULL_VERSION("0", "e", "httpd/unix-directory"), VERSIONED, EMPTY("404"), EMPTY("200")}},
    {200, {NULL_VERSION("0", "e", "a/b"), EMPTY("200"), VERSIONED, EMPTY("404"), EMPTY("200")}},
    /* "d" is an object. */
    {409, {NULL_VERSION("0", "e", "a/b"), EMPTY("404")}},
    {409, {NULL_VERSION("1", "e", "httpd/unix-directory"), EMPTY("404")}},
};

TEST(a_new_directory_is_not_confused_with_an_object, .rows = ROWS(parents))
{
    const char *const *next = parents[_i].responses, *no_directory = EMPTY("404");

    s3_store_set_kind(operators_store, S3_STORE_SEAWEEDFS);
    start_upstream(no_directory, next[0], next[1], next[2], next[3], next[4]);
    expect_s3("PUT /b-1/d/a", "", "a", parents[_i].status,
              parents[_i].status == 409 ? "ExistingObjectIsFile" : "");
    end();
}

/* ---- expiry */

#define LONG_AGO        "<LastModified>2020-01-01T00:00:00.000Z</LastModified>"
#define VERSIONS(items) XML("ListVersionsResult", "<IsTruncated>false</IsTruncated>" items)
#define RULE(action)                                                                               \
    "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter></Filter>" action               \
    "</Rule></LifecycleConfiguration>"

static void as_leader(struct core *core, struct core_status *out)
{
    (void)core;
    *out = (struct core_status){.term = 1, .ready = true};
}

/* Sweep this many pages of the bucket b-1. */
static void sweep(const char *rules, int pages)
{
    struct controller *sweeper = s3_expiry_new(operators_store);
    Bucket__Setting setting = BUCKET__SETTING__INIT;
    uint64_t now_ms = 1;
    struct txn *txn;

    setting.bucket = "b-1";
    setting.name = S3_LIFECYCLE;
    setting.document = (char *)rules;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put(txn, &bucket_setting_table, &setting), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
    controller_attach(sweeper,
                      &(struct controller_host){.handle.status = as_leader, .env = world.env});
    while (pages-- > 0)
        now_ms = controller_step(sweeper, now_ms, world.time_ms);
    end();
    sweeper->is_stopping = true;
    controller_step(sweeper, now_ms, world.time_ms);
    controller_free(sweeper);
}

#define UPLOAD(key) "<Upload><Key>" key "</Key><UploadId>7</UploadId></Upload>"

TEST(only_an_upload_with_an_old_part_is_aborted)
{
    start_upstream(VERSIONS(""),
                   XML("ListMultipartUploadsResult", UPLOAD("new") UPLOAD("unknown") UPLOAD("old")),
                   XML("ListPartsResult", ""), EMPTY("500"),
                   XML("ListPartsResult", "<Part>" LONG_AGO "</Part>"), EMPTY("204"));
    sweep(RULE("<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>"
               "</AbortIncompleteMultipartUpload>"),
          2);
    ck_assert(text_starts_with(upstream.received[5], "DELETE /b-1/old?uploadId=7 "));
}

#define VERSION(id, is_latest)                                                                     \
    "<Version><Key>a</Key><VersionId>" id "</VersionId><IsLatest>" is_latest                       \
    "</IsLatest>" LONG_AGO "</Version>"
#define HEAD(day, id)                                                                              \
    RESPONSE("200", "ETag: \"e\"\r\nLast-Modified: " day " Jan 2020 00:00:00 GMT\r\n"              \
                    "x-amz-version-id: " id "\r\n\r\n")

/* The responses to HEAD for the version, HEAD for the key, and DELETE. */
static const char *const null_versions[][3] = {
    {HEAD("Wed, 01", "null"), HEAD("Wed, 01", "v2"), EMPTY("204")},
    {HEAD("Wed, 01", "null"), HEAD("Wed, 01", "null")}, /* It is current again. */
    {HEAD("Wed, 01", "null"), EMPTY("500")},
    {HEAD("Thu, 02", "null")}, /* It was overwritten. */
    {EMPTY("500")},
};

TEST(a_version_without_an_id_expires_only_if_it_is_still_replaced, .rows = ROWS(null_versions))
{
    start_upstream(VERSIONS(VERSION("v2", "true") VERSION("null", "false")), null_versions[_i][0],
                   null_versions[_i][1], null_versions[_i][2]);
    sweep(RULE("<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
               "</NoncurrentVersionExpiration>"),
          1);
    ck_assert_int_eq(text_starts_with(upstream.received[3], "DELETE /b-1/a?versionId=null ") &&
                         strstr(upstream.received[3], "if-match: \"e\""),
                     _i == 0);
}

SUITE(.set_up = open_gateway, .tear_down = close_gateway);
CASE("configuration");
