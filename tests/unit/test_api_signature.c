/* Test signatures against those that AWS publishes, and the authentication of callers. */
#include <time.h>

#include "server/sigv4/signature.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"
#include "tests/unit/signature_suite.h"

#define AWS_SECRET "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
#define AWS_SCOPE                                                                                  \
    "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, "
#define SUITE_DATE "20150830T123600Z"
#define ANY        "0000000000000000000000000000000000000000000000000000000000000000"

#define KEY    "CAISAAAAAAAAAAAAAAAA"
#define READER "CAISBBBBBBBBBBBBBBBB"
#define SECRET "0123456789012345678901234567890123456789"

/* ---- AWS's signature test suite */

static const char *suite_header(const void *context, const char *name, size_t index)
{
    const struct suite_request *row = context;

    for (size_t i = 0; i < SUITE_HEADERS && row->headers[i][0]; i++)
        if (strcmp(row->headers[i][0], name) == 0 && index-- == 0)
            return row->headers[i][1];
    return NULL;
}

TEST(signatures_are_those_of_aws, .in = "signature", .rows = ROWS(suite))
{
    const struct suite_request *row = &suite[_i];
    const struct http_request request = {.method = row->method,
                                         .uri = row->uri,
                                         .body = {row->body, strlen(row->body)},
                                         .header = suite_header,
                                         .context = row};
    char *authorization =
        mem_format(AWS_SCOPE "SignedHeaders=%s, Signature=" ANY, row->signed_headers);
    char error[SIGV4_WHY_CHARS], signature[SIGNATURE_CHARS + 1];
    scope(buffer_fini) struct buffer canonical = {0};
    struct sigv4 parts;

    ck_assert_int_eq(sigv4_parse(authorization, SUITE_DATE, &parts, error), 0);
    canonical_request(&parts, &request, &canonical);
    ck_assert_str_eq(buffer_text(&canonical), row->canonical);
    signature_make(&parts, &request, SUITE_DATE, AWS_SECRET, signature);
    ck_assert_str_eq(signature, row->signature);
    free(authorization);
}

TEST(a_name_is_covered_whole, .in = "signature")
{
    const struct sigv4 parts = {.signed_headers = {"host;x-amz-target", 17}};

    ck_assert(signature_covers(&parts, "host"));
    ck_assert(signature_covers(&parts, "x-amz-target"));
    ck_assert(!signature_covers(&parts, "x-amz"));
    ck_assert(!signature_covers(&parts, "target"));
    ck_assert(!signature_covers(&(struct sigv4){0}, "host"));
}

/* ---- authentication */

struct attempt {
    const char *key, *secret;
    long age_s;                    /* Age of the signature. */
    const char *headers;           /* Signed headers; NULL means the required ones. */
    const char *action, *sent;     /* The action that is signed and the action that is sent. */
    const char *refusal, *message; /* NULL if the request is accepted. */
};

static const char *attempt_header(const void *context, const char *name, size_t index)
{
    const char *const *values = context;

    if (index > 0)
        return NULL;
    return strcmp(name, "host") == 0 ? "localhost" : values[strcmp(name, "x-amz-target") == 0];
}

static struct reply send_attempt(const struct attempt *attempt)
{
    const char *headers = attempt->headers ? attempt->headers : "host;x-amz-date;x-amz-target";
    time_t when = time(NULL) - attempt->age_s;
    char date[20], signature[SIGNATURE_CHARS + 1], error[SIGV4_WHY_CHARS];
    char *target = mem_format("AmazonEC2ContainerServiceV20141113.%s", attempt->action);
    const char *values[] = {date, target};
    const struct http_request request = {"POST", "/", {"{}", 2}, attempt_header, values};
    char *credential, *authorization, *head;
    struct sigv4 parts;
    struct reply reply;
    struct tm tm;

    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&when, &tm));
    credential = mem_format("AWS4-HMAC-SHA256 Credential=%s/%.8s/us-east-1/ecs/aws4_request, "
                            "SignedHeaders=%s, Signature=",
                            attempt->key, date, headers);
    authorization = mem_format("%s" ANY, credential);
    ck_assert_int_eq(sigv4_parse(authorization, date, &parts, error), 0);
    signature_make(&parts, &request, date, attempt->secret, signature);
    head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE "X-Amz-Date: %s\r\nAuthorization: %s%s\r\n"
                      "X-Amz-Target: AmazonEC2ContainerServiceV20141113.%s\r\n",
                      date, credential, signature, attempt->sent ? attempt->sent : attempt->action);
    reply = ask(head, "{}");
    free(target);
    free(credential);
    free(authorization);
    free(head);
    return reply;
}

static const struct attempt attempts[] = {
    {KEY, SECRET, 0, NULL, "ListClusters", NULL, NULL, NULL},
    {KEY, SECRET, 0, NULL, "CreateCluster", NULL, NULL, NULL},
    {KEY, SECRET, 14 * 60, NULL, "ListClusters", NULL, NULL, NULL},
    {READER, SECRET, 0, NULL, "ListClusters", NULL, NULL, NULL},
    {READER, SECRET, 0, NULL, "CreateCluster", NULL, "AccessDeniedException", "read-only"},
    {"CAISCCCCCCCCCCCCCCCC", SECRET, 0, NULL, "ListClusters", NULL, "UnrecognizedClientException",
     "no access key CAISCCCCCCCCCCCCCCCC"},
    {KEY, "another", 0, NULL, "ListClusters", NULL, "InvalidSignatureException", "does not match"},
    {KEY, SECRET, 0, NULL, "ListClusters", "DeleteCluster", "InvalidSignatureException",
     "does not match"},
    {KEY, SECRET, 16 * 60, NULL, "ListClusters", NULL, "InvalidSignatureException",
     "Signature expired"},
    {KEY, SECRET, -16 * 60, NULL, "ListClusters", NULL, "InvalidSignatureException",
     "not yet current"},
    {KEY, SECRET, 0, "host;x-amz-date", "ListClusters", NULL, "InvalidSignatureException",
     "'x-amz-target' must be a 'SignedHeader'"},
};

