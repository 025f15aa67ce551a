/*
 * What a node does beyond plain HTTP: certificates, TCP, and connections that last.
 */
#include <signal.h>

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

static void add_certificate(Balancer__Configuration *to, Balancer__Listener *listener,
                            const char *arn, const char *name)
{
    Balancer__Certificate *certificate = MAKE(Balancer__Certificate, balancer__certificate);
    scope(text_free) char *subject = mem_format("/CN=%s", name);
    scope(text_free) char *names = mem_format("subjectAltName=DNS:%s", name);
    const char *pem = RUN("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                          "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj", subject,
                          "-addext", names, "-keyout", scratch_path("key.pem"));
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
    add_certificate(made, listener, "arn:1", "a.example");
    add_certificate(made, listener, "arn:2", "b.example");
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
