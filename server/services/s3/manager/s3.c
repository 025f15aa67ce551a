#include "server/services/s3/manager/s3.h"

#include <ctype.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "proto/wire/xml.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/guard.h"
#include "server/manager/http/audit_calls.h"
#include "server/manager/http/authorize.h"
#include "server/manager/http/protocol.h"
#include "server/services/s3/api/api.h"
#include "server/services/s3/manager/component.h"
#include "server/services/s3/manager/s3_body.h"
#include "server/services/s3/manager/s3_bucket.h"
#include "server/services/s3/manager/s3_checksum.h"
#include "server/services/s3/manager/s3_part_copy.h"
#include "server/services/s3/manager/s3_seaweed.h"
#include "server/services/s3/manager/s3_store.h"
#include "server/services/s3/manager/s3_web.h"
#include "server/sigv4/canonical.h"
#include "server/system/log.h"

#define REGION_HEADER "x-amz-bucket-region"

enum { HEADERS_MAX = 64 };

/* A request that is forwarded to the store. Stored in exchange->service_state. */
struct proxied {
    struct s3_request request;
    struct s3_body *body;
    struct relay *relay;               /* NULL until forwarding starts. */
    struct bytes headers[HEADERS_MAX]; /* Headers for the store. Owned. */
    size_t header_count;
    struct buffer buffered; /* The buffered body, if authorization depends on it. */
    bool is_checked;        /* The body is complete and has been verified. */
    struct bytes last;      /* The body's last byte, until it is forwarded. */
    struct s3_steps steps;  /* For an operation that is not simply forwarded. */
    struct s3_part_copy copy;
    struct s3_seaweed seaweed;
};

/* ---- responses */

static enum MHD_Result answer_error(struct http_exchange *exchange, unsigned status,
                                    const char *code, const char *text)
{
    bool is_control = exchange_header(exchange, "x-amz-account-id");
    struct buffer body = {0};

    record_answer(exchange, code, text);
    buffer_append_format(&body,
                         "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n%s<Error><Code>%s</Code>"
                         "<Message>",
                         is_control ? "<ErrorResponse>" : "", code);
    xml_print_text(text, &body);
    buffer_append_format(&body, "</Message><RequestId>%s</RequestId></Error>%s\n", exchange->id,
                         is_control ? "</ErrorResponse>" : "");
    return answer_text(exchange, status, "text/xml", &body);
}

static enum MHD_Result answer_refused(struct http_exchange *exchange, struct s3_refusal *refusal)
{
    enum MHD_Result result = answer_error(exchange, refusal->status, refusal->code, refusal->text);

    s3_refusal_fini(refusal);
    return result;
}

/* Respond with the S3 equivalent of an authentication or authorization error. */
static enum MHD_Result answer_s3_problem(struct http_exchange *exchange,
                                         const Command__Problem *problem)
{
    static const struct {
        Command__ErrorCode code;
        unsigned status;
        const char *name;
    } rows[] = {
        {COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, 403, "AccessDenied"},
        {COMMAND__ERROR_CODE__ERROR_MISSING_AUTHENTICATION_TOKEN, 403, "AccessDenied"},
        {COMMAND__ERROR_CODE__ERROR_INVALID_SIGNATURE, 403, "SignatureDoesNotMatch"},
        {COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT, 403, "InvalidAccessKeyId"},
        {COMMAND__ERROR_CODE__ERROR_INCOMPLETE_SIGNATURE, 400, "AuthorizationHeaderMalformed"},
        {COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN, 400, "ExpiredToken"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].code == problem->code)
            return answer_error(exchange, rows[i].status, rows[i].name, problem->text);
    return answer_error(exchange, 500, "InternalError", problem->text);
}

/* The caller was already authorized here, so a refusal by the store concerns this manager's key,
 * unless the request has a key for decryption. */
static enum MHD_Result answer_store_refusal(struct http_exchange *exchange, unsigned status)
{
    if (exchange_header(exchange, S3_ENCRYPTION_HEADER "-customer-key") ||
        exchange_header(exchange, "x-amz-copy-source-server-side-encryption-customer-key"))
        return answer_error(exchange, MHD_HTTP_FORBIDDEN, "AccessDenied",
                            "The store denied this request. Check the customer-provided key.");
    log_warning("store.refused status=%u", status);
    return answer_error(
        exchange, MHD_HTTP_BAD_GATEWAY, "ServiceUnavailable",
        "The operator's store denied this request to this manager's access key (--s3-keys).");
}

