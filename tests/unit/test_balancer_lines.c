/*
 * What a node does beyond plain HTTP: certificates, TCP, and connections that last.
 */
#include <openssl/ssl.h>
#include <signal.h>

#include "proto/balancing/ssl_policies.h"
#include "proto/codec/message.h"
#include "server/base/program.h"
#include "server/worker/balancer/node_files.h"
#include "tests/unit/balancer_world.h"
#include "tests/unit/cases.h"

enum { PORT = 8080, ONE = 9001, TWO = 9002 };

static struct node *node;
static struct target_server one, two;

static void changed(void *context)
{
    (void)context;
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

static void serve(uint64_t version, Balancer__Configuration *made)
{
    node_use(node, version, made);
    loop_until(node_version(node) == version);
}

/* ---- certificates */

/* What a program says. Borrowed until the next. The loop stands still meanwhile. */
static char *run(const char *const argv[])
{
    static struct buffer said;
    char *problem = NULL;
    const struct program program = {.argv = argv, .timeout_ms = HANG_MS};

    buffer_clear(&said);
    ck_assert_msg(program_run(&program, &said, &problem) == 0, "%s", problem);
    return (char *)buffer_text(&said);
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

/* The certificate for a client that asks for this name; NULL: for none. */
static const char *shown(const char *name)
{
    scope(text_free) char *at = mem_format("127.0.0.1:%d", PORT);
    const char *said =
        RUN("openssl", "s_client", "-connect", at, name ? "-servername" : "-noservername", name);

    ck_assert_ptr_nonnull(strstr(said, "\nsubject="));
    *strstr(said, "issuer=") = '\0';
    return strstr(said, "-----BEGIN CERTIFICATE");
}

static bool is_of(const char *shown, const char *name)
{
    scope(text_free) char *subject = mem_format("\nsubject=CN = %s\n", name);

    return strstr(shown, subject) != NULL;
}

static Balancer__Configuration *with_tls(const char *protocol)
{
    Balancer__Configuration *made = configuration();
    Balancer__Listener *listener = add_listener(made, 1, PORT, fixed("200", "secret"));

    free(listener->protocol);
    listener->protocol = mem_string(protocol);
    add_certificate(made, listener, "arn:1", "a.example", EC_KEY);
    add_certificate(made, listener, "arn:2", "b.example", EC_KEY);
    return made;
}

static const char *logged(void)
{
    return RUN("find", scratch, "-name", "access.stdout.log", "-exec", "cat", "{}", "+");
}

TEST(an_access_log_says_how_a_request_was_enciphered)
{
    Balancer__Configuration *made = with_tls("HTTPS");

    APPEND(made->listeners[0], attributes, attribute("access_logs.s3.enabled", "true"));
    serve(1, made);
    RUN("curl", "-sk", "--resolve", "a.example:8080:127.0.0.1", "https://a.example:8080/b?c");
    loop_until(strchr(logged(), '\n'));
    ck_assert_int_eq(strncmp(logged(), "h2 ", 3), 0);
    ck_assert_ptr_nonnull(strstr(logged(), " \"GET https://a.example:8080/b?c HTTP/2.0\" \"curl/"));
    ck_assert_ptr_nonnull(strstr(logged(), " TLSv1.3 - \"Root=1-"));
    ck_assert_ptr_nonnull(strstr(logged(), " \"a.example\" \"-\" 0 "));
    ck_assert_ptr_nonnull(strstr(logged(), " \"fixed-response\" "));
}

TEST(certificates_are_chosen_by_name_and_renewed_without_a_reload)
{
    scope(text_free) char *before = NULL;
    Balancer__Configuration *made;
    pid_t first;

    serve(1, with_tls("HTTPS"));
    ck_assert(is_of(shown("b.example"), "b.example"));
    ck_assert(is_of(shown("a.example"), "a.example"));
    ck_assert(is_of(shown("c.example"), "a.example"));
    before = mem_string(shown(NULL));
    ck_assert(is_of(before, "a.example"));
    ck_assert_str_eq(RUN("curl", "-sk", "-w", " %{http_version}", "https://127.0.0.1:8080/"),
                     "secret 2");
    first = find_worker();
    serve(2, with_tls("HTTPS"));
    ck_assert(is_of(shown(NULL), "a.example"));
    ck_assert_str_ne(shown(NULL), before);
    ck_assert_int_eq(find_worker(), first);
    free(before);
    before = mem_string(shown("b.example"));
    made = with_tls("HTTPS");
    made->certificates[1]->pem.len /= 2;
    serve(3, made);
    ck_assert_str_eq(shown("b.example"), before);
}

TEST(a_listener_whose_certificate_is_missing_keeps_no_other_from_being_served)
{
    Balancer__Configuration *made = with_tls("HTTPS");

    balancer__certificate__free_unpacked(made->certificates[--made->n_certificates], NULL);
    add_listener(made, 2, PORT + 1, fixed("200", "open"));
    serve(1, made);
    ck_assert_ptr_nonnull(strstr(ask(PORT + 1, "/"), "open"));
    ck_assert_str_eq(ask(PORT, "/"), "");
}

static Balancer__Configuration *with_damage(void)
{
    Balancer__Configuration *made = with_tls("HTTPS");

    made->certificates[1]->pem.len /= 2;
    add_listener(made, 2, PORT + 1, fixed("200", "open"));
    return made;
}

static void expect_refusal(void)
{
    Balancer__BalanceRequest *all = MAKE(Balancer__BalanceRequest, balancer__balance_request);

    ck_assert_ptr_nonnull(strstr(ask(PORT + 1, "/"), "open"));
    node_report(node, all);
    ck_assert_uint_eq(all->n_problems, 1);
    ck_assert_uint_eq(all->problems[0]->listener_seq, 1);
    ck_assert_ptr_nonnull(strstr(all->problems[0]->text, "HAProxy refuses the listener: "));
    balancer__balance_request__free_unpacked(all, NULL);
}

TEST(what_haproxy_refuses_keeps_no_other_listener_from_being_served)
{
    serve(1, with_damage());
    expect_refusal();
    serve(2, with_tls("HTTPS"));
    ck_assert(is_of(shown("b.example"), "b.example"));
}

TEST(what_haproxy_refuses_later_is_left_out_alone)
{
    Balancer__Configuration *made = configuration();

    add_listener(made, 2, PORT + 1, fixed("200", "open"));
    serve(1, made);
    serve(2, with_damage());
    expect_refusal();
}

static const char *const switches[] = {"false", "true"};

/* The target is a second listener, which answers by a rule whether the header is there. */
TEST(http_2_and_headers_on_tls_can_be_switched, .rows = ROWS(switches))
{
    Balancer__Configuration *made = with_tls("HTTPS");
    Balancer__Listener *front = made->listeners[0];
    Balancer__TargetGroup *group = add_group(made, 1);

    elbv2__action__free_unpacked(front->default_actions[0], NULL);
    front->default_actions[0] = forward(group);
    APPEND(front, attributes, attribute("routing.http2.enabled", switches[_i]));
    APPEND(front, attributes,
           attribute("routing.http.x_amzn_tls_version_and_cipher_suite.enabled", switches[_i]));
    add_target(group, 1, PORT + 1);
    add_rule(add_listener(made, 2, PORT + 1, fixed("200", "without")),
             parse("http-header", "X-Amzn-Tls-Version", "TLSv1.3"), fixed("200", "with"));
    serve(1, made);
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

/* Whether a client that offers nothing else gets a connection. name: for SNI, or NULL. */
static bool agrees(unsigned port, const struct offer *offer, const char *name, const char *curves)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    scope(text_free) char *at = mem_format("127.0.0.1:%u", port);
    BIO *line = BIO_new_connect(at);
    SSL *ssl = SSL_new(context);
    bool has_agreed;

    SSL_set_security_level(ssl, 0);
    SSL_set_min_proto_version(ssl, offer->version);
    SSL_set_max_proto_version(ssl, offer->version);
    ck_assert(SSL_set1_groups_list(ssl, curves));
    ck_assert(offer->version == TLS1_3_VERSION ? SSL_set_ciphersuites(ssl, offer->cipher)
                                               : SSL_set_cipher_list(ssl, offer->cipher));
    if (name)
        SSL_set_tlsext_host_name(ssl, name);
    SSL_set_bio(ssl, line, line);
    has_agreed = SSL_connect(ssl) == 1;
    SSL_free(ssl);
    SSL_CTX_free(context);
    return has_agreed;
}

static void expect_policy(unsigned port, const struct ssl_policy *policy)
{
    for (size_t i = 0; i < ROWS(offers); i++) {
        bool is_listed = has_word(policy->protocols, offers[i].protocol) &&
                         has_word(policy->ciphers, offers[i].cipher);

        ck_assert_msg(agrees(port, &offers[i], NULL, "P-256:P-384") == is_listed &&
                          agrees(port, &offers[i], "a.example", "P-256:P-384") == is_listed,
                      "%s: %s %s", policy->name, offers[i].protocol, offers[i].cipher);
    }
    if (policy->curve)
        ck_assert_msg(!agrees(port, &offers[1], NULL, "P-256"), "%s", policy->name);
}

/* Each policy has a listener, of HTTPS or TLS in turn. */
TEST(a_listener_takes_the_versions_and_ciphers_of_its_policy_and_no_others)
{
    Balancer__Configuration *made = configuration();
    Balancer__TargetGroup *group = add_group(made, 1);

    message_set_text(&group->protocol, mem_string("TCP"));
    for (unsigned i = 0; i < ssl_policy_count; i++) {
        Balancer__Listener *listener =
            add_listener(made, i + 1, PORT + i, i % 2 ? forward(group) : fixed("200", ""));

        message_set_text(&listener->protocol, mem_string(i % 2 ? "TLS" : "HTTPS"));
        listener->ssl_policy = mem_string(ssl_policies[i].name);
        if (i == 0)
            add_certificate(made, listener, "arn:1", "a.example", RSA_KEY);
        else
            APPEND(listener, certificates, mem_string("arn:1"));
    }
    serve(1, made);
    for (unsigned i = 0; i < ssl_policy_count; i++)
        expect_policy(PORT + i, &ssl_policies[i]);
}

/* ---- targets that speak TLS or HTTP/2: the node's own listeners */

static const struct {
    const char *protocol, *version;
    unsigned port;
} ways[] = {
    {"HTTPS", "HTTP1", PORT},
    {"HTTPS", "HTTP2", PORT},
    {"HTTP", "HTTP2", PORT + 1},
};

TEST(targets_are_checked_and_asked_in_their_own_way)
{
    Balancer__Configuration *made = with_tls("HTTPS");

    add_listener(made, 2, PORT + 1, fixed("200", "secret"));
    for (size_t i = 0; i < ROWS(ways); i++) {
        Balancer__TargetGroup *group = add_group(made, 10 + i);

        free(group->protocol);
        free(group->protocol_version);
        group->protocol = mem_string(ways[i].protocol);
        group->protocol_version = mem_string(ways[i].version);
        group->health_check =
            MAKE(Elbv2__ModifyTargetGroupRequest, elbv2__modify_target_group_request);
        group->health_check->health_check_protocol = mem_string(ways[i].protocol);
        add_target(group, 1, ways[i].port);
        add_listener(made, 10 + i, PORT + 10 + (unsigned)i, forward(group));
    }
    serve(1, made);
    loop_until(count_healthy(node) == ROWS(ways));
    loop_until(node_version(node) == 1);
    for (size_t i = 0; i < ROWS(ways); i++)
        until_says(PORT + 10 + (unsigned)i, "\r\n\r\nsecret");
}

/* ---- TCP */

static Balancer__Configuration *with_tcp(const char *check)
{
    Balancer__Configuration *made = configuration();
    Balancer__TargetGroup *group = add_group(made, 1);
    Balancer__Listener *listener = add_listener(made, 3, PORT, forward(group));

    free(group->protocol);
    free(listener->protocol);
    group->protocol = mem_string("TCP");
    listener->protocol = mem_string("TCP");
    group->health_check = MAKE(Elbv2__ModifyTargetGroupRequest, elbv2__modify_target_group_request);
    group->health_check->health_check_protocol = mem_string(check);
    add_target(group, 1, ONE);
    add_target(group, 2, TWO);
    return made;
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
    Balancer__Configuration *made = with_tcp(checks[_i]);
    unsigned before;

    APPEND(made->groups[0], attributes, attribute("proxy_protocol_v2.enabled", "true"));
    serve(1, made);
    loop_until(one.proxied > 0 && two.proxied > 0);
    if (strcmp(checks[_i], "HTTPS") == 0) /* These targets speak no TLS. */
        return;
    loop_until(count_healthy(node) == 2);
    before = one.proxied + two.proxied;
    ck_assert_uint_ne(who_answers(PORT), 0);
    ck_assert_uint_gt(one.proxied + two.proxied, before);
}

/* ---- connections that last */

TEST(a_websocket_lives_while_its_target_drains_and_through_a_reload)
{
    Balancer__Configuration *made[3];
    struct client socket;

    for (int i = 0; i < 3; i++) {
        Balancer__TargetGroup *group = add_group(made[i] = configuration(), 1);

        add_target(group, 1, ONE)->draining = i > 0;
        add_listener(made[i], 3, PORT, forward(group));
    }
    add_listener(made[2], 4, PORT + 1, fixed("200", "new"));
    serve(1, made[0]);
    until_answers(PORT, ONE);
    client_upgrade(&socket, PORT);
    serve(2, made[1]);
    client_say(&socket, "one");
    loop_until(strstr(buffer_text(&socket.answer), "one"));
    ck_assert(!is_idle(node, 1));
    serve(3, made[2]);
    ck_assert_ptr_nonnull(strstr(ask(PORT + 1, "/"), "new"));
    client_say(&socket, "two");
    loop_until(strstr(buffer_text(&socket.answer), "two"));
    ck_assert(!is_idle(node, 1));
    ck_assert_uint_eq(who_answers(PORT), 0);
    client_close(&socket);
    loop_until(is_idle(node, 1));
}

TEST(what_is_left_at_a_target_that_has_gone_is_cut)
{
    Balancer__Configuration *made[2];
    struct client socket;

    for (int i = 0; i < 2; i++) {
        Balancer__TargetGroup *group = add_group(made[i] = configuration(), 1);

        add_target(group, i ? TWO : ONE, i ? TWO : ONE);
        add_listener(made[i], 3, PORT, forward(group));
    }
    serve(1, made[0]);
    until_answers(PORT, ONE);
    one.holds = true;
    client_ask(&socket, PORT, request_for("GET", "/", ""));
    loop_until(strstr(one.last, "GET / ") && one.requests > 1);
    serve(2, made[1]);
    loop_until(socket.is_over);
    client_close(&socket);
    until_answers(PORT, TWO);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
