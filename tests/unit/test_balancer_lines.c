/*
 * Test a node's features beyond plain HTTP: certificates, TCP, and long-lived connections.
 */
#include <openssl/ssl.h>
#include <signal.h>

#include "proto/codec/message.h"
#include "server/model/balancing/ssl_policies.h"
#include "server/system/program.h"
#include "server/worker/balancer/bind_trial.h"
#include "server/worker/balancer/node_files.h"
#include "tests/unit/balancer_world.h"
#include "tests/unit/cases.h"

enum { PORT = 8080, ONE = 9001, TWO = 9002 };

static struct node *node;
static struct target_server one, two;
static unsigned changes; /* Every poll counts as one. */

static void changed(void *context)
{
    (void)context;
    changes++;
}

static void set_up(void)
{
    const struct node_config config = {.dir = scratch, .worker_dir = scratch, .changed = changed};

    signal(SIGPIPE, SIG_IGN);
    world_open();
    scratch_make();
    loop_set_up();
    server_open(&one, ONE);
    server_open(&two, TWO);
    ck_assert_int_eq(node_open(&loop, &config, &node), 0);
}

static void tear_down(void)
{
    end_node(node);
    server_close(&one);
    server_close(&two);
    loop_tear_down();
    scratch_remove();
}

static void serve(uint64_t version, Balancer__Configuration *lb_config)
{
    node_use(node, version, lb_config);
    loop_until(node_version(node) == version);
}

/* ---- certificates */

/* Run a program, blocking the loop, and return its output. The result is valid until the next
 * call. */
static char *run(const char *const argv[])
{
    static struct buffer output;
    char *problem = NULL;
    const struct program program = {.argv = argv, .timeout_ms = HANG_MS};

    buffer_clear(&output);
    ck_assert_msg(program_run(&program, &output, &problem) == 0, "%s", problem);
    return (char *)buffer_text(&output);
}

#define RUN(...) run((const char *const[]){__VA_ARGS__, NULL})

#define EC_KEY  "ec", "ec_paramgen_curve:prime256v1"
#define RSA_KEY "rsa", "rsa_keygen_bits:2048"

static void add_certificate(Balancer__Configuration *to, Balancer__Listener *listener,
                            const char *arn, const char *name, const char *type, const char *size)
{
    Balancer__Certificate *certificate = MAKE(Balancer__Certificate, balancer__certificate);
    scope(text_free) char *subject = mem_format("/CN=%s", name);
    scope(text_free) char *names = mem_format("subjectAltName=DNS:%s", name);
    const char *pem =
        RUN("openssl", "req", "-x509", "-newkey", type, "-pkeyopt", size, "-nodes", "-days", "2",
            "-subj", subject, "-addext", names, "-keyout", scratch_path("key.pem"));
    struct buffer both = {0};

    ck_assert_ptr_nonnull(strstr(pem, "BEGIN CERTIFICATE"));
    certificate->arn = mem_string(arn);
    buffer_append_text(&both, pem);
    node_file_read(scratch, "key.pem", &both);
    certificate->pem = (ProtobufCBinaryData){both.len, both.base};
    APPEND(to, certificates, certificate);
    APPEND(listener, certificates, mem_string(arn));
}

/* Return the certificate served for the SNI `name`, or without SNI if it is NULL. */
static const char *served_certificate(const char *name)
{
    scope(text_free) char *at = mem_format("127.0.0.1:%d", PORT);
    const char *output =
        RUN("openssl", "s_client", "-connect", at, name ? "-servername" : "-noservername", name);

    ck_assert_ptr_nonnull(strstr(output, "\nsubject="));
    *strstr(output, "issuer=") = '\0';
    return strstr(output, "-----BEGIN CERTIFICATE");
}

static bool has_subject(const char *certificate, const char *name)
{
    scope(text_free) char *subject = mem_format("\nsubject=CN = %s\n", name);

    return strstr(certificate, subject) != NULL;
}