static void record_outcome(struct http_exchange *exchange, unsigned status)
{
    scope(text_free) char *code =
        status < MHD_HTTP_BAD_REQUEST ? NULL : mem_format("StoreAnswered%u", status);

    record_answer(exchange, code, code ? "The store has refused it." : NULL);
}

static enum MHD_Result answer_result(struct http_exchange *exchange, struct s3_refusal *refusal,
                                     unsigned status, struct buffer *body)
{
    if (refusal->code)
        return answer_refused(exchange, refusal);
    if (status == MHD_HTTP_UNAUTHORIZED || status == MHD_HTTP_FORBIDDEN)
        return answer_store_refusal(exchange, status);
    record_outcome(exchange, status);
    return answer_text(exchange, status,
                       *buffer_text(body) == '{' ? "application/json" : "text/xml", body);
}

/* Return whether the exchange goes on. If not, it is suspended or a response was sent. */
static bool is_passed(struct http_exchange *exchange, struct s3_seaweed *seaweed,
                      enum s3_seaweed_state state, enum MHD_Result *out_result)
{
    *out_result = state == S3_SEAWEED_ANSWERED
                      ? answer_result(exchange, &seaweed->refusal, seaweed->status, &seaweed->body)
                      : MHD_YES;
    return state == S3_SEAWEED_FORWARD;
}

/* ---- request headers */

/* Detect a Signature Version 2 presigned URL, which boto3 generates by default. No other request
 * has these parameters. */
static bool is_signature_v2(const struct http_exchange *exchange)
{
    return strstr(exchange_uri(exchange), "AWSAccessKeyId=") &&
           strstr(exchange_uri(exchange), "Signature=");
}

static bool matches(const struct http_exchange *exchange)
{
    return is_signature_v2(exchange) || protocol_is_signed_for(exchange, "s3") ||
           s3_web_matches(exchange);
}

/* Input and output of the guarded work that parses and authenticates the request. */
struct auth_check {
    struct http_exchange *exchange;
    struct proxied *proxied;
    struct caller caller;
    Sts__Session *session;
    struct s3_refusal refusal;
    Command__Problem *problem;
};

/* Read the parameters for verifying chunk signatures. The request's own signature starts the
 * chain. */
static void read_signing(const struct http_exchange *exchange, struct s3_signing *out)
{
    static const uint8_t none[SIGNATURE_KEY_BYTES];
    const char *date = exchange_header(exchange, "X-Amz-Date");
    char error[SIGV4_WHY_CHARS];
    struct sigv4 parts;

    out->is_known = memcmp(out->key, none, sizeof none) != 0;
    if (!out->is_known || !date ||
        sigv4_parse(exchange_authorization(exchange), date, &parts, error) != 0)
        return;
    memcpy(out->signature, parts.signature.base, SIGNATURE_CHARS);
    out->date = mem_string(date);
    out->scope =
        mem_format("%.*s/%.*s/s3/aws4_request", (int)parts.date.len, (const char *)parts.date.base,
                   (int)parts.region.len, (const char *)parts.region.base);
}

/* A read-only key may list objects, but not get them: they include environment files. The session
 * of a worker's link to such a file is also read-only, but is no key. */
static Command__Problem *check_read_only(const struct caller *caller,
                                         const struct s3_operation *row)
{
    if (caller->kind != CALLER_KEY || !caller->read_only ||
        !text_equals(row->action, "s3:GetObject"))
        return NULL;
    return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                       "Access key %s (%s) is read-only: it may list objects, but not call %s.",
                       caller->key, caller->name, row->operation.name);
}

