/*
 * Request flow:
 *
 *   begin   authenticate, authorize, check the repository ──fails──> refused
 *     ├─ a pushed manifest is buffered, because its digest must be known first
 *     ├─ a part of an image that the managers store is sent from this one's disk, or another's
 *     └─ everything else is streamed to the operator's registry
 *   finish  return the response; for a manifest, after the core has recorded it
 */
#include "server/services/ecr/manager/registry.h"

#include <jansson.h>
#include <openssl/sha.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "proto/ecr.pb-c.h"
#include "proto/limits/api.h"
#include "proto/limits/names.h"
#include "proto/limits/registry.h"
#include "server/base/base64.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/manager/guard.h"
#include "server/manager/http/audit_calls.h"
#include "server/manager/http/authorize.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/describe.h"
#include "server/services/ecr/api/stored.h"
#include "server/services/ecr/api/tables.h"
#include "server/services/ecr/manager/blob_relay.h"
#include "server/services/ecr/manager/component.h"
#include "server/services/ecr/manager/image_registry.h"
#include "server/services/ecr/manager/registry_request.h"
#include "server/system/log.h"

enum { REDIRECTS_MAX = 4, HEADERS_MAX = 40, TEXT_CHARS = 700 };

/* Stored in exchange->service_state. */
struct proxied {
    struct registry_request request;
    struct relay *relay;
    unsigned redirects;
    char digest[IMAGE_DIGEST_CHARS + 1]; /* Digest of the pushed manifest (the body). */
    size_t forwarded_bytes;              /* Bytes of the manifest forwarded so far. */
    char stored[IMAGE_DIGEST_CHARS + 1]; /* The requested blob, if the managers store it. */
    struct blob_relay lacking;           /* Has a name if this manager has no copy of that. */
};

static struct image_registry *registry_of(const struct http_exchange *exchange)
{
    return exchange->settings->states[component_index(&ecr_component)];
}

/* ---- audit trail of pushes (http/audit_calls.h) */

static const struct operation put_image = {.api = &ecr_api,
                                           .name = "AmazonEC2ContainerRegistry_V20150921.PutImage",
                                           .kind = OPERATION_CHANGES};

/* See record_answer() for `error`. */
static void audit_push(struct http_exchange *exchange, const char *error, const char *text)
{
    if (!exchange->record)
        return;
    exchange->operation = &put_image;
    record_answer(exchange, error, text);
    exchange->operation = NULL;
}

/* ---- Cais's own responses, in registry format */

static enum MHD_Result answer_json(struct http_exchange *exchange, unsigned status, json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    struct MHD_Response *response;

    mem_must_have(text);
    json_decref(json);
    response = MHD_create_response_from_buffer(strlen(text), text, MHD_RESPMEM_MUST_FREE);
    mem_must_have(response);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    MHD_add_response_header(response, "Docker-Distribution-Api-Version", "registry/2.0");
    if (status == MHD_HTTP_UNAUTHORIZED)
        MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                "Basic realm=\"Cais\",service=\"ecr.amazonaws.com\"");
    return answer_with(exchange, status, response);
}

static enum MHD_Result refuse(struct http_exchange *exchange, unsigned status, const char *code,
                              const char *format, ...) __attribute__((format(printf, 4, 5)));

static enum MHD_Result refuse(struct http_exchange *exchange, unsigned status, const char *code,
                              const char *format, ...)
{
    char text[TEXT_CHARS];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    audit_push(exchange, code, text);
    return answer_json(exchange, status,
                       json_pack("{s:[{s:s,s:s+}]}", "errors", "code", code, "message", text, ""));
}

static enum MHD_Result refuse_request(struct http_exchange *exchange, int outcome)
{
    switch (outcome) {
    case REGISTRY_UNSUPPORTED:
        return refuse(exchange, MHD_HTTP_METHOD_NOT_ALLOWED, "UNSUPPORTED",
                      "%s is not supported here: delete images in the operator's registry, and "
                      "list repositories with `aws ecr describe-repositories`.",
                      exchange->method);
    case REGISTRY_INVALID_NAME:
        return refuse(exchange, MHD_HTTP_BAD_REQUEST, "NAME_INVALID",
                      "A repository name must have 2 to %d lowercase letters and digits, with . _ "
                      "- and / between them.",
                      REPOSITORY_NAME_CHARS);
    case REGISTRY_INVALID_REFERENCE:
        return refuse(exchange, MHD_HTTP_BAD_REQUEST, "MANIFEST_INVALID",
                      "An image reference must be a tag, or sha256: and 64 hex digits.");
    default:
        return refuse(exchange, MHD_HTTP_NOT_FOUND, "UNSUPPORTED",
                      "The registry has no such path.");
    }
}

