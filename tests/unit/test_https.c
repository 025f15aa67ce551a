/* Tests for the certificate presented to clients, and for the port that serves both HTTPS and
 * HTTP. */
#include <openssl/ssl.h>
#include <poll.h>

#include "server/api/state/tables_write.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"

static struct pki pki;
static char directory[32], *certificate_file, *key_file;
static struct https_config config;

static void put_file(const char *path, const struct buffer *text)
{
    scope(text_free) char *draft = mem_format("%s.new", path);
    FILE *file = fopen(draft, "w");

    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(text->base, 1, text->len, file), text->len);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_eq(rename(draft, path), 0);
}

static void make_pair(struct buffer *certificate, struct buffer *key)
{
    authority_issue_https(pki.authority, "localhost", time(NULL), 3600, certificate, key);
}

static void put_pair(void)
{
    scope(pem_wipe) struct buffer certificate = {0}, key = {0};

    make_pair(&certificate, &key);
    put_file(certificate_file, &certificate);
    put_file(key_file, &key);
}

static void set_up(void)
{
    pki_init(&pki, "one");
    strcpy(directory, "/tmp/https-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
    certificate_file = mem_format("%s/api.pem", directory);
    key_file = mem_format("%s/api.key", directory);
    config = (struct https_config){.certificate = certificate_file, .key = key_file};
    put_pair();
}

static void tear_down(void)
{
    unlink(certificate_file);
    unlink(key_file);
    rmdir(directory);
    free(certificate_file);
    free(key_file);
    pki_fini(&pki);
}

/* ---- the operator's files */

static int poll_certificate(struct https *https)
{
    scope(pem_wipe) struct buffer certificate = {0}, key = {0};
    int r = https_refresh(https, time(NULL), &certificate, &key);

    ck_assert_int_eq(certificate.len > 0 && key.len > 0, r == 0);
    if (r == 0)
        https_mark_active(https);
    return r;
}

TEST(files_are_shown_once_they_go_together)
{
    scope(pem_wipe) struct buffer certificate = {0}, key = {0};
    scope(https_free) struct https *https = https_new(&config);

    ck_assert_int_eq(https_check(&config), 0);
    ck_assert_int_eq(poll_certificate(https), 0);
    ck_assert_int_eq(poll_certificate(https), HTTPS_UNCHANGED);
    make_pair(&certificate, &key);
    put_file(key_file, &key);
    ck_assert_int_eq(https_check(&config), -EINVAL);
    ck_assert_int_eq(poll_certificate(https), HTTPS_UNCHANGED);
    put_file(certificate_file, &certificate);
    ck_assert_int_eq(poll_certificate(https), 0);
    ck_assert_int_eq(unlink(key_file), 0);
    ck_assert_int_eq(https_check(&config), -ENOENT);
    ck_assert_int_eq(poll_certificate(https), HTTPS_UNCHANGED);
}

TEST(without_an_authority_there_is_nothing_to_show)
{
    scope(https_free) struct https *https = NULL;

    world_open_with(world_submit); /* Its state is empty. */
    config = (struct https_config){.env = world.env, .host = "localhost", .lifetime_s = 60};
    https = https_new(&config);
    ck_assert_int_eq(poll_certificate(https), HTTPS_NONE);
    world_close();
}

/* The address that an operator advertises for a manager is not necessarily a valid host name. */
TEST(any_host_will_do)
{
    static char names[1025];
    State__Settings settings = current_settings();
    scope(https_free) struct https *https = NULL;
    scope(txn_abort) struct txn *txn = NULL;

    world_open_with(world_submit);
    settings.ca_certificate = (ProtobufCBinaryData){pki.ca.len, pki.ca.base};
    settings.ca_key = (ProtobufCBinaryData){pki.ca_key.len, pki.ca_key.base};
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put_settings(txn, &settings), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    memset(names, 'a', sizeof names - 1);
    config = (struct https_config){
        .env = world.env, .host = "10.0.0.1:4510", .names = names, .lifetime_s = 60};
    https = https_new(&config);
    ck_assert_int_eq(poll_certificate(https), 0);
    ck_assert_int_eq(poll_certificate(https), HTTPS_UNCHANGED);
    world_close();
}

/* ---- the port */

static SSL *dial_tls(SSL_CTX *context)
{
    SSL *ssl = SSL_new(context);

    ck_assert_int_eq(SSL_set_fd(ssl, dial()), 1);
    ck_assert_int_eq(SSL_set1_host(ssl, "localhost"), 1);
    ck_assert_int_eq(SSL_connect(ssl), 1);
    return ssl;
}

static void request_over_tls(SSL *ssl)
{
    static const char request[] = "GET /cais/status HTTP/1.1\r\nHost: localhost\r\n\r\n";
    char reply[1024] = "";
    size_t len = 0;

    ck_assert_int_eq(SSL_write(ssl, request, sizeof request - 1), sizeof request - 1);
    while (!strstr(reply, "}\n")) {
        int n = SSL_read(ssl, reply + len, (int)(sizeof reply - 1 - len));

        ck_assert_int_gt(n, 0);
        len += (size_t)n;
    }
    ck_assert_int_eq(strncmp(reply, "HTTP/1.1 200", 12), 0);
}

static void hang_up(SSL *ssl)
{
    int fd = SSL_get_fd(ssl);

    SSL_free(ssl);
    close(fd);
}

TEST(open_connections_survive_a_change_of_certificate)
{
    scope(x509_free) X509 *ca = pem_certificate(bytes_of(&pki.ca));
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct reply plain;
    SSL *early, *late;

    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    ck_assert_int_eq(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca), 1);
    world_https = &config;
    world_open();
    early = dial_tls(context);
    request_over_tls(early);
    put_pair();
    late = dial_tls(context);
    request_over_tls(late);
    request_over_tls(early);
    ck_assert_int_ne(X509_cmp(SSL_get0_peer_certificate(early), SSL_get0_peer_certificate(late)),
                     0);
    plain = ask("GET /cais/status HTTP/1.1\r\n", "");
    ck_assert_int_eq(plain.status, 200);
    free(plain.body);
    hang_up(early);
    hang_up(late);
    SSL_CTX_free(context);
    world_close();
}

