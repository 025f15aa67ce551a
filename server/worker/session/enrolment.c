#include "server/worker/session/enrolment.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/base/text.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/join_token.h"
#include "server/net/tls/pem.h"
#include "server/system/disk_secret.h"
#include "server/system/key_file.h"
#include "server/system/log.h"

enum {
    RETRY_FIRST_MS = 1000, /* Delay after the first failure; doubles each time. */
    RETRY_MAX_MS = 300000,
    REASON_BYTES = 256,
};

struct enrolment {
    struct enrolment_config config;
    struct rng rng;
    struct buffer key;             /* PEM. */
    struct buffer request;         /* PKCS #10 request for the key. */
    struct tls_identity *identity; /* NULL: the worker has no certificate. */
    bool has_pass;                 /* The certificate came with a pass. */
    struct tls_pass pass;
    uint64_t renewal_jitter;      /* Random value that picks the renewal time. */
    uint64_t next_ms, backoff_ms; /* Earliest time of the next request, and the current backoff. */
    char token_text[TOKEN_TEXT];  /* Join token; "": none. */
    struct token token;
    uint8_t trusted[IDENTITY_DIGEST_BYTES]; /* Digest of the certificate's authority. */
    char reason[REASON_BYTES];              /* The last logged reason for having no token. */
};

void enrolment_secret(const struct enrolment *enrolment, const char *purpose,
                      uint8_t out[ENROLMENT_SECRET_BYTES])
{
    must_do(EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, enrolment->key.base, enrolment->key.len,
                      (const uint8_t *)purpose, strlen(purpose), out, ENROLMENT_SECRET_BYTES,
                      NULL) != NULL);
}

/* ---- the token */

/* Set token_text and token. Return NULL, or why there is no token, which the caller frees. */
static char *read_token(struct enrolment *enrolment)
{
    const struct enrolment_config *config = &enrolment->config;
    scope(disk_secret_fini) struct buffer from_file = {0};
    char *problem = config->token_file ? key_file_read_token(config->token_file, &from_file) : NULL;
    const char *text = config->token_file ? buffer_text(&from_file) : config->token;

    enrolment->token_text[0] = '\0';
    if (problem)
        return problem;
    if (!text)
        return mem_string("neither --token nor --token-file was given");
    if (token_parse(text, &enrolment->token) != 0 || enrolment->token.role != TOKEN_WORKER)
        return mem_string("it is not a worker token: expected CAIS1-worker-...");
    snprintf(enrolment->token_text, TOKEN_TEXT, "%s", text);
    return NULL;
}

static void log_missing_token(struct enrolment *enrolment, const char *problem)
{
    const char *file = enrolment->config.token_file;

    if (strncmp(enrolment->reason, problem, sizeof enrolment->reason - 1) == 0)
        return;
    snprintf(enrolment->reason, sizeof enrolment->reason, "%s", problem);
    log_warning("worker.no_token file=\"%s\" reason=\"%s\"", file ? file : "", problem);
}

/* ---- dialling */

static bool has_expired(const struct enrolment *enrolment, int64_t wall_s)
{
    return wall_s >= tls_identity_self(enrolment->identity)->not_after;
}

/* Return whether the token names a different authority than the certificate, meaning that the
 * cluster has a new one. */
static bool authority_changed(const struct enrolment *enrolment)
{
    return enrolment->token_text[0] &&
           memcmp(enrolment->trusted, enrolment->token.authority, sizeof enrolment->trusted) != 0;
}

bool enrolment_dials_own_cluster(const struct enrolment *enrolment)
{
    return enrolment->identity && !authority_changed(enrolment);
}

static int dial_for_certify(struct enrolment *enrolment, const char *token_problem,
                            struct tls_dial *out)
{
    if (token_problem && !enrolment->identity) {
        log_missing_token(enrolment, token_problem);
        return err_new(-ENOKEY);
    }
    *out = (struct tls_dial){.protocol = TLS_RPC,
                             .authority =
                                 token_problem ? enrolment->trusted : enrolment->token.authority};
    return 0;
}

int enrolment_dial(struct enrolment *enrolment, int64_t wall_s, struct tls_dial *out,
                   bool *out_certify_only)
{
    scope(text_free) char *token_problem = read_token(enrolment);

    *out_certify_only =
        !enrolment->identity || has_expired(enrolment, wall_s) || authority_changed(enrolment);
    if (*out_certify_only)
        return err_up(dial_for_certify(enrolment, token_problem, out));
    *out = (struct tls_dial){.protocol = TLS_RPC,
                             .identity = enrolment->identity,
                             .pass = enrolment->has_pass ? &enrolment->pass : NULL};
    return 0;
}

/* ---- the request */

bool enrolment_is_due(const struct enrolment *enrolment, uint64_t now_ms, int64_t wall_s)
{
    const struct identity *identity;

    if (now_ms < enrolment->next_ms || !enrolment->identity)
        return false;
    identity = tls_identity_self(enrolment->identity);
    return wall_s < identity->not_before ||
           wall_s >= identity_renewal(identity, enrolment->renewal_jitter);
}

static ProtobufCBinaryData data_of(const struct buffer *buffer)
{
    return (ProtobufCBinaryData){buffer->len, buffer->base};
}

void enrolment_build_request(struct enrolment *enrolment, uint64_t now_ms,
                             Worker__CertifyRequest *out)
{
    uint64_t backoff_ms = enrolment->backoff_ms;

    enrolment->next_ms = now_ms + backoff_ms / 2 + rng_below(&enrolment->rng, backoff_ms);
    enrolment->backoff_ms = backoff_ms * 2 < RETRY_MAX_MS ? backoff_ms * 2 : RETRY_MAX_MS;
    worker__certify_request__init(out);
    out->worker_id = (char *)enrolment->config.worker_id;
    out->token = enrolment->token_text;
    out->request = data_of(&enrolment->request);
}

