#include "server/net/tls/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/tls/pem.h"
#include "server/net/tls/tls_internal.h"

/*
 * OpenSSL reads from `input` and writes to `output`, both in memory. Input is read before more is
 * added, so `input` holds at most one incomplete record besides the newest bytes.
 *
 * A listener requires a certificate unless the protocol chosen by ALPN needs none. A client that
 * offers no protocol gets this stricter rule, and is ultimately refused.
 */

struct tls {
    SSL *ssl;
    BIO_METHOD *bio_method;
    struct buffer input, output;
    size_t input_at;      /* OpenSSL has read `input` up to here. */
    struct identity self; /* `id` is 0 if there is none. */
    enum tls_protocol protocol;
    bool is_server;
    bool is_rpc;                               /* As in tls_accept(). */
    uint64_t expected_id;                      /* 0 for any. */
    bool is_move;                              /* The only protocol is TLS_MOVE. */
    char expected_key[IDENTITY_KEY_CHARS + 1]; /* With expects_key. */
    bool expects_key;
    bool has_pin;
    uint8_t pin[IDENTITY_DIGEST_BYTES];
    bool is_open;
    bool has_peer;
    struct identity peer;
    struct tls_identity *listener; /* NULL on a client. */
    struct identity bearer;        /* Identity in the pass that the client offers. */
    struct tls_pass pass;          /* For a client. */
    char reason[TLS_REASON];
};

static const struct {
    const char *name; /* In ALPN's format: length, then text. */
    enum tls_protocol protocol;
    int verify_mode; /* The verify mode: whether clients must present a certificate. */
} protocols[] = {
    {"\x0b"
     "cais-peer/1",
     TLS_PEER, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT},
    {"\x0b"
     "cais-join/1",
     TLS_JOIN, SSL_VERIFY_NONE},
    {"\x02"
     "h2",
     TLS_RPC, SSL_VERIFY_PEER},
    {"\x0a"
     "cais-api/1",
     TLS_API, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT},
    {"\x0b"
     "cais-move/1",
     TLS_MOVE, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT},
};

enum { PROTOCOLS = sizeof protocols / sizeof protocols[0] };

static void __attribute__((format(printf, 2, 3)))
set_reason(struct tls *tls, const char *format, ...)
{
    va_list arguments;

    if (tls->reason[0])
        return; /* The first reason is the cause. */
    va_start(arguments, format);
    vsnprintf(tls->reason, sizeof tls->reason, format, arguments);
    va_end(arguments);
}

/* ---- verification */

static bool is_for_workers(enum tls_protocol protocol)
{
    return protocol == TLS_RPC || protocol == TLS_API;
}

static bool is_served(const struct tls *tls, enum tls_protocol protocol)
{
    return tls->is_move == (protocol == TLS_MOVE) && tls->is_rpc == is_for_workers(protocol);
}

/* Return whether the peer, whose certificate is valid, has the right role, cluster and id. */
static bool is_peer_acceptable(struct tls *tls, const struct identity *peer)
{
    bool is_client = tls->is_server && is_for_workers(tls->protocol);
    enum identity_role needed = is_client || tls->is_move ? IDENTITY_WORKER : IDENTITY_MANAGER;
    bool any_role = is_client && tls->protocol == TLS_RPC;

    if (!any_role && peer->role != needed)
        set_reason(tls, "the certificate has role %s, not %s", identity_role_name(peer->role),
                   identity_role_name(needed));
    else if (tls->self.id != 0 && strcmp(peer->cluster, tls->self.cluster) != 0)
        set_reason(tls, "the certificate is for cluster %s, not %s", peer->cluster,
                   tls->self.cluster);
    else if (tls->expected_id != 0 && peer->id != tls->expected_id)
        set_reason(tls, "the certificate is for node %016llx, not %016llx",
                   (unsigned long long)peer->id, (unsigned long long)tls->expected_id);
    else if (tls->expects_key && strcmp(peer->key, tls->expected_key) != 0)
        set_reason(tls, "the certificate is for another worker, %s", peer->worker_id);
    else if (tls->protocol == TLS_NONE)
        set_reason(tls, "no protocol was agreed on");
    return tls->reason[0] == '\0';
}