static void add_key(const char *id, bool read_only)
{
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__CreateAccessKey body = COMMAND__CREATE_ACCESS_KEY__INIT;

    body.id = (char *)id;
    body.secret = SECRET;
    body.name = "somebody";
    body.read_only = read_only;
    command.body_case = COMMAND__COMMAND__BODY_CREATE_ACCESS_KEY;
    command.create_access_key = &body;
    world_do(&command);
}

static void open_with_auth(void)
{
    world_checks_signatures = true;
    world_open();
    add_key(KEY, false);
    add_key(READER, true);
}

TEST(a_signed_request_is_accepted_or_refused_according_to_its_key, .rows = ROWS(attempts))
{
    const struct attempt *attempt = &attempts[_i];
    struct reply reply = send_attempt(attempt);

    if (attempt->refusal)
        ck_assert_refused(&reply, 400, attempt->refusal, attempt->message);
    else
        ck_assert_msg(reply.status == 200, "%d %s", reply.status, reply.body);
    free(reply.body);
}

/* ---- presigned URLs */

struct presigned_attempt {
    long age_s;
    const char *expires, *secret, *extra_query; /* Extra query parameters, not signed. */
    const char *substring;                      /* Expected substring of the response. */
};

static const char *presigned_header(const void *context, const char *name, size_t index)
{
    (void)context;
    return strcmp(name, "host") == 0 && index == 0 ? "localhost" : NULL;
}

/* Send a presigned GetCallerIdentity request, as built by `aws eks get-token` and other tools. */
static struct reply send_presigned(const struct presigned_attempt *attempt)
{
    time_t when = time(NULL) - attempt->age_s;
    char date[20], signature[SIGNATURE_CHARS + 1], error[SIGV4_WHY_CHARS];
    struct http_request request = {.method = "GET", .header = presigned_header};
    struct presigned presigned;
    struct sigv4 parts;
    struct reply reply;
    struct tm tm;
    char *uri, *head;

    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&when, &tm));
    uri = mem_format("/?Action=GetCallerIdentity&Version=2011-06-15&X-Amz-Algorithm=AWS4-HMAC-"
                     "SHA256&X-Amz-Credential=" KEY "%%2F%.8s%%2Fus-east-1%%2Fsts%%2Faws4_request&"
                     "X-Amz-Date=%s&X-Amz-Expires=%s&X-Amz-SignedHeaders=host&X-Amz-Signature=" ANY,
                     date, date, attempt->expires);
    request.uri = uri;
    presigned_read((struct bytes){uri + 2, strlen(uri + 2)}, &presigned);
    ck_assert_int_eq(sigv4_parse(presigned.authorization, presigned.date, &parts, error), 0);
    signature_make(&parts, &request, date, attempt->secret, signature);
    memcpy(uri + strlen(uri) - SIGNATURE_CHARS, signature, SIGNATURE_CHARS);
    head = mem_format("GET %s%s HTTP/1.1\r\n", uri, attempt->extra_query);
    reply = ask(head, "");
    presigned_fini(&presigned);
    free(uri);
    free(head);
    return reply;
}

static const struct presigned_attempt presigned_attempts[] = {
    {0, "60", SECRET, "", "<Arn>arn:aws:iam::000000000000:user/somebody</Arn>"},
    {50 * 60, "3600", SECRET, "", "<Arn>"},
    {120, "60", SECRET, "", "is more than 60 seconds before"},
    {0, "60", "another", "", "<Code>SignatureDoesNotMatch</Code>"},
    {0, "60", SECRET, "&x=1", "<Code>SignatureDoesNotMatch</Code>"},
    {0, "0", SECRET, "", "X-Amz-Expires must be"},
    {0, "604801", SECRET, "", "X-Amz-Expires must be"},
    {0, "", SECRET, "", "X-Amz-Expires must be"},
};

TEST(a_link_counts_until_it_expires, .rows = ROWS(presigned_attempts))
{
    struct reply reply = send_presigned(&presigned_attempts[_i]);

    ck_assert_msg(strstr(reply.body, presigned_attempts[_i].substring) != NULL, "%d %s",
                  reply.status, reply.body);
    free(reply.body);
}

static const char *const wrong_dates[][2] = {
    {"yesterday", "must be a time such as"},
    {"20260802T000000Z", "Date in Credential scope does not match"},
};

TEST(a_wrong_date_is_named, .rows = ROWS(wrong_dates))
{
    scope(text_free) char *head =
        mem_format("POST / HTTP/1.1\r\n" JSON_TYPE "%sX-Amz-Date: %s\r\nAuthorization: "
                   "AWS4-HMAC-SHA256 Credential=" KEY "/20260801/us-east-1/ecs/aws4_request, "
                   "SignedHeaders=host;x-amz-date;x-amz-target, Signature=" ANY "\r\n",
                   TARGET("ListClusters"), wrong_dates[_i][0]);
    struct reply reply = ask(head, "{}");

    ck_assert_refused(&reply, 400, "InvalidSignatureException", wrong_dates[_i][1]);
    free(reply.body);
}

SUITE(.set_up = open_with_auth, .tear_down = world_close);
CASE("signature");