/* ---- authentication and authorization */

/* Input and output of the guarded login check (guard.h). */
struct login_check {
    struct http_exchange *exchange;
    const char *password;
    struct caller caller;
    Sts__Session *session;
    Command__Problem *problem;
};

static Command__Problem *refuse_login(bool has_expired)
{
    return has_expired
               ? problem_new(COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN,
                             "Your authorization token has expired. Reauthenticate and try again.")
               : problem_new(COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT,
                             "Not Authorized: get the password for the user AWS from `aws ecr "
                             "get-login-password`.");
}

static void check_login(void *context)
{
    struct login_check *login_check = context;

    login_check->problem = login_problem(login_check->exchange, login_check->password, refuse_login,
                                         &login_check->caller, &login_check->session);
}

/* Return the password of the user "AWS", or NULL. The caller frees the result. */
static char *password_of(const struct http_exchange *exchange)
{
    static const char scheme[] = "Basic ", user[] = "AWS:";
    const char *value = exchange_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION);
    scope(buffer_fini) struct buffer pair = {0};
    const char *text;

    if (!value || strncasecmp(value, scheme, strlen(scheme)) != 0 ||
        !base64_read(value + strlen(scheme), &pair))
        return NULL;
    text = buffer_text(&pair);
    return text_starts_with(text, user) ? mem_string(text + strlen(user)) : NULL;
}

/* Evaluate the caller's policies for the equivalent ECR operation. Return NULL, or a problem that
 * the caller frees. */
static Command__Problem *check_policies(struct http_exchange *exchange,
                                        const struct registry_request *request)
{
    scope(text_free) char *name = mem_format("%s%s", ecr_api.prefix, request->action);
    const struct operation operation = {.api = &ecr_api, .name = name};
    Ecr__RecordImageRequest record_request = ECR__RECORD_IMAGE_REQUEST__INIT;
    Command__Problem *problem;

    if (request->writes && exchange->caller.read_only)
        return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                           "This login may only pull images.");
    record_request.repository_name = (char *)(uintptr_t)request->repository;
    if (request->puts_manifest)
        *(reference_is_digest(request->reference) ? &record_request.image_digest
                                                  : &record_request.image_tag) =
            (char *)(uintptr_t)request->reference;
    exchange->operation = request->puts_manifest ? &put_image : &operation;
    problem = authorize(exchange, exchange->session, &record_request.base);
    message_free(exchange->parsed_request);
    /* For the audit record. */
    exchange->parsed_request = exchange->record ? message_copy(&record_request.base) : NULL;
    exchange->operation = NULL;
    return problem;
}

/* Return false if a response was sent. */
static bool admit(struct http_exchange *exchange, const struct registry_request *request,
                  enum MHD_Result *out)
{
    scope(text_free) char *password = password_of(exchange);
    struct login_check login_check = {.exchange = exchange, .password = password ? password : ""};
    scope(problem_free) Command__Problem *problem = connection_problem(exchange);
    unsigned status = MHD_HTTP_UNAUTHORIZED;

    if (problem) { /* A challenge would make the client send its password. */
        *out = refuse(exchange, MHD_HTTP_FORBIDDEN, "DENIED", "%s", problem->text);
        return false;
    }
    if (!exchange_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION)) {
        *out = refuse(exchange, status, "UNAUTHORIZED", "no basic auth credentials");
        return false;
    }
    if (!guard_run("registry", check_login, &login_check)) {
        *out = answer_internal_error(exchange);
        return false;
    }
    problem = login_check.problem;
    exchange->session = login_check.session;
    exchange->caller = login_check.caller;
    if (!problem && request->action) {
        status = MHD_HTTP_FORBIDDEN;
        problem = check_policies(exchange, request);
    }
    if (!problem)
        return true;
    *out = refuse(exchange, status, status == MHD_HTTP_FORBIDDEN ? "DENIED" : "UNAUTHORIZED", "%s",
                  problem->text);
    return false;
}

