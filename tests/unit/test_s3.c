/* Test how S3 requests are parsed, which permissions they need, and how they are forwarded. */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/policy/keys.h"
#include "server/services/s3/api/api.h"
#include "tests/unit/cases.h"
#include "tests/unit/cluster_settings.h"

#define A   "arn:aws:s3:::"
#define HEX "0123456789abcdef"

/* Header callback for a request with one header, whose value is `context`: x-amz-tagging if it
 * starts with '#', a checksum if it starts with '=', otherwise x-amz-copy-source. */
static const char *header_of(const void *context, const char *name, size_t index)
{
    const char *value = context;
    const char *only = !value          ? ""
                       : *value == '#' ? "x-amz-tagging"
                       : *value == '=' ? "x-amz-checksum-sha256"
                                       : "x-amz-copy-source";

    return index == 0 && strcmp(name, only) == 0 ? value + strspn(value, "#=") : NULL;
}

static struct http_request http_of(const char *method, const char *uri, const char *header)
{
    return (struct http_request){
        .method = method, .uri = uri, .header = header_of, .context = header};
}

/* Return whether every request has this condition key. */
static bool is_common(const char *key)
{
    return strcmp(key, "s3:ResourceAccount") == 0 || strcmp(key, "s3:signatureversion") == 0 ||
           strcmp(key, "s3:authType") == 0;
}

/* Print "s3:GetObject arn:aws:s3:::b/k key=value" for each required permission, separated by
 * commas. */
static void print_needs(const struct s3_request *request, struct buffer *out)
{
    State__Settings settings = current_settings();
    struct access access = {.subject = request, .settings = &settings};

    s3_declare_needs(&access);
    for (const struct access_need *need = access.needs; need; need = need->next) {
        buffer_append_format(out, "%s%s %s", out->len ? ", " : "", need->action, need->resource);
        for (size_t i = 0; i < need->key_count; i++)
            if (!is_common(need->keys[i].name))
                buffer_append_format(out, " %s=%s", need->keys[i].name + strlen("s3:"),
                                     need->keys[i].values[0]);
    }
    access_fini(&access);
}