static Balancer__Configuration *with_tls(const char *protocol)
{
    Balancer__Configuration *lb_config = configuration();
    Balancer__Listener *listener = add_listener(lb_config, 1, PORT, fixed("200", "secret"));

    free(listener->protocol);
    listener->protocol = mem_string(protocol);
    add_certificate(lb_config, listener, "arn:1", "a.example", EC_KEY);
    add_certificate(lb_config, listener, "arn:2", "b.example", EC_KEY);
    return lb_config;
}

static const char *access_log(void)
{
    return RUN("find", scratch, "-name", "access.stdout.log", "-exec", "cat", "{}", "+");
}

static Balancer__Configuration *https_to(unsigned port)
{
    Balancer__Configuration *lb_config = configuration();
    Balancer__TargetGroup *group = add_group(lb_config, 1);
    Balancer__Listener *listener = add_listener(lb_config, 1, PORT, forward(group));

    message_set_text(&listener->protocol, mem_string("HTTPS"));
    APPEND(listener, attributes, attribute("access_logs.s3.enabled", "true"));
    add_certificate(lb_config, listener, "arn:1", "a.example", EC_KEY);
    add_target(group, port, port);
    return lb_config;
}

TEST(an_http_2_request_that_is_cut_gets_502_and_is_logged)
{
    static const char post[] =
        "curl -sk -d x -w '%{http_version} %{http_code} done' https://127.0.0.1:8080/ >$0 2>&1 &";
    scope(text_free) char *output = mem_string(scratch_path("curl"));

    serve(1, https_to(ONE));
    loop_until(count_healthy(node) == 1);
    one.holds = true;
    RUN("sh", "-c", post, output);
    loop_until(one.requests == 1);
    serve(2, https_to(TWO));
    loop_until(strstr(RUN("cat", output), " done"));
    ck_assert_ptr_nonnull(strstr(RUN("cat", output), "</html>\n2 502 done"));
    loop_until(strstr(access_log(), " 502 - "));
    ck_assert_uint_eq(one.requests + two.requests, 1);
}

TEST(an_access_log_records_how_a_request_was_encrypted)
{
    Balancer__Configuration *lb_config = with_tls("HTTPS");

    APPEND(lb_config->listeners[0], attributes, attribute("access_logs.s3.enabled", "true"));
    serve(1, lb_config);
    RUN("curl", "-sk", "--resolve", "a.example:8080:127.0.0.1", "https://a.example:8080/b?c");
    loop_until(strchr(access_log(), '\n'));
    ck_assert_int_eq(strncmp(access_log(), "h2 ", 3), 0);
    ck_assert_ptr_nonnull(
        strstr(access_log(), " \"GET https://a.example:8080/b?c HTTP/2.0\" \"curl/"));
    ck_assert_ptr_nonnull(strstr(access_log(), " TLSv1.3 - \"Root=1-"));
    ck_assert_ptr_nonnull(strstr(access_log(), " \"a.example\" \"-\" 0 "));
    ck_assert_ptr_nonnull(strstr(access_log(), " \"fixed-response\" "));
}

TEST(certificates_are_chosen_by_name_and_renewed_without_a_reload)
{
    scope(text_free) char *before = NULL;
    Balancer__Configuration *lb_config;
    pid_t first;

    serve(1, with_tls("HTTPS"));
    ck_assert(has_subject(served_certificate("b.example"), "b.example"));
    ck_assert(has_subject(served_certificate("a.example"), "a.example"));
    ck_assert(has_subject(served_certificate("c.example"), "a.example"));
    before = mem_string(served_certificate(NULL));
    ck_assert(has_subject(before, "a.example"));
    ck_assert_str_eq(RUN("curl", "-sk", "-w", " %{http_version}", "https://127.0.0.1:8080/"),
                     "secret 2");
    first = find_worker();
    serve(2, with_tls("HTTPS"));
    ck_assert(has_subject(served_certificate(NULL), "a.example"));
    ck_assert_str_ne(served_certificate(NULL), before);
    ck_assert_int_eq(find_worker(), first);
    free(before);
    before = mem_string(served_certificate("b.example"));
    lb_config = with_tls("HTTPS");
    lb_config->certificates[1]->pem.len /= 2;
    serve(3, lb_config);
    ck_assert_str_eq(served_certificate("b.example"), before);
}