/* Return whether the server chose none of the offered protocols, which means that it is another
 * kind of server. */
static bool is_other_protocol(const struct tls *tls)
{
    const unsigned char *chosen;
    unsigned len;

    SSL_get0_alpn_selected(tls->ssl, &chosen, &len);
    return !tls->is_server && len == 0;
}

/* Trust the authority with the pinned digest, which the server presents with its own
 * certificate. */
static bool trust_pinned(struct tls *tls, X509_STORE_CTX *store, STACK_OF(X509) * trusted)
{
    STACK_OF(X509) *presented = X509_STORE_CTX_get0_untrusted(store);
    uint8_t digest[IDENTITY_DIGEST_BYTES];
    unsigned len = sizeof digest;

    for (int i = 0; i < sk_X509_num(presented); i++) {
        X509 *certificate = sk_X509_value(presented, i);

        if (X509_digest(certificate, EVP_sha256(), digest, &len) != 1 ||
            memcmp(digest, tls->pin, sizeof digest) != 0)
            continue;
        must(sk_X509_push(trusted, certificate) > 0);
        X509_STORE_CTX_set0_trusted_stack(store, trusted);
        return true;
    }
    set_reason(tls, "the cluster's authority is not the one that the token names");
    return false;
}

/* Certificates are renewed early, so an expired one hints at a wrong clock. */
static const char *hint_of(int error)
{
    return error == X509_V_ERR_CERT_NOT_YET_VALID || error == X509_V_ERR_CERT_HAS_EXPIRED
               ? "; is this machine's clock right?"
               : "";
}

static bool verify_chain(struct tls *tls, X509_STORE_CTX *store)
{
    STACK_OF(X509) *trusted = sk_X509_new_null();
    int error;
    bool is_valid;

    must(trusted);
    if (is_other_protocol(tls))
        set_reason(tls, TLS_OTHER_PORT);
    if (tls->is_move) /* A worker's certificate is a client's, also when it listens. */
        X509_VERIFY_PARAM_set_purpose(X509_STORE_CTX_get0_param(store), X509_PURPOSE_SSL_CLIENT);
    is_valid = (!tls->has_pin || trust_pinned(tls, store, trusted)) && X509_verify_cert(store) == 1;
    error = X509_STORE_CTX_get_error(store);
    if (!is_valid)
        set_reason(tls, "the certificate is not valid: %s%s", X509_verify_cert_error_string(error),
                   hint_of(error));
    sk_X509_free(trusted);
    return is_valid;
}

static int verify(X509_STORE_CTX *store, void *context)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls *tls = SSL_get_app_data(ssl);
    struct identity peer;

    (void)context;
    if (!verify_chain(tls, store)) {
        if (X509_STORE_CTX_get_error(store) == X509_V_OK)
            X509_STORE_CTX_set_error(store, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT);
        return 0;
    }
    if (identity_of(X509_STORE_CTX_get0_cert(store), &peer) != 0)
        set_reason(tls, "the certificate is not a node's");
    else if (is_peer_acceptable(tls, &peer)) {
        tls->peer = peer;
        tls->has_peer = true;
        return 1;
    }
    X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
}