static double used_s(void)
{
    return (double)clock() / CLOCKS_PER_SEC;
}

TEST(a_late_handshake_succeeds_and_a_stalled_one_uses_no_cpu)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    const char handshake_byte = 22;
    struct reply plain;
    int early, half;
    double before_s;
    SSL *ssl;

    world_https = &config;
    world_open();
    early = dial();
    /* This ensures that the first connection has been accepted too. */
    plain = ask("GET /cais/status HTTP/1.1\r\n", "");
    ck_assert_int_eq(plain.status, 200);
    free(plain.body);
    ssl = SSL_new(context);
    SSL_set_fd(ssl, early);
    ck_assert_int_eq(SSL_connect(ssl), 1);
    request_over_tls(ssl);
    half = dial();
    ck_assert_int_eq(send(half, &handshake_byte, 1, 0), 1);
    before_s = used_s();
    poll(NULL, 0, 500);
    ck_assert_double_lt(used_s() - before_s, 0.2);
    close(half);
    hang_up(ssl);
    SSL_CTX_free(context);
    world_close();
}

TEST(without_a_certificate_http_goes_on)
{
    struct reply plain;
    char byte = 22;
    int fd;

    world_open();
    fd = dial();
    ck_assert_int_eq(send(fd, &byte, 1, 0), 1); /* The first byte of a TLS handshake. */
    ck_assert_int_le(recv(fd, &byte, 1, 0), 0);
    close(fd);
    plain = ask("GET /cais/status HTTP/1.1\r\n", "");
    ck_assert_int_eq(plain.status, 200);
    free(plain.body);
    world_close();
}

SUITE(.set_up = set_up, .tear_down = tear_down);