static const struct {
    const char *method, *uri, *header;
    const char *name;  /* The operation's name. */
    const char *needs; /* The required permissions. */
    const char *store; /* The URI sent to the store; NULL: same as `uri`. */
} requests[] = {
    {"GET", "/", NULL, "ListBuckets", "s3:ListAllMyBuckets *", NULL},
    {"GET", "/?x-id=ListBuckets", NULL, "ListBuckets", "s3:ListAllMyBuckets *", "/"},
    {"GET", "/b-1?list-type=2&prefix=a%2Fb&delimiter=/&max-keys=5", NULL, "ListObjectsV2",
     "s3:ListBucket " A "b-1 prefix=a/b delimiter=/ max-keys=5",
     "/b-1?list-type=2&prefix=a%2Fb&delimiter=%2F&max-keys=5"},
    {"GET", "/b-1/", NULL, "ListObjects", "s3:ListBucket " A "b-1", "/b-1"},
    {"GET", "/b-1?prefix=", NULL, "ListObjects", "s3:ListBucket " A "b-1 prefix=", NULL},
    {"GET", "/b-1?location", NULL, "GetBucketLocation", "s3:GetBucketLocation " A "b-1",
     "/b-1?location="},
    {"GET", "/b-1?versions", NULL, "ListObjectVersions", "s3:ListBucketVersions " A "b-1",
     "/b-1?versions="},
    {"GET", "/b-1?uploads", NULL, "ListMultipartUploads", "s3:ListBucketMultipartUploads " A "b-1",
     "/b-1?uploads="},
    {"HEAD", "/b-1", NULL, "HeadBucket", "s3:ListBucket " A "b-1", NULL},
    {"DELETE", "/b-1", NULL, "DeleteBucket", "s3:DeleteBucket " A "b-1", NULL},
    {"PUT", "/b-1?versioning=", NULL, "PutBucketVersioning", "s3:PutBucketVersioning " A "b-1",
     NULL},
    {"GET", "/b-1/a%20b/%C3%BC+%26.txt", NULL, "GetObject", "s3:GetObject " A "b-1/a b/ü+&.txt",
     "/b-1/a%20b/%C3%BC%2B%26.txt"},
    /* File-based stores treat a/b/ as a/b. */
    {"GET", "/b-1/a%2Fb/", NULL, "GetObject",
     "s3:GetObject " A "b-1/a/b/, s3:GetObject " A "b-1/a/b", "/b-1/a/b/"},
    {"GET", "/b-1/a.versions/v_7", NULL, "GetObject",
     "s3:GetObject " A "b-1/a.versions/v_7, s3:GetObject " A "b-1/a", NULL},
    {"GET", "/b-1/%5Ca%5C%5Cb%5C", NULL, "GetObject",
     "s3:GetObject " A "b-1/\\a\\\\b\\, s3:GetObject " A "b-1/a/b/, s3:GetObject " A "b-1/a/b",
     NULL},
    {"GET", "/b-1/k?versionId=", NULL, "GetObject", "s3:GetObject " A "b-1/k", NULL},
    {"PUT", "/b-1/k", "other%2Fa%2Fb%252F", "CopyObject",
     "s3:PutObject " A "b-1/k x-amz-copy-source=other/a/b%2F, s3:GetObject " A "other/a/b%2F",
     NULL},
    {"PUT", "/b-1/k", "%2fother%2fa?versionId=", "CopyObject",
     "s3:PutObject " A "b-1/k x-amz-copy-source=other/a, s3:GetObject " A "other/a", NULL},
    {"GET", "/b-1/a.versions/7", NULL, "GetObject", "s3:GetObject " A "b-1/a.versions/7", NULL},
    {"PUT", "/b-1/k", "/other/x/", "CopyObject",
     "s3:PutObject " A "b-1/k x-amz-copy-source=other/x/, s3:GetObject " A "other/x/, "
     "s3:GetObject " A "other/x",
     NULL},
    {"GET", "/b-1/k?versionId=7", NULL, "GetObject", "s3:GetObjectVersion " A "b-1/k VersionId=7",
     NULL},
    {"HEAD", "/b-1/k", NULL, "HeadObject", "s3:GetObject " A "b-1/k", NULL},
    {"GET", "/b-1/k?X-Amz-Signature=0&response-content-type=a/b", NULL, "GetObject",
     "s3:GetObject " A "b-1/k", "/b-1/k?response-content-type=a%2Fb"},
    {"PUT", "/b-1/k", NULL, "PutObject", "s3:PutObject " A "b-1/k", NULL},
    {"PUT",
     "/b-1/k?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=a&X-Amz-Date=b&X-Amz-Expires=1"
     "&X-Amz-SignedHeaders=host&X-Amz-Security-Token=t&X-Amz-Content-Sha256=UNSIGNED-PAYLOAD"
     "&x-amz-acl=private&x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32"
     "&X-Amz-Signature=0&x-id=PutObject",
     NULL, "PutObject", "s3:PutObject " A "b-1/k", "/b-1/k"},
    {"PUT", "/b-1/k", "#a=b", "PutObject",
     "s3:PutObject " A "b-1/k, s3:PutObjectTagging " A "b-1/k", NULL},
    {"PUT", "/b-1/k", "/other/from%20x?versionId=1", "CopyObject",
     "s3:PutObject " A "b-1/k x-amz-copy-source=other/from x, "
     "s3:GetObjectVersion " A "other/from x VersionId=1",
     NULL},
    {"PUT", "/b-1/k?partNumber=1&uploadId=u", "other/k", "UploadPartCopy",
     "s3:PutObject " A "b-1/k x-amz-copy-source=other/k, s3:GetObject " A "other/k", NULL},
    {"POST", "/b-1/k?uploads", NULL, "CreateMultipartUpload", "s3:PutObject " A "b-1/k",
     "/b-1/k?uploads="},
    {"PUT", "/b-1/k?partNumber=1&uploadId=u", NULL, "UploadPart", "s3:PutObject " A "b-1/k", NULL},
    {"POST", "/b-1/k?uploadId=u", NULL, "CompleteMultipartUpload", "s3:PutObject " A "b-1/k", NULL},
    {"GET", "/b-1/k?uploadId=u", NULL, "ListParts", "s3:ListMultipartUploadParts " A "b-1/k", NULL},
    {"DELETE", "/b-1/k?uploadId=u", NULL, "AbortMultipartUpload",
     "s3:AbortMultipartUpload " A "b-1/k", NULL},
    {"DELETE", "/b-1/k", NULL, "DeleteObject", "s3:DeleteObject " A "b-1/k", NULL},
    {"DELETE", "/b-1/k?versionId=7", NULL, "DeleteObject",
     "s3:DeleteObjectVersion " A "b-1/k VersionId=7", NULL},
    {"GET", "/b-1/k?tagging", NULL, "GetObjectTagging", "s3:GetObjectTagging " A "b-1/k",
     "/b-1/k?tagging="},
};