/* For the server: choose one of the protocols that the client offers. */
static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_len,
                           const unsigned char *offered, unsigned offered_len, void *context)
{
    struct tls *tls = SSL_get_app_data(ssl);

    (void)context;
    for (int i = 0; i < PROTOCOLS; i++) {
        unsigned len = (unsigned)strlen(protocols[i].name);

        if (!is_served(tls, protocols[i].protocol) ||
            SSL_select_next_proto((unsigned char **)out, out_len,
                                  (const unsigned char *)protocols[i].name, len, offered,
                                  offered_len) != OPENSSL_NPN_NEGOTIATED)
            continue;
        tls->protocol = protocols[i].protocol;
        SSL_set_verify(ssl, protocols[i].verify_mode, NULL);
        return SSL_TLSEXT_ERR_OK;
    }
    set_reason(tls, "none of the offered protocols is supported here");
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* ---- passes */

static SSL_SESSION *session_of(SSL *ssl, const struct tls_pass *pass)
{
    static const uint8_t aes_128_gcm_sha256[] = {0x13, 0x01};
    SSL_SESSION *session = SSL_SESSION_new();

    must(session);
    must_do(SSL_SESSION_set1_master_key(session, pass->key, sizeof pass->key) == 1);
    must_do(SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, aes_128_gcm_sha256)) == 1);
    must_do(SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1);
    must_do(SSL_SESSION_set1_id_context(session, tls_context_id, sizeof tls_context_id) == 1);
    return session;
}

/* For the server: look up the pass that a client offers, which then has to prove its key. *out is
 * NULL if it is invalid. */
static int find_pass(SSL *ssl, const unsigned char *name, size_t len, SSL_SESSION **out)
{
    struct tls *tls = SSL_get_app_data(ssl);
    const struct buffer *secret = &tls->listener->pass_secret;
    struct tls_pass pass;

    *out = NULL;
    if (tls_pass_read((struct bytes){secret->base, secret->len}, (struct bytes){name, len},
                      time(NULL), &pass, &tls->bearer))
        *out = session_of(ssl, &pass);
    OPENSSL_cleanse(&pass, sizeof pass);
    return 1;
}

/* For the client: offer the pass. `md` is the hash that the server requires, if known. */
static int use_pass(SSL *ssl, const EVP_MD *md, const unsigned char **name, size_t *len,
                    SSL_SESSION **out)
{
    struct tls *tls = SSL_get_app_data(ssl);

    *out = NULL;
    if (md && !EVP_MD_is_a(md, "SHA256"))
        return 1;
    *name = tls->pass.name;
    *len = sizeof tls->pass.name;
    *out = session_of(ssl, &tls->pass);
    return 1;
}

void tls_set_verification(SSL_CTX *context)
{
    SSL_CTX_set_cert_verify_callback(context, verify, NULL);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    SSL_CTX_set_alpn_select_cb(context, choose_protocol, NULL);
}

/* ---- connections */

