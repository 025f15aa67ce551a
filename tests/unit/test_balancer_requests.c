/*
 * Test a node's request metrics and access log with the real HAProxy.
 */
#include <glob.h>
#include <regex.h>
#include <signal.h>

#include "server/model/balancing/measurements.h"
#include "server/worker/balancer/haproxy/proxy_log.h"
#include "server/worker/balancer/node_files.h"
#include "server/worker/balancer/node_internal.h"
#include "tests/unit/balancer_world.h"
#include "tests/unit/cases.h"

enum { PORT = 8080, ONE = 9001, LISTENER = 3, GROUP = 7 };

static struct node *node;
static struct target_server one;
static Balancer__Measurements *measured; /* Sum of everything that the node has reported. */

static void changed(void *context)
{
    (void)context;
}

static void open_node(void)
{
    const struct node_config config = {.dir = scratch, .worker_dir = scratch, .changed = changed};

    ck_assert_int_eq(node_open(&loop, &config, &node), 0);
}

static void set_up(void)
{
    signal(SIGPIPE, SIG_IGN);
    world_open();
    scratch_make();
    loop_set_up();
    server_open(&one, ONE);
    open_node();
    measured = measurements_new();
}

static void tear_down(void)
{
    measurements_free(measured);
    end_node(node);
    if (!uv_is_closing((uv_handle_t *)&one.listener))
        server_close(&one);
    loop_tear_down();
    scratch_remove();
}

/* Forward everything to one target, except /away, which is redirected. Sends no request. */
static void serve(bool has_access_log)
{
    Balancer__Configuration *lb_config = configuration();
    Balancer__TargetGroup *group = add_group(lb_config, GROUP);
    Balancer__Listener *listener = add_listener(lb_config, LISTENER, PORT, forward(group));
    Balancer__Rule *rule = MAKE(Balancer__Rule, balancer__rule);
    Elbv2__RuleCondition *path = MAKE(Elbv2__RuleCondition, elbv2__rule_condition);
    Elbv2__Action *away = MAKE(Elbv2__Action, elbv2__action);

    add_target(group, 1, ONE);
    path->field = mem_string("path-pattern");
    APPEND(path, values, mem_string("/away"));
    away->type = mem_string("redirect");
    away->redirect_config = MAKE(Elbv2__RedirectActionConfig, elbv2__redirect_action_config);
    away->redirect_config->host = mem_string("other.example");
    rule->priority = 20;
    APPEND(rule, conditions, path);
    APPEND(rule, actions, away);
    APPEND(listener, rules, rule);
    if (has_access_log)
        APPEND(listener, attributes, attribute("access_logs.s3.enabled", "true"));
    node_use(node, 1, lb_config);
    loop_until(count_healthy(node) == 1);
}

/* ---- measurements */

static void collect_measurements(void)
{
    Balancer__BalanceRequest *request = MAKE(Balancer__BalanceRequest, balancer__balance_request);

    node_report_traffic(node, request);
    if (request->measurements)
        measurements_add_counts(measured, request->measurements);
    balancer__balance_request__free_unpacked(request, NULL);
}

/* Return the number of target responses that took at least `min_ms`. */
static uint64_t count_timed(uint32_t min_ms)
{
    const Balancer__Measurement *group = measurements_group(measured, GROUP);
    uint64_t count = 0;

    collect_measurements();
    for (size_t i = 0; i < group->n_times_ms; i++)
        count += group->times_ms[i] >= min_ms ? group->time_counts[i] : 0;
    return count;
}

static const Balancer__Measurement *listener_measurement(void)
{
    collect_measurements();
    return measurements_listener(measured, LISTENER);
}

static uint64_t own_response_count(enum local_response kind)
{
    const Balancer__Measurement *listener = listener_measurement();

    return listener->n_own_answers > 0 ? listener->own_answers[kind] : 0;
}