static void parse_and_authenticate(void *context)
{
    struct auth_check *auth_check = context;
    struct http_exchange *exchange = auth_check->exchange;
    struct proxied *proxied = auth_check->proxied;
    scope(text_free) char *uri = protocol_s3_uri(exchange);
    struct http_request http = exchange_request(exchange, (struct bytes){0});
    struct s3_signing signing = {.is_known = false};

    http.uri = uri;
    if (s3_read(&http, &proxied->request, &auth_check->refusal) != 0)
        return;
    exchange->operation = &proxied->request.row->operation;
    exchange->subject = &proxied->request;
    auth_check->problem =
        caller_problem(exchange, &auth_check->caller, &auth_check->session, signing.key);
    if (!auth_check->problem)
        auth_check->problem = check_read_only(&auth_check->caller, proxied->request.row);
    if (auth_check->problem)
        return;
    read_signing(exchange, &signing);
    s3_body_open(&http, &signing, &proxied->body, &auth_check->refusal);
}

/* Context for collecting the headers to forward. `account` comes from the tables. */
struct header_collector {
    struct proxied *proxied;
    const char *account;
    struct s3_refusal refusal;
};

static void add_header(struct proxied *proxied, char *line)
{
    if (!line)
        return;
    for (char *at = line; *at && *at != ':'; at++)
        *at = (char)tolower((unsigned char)*at);
    proxied->headers[proxied->header_count++] = text_bytes(line);
}

static enum MHD_Result collect_header(void *context, enum MHD_ValueKind kind, const char *name,
                                      const char *value)
{
    struct header_collector *collector = context;
    struct proxied *proxied = collector->proxied;

    (void)kind;
    value = value ? value : "";
    if (proxied->header_count == HEADERS_MAX - 2) {
        collector->refusal =
            (struct s3_refusal){"MetadataTooLarge", 400,
                                mem_string("Your metadata headers exceed the maximum "
                                           "allowed metadata size")};
        return MHD_NO;
    }
    if (proxied->request.row->buffers_body && strcasecmp(name, MHD_HTTP_HEADER_CONTENT_MD5) == 0)
        return MHD_YES; /* It covers the body as the client wrote it; see authorize_buffered(). */
    if (strcasecmp(name, MHD_HTTP_HEADER_CONTENT_ENCODING) == 0) {
        add_header(proxied, s3_store_encoding(value));
        return MHD_YES;
    }
    switch (s3_read_header(name, value, collector->account, &collector->refusal)) {
    case S3_HEADER_FORWARDED:
        add_header(proxied, mem_format("%s: %s", name, value));
        return MHD_YES;
    case S3_HEADER_DROPPED:
        return MHD_YES;
    case S3_HEADER_REFUSED:
        break;
    }
    return MHD_NO;
}

/* Return the cluster's settings, or NULL. The caller frees the result. */
static State__Settings *read_settings(const struct http_exchange *exchange)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;

    if (read_stale(exchange->api->config.env, &txn) == 0)
        table_settings(txn, &settings);
    return settings;
}

/* Return false if the request was refused and a response was sent. */
static bool collect_headers(struct http_exchange *exchange, struct proxied *proxied,
                            enum MHD_Result *out_result)
{
    scope(settings_record_free) State__Settings *settings = read_settings(exchange);
    struct header_collector collector = {proxied, settings ? settings->account : "", {0}};

    if (proxied->request.copy_source)
        add_header(proxied, mem_format("x-amz-copy-source: %s", proxied->request.copy_source));
    MHD_get_connection_values(exchange->connection, MHD_HEADER_KIND, collect_header, &collector);
    if (s3_needs_encryption(exchange, &proxied->request))
        add_header(proxied, mem_string(S3_ENCRYPTION_HEADER ": AES256"));
    if (collector.refusal.text)
        *out_result = answer_refused(exchange, &collector.refusal);
    return !collector.refusal.code;
}

/* Return whether the policies allow the request. If not, a response was sent. */
static bool is_allowed(struct http_exchange *exchange, enum MHD_Result *out_result)
{
    scope(problem_free) Command__Problem *problem = authorize(exchange, exchange->session, NULL);

    if (problem)
        *out_result = answer_s3_problem(exchange, problem);
    return !problem;
}

static enum MHD_Result answer_preflight(struct http_exchange *exchange)
{
    if (!s3_web_allows_origin(exchange))
        return answer_error(exchange, 403, "AccessForbidden",
                            "CORSResponse: no CORS rule of the bucket allows this request.");
    return answer_text(exchange, MHD_HTTP_OK, "text/xml", &(struct buffer){0});
}