static size_t count_files(const char *pattern)
{
    return strlen(RUN("find", scratch, "-path", pattern, "-printf", "x"));
}

TEST(private_keys_and_sockets_are_removed_when_no_listener_uses_them)
{
    Balancer__Configuration *fewer = with_tls("HTTPS");
    Balancer__Listener *listener = fewer->listeners[0];

    serve(1, with_tls("HTTPS"));
    ck_assert_uint_eq(count_files("*/certificates/*.pem"), 2);
    message_free(&fewer->certificates[--fewer->n_certificates]->base);
    free(listener->certificates[--listener->n_certificates]);
    serve(2, fewer);
    ck_assert_uint_eq(count_files("*/certificates/*.pem"), 1);
    ck_assert_uint_eq(count_files("*/l1[.-]*"), 2);
    ck_assert(has_subject(served_certificate("b.example"), "a.example"));
    serve(3, (void *)message_new(&balancer__configuration__descriptor));
    ck_assert_uint_eq(count_files("*/certificates/*.pem") + count_files("*/l1[.-]*"), 0);
    loop_until(bind_trial("127.0.0.1", PORT) == 0); /* The replaced process closes it. */
    serve(4, with_tls("HTTPS"));
    ck_assert_uint_eq(count_files("*/l1[.-]*"), 2);
    ck_assert(has_subject(served_certificate("b.example"), "b.example"));
}

/* HAProxy also fails to respond during every reload. */
TEST(the_last_listener_is_not_reported_as_removed_while_haproxy_does_not_respond)
{
    serve(1, with_tls("HTTPS"));
    ck_assert_int_eq(rename(scratch_path(MASTER_SOCKET), scratch_path("hidden")), 0);
    changes = 0;
    node_use(node, 2, configuration());
    loop_until(changes >= 2);
    ck_assert(has_subject(served_certificate(NULL), "a.example"));
    ck_assert_uint_eq(node_version(node), 1);
    ck_assert_int_eq(rename(scratch_path("hidden"), scratch_path(MASTER_SOCKET)), 0);
    loop_until(node_version(node) == 2);
}

TEST(a_listener_whose_certificate_is_missing_keeps_no_other_from_being_served)
{
    Balancer__Configuration *lb_config = with_tls("HTTPS");

    balancer__certificate__free_unpacked(lb_config->certificates[--lb_config->n_certificates],
                                         NULL);
    add_listener(lb_config, 2, PORT + 1, fixed("200", "open"));
    serve(1, lb_config);
    ck_assert_ptr_nonnull(strstr(ask(PORT + 1, "/"), "open"));
    ck_assert_str_eq(ask(PORT, "/"), "");
}

static Balancer__Configuration *with_damaged_certificate(void)
{
    Balancer__Configuration *lb_config = with_tls("HTTPS");

    lb_config->certificates[1]->pem.len /= 2;
    add_listener(lb_config, 2, PORT + 1, fixed("200", "open"));
    return lb_config;
}

static void expect_refusal(void)
{
    Balancer__BalanceRequest *all = MAKE(Balancer__BalanceRequest, balancer__balance_request);

    ck_assert_ptr_nonnull(strstr(ask(PORT + 1, "/"), "open"));
    node_report(node, all);
    ck_assert_uint_eq(all->n_problems, 1);
    ck_assert_uint_eq(all->problems[0]->listener_seq, 1);
    ck_assert_ptr_nonnull(strstr(all->problems[0]->text, "HAProxy rejected the listener: "));
    balancer__balance_request__free_unpacked(all, NULL);
}