/* ---- check that the repository exists and that the tag may be assigned to this image */

struct repository_lookup {
    const struct http_exchange *exchange;
    struct proxied *proxied;
    char *account;
    int found; /* 0, TABLE_ABSENT or -errno. */
    bool is_tag_taken;
    bool would_store_plain; /* It is a push to a repository that must be encrypted. */
};

static int look_up_repository(struct repository_lookup *repository_lookup, struct txn *txn)
{
    const struct registry_request *request = &repository_lookup->proxied->request;
    const struct image_registry *registry = registry_of(repository_lookup->exchange);
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(repository_record_free) State__Repository *repository = NULL;
    scope(repository_image_record_free) State__RepositoryImage *tag = NULL;
    int r = table_settings(txn, &settings);

    if (r == 0) {
        repository_lookup->account = mem_string(settings->account);
        r = table_get(txn, &repository_table, key_text(request->repository), &repository);
    }
    if (r == 0 && !request->writes && (*request->reference || *request->blob)) {
        r = stored_blob_find(txn, request->repository,
                             *request->blob ? request->blob : request->reference,
                             repository_lookup->proxied->stored);
        return r < 0 ? r : 0;
    }
    repository_lookup->would_store_plain = r == 0 && request->writes && registry &&
                                           !image_registry_is_encrypted(registry) &&
                                           repository_is_encrypted(repository, REGISTRY_PLAIN);
    if (r != 0 || !repository->immutable || !*repository_lookup->proxied->digest)
        return r;
    r = table_repository_image(txn, request->repository, request->reference, &tag);
    repository_lookup->is_tag_taken =
        r == 0 && strcmp(tag->digest, repository_lookup->proxied->digest) != 0;
    return r < 0 ? r : 0;
}

static void look_up_guarded(void *context)
{
    struct repository_lookup *repository_lookup = context;
    scope(guard_read_end) struct txn *txn = NULL;

    repository_lookup->found = guard_read(repository_lookup->exchange->api->config.env, &txn);
    if (repository_lookup->found == 0)
        repository_lookup->found = look_up_repository(repository_lookup, txn);
}

/* Return false if a response was sent. */
static bool check_repository(struct http_exchange *exchange, struct proxied *proxied,
                             enum MHD_Result *out)
{
    struct repository_lookup repository_lookup = {.exchange = exchange, .proxied = proxied};
    const struct registry_request *request = &proxied->request;
    scope(text_free) char *account = NULL;

    if (!guard_run("registry", look_up_guarded, &repository_lookup)) {
        *out = answer_internal_error(exchange);
        return false;
    }
    account = repository_lookup.account;
    if (repository_lookup.found == 0 && !repository_lookup.is_tag_taken &&
        !repository_lookup.would_store_plain)
        return true;
    if (repository_lookup.found < 0) {
        log_error("registry.read_failed error=\"%s\"", strerror(-repository_lookup.found));
        *out = refuse(exchange, MHD_HTTP_INTERNAL_SERVER_ERROR, "UNKNOWN",
                      "The state of this manager could not be read.");
    } else if (repository_lookup.would_store_plain)
        *out = refuse(
            exchange, MHD_HTTP_FORBIDDEN, "DENIED",
            "The repository '%s' has an encryptionConfiguration, but " REGISTRY_NOT_ENCRYPTED,
            request->repository);
    else if (repository_lookup.is_tag_taken)
        *out = refuse(exchange, MHD_HTTP_BAD_REQUEST, "TAG_INVALID", TAG_EXISTS, request->reference,
                      request->repository);
    else
        *out = refuse(exchange, MHD_HTTP_NOT_FOUND, "NAME_UNKNOWN", REPOSITORY_ABSENT,
                      request->repository, account ? account : "");
    return false;
}

/* ---- images that the managers store */

/* A client that pushes checks with HEAD which blobs the operator's registry has already. */
static bool may_precede_push(const struct http_exchange *exchange, const struct proxied *proxied)
{
    return registry_of(exchange) && *proxied->request.blob &&
           text_equals(exchange->method, MHD_HTTP_METHOD_HEAD);
}