/* ---- the response */

static void reset_schedule(struct enrolment *enrolment)
{
    enrolment->renewal_jitter = rng_next(&enrolment->rng);
    enrolment->next_ms = 0;
    enrolment->backoff_ms = RETRY_FIRST_MS;
}

/* An authority is trusted if the token or the current certificate names it. */
static bool trusts(const struct enrolment *enrolment,
                   const uint8_t authority[IDENTITY_DIGEST_BYTES])
{
    size_t len = IDENTITY_DIGEST_BYTES;

    return (enrolment->token_text[0] && memcmp(authority, enrolment->token.authority, len) == 0) ||
           (enrolment->identity && memcmp(authority, enrolment->trusted, len) == 0);
}

/* Returns NULL if the new certificate is acceptable, or a reason. */
static const char *check_certificate(const struct enrolment *enrolment,
                                     const struct identity *issued,
                                     const uint8_t authority[IDENTITY_DIGEST_BYTES], int64_t wall_s)
{
    if (issued->role != IDENTITY_WORKER ||
        strcmp(issued->worker_id, enrolment->config.worker_id) != 0)
        return "the certificate was not issued for this worker";
    if (!trusts(enrolment, authority))
        return "the certificate was issued by an untrusted authority";
    if (wall_s < issued->not_before || wall_s >= issued->not_after)
        return "the certificate is not valid now: the clocks of this worker and the manager differ";
    return NULL;
}

/* A manager may send no pass, or one in a different format. */
static void store_pass(struct enrolment *enrolment, const ProtobufCBinaryData *pass)
{
    enrolment->has_pass = pass->len == sizeof enrolment->pass;
    if (enrolment->has_pass)
        memcpy(&enrolment->pass, pass->data, pass->len);
}

static const char *save_credentials(struct enrolment *enrolment, const struct tls_files *files,
                                    const ProtobufCBinaryData *pass)
{
    const struct enrolment_config *config = &enrolment->config;
    Supervise__Credentials credentials = SUPERVISE__CREDENTIALS__INIT;

    credentials.key = data_of(&enrolment->key);
    credentials.certificate.data = (uint8_t *)files->certificate.base;
    credentials.certificate.len = files->certificate.len;
    credentials.authority.data = (uint8_t *)files->authority.base;
    credentials.authority.len = files->authority.len;
    credentials.pass = *pass;
    return config->save(config->context, &credentials) < 0
               ? "the certificate could not be stored in the worker's directory"
               : NULL;
}

const char *enrolment_handle_response(struct enrolment *enrolment,
                                      const Worker__CertifyResponse *response, int64_t wall_s)
{
    const struct tls_files files = {{response->ca.data, response->ca.len},
                                    {response->certificate.data, response->certificate.len},
                                    buffer_bytes(&enrolment->key)};
    scope(tls_identity_free) struct tls_identity *fresh = NULL;
    uint8_t authority[IDENTITY_DIGEST_BYTES];
    const char *problem;

    if (tls_identity_new(&files, &fresh) != 0 ||
        identity_pem_digest(files.authority, authority) != 0)
        return "the response has no certificate for this worker's key";
    problem = check_certificate(enrolment, tls_identity_self(fresh), authority, wall_s);
    if (!problem)
        problem = save_credentials(enrolment, &files, &response->pass);
    if (problem)
        return problem;
    memcpy(enrolment->trusted, authority, sizeof authority);
    store_pass(enrolment, &response->pass);
    if (enrolment->identity)
        tls_identity_replace(enrolment->identity, steal(fresh));
    else
        enrolment->identity = steal(fresh);
    reset_schedule(enrolment);
    return NULL;
}

/* ---- lifecycle */

static int load_credentials(struct enrolment *enrolment, const Supervise__Credentials *saved)
{
    const struct tls_files files = {{saved->authority.data, saved->authority.len},
                                    {saved->certificate.data, saved->certificate.len},
                                    {saved->key.data, saved->key.len}};

    buffer_append(&enrolment->key, saved->key.data, saved->key.len);
    store_pass(enrolment, &saved->pass);
    if (tls_identity_new(&files, &enrolment->identity) != 0 ||
        identity_pem_digest(files.authority, enrolment->trusted) != 0 ||
        authority_request_again(files.key, &enrolment->request) != 0)
        return err_new(-EUCLEAN);
    return 0;
}

int enrolment_new(const struct enrolment_config *config, struct enrolment **out)
{
    struct enrolment *enrolment = mem_new(struct enrolment);
    int r = 0;

    must(config->save);
    enrolment->config = *config;
    enrolment->config.saved = NULL; /* Borrowed during this call only. */
    rng_seed(&enrolment->rng, config->seed);
    reset_schedule(enrolment);
    if (config->saved)
        r = load_credentials(enrolment, config->saved);
    else
        authority_request(&enrolment->key, &enrolment->request);
    if (r < 0) {
        enrolment_free(enrolment);
        return err_up(r);
    }
    *out = enrolment;
    return 0;
}

void enrolment_free(struct enrolment *enrolment)
{
    if (!enrolment)
        return;
    tls_identity_free(enrolment->identity);
    pem_wipe(&enrolment->key);
    buffer_fini(&enrolment->request);
    explicit_bzero(enrolment->token_text, sizeof enrolment->token_text);
    explicit_bzero(&enrolment->pass, sizeof enrolment->pass);
    free(enrolment);
}