static enum MHD_Result begin(struct http_exchange *exchange)
{
    struct proxied *proxied = mem_new(struct proxied);
    struct auth_check auth_check = {.exchange = exchange, .proxied = proxied};
    enum MHD_Result result = MHD_YES;

    exchange->service_state = proxied;
    if (!s3_store_of(exchange) && exchange->api->config.lab_panel)
        return answer_error(exchange, 400, "NotImplemented",
                            "Cais does not serve s3 without a store, and this lab found none. "
                            "Install SeaweedFS (micromamba install -c conda-forge seaweedfs, or "
                            "from github.com/seaweedfs/seaweedfs/releases), put its program weed "
                            "in PATH, and run `cais lab down` and `cais lab up`. For a store of "
                            "your own, see cais manager --s3 URL --s3-keys FILE.");
    if (!s3_store_of(exchange))
        return answer_error(exchange, 400, "NotImplemented",
                            "Cais does not serve s3. It forwards requests to your own store: cais "
                            "manager --s3 URL --s3-keys FILE.");
    if (strcmp(exchange->method, MHD_HTTP_METHOD_OPTIONS) == 0)
        return answer_preflight(exchange);
    if (is_signature_v2(exchange))
        return answer_error(exchange, 400, "InvalidRequest",
                            "The authorization mechanism you have provided is not supported. "
                            "Please use AWS4-HMAC-SHA256: in boto3, "
                            "Config(signature_version=\"s3v4\").");
    if (!guard_run("s3", parse_and_authenticate, &auth_check)) {
        *proxied = (struct proxied){0};
        return answer_error(exchange, 500, "InternalError",
                            "An internal error kept this manager from responding: see "
                            "answer.failed in its log for the location.");
    }
    exchange->caller = auth_check.caller;
    exchange->session = auth_check.session;
    if (auth_check.refusal.code)
        return answer_refused(exchange, &auth_check.refusal);
    if (auth_check.problem) {
        result = answer_s3_problem(exchange, auth_check.problem);
        problem_free(auth_check.problem);
        return result;
    }
    if (exchange->caller.kind == CALLER_ANONYMOUS &&
        !s3_web_may_be_public(exchange, proxied->request.name.bucket))
        return answer_error(exchange, 403, "AccessDenied",
                            "The request is not signed, and the bucket has RestrictPublicBuckets.");
    proxied->seaweed = (struct s3_seaweed){.store = s3_store_of(exchange),
                                           .connection = exchange->connection,
                                           .request = &proxied->request,
                                           .has_body = s3_body_length(proxied->body) != 0};
    if (collect_headers(exchange, proxied, &result) && !proxied->request.row->buffers_body)
        is_allowed(exchange, &result);
    return result;
}

/* ---- request body */

/* Their bodies are buffered, so a slow client cannot hold up the serial requests of others. */
static bool is_bucket_setting(const struct s3_operation *row)
{
    return row->level == S3_BUCKET && row->buffers_body && !text_equals(row->selector, "delete");
}

/* Start the request to the store. Return false if an error response was sent. */
static bool forward_to_store(struct http_exchange *exchange, struct proxied *proxied,
                             const char *payload, int64_t length, enum MHD_Result *out_result)
{
    const struct s3_store_request request = {.method = exchange->method,
                                             .uri = proxied->request.uri,
                                             .headers = proxied->headers,
                                             .header_count = proxied->header_count,
                                             .payload = payload,
                                             .length = length,
                                             .is_serial = is_bucket_setting(proxied->request.row)};

    proxied->relay = s3_store_forward(s3_store_of(exchange), exchange->connection, &request);
    if (!proxied->relay)
        *out_result = answer_error(exchange, 503, "SlowDown", "Please reduce your request rate.");
    return proxied->relay != NULL;
}

/* Refuse a body that failed verification, and abort the transfer so that the store does not treat
 * it as complete. */
static enum MHD_Result abort_and_refuse(struct http_exchange *exchange, struct proxied *proxied,
                                        struct s3_refusal *refusal)
{
    if (proxied->relay)
        relay_abort(proxied->relay);
    return answer_refused(exchange, refusal);
}