/* `response` is NULL if no copy was found. */
static enum MHD_Result answer_stored(struct http_exchange *exchange, struct MHD_Response *response)
{
    const struct proxied *proxied = exchange->service_state;

    if (!response)
        return refuse(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, "UNAVAILABLE",
                      "No manager that can be reached has a copy of %s.", proxied->stored);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                            *proxied->request.blob ? "application/octet-stream"
                                                   : STORED_MANIFEST_TYPE);
    MHD_add_response_header(response, "Docker-Content-Digest", proxied->stored);
    return answer_with(exchange, MHD_HTTP_OK, response);
}

/* Without a copy of its own, this manager continues in finish_stored(). */
static enum MHD_Result begin_stored(struct http_exchange *exchange, struct proxied *proxied)
{
    const struct blob_name name = blob_name_of(proxied->request.repository, proxied->stored);
    const struct blob_store *store =
        exchange->settings->states[component_index(&ecr_blobs_component)];
    struct MHD_Response *response = blob_response(store, name.text);

    if (response)
        return answer_stored(exchange, response);
    proxied->lacking.name = name;
    return MHD_YES;
}

static enum MHD_Result finish_stored(struct http_exchange *exchange, struct blob_relay *relay)
{
    if (exchange->state == EXCHANGE_RETURNED)
        return answer_stored(exchange, blob_relay_response(relay));
    return blob_relay_start(relay, exchange) ? MHD_YES : MHD_NO;
}

/* ---- forwarding to the operator's registry */

struct header_list {
    bool is_manifest;
    struct bytes lines[HEADERS_MAX];
    size_t count;
};

static enum MHD_Result add_header(void *context, enum MHD_ValueKind kind, const char *name,
                                  const char *value)
{
    static const char *const forwarded[] = {
        "Accept",        "Content-Type", "Content-Range", "Range",
        "If-None-Match", "User-Agent",   "OCI-Subject",   NULL};
    struct header_list *header_list = context;
    char *line;

    (void)kind;
    /* A registry reads a form as parameters, which could mount another repository's layer. */
    if (!header_list->is_manifest && strcasecmp(name, MHD_HTTP_HEADER_CONTENT_TYPE) == 0)
        value = "application/octet-stream";
    for (size_t i = 0; forwarded[i] && header_list->count < HEADERS_MAX; i++)
        if (strcasecmp(forwarded[i], name) == 0) {
            line = mem_format("%s: %s", name, value ? value : "");
            header_list->lines[header_list->count++] = text_bytes(line);
        }
    return MHD_YES;
}

static int64_t length_of(const struct http_exchange *exchange)
{
    const char *length = exchange_header(exchange, MHD_HTTP_HEADER_CONTENT_LENGTH);

    if (exchange_header(exchange, MHD_HTTP_HEADER_TRANSFER_ENCODING))
        return RELAY_LENGTH_UNKNOWN;
    return length ? strtoll(length, NULL, 10) : 0;
}

/* Return false if a response was sent. */
static bool forward(struct http_exchange *exchange, const char *uri, int64_t length,
                    enum MHD_Result *out)
{
    struct proxied *proxied = exchange->service_state;
    struct header_list header_list = {.is_manifest = proxied->request.puts_manifest};
    struct image_registry_request request = {.method = exchange->method, .uri = uri};

    MHD_get_connection_values(exchange->connection, MHD_HEADER_KIND, add_header, &header_list);
    request.headers = header_list.lines;
    request.header_count = header_list.count;
    request.length = length;
    relay_free(proxied->relay);
    proxied->relay = image_registry_forward(registry_of(exchange), exchange->connection, &request);
    for (size_t i = 0; i < header_list.count; i++)
        free((void *)(uintptr_t)header_list.lines[i].base);
    if (proxied->relay)
        return true;
    *out = refuse(exchange, MHD_HTTP_TOO_MANY_REQUESTS, "TOOMANYREQUESTS",
                  "This manager is forwarding too many requests: try again.");
    return false;
}

/* Forward the client's own request. Return false if a response was sent. */
static bool forward_request(struct http_exchange *exchange, int64_t length, enum MHD_Result *out)
{
    const struct proxied *proxied = exchange->service_state;
    scope(text_free) char *uri = mem_string(exchange_uri(exchange));

    if (proxied->request.drops_query)
        uri[strcspn(uri, "?")] = '\0';
    return forward(exchange, uri, length, out);
}