TEST(a_listener_that_haproxy_refuses_does_not_block_the_others)
{
    serve(1, with_damaged_certificate());
    expect_refusal();
    serve(2, with_tls("HTTPS"));
    ck_assert(has_subject(served_certificate("b.example"), "b.example"));
}

TEST(a_refused_listener_that_is_added_later_is_the_only_one_omitted)
{
    Balancer__Configuration *lb_config = configuration();

    add_listener(lb_config, 2, PORT + 1, fixed("200", "open"));
    serve(1, lb_config);
    serve(2, with_damaged_certificate());
    expect_refusal();
}

static const char *const switches[] = {"false", "true"};

/* The target is a second listener, with a rule whose response shows whether the header is
 * present. */
TEST(http_2_and_headers_on_tls_can_be_switched, .rows = ROWS(switches))
{
    Balancer__Configuration *lb_config = with_tls("HTTPS");
    Balancer__Listener *front = lb_config->listeners[0];
    Balancer__TargetGroup *group = add_group(lb_config, 1);

    elbv2__action__free_unpacked(front->default_actions[0], NULL);
    front->default_actions[0] = forward(group);
    APPEND(front, attributes, attribute("routing.http2.enabled", switches[_i]));
    APPEND(front, attributes,
           attribute("routing.http.x_amzn_tls_version_and_cipher_suite.enabled", switches[_i]));
    add_target(group, 1, PORT + 1);
    add_rule(add_listener(lb_config, 2, PORT + 1, fixed("200", "without")),
             parse("http-header", "X-Amzn-Tls-Version", "TLSv1.3"), fixed("200", "with"));
    serve(1, lb_config);
    loop_until(count_healthy(node) == 1);
    ck_assert_str_eq(RUN("curl", "-sk", "-w", " %{http_version}", "https://127.0.0.1:8080/"),
                     _i ? "with 2" : "without 1.1");
}

/* ---- security policies */

static bool has_word(const char *words, const char *word)
{
    scope(text_free) char *all = mem_format(" %s ", words), *one_word = mem_format(" %s ", word);

    return strstr(all, one_word) != NULL;
}

static const struct offer {
    int version;
    const char *protocol, *cipher;
} offers[] = {
    {TLS1_3_VERSION, "TLSv1.3", "TLS_AES_128_GCM_SHA256"},
    {TLS1_3_VERSION, "TLSv1.3", "TLS_AES_256_GCM_SHA384"},
    {TLS1_3_VERSION, "TLSv1.3", "TLS_CHACHA20_POLY1305_SHA256"},
    {TLS1_2_VERSION, "TLSv1.2", "ECDHE-RSA-AES128-GCM-SHA256"},
    {TLS1_2_VERSION, "TLSv1.2", "ECDHE-RSA-AES256-GCM-SHA384"},
    {TLS1_2_VERSION, "TLSv1.2", "ECDHE-RSA-AES128-SHA256"},
    {TLS1_2_VERSION, "TLSv1.2", "ECDHE-RSA-AES256-SHA"},
    {TLS1_2_VERSION, "TLSv1.2", "ECDHE-RSA-CHACHA20-POLY1305"},
    {TLS1_2_VERSION, "TLSv1.2", "AES256-GCM-SHA384"},
    {TLS1_2_VERSION, "TLSv1.2", "AES128-SHA"},
    {TLS1_1_VERSION, "TLSv1.1", "ECDHE-RSA-AES128-SHA"},
    {TLS1_VERSION, "TLSv1", "ECDHE-RSA-AES128-SHA"},
};

/* Return whether a client with only this offer completes a handshake. `name` is the SNI name, or
 * NULL. */