TEST(a_request_needs_its_action_on_what_it_names, .rows = ROWS(requests))
{
    const struct http_request http =
        http_of(requests[_i].method, requests[_i].uri, requests[_i].header);
    scope(buffer_fini) struct buffer needs = {0};
    struct s3_request request = {0};
    struct s3_refusal refusal = {0};

    ck_assert_msg(s3_read(&http, &request, &refusal) == 0, "%s", refusal.text);
    ck_assert_str_eq(request.row->operation.name + strlen("s3."), requests[_i].name);
    print_needs(&request, &needs);
    ck_assert_str_eq(buffer_text(&needs), requests[_i].needs);
    ck_assert_str_eq(request.uri, requests[_i].store ? requests[_i].store : requests[_i].uri);
    s3_request_fini(&request);
}

/* Each key that a policy may name has a value in some request. */
TEST(conditions_know_the_headers)
{
    State__Settings settings = current_settings();
    const struct http_request http = http_of("PUT", "/b-1/k?X-Amz-Signature=0", NULL);
    struct s3_request request = {0};
    struct s3_refusal refusal = {0};
    struct access access = {.subject = &request, .settings = &settings};

    ck_assert_int_eq(s3_read(&http, &request, &refusal), 0);
    for (size_t i = 0; i < S3_KEY_HEADERS; i++)
        request.key_header_values[i] = mem_string("x");
    s3_declare_needs(&access);
    ck_assert_uint_eq(access.needs->key_count, S3_KEY_HEADERS + 3);
    for (size_t i = 0; i < access.needs->key_count; i++) {
        ck_assert_msg(key_is_known(access.needs->keys[i].name), "%s", access.needs->keys[i].name);
        if (strcmp(access.needs->keys[i].name, "s3:authType") == 0)
            ck_assert_str_eq(access.needs->keys[i].values[0], "REST-QUERY-STRING");
    }
    access_fini(&access);
    s3_request_fini(&request);
}