static enum MHD_Result begin(struct http_exchange *exchange)
{
    struct proxied *proxied = mem_new(struct proxied);
    enum MHD_Result result = MHD_YES;
    int r = registry_request_read(exchange->method, exchange_uri(exchange), &proxied->request);

    exchange->service_state = proxied;
    if (!admit(exchange, &proxied->request, &result))
        return result;
    if (r != 0)
        return refuse_request(exchange, r);
    if (!proxied->request.action)
        return answer_json(exchange, MHD_HTTP_OK, json_object());
    if (!check_repository(exchange, proxied, &result))
        return result;
    if (*proxied->stored && !may_precede_push(exchange, proxied))
        return begin_stored(exchange, proxied);
    if (!registry_of(exchange))
        return refuse(
            exchange, MHD_HTTP_SERVICE_UNAVAILABLE, "UNAVAILABLE",
            "This manager has no image registry: set one with `cais manager --registry URL`.");
    if (!proxied->request.puts_manifest)
        forward_request(exchange, length_of(exchange), &result);
    return result;
}

static enum MHD_Result on_body(struct http_exchange *exchange, const char *data, size_t *len)
{
    const struct proxied *proxied = exchange->service_state;
    enum MHD_Result result;

    if (*proxied->lacking.name.text)
        return MHD_NO; /* A GET with a body. */
    if (!proxied->request.puts_manifest)
        return relay_write(proxied->relay, data, len);
    result = exchange_append_body(exchange, data, *len);
    *len = 0;
    return result;
}

/* ---- manifests */

static void set_digest(struct proxied *proxied, const struct buffer *manifest)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    size_t len = (size_t)snprintf(proxied->digest, sizeof proxied->digest, "sha256:");

    SHA256(manifest->base, manifest->len, digest);
    hex_put(digest, sizeof digest, proxied->digest + len);
}

/* Return false if a response was sent. */
static bool begin_manifest(struct http_exchange *exchange, enum MHD_Result *out)
{
    struct proxied *proxied = exchange->service_state;

    if (exchange->body_seen > LIMIT_BODY_BYTES) {
        *out = refuse(exchange, MHD_HTTP_CONTENT_TOO_LARGE, "SIZE_INVALID",
                      "A manifest must be at most 1 MiB.");
        return false;
    }
    if (exchange->throttled) {
        *out = refuse(exchange, MHD_HTTP_TOO_MANY_REQUESTS, "TOOMANYREQUESTS",
                      "This manager has no buffer space for the manifest now: try again.");
        return false;
    }
    set_digest(proxied, &exchange->body);
    return check_repository(exchange, proxied, out) &&
           forward_request(exchange, (int64_t)exchange->body.len, out);
}

/* Return false if the connection was suspended until there is more buffer space, or must be
 * closed. */
static bool forward_manifest(struct http_exchange *exchange, enum MHD_Result *out)
{
    struct proxied *proxied = exchange->service_state;

    while (proxied->forwarded_bytes < exchange->body.len) {
        size_t left = exchange->body.len - proxied->forwarded_bytes, room = 0;

        *out = relay_space(proxied->relay, &room) ? MHD_YES : MHD_NO;
        if (room == 0 || *out == MHD_NO)
            return false;
        room = room < left ? room : left;
        relay_put(proxied->relay, exchange->body.base + proxied->forwarded_bytes, room);
        proxied->forwarded_bytes += room;
    }
    return true;
}

/* Return the total size of the layers listed in the manifest. An index has no layers. */
static int64_t size_of(const json_t *json)
{
    const json_t *layers = json_object_get(json, "layers");
    int64_t size = 0;

    for (size_t i = 0; i < json_array_size(layers); i++) {
        json_int_t one = json_integer_value(json_object_get(json_array_get(layers, i), "size"));

        if (one > 0 && one <= INT64_MAX - size)
            size += one;
    }
    return size;
}

/* Return NULL if the descriptor has no valid digest. The caller frees the result. */
static char *digest_of(const json_t *descriptor)
{
    const char *digest = json_string_value(json_object_get(descriptor, "digest"));

    return digest && image_digest_is_valid(digest) ? mem_string(digest) : NULL;
}