TEST(each_response_at_a_quiet_node_is_timed)
{
    enum { SLOW_MS = 150 };
    struct client slow;
    uint64_t since_ms;

    serve(false);
    for (int i = 0; i < 9; i++)
        ck_assert_uint_eq(who_answers(PORT), ONE);
    one.holds = true;
    client_ask(&slow, PORT, request_for("GET", "/", ""));
    loop_until(one.requests == 10);
    since_ms = uv_now(&loop);
    loop_until(uv_now(&loop) > since_ms + SLOW_MS + 10);
    one.holds = false;
    loop_until(slow.is_over);
    client_close(&slow);
    loop_until(count_timed(0) == 10);
    ck_assert_uint_ge(count_timed(SLOW_MS), 1);
    loop_until(listener_measurement()->new_connections == 10);
    ck_assert_uint_gt(listener_measurement()->bytes, 1000);
    ck_assert_uint_ge(measurements_group(measured, GROUP)->new_connections, 1);
    ck_assert_uint_eq(own_response_count(LOCAL_4XX) + own_response_count(LOCAL_5XX), 0);
}

/* Log lines are a sample of all responses. Each represents a few dozen at most, so the sum is off
 * by a third only a few times in a million. */
TEST(sampled_lines_of_a_busy_node_represent_all_responses)
{
    enum { REQUESTS = 3000 };

    serve(false);
    for (int i = 0; i < REQUESTS; i++)
        ck_assert_uint_eq(who_answers(PORT), ONE);
    ask(PORT, "/away");
    loop_until(own_response_count(LOCAL_3XX) == 1);
    ck_assert_uint_gt(count_timed(0), REQUESTS * 2 / 3);
    ck_assert_uint_lt(count_timed(0), REQUESTS * 4 / 3);
}

TEST(load_balancer_responses_are_counted_apart_from_target_responses)
{
    serve(false);
    one.status = 503;
    ck_assert_ptr_nonnull(strstr(ask(PORT, "/"), " 503 "));
    ck_assert_ptr_nonnull(strstr(ask_with(PORT, mem_string("?\r\n\r\n")), " 400 "));
    server_close(&one);
    ck_assert_ptr_nonnull(strstr(ask(PORT, "/"), " 502 "));
    loop_until(own_response_count(LOCAL_5XX) == 1);
    ck_assert_uint_eq(own_response_count(LOCAL_502), 1);
    ck_assert_uint_eq(own_response_count(LOCAL_503), 0);
    ck_assert_uint_eq(own_response_count(LOCAL_4XX), 1);
    ck_assert_uint_eq(count_timed(0), 1);
}

/* ---- access logs */

#define TIME  "[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:]{8}\\.[0-9]{6}Z"
#define FROM  "^http " TIME " app/web/0123456789abcdef 127.0.0.1:[0-9]+ "
#define TRACE "\"Root=1-[0-9a-f]{8}-[0-9a-f]{24}\""

static size_t read_entries(struct buffer *out)
{
    scope(text_free) char *pattern = mem_format("%s/access-logs/*", scratch);
    size_t count = 0;
    glob_t directories = {0};

    buffer_clear(out);
    glob(pattern, 0, NULL, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++)
        node_file_read(directories.gl_pathv[i], "access.stdout.log", out);
    globfree(&directories);
    for (size_t i = 0; i < out->len; i++)
        count += out->base[i] == '\n';
    return count;
}

static void ck_assert_only_entry(const char *pattern)
{
    scope(buffer_fini) struct buffer entries = {0};
    regex_t compiled;

    loop_until(read_entries(&entries) == 1);
    ck_assert_int_eq(regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB | REG_NEWLINE), 0);
    ck_assert_msg(regexec(&compiled, buffer_text(&entries), 0, NULL, 0) == 0, "%.1000s",
                  buffer_text(&entries));
    regfree(&compiled);
}