static bool handshake_succeeds(unsigned port, const struct offer *offer, const char *name,
                               const char *curves)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    scope(text_free) char *at = mem_format("127.0.0.1:%u", port);
    BIO *bio = BIO_new_connect(at);
    SSL *ssl = SSL_new(context);
    bool connected;

    SSL_set_security_level(ssl, 0);
    SSL_set_min_proto_version(ssl, offer->version);
    SSL_set_max_proto_version(ssl, offer->version);
    ck_assert(SSL_set1_groups_list(ssl, curves));
    ck_assert(offer->version == TLS1_3_VERSION ? SSL_set_ciphersuites(ssl, offer->cipher)
                                               : SSL_set_cipher_list(ssl, offer->cipher));
    if (name)
        SSL_set_tlsext_host_name(ssl, name);
    SSL_set_bio(ssl, bio, bio);
    connected = SSL_connect(ssl) == 1;
    SSL_free(ssl);
    SSL_CTX_free(context);
    return connected;
}

static void expect_policy(unsigned port, const struct ssl_policy *policy)
{
    for (size_t i = 0; i < ROWS(offers); i++) {
        bool is_listed = has_word(policy->protocols, offers[i].protocol) &&
                         has_word(policy->ciphers, offers[i].cipher);

        ck_assert_msg(handshake_succeeds(port, &offers[i], NULL, "P-256:P-384") == is_listed &&
                          handshake_succeeds(port, &offers[i], "a.example", "P-256:P-384") ==
                              is_listed,
                      "%s: %s %s", policy->name, offers[i].protocol, offers[i].cipher);
    }
    if (policy->curve)
        ck_assert_msg(!handshake_succeeds(port, &offers[1], NULL, "P-256"), "%s", policy->name);
}

/* Each policy has a listener, alternating between HTTPS and TLS. */
TEST(a_listener_accepts_only_the_versions_and_ciphers_of_its_policy)
{
    Balancer__Configuration *lb_config = configuration();
    Balancer__TargetGroup *group = add_group(lb_config, 1);

    message_set_text(&group->protocol, mem_string("TCP"));
    for (unsigned i = 0; i < ssl_policy_count; i++) {
        Balancer__Listener *listener =
            add_listener(lb_config, i + 1, PORT + i, i % 2 ? forward(group) : fixed("200", ""));

        message_set_text(&listener->protocol, mem_string(i % 2 ? "TLS" : "HTTPS"));
        listener->ssl_policy = mem_string(ssl_policies[i].name);
        if (i == 0)
            add_certificate(lb_config, listener, "arn:1", "a.example", RSA_KEY);
        else
            APPEND(listener, certificates, mem_string("arn:1"));
    }
    serve(1, lb_config);
    for (unsigned i = 0; i < ssl_policy_count; i++)
        expect_policy(PORT + i, &ssl_policies[i]);
}

/* ---- ALPN policies */

/* Each name follows its length. */
static const char *const alpn_offers[] = {"\x02h2\x08http/1.1", "\x08http/1.1\x02h2", "\x02h2",
                                          "\x08http/1.1"};

static const struct {
    const char *policy;
    const char *chosen[ROWS(alpn_offers)];
} alpn_policies[] = {
    {"HTTP1Only", {"http/1.1", "http/1.1", "", "http/1.1"}},
    {"HTTP2Only", {"h2", "h2", "h2", ""}},
    {"HTTP2Optional", {"http/1.1", "http/1.1", "h2", "http/1.1"}},
    {"HTTP2Preferred", {"h2", "h2", "h2", "http/1.1"}},
    {"None", {"", "", "", ""}},
};