static const struct {
    const char *method, *uri, *header;
    const char *code, *substring;
} refused[] = {
    {"GET", "/b-1?inventory", NULL, "NotImplemented", "GET on a bucket with ?inventory"},
    {"PUT", "/b-1?website", NULL, "NotImplemented", "PUT on a bucket with ?website"},
    {"PUT", "/b-1/k?acl", NULL, "NotImplemented", "PUT on an object with ?acl"},
    {"GET", "/b-1/k?list-type=2&torrent", NULL, "NotImplemented", "?list-type"},
    {"POST", "/b-1/k?select&select-type=2", NULL, "NotImplemented", "POST on an object"},
    {"PATCH", "/b-1/k", NULL, "NotImplemented", "PATCH"},
    {"GET", "/b-1?list-type=2&prefix=a&prefix=b", NULL, "InvalidArgument", "duplicate: prefix"},
    {"GET", "/b-1?list-type=2&%70refix=a&prefix=b", NULL, "InvalidArgument", "duplicate: prefix"},
    {"GET", "/b-1/a/../../c/k", NULL, "InvalidArgument", "dots"},
    {"GET", "/b-1/a/%2e%2E/k", NULL, "InvalidArgument", "dots"},
    {"GET", "/b-1/a%2F..%2Fk", NULL, "InvalidArgument", "dots"},
    {"GET", "/b-1/a/..%5C..%5Cc%5Ck", NULL, "InvalidArgument", "dots"},
    {"GET", "/b-1/%5C", NULL, "InvalidArgument", "empty"},
    {"PUT", "/b-1/k", "other%2Fa%5C..%5Cb", "InvalidArgument", "dots"},
    {"PUT", "/b-1/k", "other%2F..%2Fb-2%2Fk", "InvalidArgument", "dots"},
    {"GET", "/b-1/k?versionId=a%5C..", NULL, "InvalidArgument", "versionId"},
    {"GET", "/b-1/a.versions/v_" HEX HEX, NULL, "InvalidArgument", "own data"},
    {"PUT", "/b-1/k", "b-1/a.versions%5Cv_" HEX HEX, "InvalidArgument", "own data"},
    {"GET", "/b-1/.uploads/" HEX HEX HEX "/0001.part", NULL, "InvalidArgument", "own data"},
    {"DELETE", "/tables/arn:aws:s3tables:r:1:bucket/b/n/t", NULL, "InvalidArgument", "own data"},
    {"PUT", "/b-1/k?uploadId=u", NULL, "InvalidArgument", "Part number"},
    {"PUT", "/b-1/k?uploadId=u&partNumber=-1", NULL, "InvalidArgument", "Part number"},
    {"GET", "/b-1/./k", NULL, "InvalidArgument", "dots"},
    {"GET", "/b-1//k", NULL, "InvalidArgument", "empty"},
    {"GET", "/b-1/a//k", NULL, "InvalidArgument", "empty"},
    {"GET", "/b-1/a%0Ab", NULL, "InvalidArgument", "control"},
    {"GET", "/b-1/a%00b", NULL, "InvalidArgument", "UTF-8"},
    {"GET", "/b-1?prefix=../other/", NULL, "InvalidArgument", "prefix"},
    {"GET", "/b-1?prefix=a//b", NULL, "InvalidArgument", "prefix"},
    {"GET", "/b-1?marker=a/../../other/k", NULL, "InvalidArgument", "marker"},
    {"PUT", "/b-1/k?partNumber=1&uploadId=../u", NULL, "InvalidArgument", "uploadId"},
    {"GET", "/..", NULL, "InvalidBucketName", ".."},
    {"GET", "/%2e%2e/k", NULL, "InvalidBucketName", ".."},
    {"GET", "/Big/k", NULL, "InvalidBucketName", "Big"},
    /* SDKs move headers into the query when they presign a URL. */
    {"PUT", "/b-1/k?X-Amz-Signature=0&x-amz-copy-source=b-2/k", NULL, "NotImplemented",
     "x-amz-copy-source"},
    {"PUT", "/b-1/k?X-Amz-Signature=0&x-amz-meta-a=b", NULL, "NotImplemented", "x-amz-meta-a"},
    {"PUT", "/b-1/k?X-Amz-Signature=0&x-amz-acl=public-read", NULL, "NotImplemented", "x-amz-acl"},
    {"POST", "/b-1/k?uploadId=u", "=AA", "NotImplemented", "omit x-amz-checksum-sha256"},
    {"PUT", "/b-1/k", "other", "InvalidArgument", "Copy Source"},
    {"PUT", "/b-1/k", "/b-2/k?versionId=..", "InvalidArgument", "Copy Source"},
    {"PUT", "/b-1/k", "/other/../b-2/k", "InvalidArgument", "dots"},
    {"PUT", "/b-1/k", "arn:aws:s3:us-east-1:000000000000:accesspoint/a/object/k",
     "InvalidBucketName", "arn"},
};

TEST(an_unknown_s3_request_is_refused_by_name, .rows = ROWS(refused))
{
    const struct http_request http =
        http_of(refused[_i].method, refused[_i].uri, refused[_i].header);
    struct s3_request request = {0};
    struct s3_refusal refusal = {0};

    ck_assert_int_eq(s3_read(&http, &request, &refusal), S3_REFUSED);
    ck_assert_str_eq(refusal.code, refused[_i].code);
    ck_assert_msg(strstr(refusal.text, refused[_i].substring) != NULL, "%s", refusal.text);
    s3_refusal_fini(&refusal);
    s3_request_fini(&request);
}