static const struct {
    const char *request, *entry;
} logged[] = {
    {"GET /a?b=c HTTP/1.1\r\nHost: web:1\r\nUser-Agent: curl/8 (x, y)\r\nConnection: close\r\n\r\n",
     FROM
     "127.0.0.1:9001 [0-9]+\\.[0-9]{3} [0-9]+\\.[0-9]{3} 0.000 200 200 [1-9][0-9]+ [1-9][0-9]+ "
     "\"GET http://web:8080/a\\?b=c HTTP/1.1\" \"curl/8 \\(x, y\\)\" - - arn:group/7 " TRACE
     " \"-\" \"-\" 0 " TIME " \"forward\" \"-\" \"-\" \"127.0.0.1:9001\" \"200\" \"-\" \"-\"$"},
    {"GET /away HTTP/1.0\r\n\r\n", FROM
     "- -1 -1 -1 302 - [0-9]+ [0-9]+ \"GET http://127.0.0.1:8080/away HTTP/1.0\" \"-\" - - - " TRACE
     " \"-\" \"-\" 20 " TIME " \"redirect\" \"http://other.example:8080/away\" \"-\" \"-\" \"-\" "
     "\"-\" \"-\"$"},
    {"?\r\n\r\n", FROM "- -1 -1 -1 400 - [0-9]+ [0-9]+ \"- http://127.0.0.1:8080- -\" \"-\" - - - "
                       "\"-\" \"-\" \"-\" - " TIME " \"-\" \"-\" \"-\" \"-\" \"-\" \"-\" \"-\"$"},
    {"GET /\"x\\ HTTP/1.0\r\nHost: a \"b\r\nUser-Agent: \" 200\t\xff\r\nX-Amzn-Trace-Id: "
     "\"\r\n\r\n",
     "\"GET http://a\\\\x20\\\\x22b:8080/\\\\x22x\\\\x5C HTTP/1.0\" \"\\\\x22 200\\\\x09\\\\xFF\" "
     "- - "
     "arn:group/7 \"\\\\x22\" \"-\""},
};

TEST(an_entry_has_the_fields_of_an_alb, .rows = ROWS(logged))
{
    serve(true);
    ask_with(PORT, mem_string(logged[_i].request));
    ck_assert_only_entry(logged[_i].entry);
}

TEST(a_request_through_the_fallback_is_logged_with_its_target_and_counted_once)
{
    Balancer__BalanceRequest *request = MAKE(Balancer__BalanceRequest, balancer__balance_request);
    uint64_t polled_ms;

    serve(true);
    force_fallback(GROUP);
    ask_with(PORT, mem_string(logged[0].request));
    ck_assert_only_entry(logged[0].entry);
    loop_until(!node->polling);
    polled_ms = node->polled_ms;
    loop_until(node->polled_ms != polled_ms);
    node_report_traffic(node, request);
    ck_assert_uint_eq(request->traffic[0]->requests, 1);
    ck_assert_uint_eq(request->traffic[0]->answers[0], 1);
    balancer__balance_request__free_unpacked(request, NULL);
}

TEST(long_texts_are_cut_and_the_entry_stays_whole)
{
    serve(true);
    ask_with(PORT, mem_format("G%0200d /%04000d HTTP/1.0\r\nHost: %0500d\r\nUser-Agent: %04000d\r\n"
                              "X-Amzn-Trace-Id: %01000d\r\n\r\n",
                              0, 0, 0, 0, 0));
    ck_assert_only_entry(
        "\"G0{23} http://0{132}:8080/0+ HTTP/1.0\" \"0+\" .* \"200\" \"-\" \"-\"$");
}

/* There are more lines than the pipe holds. */
TEST(haproxy_serves_on_while_nobody_reads_and_the_next_agent_logs_what_has_waited)
{
    enum { REQUESTS = 600 };
    scope(text_free) char *path = mem_format("/%01500d", 0);
    scope(buffer_fini) struct buffer entries = {0};

    serve(true);
    node_close(node);
    for (int i = 0; i < REQUESTS; i++)
        ck_assert_ptr_nonnull(strstr(ask(PORT, path), " 200 "));
    open_node();
    loop_until(count_healthy(node) == 1 && read_entries(&entries) > 0);
    ck_assert_uint_lt(read_entries(&entries), REQUESTS);
}

TEST(other_lines_are_no_requests)
{
    static const char *const lines[] = {"", "Proxy l3 stopped (cumulated conns: FE: 1, BE: 0).",
                                        "probe g7 200 -- 1 1", "l3 g7 200 -- 1",
                                        "l3 g7 200 -- 1 1 1"};
    struct request_line line;

    serve(false);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        scope(text_free) char *text = mem_string(lines[i]);

        ck_assert_msg(!request_line_read(text, &line), "%s", lines[i]);
    }
    ck_assert(request_line_read((char[]){"l3 g7 503 CC -1 -"}, &line));
    ck_assert_uint_eq(line.status, 460);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