static enum MHD_Result buffer_body(struct http_exchange *exchange, struct proxied *proxied,
                                   const char *data, size_t *len)
{
    struct bytes piece = {data, *len}, out;
    struct s3_refusal refusal = {0};

    *len = 0;
    while (piece.len > 0) {
        if (s3_body_feed(proxied->body, &piece, &out, &refusal) != 0)
            return abort_and_refuse(exchange, proxied, &refusal);
        if (proxied->buffered.len + out.len > LIMIT_BODY_BYTES)
            return answer_error(
                exchange, 400, "MaxMessageLengthExceeded",
                "Your request was too large: the limit for this operation is 1 MiB.");
        if (atomic_fetch_add(&exchange->api->body_bytes, out.len) + out.len >
            LIMIT_API_BODIES_BYTES) {
            atomic_fetch_sub(&exchange->api->body_bytes, out.len);
            return answer_error(exchange, 503, "SlowDown", "Please reduce your request rate.");
        }
        buffer_append(&proxied->buffered, out.base, out.len);
    }
    return MHD_YES;
}

/* Forward the payload in `piece`, which must fit in the relay. The request to the store starts with
 * the first payload byte. Return false if the request was refused and a response was sent. */
static bool forward_piece(struct http_exchange *exchange, struct proxied *proxied,
                          struct bytes piece, enum MHD_Result *out_result)
{
    const struct s3_body *body = proxied->body;
    struct s3_refusal refusal = {0};
    struct bytes out;

    while (piece.len > 0) {
        if (s3_body_feed(proxied->body, &piece, &out, &refusal) != 0) {
            *out_result = abort_and_refuse(exchange, proxied, &refusal);
            return false;
        }
        if (out.len > 0 && !proxied->relay &&
            !forward_to_store(exchange, proxied, s3_body_payload(body), s3_body_length(body),
                              out_result))
            return false;
        if (out.len > 0)
            relay_put(proxied->relay, out.base, out.len);
    }
    return true;
}

static bool check_request(struct http_exchange *exchange, struct s3_seaweed *seaweed,
                          enum MHD_Result *out_result)
{
    return is_passed(exchange, seaweed, s3_seaweed_check_request(seaweed), out_result);
}

static enum MHD_Result on_body(struct http_exchange *exchange, const char *data, size_t *len)
{
    struct proxied *proxied = exchange->service_state;
    enum MHD_Result result = MHD_YES;
    size_t room = RELAY_FLOW_BYTES;

    if (proxied->request.row->buffers_body)
        return buffer_body(exchange, proxied, data, len);
    if (!check_request(exchange, &proxied->seaweed, &result))
        return result;
    while (*len > 0) {
        if (proxied->relay && !relay_space(proxied->relay, &room))
            return MHD_NO;
        if (room == 0)
            return MHD_YES;
        room = room < *len ? room : *len;
        if (!forward_piece(exchange, proxied, (struct bytes){data, room}, &result))
            return result;
        data += room;
        *len -= room;
        room = RELAY_FLOW_BYTES;
    }
    return result;
}

/* ---- end of the request */

/* Forward a buffered (and possibly rewritten) body with its MD5, which stores require. */
static bool forward_buffered(struct http_exchange *exchange, struct proxied *proxied,
                             enum MHD_Result *out_result)
{
    const struct bytes body = {proxied->request.body.base, proxied->request.body.len};
    scope(buffer_fini) struct buffer payload = {0}, line = {0};

    canonical_hash(&payload, body);
    if (body.len > 0) {
        buffer_append_text(&line, "content-md5: ");
        s3_append_md5(body, &line);
        add_header(proxied, mem_string(buffer_text(&line)));
    }
    if (!forward_to_store(exchange, proxied, buffer_text(&payload), (int64_t)body.len, out_result))
        return false;
    proxied->last = body;
    return true;
}

/* Return whether the body matches its Content-MD5 header, if it has one. */
static bool md5_matches(const struct http_exchange *exchange, struct bytes body)
{
    const char *expected = exchange_header(exchange, MHD_HTTP_HEADER_CONTENT_MD5);
    scope(buffer_fini) struct buffer md5 = {0};

    s3_append_md5(body, &md5);
    return !expected || strcmp(expected, buffer_text(&md5)) == 0;
}