static int bio_read(BIO *bio, char *out, int size)
{
    struct tls *tls = BIO_get_data(bio);
    size_t left = tls->input.len - tls->input_at;
    size_t len = left < (size_t)size ? left : (size_t)size;

    BIO_clear_retry_flags(bio);
    if (left == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    memcpy(out, tls->input.base + tls->input_at, len);
    tls->input_at += len;
    if (len == left) {
        buffer_fini(&tls->input);
        tls->input_at = 0;
    }
    return (int)len;
}

static int bio_write(BIO *bio, const char *bytes, int len)
{
    struct tls *tls = BIO_get_data(bio);

    buffer_append(&tls->output, bytes, (size_t)len);
    return len;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

/* A memory BIO would keep the space of the connection's largest message, and clear all of it after
 * each later one. */
static BIO *bio_new(struct tls *tls)
{
    BIO *bio;

    tls->bio_method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "buffer");
    must(tls->bio_method);
    BIO_meth_set_read(tls->bio_method, bio_read);
    BIO_meth_set_write(tls->bio_method, bio_write);
    BIO_meth_set_ctrl(tls->bio_method, bio_control);
    bio = BIO_new(tls->bio_method);
    must(bio);
    BIO_set_data(bio, tls);
    BIO_set_init(bio, 1);
    return bio;
}

static struct tls *tls_new(SSL_CTX *context)
{
    struct tls *tls = mem_new(struct tls);
    BIO *bio = bio_new(tls);

    tls->ssl = SSL_new(context);
    must(tls->ssl);
    SSL_set_bio(tls->ssl, bio, bio); /* Takes the one reference. */
    SSL_set_app_data(tls->ssl, tls);
    return tls;
}

void tls_free(struct tls *tls)
{
    if (!tls)
        return;
    ERR_clear_error();
    SSL_free(tls->ssl);
    BIO_meth_free(tls->bio_method);
    buffer_fini(&tls->input);
    buffer_fini(&tls->output);
    OPENSSL_cleanse(&tls->pass, sizeof tls->pass);
    free(tls);
}

/* Translate OpenSSL's error: a refusal by one of the two sides, or a protocol error. */
static int failure(struct tls *tls)
{
    unsigned long error = ERR_peek_error();
    int reason = ERR_GET_REASON(error);
    const char *text = ERR_reason_error_string(error);
    bool is_refusal = tls->reason[0] != '\0';

    if (ERR_GET_LIB(error) == ERR_LIB_SSL && reason == SSL_R_TLSV1_ALERT_INTERNAL_ERROR &&
        !tls->is_open) {
        set_reason(tls, "the other end is overloaded");
        ERR_clear_error();
        return -EBUSY;
    }
    if (ERR_GET_LIB(error) == ERR_LIB_SSL && !is_refusal) {
        is_refusal = reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE ||
                     reason == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED ||
                     reason == SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL ||
                     reason == SSL_R_TLSV1_ALERT_UNKNOWN_CA ||
                     reason == SSL_R_TLSV1_ALERT_ACCESS_DENIED ||
                     reason == SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE ||
                     (reason >= SSL_R_SSLV3_ALERT_BAD_CERTIFICATE &&
                      reason <= SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN);
        if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
            set_reason(tls, "no certificate was presented");
        else if (reason == SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL)
            set_reason(tls, TLS_OTHER_PORT);
        else
            set_reason(tls, is_refusal ? "the other end refused the connection: %s" : "%s",
                       text ? text : "TLS failed");
    }
    set_reason(tls, "%s", text ? text : "TLS failed");
    ERR_clear_error();
    return is_refusal ? -EACCES : -EPROTO;
}

/* Translate the result of an OpenSSL call. 0 means that it needs more input. */
static int translate_result(struct tls *tls, int result)
{
    switch (SSL_get_error(tls->ssl, result)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        ERR_clear_error();
        return 0;
    case SSL_ERROR_ZERO_RETURN:
        ERR_clear_error();
        return TLS_EOF;
    default:
        return failure(tls);
    }
}

static int handshake(struct tls *tls)
{
    const unsigned char *chosen;
    unsigned len;
    int r = SSL_do_handshake(tls->ssl);

    if (r != 1)
        return translate_result(tls, r);
    SSL_get0_alpn_selected(tls->ssl, &chosen, &len);
    if (tls->protocol == TLS_NONE || len == 0) {
        set_reason(tls, "no protocol was agreed on");
        return -EPROTO;
    }
    if (tls->is_server && SSL_session_reused(tls->ssl)) {
        snprintf(tls->bearer.cluster, sizeof tls->bearer.cluster, "%s", tls->self.cluster);
        tls->peer = tls->bearer; /* The client has proved the pass's key. */
        tls->has_peer = true;
    }
    tls->is_open = true;
    return 0;
}

/* Create a client with a certificate. It does not send the authority's certificate, which the
 * server has. */
static struct tls *dial_as(const struct tls_identity *identity)
{
    struct tls *tls = tls_new(identity->context);

    must_do(SSL_clear_chain_certs(tls->ssl) == 1);
    SSL_set_mode(tls->ssl, SSL_MODE_NO_AUTO_CHAIN);
    tls->self = identity->self;
    return tls;
}

/* Create a client without a certificate, for a server of the authority with this digest. */
static struct tls *dial_pinned(const uint8_t *authority)
{
    SSL_CTX *context = tls_context_new();
    struct tls *tls = tls_new(context);

    must(authority);
    SSL_CTX_free(context); /* tls->ssl holds a reference. */
    memcpy(tls->pin, authority, sizeof tls->pin);
    tls->has_pin = true;
    return tls;
}

struct tls *tls_dial(const struct tls_dial *dial)
{
    struct tls *tls = dial->identity ? dial_as(dial->identity) : dial_pinned(dial->authority);

    tls->expected_id = dial->id;
    tls->protocol = dial->protocol;
    for (int i = 0; i < PROTOCOLS; i++)
        if (protocols[i].protocol == dial->protocol)
            must_succeed(SSL_set_alpn_protos(tls->ssl, (const unsigned char *)protocols[i].name,
                                             (unsigned)strlen(protocols[i].name)));
    if (dial->pass) {
        tls->pass = *dial->pass;
        SSL_set_psk_use_session_callback(tls->ssl, use_pass);
    }
    SSL_set_connect_state(tls->ssl);
    must_succeed(handshake(tls)); /* This only produces the first message. */
    return tls;
}

struct tls *tls_accept(struct tls_identity *identity, bool is_rpc)
{
    struct tls *tls = tls_new(identity->context);

    tls->self = identity->self;
    tls->is_server = true;
    tls->is_rpc = is_rpc;
    tls->listener = identity;
    if (is_rpc && identity->pass_secret.len > 0)
        SSL_set_psk_find_session_callback(tls->ssl, find_pass);
    SSL_set_accept_state(tls->ssl);
    return tls;
}

static struct tls *expect_worker(struct tls *tls, const char *peer_key)
{
    tls->is_move = true;
    tls->expects_key = peer_key != NULL;
    snprintf(tls->expected_key, sizeof tls->expected_key, "%s", peer_key ? peer_key : "");
    return tls;
}

struct tls *tls_dial_worker(struct tls_identity *identity, const char *peer_key)
{
    const struct tls_dial dial = {.protocol = TLS_MOVE, .identity = identity};

    return expect_worker(tls_dial(&dial), peer_key);
}

struct tls *tls_accept_worker(struct tls_identity *identity, const char *peer_key)
{
    return expect_worker(tls_accept(identity, false), peer_key);
}

int tls_feed(struct tls *tls, struct bytes bytes)
{
    buffer_append(&tls->input, bytes.base, bytes.len);
    return tls->is_open ? 0 : handshake(tls);
}

bool tls_is_open(const struct tls *tls)
{
    return tls->is_open;
}

int tls_read(struct tls *tls, uint8_t *buf, size_t size)
{
    int r;

    if (!tls->is_open)
        return 0;
    r = SSL_read(tls->ssl, buf, (int)size);
    return r > 0 ? r : translate_result(tls, r);
}

int tls_write(struct tls *tls, struct bytes bytes)
{
    int r;

    must(tls->is_open);
    if (bytes.len == 0)
        return 0;
    r = SSL_write(tls->ssl, bytes.base, (int)bytes.len);
    if (r > 0)
        return 0; /* bio_write() accepts everything. */
    r = translate_result(tls, r);
    return r < 0 ? r : -EPROTO;
}

void tls_finish(struct tls *tls)
{
    if (tls->is_open)
        SSL_shutdown(tls->ssl);
    ERR_clear_error();
}

bool tls_has_output(const struct tls *tls)
{
    return tls->output.len > 0;
}

void tls_take_output(struct tls *tls, struct buffer *out)
{
    if (out->base) {
        buffer_append(out, tls->output.base, tls->output.len);
        buffer_fini(&tls->output);
    } else {
        *out = tls->output;
        tls->output = (struct buffer){0};
    }
}

enum tls_protocol tls_protocol(const struct tls *tls)
{
    return tls->protocol;
}

const struct identity *tls_peer(const struct tls *tls)
{
    return tls->has_peer ? &tls->peer : NULL;
}

struct bytes tls_busy(void)
{
    /* A record with one alert (RFC 8446 5.1, 6): fatal, internal_error. */
    static const uint8_t alert[] = {21, 3, 3, 0, 2, 2, 80};

    return (struct bytes){alert, sizeof alert};
}

const char *tls_reason(const struct tls *tls)
{
    return tls->reason;
}