/* Return the protocol that the listener chooses, or "". The caller frees the result. */
static char *negotiate(unsigned port, const char *offer)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    scope(text_free) char *at = mem_format("127.0.0.1:%u", port);
    BIO *bio = BIO_new_connect(at);
    SSL *ssl = SSL_new(context);
    const unsigned char *name;
    unsigned len;
    char *chosen;

    SSL_set_alpn_protos(ssl, (const unsigned char *)offer, (unsigned)strlen(offer));
    SSL_set_bio(ssl, bio, bio);
    ck_assert_int_eq(SSL_connect(ssl), 1);
    SSL_get0_alpn_selected(ssl, &name, &len);
    chosen = mem_format("%.*s", (int)len, len ? (const char *)name : "");
    SSL_free(ssl);
    SSL_CTX_free(context);
    return chosen;
}

TEST(a_tls_listener_negotiates_by_its_alpn_policy)
{
    Balancer__Configuration *lb_config = configuration();
    Balancer__TargetGroup *group = add_group(lb_config, 1);

    message_set_text(&group->protocol, mem_string("TCP"));
    for (unsigned i = 0; i < ROWS(alpn_policies); i++) {
        Balancer__Listener *listener = add_listener(lb_config, i + 1, PORT + i, forward(group));

        message_set_text(&listener->protocol, mem_string("TLS"));
        APPEND(listener, alpn_policy, mem_string(alpn_policies[i].policy));
        if (i == 0)
            add_certificate(lb_config, listener, "arn:1", "a.example", EC_KEY);
        else
            APPEND(listener, certificates, mem_string("arn:1"));
    }
    serve(1, lb_config);
    for (unsigned i = 0; i < ROWS(alpn_policies); i++)
        for (int n = 0; n < ROWS(alpn_offers); n++) {
            scope(text_free) char *chosen = negotiate(PORT + i, alpn_offers[n]);

            ck_assert_msg(strcmp(chosen, alpn_policies[i].chosen[n]) == 0, "%s, offer %d: '%s'",
                          alpn_policies[i].policy, n, chosen);
        }
}

/* ---- TLS and HTTP/2 targets (the node's own listeners) */

static const struct {
    const char *protocol, *version;
    unsigned port;
    const char *logged; /* The version in the target's access log. */
} transports[] = {
    {"HTTPS", "HTTP1", PORT, "HTTP/1.1"},
    {"HTTPS", "HTTP2", PORT, "HTTP/2.0"},
    {"HTTP", "HTTP2", PORT + 1, "HTTP/2.0"},
};

/* Directly, and through the fallback. */
TEST(targets_are_checked_and_called_with_their_own_protocol, .rows = 2)
{
    Balancer__Configuration *lb_config = with_tls("HTTPS");

    add_listener(lb_config, 2, PORT + 1, fixed("200", "secret"));
    for (size_t i = 0; i < lb_config->n_listeners; i++)
        APPEND(lb_config->listeners[i], attributes, attribute("access_logs.s3.enabled", "true"));
    for (size_t i = 0; i < ROWS(transports); i++) {
        Balancer__TargetGroup *group = add_group(lb_config, 10 + i);

        free(group->protocol);
        free(group->protocol_version);
        group->protocol = mem_string(transports[i].protocol);
        group->protocol_version = mem_string(transports[i].version);
        group->health_check =
            MAKE(Elbv2__ModifyTargetGroupRequest, elbv2__modify_target_group_request);
        group->health_check->health_check_protocol = mem_string(transports[i].protocol);
        add_target(group, 1, transports[i].port);
        add_listener(lb_config, 10 + i, PORT + 10 + (unsigned)i, forward(group));
    }
    serve(1, lb_config);
    loop_until(count_healthy(node) == ROWS(transports));
    loop_until(node_version(node) == 1);
    for (size_t i = 0; i < ROWS(transports); i++) {
        scope(text_free) char *path = mem_format("/row%zu", i);
        scope(text_free) char *logged = mem_format("%s %s", path, transports[i].logged);

        if (_i)
            force_fallback(10 + (unsigned)i);
        until_response_contains(PORT + 10 + (unsigned)i, "\r\n\r\nsecret");
        ask(PORT + 10 + (unsigned)i, path);
        loop_until(strstr(access_log(), logged));
    }
}