static bool is_part_copy(const struct s3_request *request)
{
    return request->row->copies && !request->row->creates_object;
}

/* Parse the buffered body and authorize the request. */
static bool authorize_buffered(struct http_exchange *exchange, struct proxied *proxied,
                               enum MHD_Result *out_result)
{
    scope(settings_record_free) State__Settings *settings = read_settings(exchange);
    const struct bytes body = {proxied->buffered.base, proxied->buffered.len};
    struct s3_refusal refusal = {0};

    if (!md5_matches(exchange, body)) {
        *out_result = answer_error(exchange, 400, "BadDigest",
                                   "The Content-MD5 you specified did not match what we received.");
        return false;
    }
    if (s3_read_body(&proxied->request, body, settings ? settings->region : "", &refusal) != 0) {
        *out_result = answer_refused(exchange, &refusal);
        return false;
    }
    return is_allowed(exchange, out_result);
}

/* Verify the complete body. Return false if the request was refused and a response was sent. */
static bool check_body(struct http_exchange *exchange, struct proxied *proxied,
                       enum MHD_Result *out_result)
{
    struct s3_refusal refusal = {0};

    proxied->is_checked = true;
    if (s3_body_end(proxied->body, &proxied->last, &refusal) != 0) {
        *out_result = abort_and_refuse(exchange, proxied, &refusal);
        return false;
    }
    if (proxied->request.row->buffers_body) {
        atomic_fetch_add(&exchange->api->body_bytes, proxied->last.len);
        buffer_append(&proxied->buffered, proxied->last.base, proxied->last.len);
        return authorize_buffered(exchange, proxied, out_result);
    }
    /* During a long upload, another manager may have stored a conflicting key. The store still
     * lacks the last byte, so the upload can be refused. */
    if (s3_body_length(proxied->body) > RELAY_FLOW_BYTES)
        s3_seaweed_expire_check(&proxied->seaweed);
    return true;
}

/* Start the request to the store if the body has not done so. */
static bool forward_rest(struct http_exchange *exchange, struct proxied *proxied,
                         enum MHD_Result *out_result)
{
    if (proxied->relay)
        return true;
    if (proxied->request.row->buffers_body)
        return forward_buffered(exchange, proxied, out_result);
    return forward_to_store(exchange, proxied, s3_body_payload(proxied->body),
                            s3_body_length(proxied->body), out_result);
}

static enum MHD_Result continue_steps(struct http_exchange *exchange, struct proxied *proxied)
{
    struct s3_steps *steps = &proxied->steps;

    switch (s3_steps_continue(steps, exchange, &proxied->request)) {
    case S3_STEPS_WAITING:
        return MHD_YES;
    case S3_STEPS_CLOSED:
        return MHD_NO;
    case S3_STEPS_DONE:
        break;
    }
    return answer_result(exchange, &steps->refusal, steps->status, &steps->body);
}

static enum MHD_Result continue_copy(struct http_exchange *exchange, struct proxied *proxied)
{
    struct s3_part_copy *copy = &proxied->copy;

    if (!s3_part_copy_continue(copy, s3_store_of(exchange), exchange->connection,
                               &proxied->request))
        return MHD_YES;
    return answer_result(exchange, &copy->refusal, copy->status, &copy->body);
}

static enum MHD_Result answer_store_lacks(struct http_exchange *exchange, struct proxied *proxied)
{
    bool has_transition = strstr(buffer_text(&proxied->request.body), "Transition>");
    scope(text_free) char *text = mem_format(
        "The store does not support %s%s.", operation_action(exchange->operation),
        has_transition ? " with Transition or NoncurrentVersionTransition" : " in this form");

    return answer_error(exchange, MHD_HTTP_NOT_IMPLEMENTED, "NotImplemented", text);
}

/* Clients sign for a bucket's region, so it is the cluster's and not the store's. */
static void add_response_headers(const struct http_exchange *exchange,
                                 struct MHD_Response *response)
{
    const struct s3_request *request = exchange->subject;
    const struct proxied *proxied = exchange->service_state;
    scope(settings_record_free) State__Settings *settings =
        request && request->row->level == S3_BUCKET ? read_settings(exchange) : NULL;

