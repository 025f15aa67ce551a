#include "server/worker/metadata/metadata_credentials.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/codec/unpacking.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/system/clock.h"

enum {
    TIMEOUT_MS = 1500, /* botocore waits two seconds. */
    TIME_BYTES = 40,
};

struct metadata_credentials {
    struct list cache;
};

/* The credentials of one task. */
struct cached {
    struct list link;
    char *task_id;
    char *body; /* As JSON. */
    uint64_t renew_ms, expires_ms;
};

struct pending {
    struct metadata_credentials *credentials;
    char *task_id;
    struct buffer *out;
    void (*on_done)(void *context, unsigned status);
    void *context;
};

static void wipe(char *text)
{
    explicit_bzero(text, strlen(text));
    free(text);
}

/* ---- the cache */

static void cached_free(struct cached *cached)
{
    list_remove(&cached->link);
    wipe(cached->body);
    free(cached->task_id);
    free(cached);
}

/* Return the task's credentials if they are valid. Also drops all expired entries. */
static struct cached *find(struct metadata_credentials *credentials, const char *task_id)
{
    uint64_t now_ms = clock_wall_ms();
    struct cached *found = NULL;

    list_each (link, &credentials->cache) {
        struct cached *cached = list_entry(link, struct cached, link);

        if (cached->expires_ms <= now_ms)
            cached_free(cached);
        else if (strcmp(cached->task_id, task_id) == 0)
            found = cached;
    }
    return found;
}

static void evict(struct metadata_credentials *credentials, const char *task_id)
{
    struct cached *cached = find(credentials, task_id);

    if (cached)
        cached_free(cached);
}

/* Takes ownership of `body`. */
static void store(struct metadata_credentials *credentials, const char *task_id, char *body,
                  uint64_t expires_ms)
{
    uint64_t now_ms = clock_wall_ms();
    struct cached *cached = mem_new(struct cached);

    evict(credentials, task_id);
    cached->task_id = mem_string(task_id);
    cached->body = body;
    cached->expires_ms = expires_ms;
    cached->renew_ms = expires_ms > now_ms ? now_ms + (expires_ms - now_ms) / 2 : now_ms;
    list_append(&credentials->cache, &cached->link);
}

/* ---- responses */

unsigned metadata_credentials_refuse(struct buffer *out, unsigned status, const char *code,
                                     const char *message)
{
    json_t *body = json_pack("{s:s, s:s, s:i}", "code", code, "message", message, "HTTPErrorCode",
                             (int)status);
    char *text = json_dumps(body, JSON_COMPACT);

    buffer_append_text(out, text);
    free(text);
    json_decref(body);
    return status;
}

/* Return the account in "arn:aws:iam::ACCOUNT:role/NAME". */
static json_t *account_of(const char *arn)
{
    const char *account = arn;

    for (int i = 0; i < 4 && account; i++)
        account = strchr(account + (i > 0), ':');
    return account ? json_stringn(account + 1, strcspn(account + 1, ":")) : json_string("");
}

/* The caller frees the result. */
static char *body_of(const Worker__CredentialsResponse *response)
{
    time_t expires_s = (time_t)(response->expires_ms / 1000);
    char expiration[TIME_BYTES];
    struct tm utc;
    json_t *body;
    char *text;

    gmtime_r(&expires_s, &utc);
    strftime(expiration, sizeof expiration, "%Y-%m-%dT%H:%M:%SZ", &utc);
    body = json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "RoleArn", response->role_arn, "AccessKeyId",
                     response->access_key_id, "SecretAccessKey", response->secret_access_key,
                     "Token", response->session_token, "Expiration", expiration, "AccountId",
                     account_of(response->role_arn));
    text = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    mem_must_have(text);
    return text;
}

static void finish(struct pending *pending, unsigned status)
{
    pending->on_done(pending->context, status);
    free(pending->task_id);
    free(pending);
}

/* No leader has responded: serve cached credentials, or else an error. */
static void fall_back(struct pending *pending, const char *reason)
{
    const struct cached *cached = find(pending->credentials, pending->task_id);
    scope(text_free) char *text =
        mem_format("no manager can issue credentials now, retry soon: %s", reason);

    if (cached)
        buffer_append_text(pending->out, cached->body);
    finish(pending, cached ? 200
                           : metadata_credentials_refuse(pending->out, 503,
                                                         "CredentialsUninitialized", text));
}

static void on_leader_response(void *context, enum grpc_status status, const char *text,
                               struct bytes reply)
{
    struct pending *pending = context;
    Worker__CredentialsResponse *response =
        status == GRPC_OK ? worker__credentials_response__unpack(&unpacking, reply.len, reply.base)
                          : NULL;
    char *body;

    if (!response) {
        fall_back(pending, *text ? text : grpc_status_name((int)status));
        return;
    }
    if (*response->failure) {
        evict(pending->credentials, pending->task_id);
        finish(pending, metadata_credentials_refuse(pending->out, 400, "NoCredentialsAssociated",
                                                    response->failure));
    } else {
        body = body_of(response);
        buffer_append_text(pending->out, body);
        store(pending->credentials, pending->task_id, body, response->expires_ms);
        finish(pending, 200);
    }
    explicit_bzero(response->secret_access_key, strlen(response->secret_access_key));
    worker__credentials_response__free_unpacked(response, NULL);
}

void metadata_credentials_get(struct metadata_credentials *credentials, const char *task_id,
                              struct manager_link *link, const Worker__RegisterRequest *identity,
                              struct buffer *out, void (*on_done)(void *context, unsigned status),
                              void *context)
{
    const struct cached *cached = find(credentials, task_id);
    Worker__CredentialsRequest request = WORKER__CREDENTIALS_REQUEST__INIT;
    struct pending *pending;

    if (cached && clock_wall_ms() < cached->renew_ms) {
        buffer_append_text(out, cached->body);
        on_done(context, 200);
        return;
    }
    pending = mem_new(struct pending);
    *pending = (struct pending){credentials, mem_string(task_id), out, on_done, context};
    if (identity) {
        request.worker_id = identity->worker_id;
        request.session = identity->session;
    }
    request.task_id = pending->task_id;
    if (!link || !manager_link_grpc_call(link, "/worker.Dispatcher/Credentials", &request.base,
                                         TIMEOUT_MS, on_leader_response, pending))
        fall_back(pending, "this worker has no connection to a manager");
}

/* ---- lifecycle */

struct metadata_credentials *metadata_credentials_new(void)
{
    struct metadata_credentials *credentials = mem_new(struct metadata_credentials);

    list_init(&credentials->cache);
    return credentials;
}

void metadata_credentials_free(struct metadata_credentials *credentials)
{
    if (!credentials)
        return;
    while (!list_is_empty(&credentials->cache))
        cached_free(list_entry(credentials->cache.next, struct cached, link));
    free(credentials);
}