/* Lifecycle policies must know which images belong to others. */
static void add_references(const json_t *manifest, Ecr__RecordImageRequest *image)
{
    const json_t *children = json_object_get(manifest, "manifests");
    size_t count = json_array_size(children);

    image->subject = digest_of(json_object_get(manifest, "subject"));
    for (size_t i = 0; i < count && count <= LIMIT_IMAGE_CHILDREN; i++) {
        char *digest = digest_of(json_array_get(children, i));

        if (digest)
            ADD(image, children, digest);
    }
}

static void describe_manifest(const struct http_exchange *exchange, Ecr__RecordImageRequest *image)
{
    json_t *manifest = json_loadb((const char *)exchange->body.base, exchange->body.len, 0, NULL);

    SET(image, image_size_in_bytes, size_of(manifest));
    add_references(manifest, image);
    json_decref(manifest);
}

/* Submit a command to the core to record the image. */
static enum MHD_Result record(struct http_exchange *exchange)
{
    const struct proxied *proxied = exchange->service_state;
    const struct registry_request *request = &proxied->request;
    const char *type = exchange_header(exchange, MHD_HTTP_HEADER_CONTENT_TYPE);
    Ecr__RecordImageRequest *image = mem_new(Ecr__RecordImageRequest);

    ecr__record_image_request__init(image);
    image->repository_name = mem_string(request->repository);
    image->image_digest = mem_string(proxied->digest);
    if (!reference_is_digest(request->reference))
        image->image_tag = mem_string(request->reference);
    if (type && strlen(type) <= LIMIT_NAME_CHARS)
        image->image_manifest_media_type = mem_string(type);
    describe_manifest(exchange, image);
    return exchange_submit(exchange, operation_named("RecordImage"), &image->base, false, NULL)
               ? MHD_YES
               : MHD_NO; /* MHD_NO when shutting down. */
}

/* Return true if the core has recorded the image, so that the registry's response can be
 * returned. */
static bool was_image_recorded(struct http_exchange *exchange, enum MHD_Result *out)
{
    const struct call *call = &exchange->pending->call;
    const Command__Problem *problem = call->result ? call->result->problem : NULL;

    if (call->outcome != CALL_DONE)
        *out = refuse(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, "UNAVAILABLE",
                      "The image is in the registry, but the managers could not record it: push it "
                      "again.");
    else if (problem && strcmp(problem->name, "ThrottlingException") == 0)
        *out = refuse(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, "UNAVAILABLE", "%s", problem->text);
    else if (problem)
        *out = refuse(exchange, MHD_HTTP_BAD_REQUEST, "TAG_INVALID", "%s", problem->text);
    return call->outcome == CALL_DONE && !problem;
}

/* ---- the response */

/* Clients must keep talking to Cais, so remove the registry's own address and login headers. */
static bool filter(void *context, const char *name, const char *value, struct buffer *replacement)
{
    const char *path = url_path(value);

    (void)context;
    if (strcasecmp(name, MHD_HTTP_HEADER_LOCATION) == 0 && path)
        buffer_append_text(replacement, path);
    return strcasecmp(name, MHD_HTTP_HEADER_WWW_AUTHENTICATE) != 0 &&
           strcasecmp(name, MHD_HTTP_HEADER_SET_COOKIE) != 0;
}

/* A layer may be stored elsewhere, such as in an object store, and is then fetched from there. */
static bool is_redirect(const struct http_exchange *exchange)
{
    const struct proxied *proxied = exchange->service_state;
    unsigned status = relay_status(proxied->relay);

    return !proxied->request.writes && proxied->redirects < REDIRECTS_MAX &&
           (status == MHD_HTTP_MOVED_PERMANENTLY || status == MHD_HTTP_FOUND ||
            status == MHD_HTTP_SEE_OTHER || status == MHD_HTTP_TEMPORARY_REDIRECT ||
            status == MHD_HTTP_PERMANENT_REDIRECT) &&
           relay_header(proxied->relay, MHD_HTTP_HEADER_LOCATION);
}

static enum MHD_Result answer(struct http_exchange *exchange)
{
    const struct proxied *proxied = exchange->service_state;
    unsigned status = relay_status(proxied->relay);