    if (settings)
        MHD_add_response_header(response, REGION_HEADER, settings->region);
    if (request && request->row->plan == S3_CREATE_BUCKET)
        MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, request->uri);
    if (proxied && proxied->steps.minimum_size)
        MHD_add_response_header(response, S3_MINIMUM_SIZE_HEADER, proxied->steps.minimum_size);
    if (proxied)
        s3_part_copy_add_headers(&proxied->copy, response);
    s3_web_add_headers(exchange, response);
}

static bool is_passed_on(void *context, const char *name, const char *value,
                         struct buffer *replacement)
{
    (void)context;
    (void)value;
    (void)replacement;
    return strcasecmp(name, REGION_HEADER) != 0 && strcasestr(name, "Access-Control-") != name;
}

static enum MHD_Result answer(struct http_exchange *exchange, struct proxied *proxied)
{
    struct s3_seaweed *seaweed = &proxied->seaweed;
    enum MHD_Result result;
    unsigned status;

    switch (relay_await(proxied->relay)) {
    case RELAY_WAITING:
        return MHD_YES;
    case RELAY_FAILED:
        return answer_error(exchange, 503, "ServiceUnavailable", relay_failure(proxied->relay));
    case RELAY_ANSWERED:
        break;
    }
    status = relay_status(proxied->relay);
    if (status == MHD_HTTP_UNAUTHORIZED || status == MHD_HTTP_FORBIDDEN)
        return answer_store_refusal(exchange, status);
    if (status == MHD_HTTP_NOT_IMPLEMENTED && proxied->request.row->buffers_body)
        return answer_store_lacks(exchange, proxied);
    if (!is_passed(exchange, seaweed, s3_seaweed_check_response(seaweed, proxied->relay), &result))
        return result;
    record_outcome(exchange, status);
    return answer_with(exchange, status, relay_response(proxied->relay, is_passed_on, NULL));
}

static enum MHD_Result finish(struct http_exchange *exchange)
{
    struct proxied *proxied = exchange->service_state;
    enum MHD_Result result;
    size_t room;

    if (!proxied->is_checked && !check_body(exchange, proxied, &result))
        return result;
    if (!check_request(exchange, &proxied->seaweed, &result))
        return result;
    if (s3_steps_needed(exchange, &proxied->request))
        return continue_steps(exchange, proxied);
    if (is_part_copy(&proxied->request))
        return continue_copy(exchange, proxied);
    if (!forward_rest(exchange, proxied, &result))
        return result;
    while (proxied->last.len > 0) {
        if (!relay_space(proxied->relay, &room))
            return MHD_NO;
        if (room == 0)
            return MHD_YES;
        room = room < proxied->last.len ? room : proxied->last.len;
        relay_put(proxied->relay, proxied->last.base, room);
        proxied->last.base = (const char *)proxied->last.base + room;
        proxied->last.len -= room;
    }
    relay_end_body(proxied->relay);
    return answer(exchange, proxied);
}

static void end(struct http_exchange *exchange)
{
    struct proxied *proxied = exchange->service_state;

    if (!proxied)
        return;
    relay_free(proxied->relay);
    s3_steps_fini(&proxied->steps);
    s3_part_copy_fini(&proxied->copy);
    s3_seaweed_fini(&proxied->seaweed);
    s3_body_free(proxied->body);
    for (size_t i = 0; i < proxied->header_count; i++)
        free((char *)(uintptr_t)proxied->headers[i].base);
    s3_request_fini(&proxied->request);
    atomic_fetch_sub(&exchange->api->body_bytes, proxied->buffered.len);
    buffer_fini(&proxied->buffered);
    free(proxied);
}

static void stop_store(void *store)
{
    s3_store_stop(store);
}

static const struct operation *s3_operation_at(size_t index)
{
    return index < s3_operation_count ? &s3_operations[index].operation : NULL;
}

const struct gateway_service s3_gateway = {
    matches, begin, on_body, finish, end, stop_store, add_response_headers, s3_operation_at};