/* ---- bodies that determine the required permissions */

#define DELETE_URI "/b-1?delete"

static const struct {
    const char *uri, *body;
    const char *needs; /* The required permissions, or the error code of a refusal. */
    const char *store; /* The body that the store gets. */
} bodies[] = {
    {DELETE_URI,
     "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Delete xmlns=\"x\">\n <Object><Key>a&amp;b"
     "</Key></Object>\n<Object><Key>&#xfc;</Key><VersionId>7</VersionId></Object>"
     "<Quiet>true</Quiet></Delete>\n",
     "s3:DeleteObject " A "b-1/a&b, s3:DeleteObjectVersion " A "b-1/ü VersionId=7",
     "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Quiet>true</Quiet><Object><Key>"
     "a&amp;b</Key></Object><Object><Key>ü</Key><VersionId>7</VersionId></Object></Delete>"},
    {DELETE_URI, "<Delete><Object><Key>a/</Key></Object></Delete>",
     "s3:DeleteObject " A "b-1/a/, s3:DeleteObject " A "b-1/a",
     "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Object><Key>a/</Key></Object>"
     "</Delete>"},
    {DELETE_URI, "<Delete><Object><Key>a</Key><VersionId></VersionId></Object></Delete>",
     "s3:DeleteObject " A "b-1/a",
     "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Object><Key>a</Key></Object>"
     "</Delete>"},
    {DELETE_URI, "", "MalformedXML", ""},
    {DELETE_URI, "<Delete></Delete>", "MalformedXML", ""},
    {DELETE_URI, "<Delete/>", "MalformedXML", ""},
    {DELETE_URI, "<Delete><Object></Object></Delete>", "MalformedXML", ""},
    {DELETE_URI, "<Delete><Object><Key>a</Key><Key>b</Key></Object></Delete>", "MalformedXML", ""},
    {DELETE_URI, "<Delete><Object><Key>a<!-- b --></Key></Object></Delete>", "MalformedXML", ""},
    {DELETE_URI, "<Delete><Object><Key>&b;</Key></Object></Delete>", "MalformedXML", ""},
    {DELETE_URI, "<Delete><Object><Key>a</Key></Object></Delete><Delete/>", "MalformedXML", ""},
    {DELETE_URI, "<Delete><Object><Key>a", "MalformedXML", ""},
    {DELETE_URI, "<Delete><Object><Key>a\\..\\k</Key></Object></Delete>", "InvalidArgument", ""},
    {DELETE_URI, "<Delete><Object><Key>a.versions/v_" HEX HEX "</Key></Object></Delete>",
     "InvalidArgument", ""},
    {DELETE_URI, "<Delete><Object><Key>../c/k</Key></Object></Delete>", "InvalidArgument", ""},
    {DELETE_URI, "<Delete><Object><Key>a</Key><VersionId>../../c/k</VersionId></Object></Delete>",
     "InvalidArgument", ""},
    {"/b-1?lifecycle", "<LifecycleConfiguration/>", "s3:PutLifecycleConfiguration " A "b-1",
     "<LifecycleConfiguration/>"},
    {"/b-1?versioning", "any", "s3:PutBucketVersioning " A "b-1", "any"},
    {"/b-1?tagging", "any", "s3:PutBucketTagging " A "b-1", "any"},
    {"/b-1", "", "s3:CreateBucket " A "b-1", ""},
    {"/b-1",
     "<CreateBucketConfiguration xmlns=\"x\"><LocationConstraint>eu-west-1</LocationConstraint>"
     "</CreateBucketConfiguration>",
     "s3:CreateBucket " A "b-1", ""},
    {"/b-1",
     "<CreateBucketConfiguration><LocationConstraint>eu-west-2</LocationConstraint>"
     "</CreateBucketConfiguration>",
     "IllegalLocationConstraintException", ""},
    {"/b-1", "<CreateBucketConfiguration><Bucket/></CreateBucketConfiguration>", "MalformedXML",
     ""},
    {"/b-1", "<CreateBucketConfiguration><Tags><Tag/></Tags></CreateBucketConfiguration>",
     "InvalidTag", ""},
    {"/b-1?acl", "", "AccessControlListNotSupported", ""},
};