    if (status == MHD_HTTP_UNAUTHORIZED || status == MHD_HTTP_FORBIDDEN) {
        log_warning("registry.refused status=%u", status);
        if (proxied->redirects > 0)
            return refuse(
                exchange, MHD_HTTP_BAD_GATEWAY, "UNAVAILABLE",
                "The operator's registry redirected to another server, which refused the request "
                "with status %u: check the registry's keys for that server, and its clock.",
                status);
        return refuse(exchange, MHD_HTTP_BAD_GATEWAY, "UNAVAILABLE",
                      "The operator's registry rejected this manager's login (--registry-login).");
    }
    audit_push(exchange, status < MHD_HTTP_BAD_REQUEST ? NULL : "RegistryException",
               "The operator's registry refused it.");
    return answer_with(exchange, status, relay_response(proxied->relay, filter, NULL));
}

/* Return false if the connection was suspended, or if the registry did not respond and an error was
 * sent. */
static bool await(struct http_exchange *exchange, enum MHD_Result *out)
{
    struct proxied *proxied = exchange->service_state;
    enum relay_state state = relay_await(proxied->relay);

    while (state == RELAY_ANSWERED && is_redirect(exchange)) {
        scope(text_free) char *location =
            mem_string(relay_header(proxied->relay, MHD_HTTP_HEADER_LOCATION));

        proxied->redirects++;
        if (!forward(exchange, location, 0, out))
            return false;
        relay_end_body(proxied->relay);
        state = relay_await(proxied->relay);
    }
    if (state == RELAY_FAILED)
        *out = refuse(exchange, MHD_HTTP_BAD_GATEWAY, "UNAVAILABLE",
                      "The operator's registry does not answer: %s", relay_failure(proxied->relay));
    return state == RELAY_ANSWERED;
}

/* Forward the rest of the request, if any, and handle the registry's response. */
static enum MHD_Result complete_request(struct http_exchange *exchange)
{
    struct proxied *proxied = exchange->service_state;
    bool is_manifest = proxied->request.puts_manifest;
    enum MHD_Result result = MHD_YES;
    unsigned status;

    if (!proxied->relay && !begin_manifest(exchange, &result))
        return result;
    if (is_manifest && !forward_manifest(exchange, &result))
        return result;
    relay_end_body(proxied->relay);
    if (!await(exchange, &result))
        return result;
    status = relay_status(proxied->relay);
    return is_manifest && status >= MHD_HTTP_OK && status < MHD_HTTP_MULTIPLE_CHOICES
               ? record(exchange)
               : answer(exchange);
}

static enum MHD_Result finish(struct http_exchange *exchange)
{
    struct blob_relay *lacking = &((struct proxied *)exchange->service_state)->lacking;
    enum MHD_Result result = MHD_YES;

    switch (exchange->state) {
    case EXCHANGE_DETACHED:
        return MHD_NO;
    case EXCHANGE_WAITING:
        return MHD_YES;
    case EXCHANGE_RETURNED:
        if (*lacking->name.text)
            break;
        return was_image_recorded(exchange, &result) ? answer(exchange) : result;
    case EXCHANGE_NEW:
    case EXCHANGE_READING:
    case EXCHANGE_QUEUED: /* Only API calls have these two states. */
    case EXCHANGE_DECIDED:
        break;
    }
    return *lacking->name.text ? finish_stored(exchange, lacking) : complete_request(exchange);
}

static void end(struct http_exchange *exchange)
{
    struct proxied *proxied = exchange->service_state;

    audit_push(exchange, "NotAnswered",
               "The client disconnected: the request may have been executed.");
    relay_free(proxied->relay);
    blob_relay_fini(&proxied->lacking);
    free(proxied);
    exchange->service_state = NULL;
}

/* A SigV4-signed request is for another service, such as S3, where a bucket may be named v2. */
static bool matches(const struct http_exchange *exchange)
{
    const char *uri = exchange_uri(exchange), *authorization = exchange_authorization(exchange);

    return text_starts_with(uri, "/v2") && (uri[3] == '/' || uri[3] == '\0' || uri[3] == '?') &&
           (!authorization || strncasecmp(authorization, "AWS4-", 5) != 0);
}

static void stop_registry(void *registry)
{
    image_registry_stop(registry);
}

const struct gateway_service registry_gateway = {.matches = matches,
                                                 .begin = begin,
                                                 .on_body = on_body,
                                                 .finish = finish,
                                                 .end = end,
                                                 .stop = stop_registry};