/* ---- TCP */

static Balancer__Configuration *with_tcp(const char *check)
{
    Balancer__Configuration *lb_config = configuration();
    Balancer__TargetGroup *group = add_group(lb_config, 1);
    Balancer__Listener *listener = add_listener(lb_config, 3, PORT, forward(group));

    free(group->protocol);
    free(listener->protocol);
    group->protocol = mem_string("TCP");
    listener->protocol = mem_string("TCP");
    group->health_check = MAKE(Elbv2__ModifyTargetGroupRequest, elbv2__modify_target_group_request);
    group->health_check->health_check_protocol = mem_string(check);
    add_target(group, 1, ONE);
    add_target(group, 2, TWO);
    return lb_config;
}

TEST(tcp_listeners_pass_on_bytes)
{
    serve(1, with_tcp("TCP"));
    until_answers(PORT, ONE);
    until_answers(PORT, TWO);
    ck_assert_ptr_null(strcasestr(one.last, "x-forwarded-for"));
}

static const char *const checks[] = {"TCP", "HTTP", "HTTPS"};

TEST(checks_and_connections_begin_with_the_proxy_header, .rows = ROWS(checks))
{
    Balancer__Configuration *lb_config = with_tcp(checks[_i]);
    unsigned before;

    APPEND(lb_config->groups[0], attributes, attribute("proxy_protocol_v2.enabled", "true"));
    serve(1, lb_config);
    loop_until(one.proxied > 0 && two.proxied > 0);
    if (strcmp(checks[_i], "HTTPS") == 0) /* These targets do not support TLS. */
        return;
    loop_until(count_healthy(node) == 2);
    before = one.proxied + two.proxied;
    ck_assert_uint_ne(who_answers(PORT), 0);
    ck_assert_uint_gt(one.proxied + two.proxied, before);
}

/* ---- long-lived connections */

TEST(a_websocket_lives_while_its_target_drains_and_through_a_reload)
{
    Balancer__Configuration *lb_config[3];
    struct client socket;

    for (int i = 0; i < 3; i++) {
        Balancer__TargetGroup *group = add_group(lb_config[i] = configuration(), 1);

        add_target(group, 1, ONE)->draining = i > 0;
        add_listener(lb_config[i], 3, PORT, forward(group));
    }
    add_listener(lb_config[2], 4, PORT + 1, fixed("200", "new"));
    serve(1, lb_config[0]);
    until_answers(PORT, ONE);
    client_upgrade(&socket, PORT);
    serve(2, lb_config[1]);
    client_send_text(&socket, "one");
    loop_until(strstr(buffer_text(&socket.answer), "one"));
    ck_assert(!is_idle(node, 1));
    serve(3, lb_config[2]);
    ck_assert_ptr_nonnull(strstr(ask(PORT + 1, "/"), "new"));
    client_send_text(&socket, "two");
    loop_until(strstr(buffer_text(&socket.answer), "two"));
    ck_assert(!is_idle(node, 1));
    ck_assert_uint_eq(who_answers(PORT), 0);
    client_close(&socket);
    loop_until(is_idle(node, 1));
}

TEST(connections_to_a_removed_target_are_closed)
{
    Balancer__Configuration *lb_config[2];
    struct client socket;

    for (int i = 0; i < 2; i++) {
        Balancer__TargetGroup *group = add_group(lb_config[i] = configuration(), 1);

        add_target(group, i ? TWO : ONE, i ? TWO : ONE);
        add_listener(lb_config[i], 3, PORT, forward(group));
    }
    serve(1, lb_config[0]);
    until_answers(PORT, ONE);
    one.holds = true;
    client_ask(&socket, PORT, request_for("GET", "/", ""));
    loop_until(strstr(one.last, "GET / ") && one.requests > 1);
    serve(2, lb_config[1]);
    loop_until(socket.is_over);
    client_close(&socket);
    until_answers(PORT, TWO);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