TEST(the_body_determines_the_permissions_needed, .rows = ROWS(bodies))
{
    const struct http_request http =
        http_of(strcmp(bodies[_i].uri, DELETE_URI) == 0 ? "POST" : "PUT", bodies[_i].uri, NULL);
    const struct bytes body = {bodies[_i].body, strlen(bodies[_i].body)};
    scope(buffer_fini) struct buffer needs = {0};
    struct s3_request request = {0};
    struct s3_refusal refusal = {0};

    ck_assert_int_eq(s3_read(&http, &request, &refusal), 0);
    ck_assert(request.row->buffers_body);
    if (s3_read_body(&request, body, "eu-west-1", &refusal) == 0)
        print_needs(&request, &needs);
    else
        buffer_append_text(&needs, refusal.code);
    ck_assert_str_eq(buffer_text(&needs), bodies[_i].needs);
    ck_assert_str_eq(buffer_text(&request.body), bodies[_i].store);
    s3_refusal_fini(&refusal);
    s3_request_fini(&request);
}

/* ---- headers */

static const struct {
    const char *name, *value;
    enum s3_header handling;
    const char *code;
} headers[] = {
    {"Content-Type", "text/plain", S3_HEADER_FORWARDED, NULL},
    {"If-Range", "\"1f\"", S3_HEADER_FORWARDED, NULL},
    {"X-Amz-Meta-Any", "x", S3_HEADER_FORWARDED, NULL},
    {"x-amz-server-side-encryption", "AES256", S3_HEADER_FORWARDED, NULL},
    {"Authorization", "x", S3_HEADER_DROPPED, NULL},
    {"User-Agent", "x", S3_HEADER_DROPPED, NULL},
    {"x-amz-checksum-crc32", "x", S3_HEADER_DROPPED, NULL},
    {"x-amz-acl", "private", S3_HEADER_DROPPED, NULL},
    {"x-amz-acl", "public-read", S3_HEADER_REFUSED, "AccessControlListNotSupported"},
    {"x-amz-acl", "bucket-owner", S3_HEADER_REFUSED, "AccessControlListNotSupported"},
    {"x-amz-grant-read", "id=1", S3_HEADER_REFUSED, "AccessControlListNotSupported"},
    {"x-amz-expected-bucket-owner", "000000000000", S3_HEADER_DROPPED, NULL},
    {"x-amz-expected-bucket-owner", "111111111111", S3_HEADER_REFUSED, "AccessDenied"},
    {"x-amz-object-lock-mode", "COMPLIANCE", S3_HEADER_REFUSED, "NotImplemented"},
    {"x-amz-new-thing", "1", S3_HEADER_REFUSED, "NotImplemented"},
};

TEST(headers_pass_if_they_are_known, .rows = ROWS(headers))
{
    struct s3_refusal refusal = {0};

    ck_assert_int_eq(s3_read_header(headers[_i].name, headers[_i].value, "000000000000", &refusal),
                     headers[_i].handling);
    if (headers[_i].code)
        ck_assert_str_eq(refusal.code, headers[_i].code);
    else
        ck_assert_ptr_null(refusal.code);
    s3_refusal_fini(&refusal);
}

/* boto3 appends aws-chunked to the user's encoding; other clients prepend it. */
TEST(chunks_are_no_encoding_of_the_object)
{
    static const char *const rows[][2] = {
        {"aws-chunked", NULL},
        {"", NULL},
        {"gzip", "content-encoding: gzip"},
        {"aws-chunked,gzip", "content-encoding: gzip"},
        {"gzip,aws-chunked", "content-encoding: gzip"},
        {"br, AWS-Chunked, gzip", "content-encoding: br,gzip"},
        {"aws-chunked-2", "content-encoding: aws-chunked-2"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(text_free) char *line = s3_store_encoding(rows[i][0]);

        ck_assert_pstr_eq(line, rows[i][1]);
    }
}
