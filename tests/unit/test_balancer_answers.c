/*
 * Test the agent's parsing of HAProxy's tables and of targets' health check responses.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/master_responses.h"
#include "server/worker/balancer/health/probe_text.h"
#include "tests/unit/cases.h"

/* ---- HAProxy */

TEST(a_session_shows_its_target_and_whether_that_has_accepted_it)
{
    const char *text =
        "0x55a0: proto=tcpv4 src=10.0.0.9:4000 fe=l3 be=g7 srv=s2 ts=00 epoch=0 age=1s "
        "scf=[8,0h,fd=20] scb=[8,1h,fd=21] exp=59s rc=0 c_exp=\n"
        "0x55b0: proto=unix_stream src=unix:1 fe=f7 be=f7 srv=s4 ts=00 epoch=0 age=1s "
        "scf=[8,0h,fd=22] scb=[5,11h,fd=23] exp=4s rc=0 c_exp=4s\n"
        "0x55c0: proto=unix_stream src=unix:1 fe=GLOBAL be=<NONE> srv=<none> ts=00\n";
    struct session_row row;

    ck_assert(session_read(&text, &row));
    ck_assert(row.listener == 3 && row.group == 7 && row.slot == 2 && !row.is_connecting);
    ck_assert_int_eq(row.target_fd, 21);
    ck_assert(session_read(&text, &row));
    ck_assert(row.listener == 0 && row.group == 7 && row.slot == 4 && row.is_connecting);
    ck_assert(!session_read(&text, &row));
}

static const char processes[] =
    "#<PID>          <type>          <reloads>       <uptime>        <version>      \n"
    "3147            master          2 [failed: 1]   0d00h00m01s     2.6.12-1+deb12u4\n"
    "# workers\n"
    "3303            worker          0               0d00h00m01s     2.6.12-1+deb12u4\n"
    "# old workers\n"
    "3160            worker          1               0d00h00m05s     2.6.12-1+deb12u4\n"
    "3150            worker          2               0d00h00m09s     2.6.12-1+deb12u4\n"
    "# programs\n\n";

TEST(master_worker_and_old_processes_are_parsed)
{
    struct processes all;

    ck_assert(processes_read(processes, &all));
    ck_assert_int_eq(all.master, 3147);
    ck_assert_int_eq(all.worker, 3303);
    ck_assert_uint_eq(all.reloads, 2);
    ck_assert_uint_eq(all.failures, 1);
    ck_assert_uint_eq(all.old_count, 2);
    ck_assert_int_eq(all.old[0], 3160);
    ck_assert_int_eq(all.old[1], 3150);
    ck_assert(!processes_read("", &all));
    ck_assert(!processes_read("Unknown command.\n", &all));
}

static const char servers[] =
    "# pxname,svname,scur,econ,last_chk,status,hrsp_2xx,hrsp_3xx,hrsp_4xx,hrsp_5xx,req_tot,addr,"
    "bin,bout,conn_tot,connect,srv_icur,used_conn_cur,\n"
    "g7,s0,3,1,\"one, two\",no check,5,0,1,0,6,127.0.0.1:9001,9,9,,4,2,3,\n"
    "g7,s12,0,0,,MAINT,10,0,0,2,12,10.0.0.1:1,9,9,,4,1,0,\n"
    "g7,s3,0,0,,no check,0,0,0,0,,,\n"
    "g7,BACKEND,3,1,,UP,15,0,1,4,20,,9,9,,8,,,\n"
    "probe-tls,target,0,0,,no check,9,9,9,9,9,0.0.0.0:0,\n"
    "probe-tls,BACKEND,0,0,,UP,9,9,9,9,9,,\n"
    "g8,s0,0,0,,no check,1,0,0,0,1,10.0.0.1:1,\n"
    "g8,BACKEND,0,0,,UP,1,0,0,0,1,,\n"
    "l7,FRONTEND,2,,,OPEN,16,0,1,4,21,,100,2000,11,,,,\n\n"
    "Name: HAProxy\nDroppedLogs: 13\n\n";

static struct server_row rows[4];
static struct traffic_row traffic_rows[4];
static size_t row_count, traffic_count;

static void on_server_row(void *context, const struct server_row *row)
{
    (void)context;
    ck_assert_uint_lt(row_count, 4);
    rows[row_count++] = *row;
}

static void on_traffic_row(void *context, const struct traffic_row *row)
{
    (void)context;
    ck_assert_uint_lt(traffic_count, 4);
    traffic_rows[traffic_count++] = *row;
}

static const struct stat_reader reader = {on_server_row, on_traffic_row, NULL};

TEST(servers_are_read_by_the_names_of_columns)
{
    ck_assert(stat_read(servers, &reader));
    ck_assert_uint_eq(row_count, 3);
    ck_assert_uint_eq(rows[0].group, 7);
    ck_assert_uint_eq(rows[0].sessions, 3);
    ck_assert_str_eq(rows[0].address, "127.0.0.1");
    ck_assert_uint_eq(rows[0].port, 9001);
    ck_assert(rows[0].is_open);
    ck_assert_uint_eq(rows[1].slot, 12);
    ck_assert(!rows[1].is_open);
    ck_assert(!stat_read("# pxname,svname,\n", &reader));
    ck_assert(!stat_read("Can't find the target PID\n", &reader));
}

TEST(target_responses_are_counted_apart_from_haproxy_s_own)
{
    ck_assert(stat_read(servers, &reader));
    ck_assert_uint_eq(traffic_count, 4);
    ck_assert_uint_eq(traffic_rows[0].seq, 7);
    ck_assert_uint_eq(traffic_rows[0].requests, 20);
    ck_assert_uint_eq(traffic_rows[0].connection_errors, 1);
    ck_assert_uint_eq(traffic_rows[0].responses[0], 15);
    ck_assert_uint_eq(traffic_rows[0].responses[2], 1);
    ck_assert_uint_eq(traffic_rows[0].responses[3], 2);
    ck_assert_uint_eq(traffic_rows[1].seq, 8);
    ck_assert_uint_eq(traffic_rows[1].responses[0], 1);
}

TEST(connections_bytes_and_dropped_lines_are_read)
{
    ck_assert(stat_read(servers, &reader));
    ck_assert_uint_eq(traffic_rows[0].connections, 8);
    ck_assert_uint_eq(traffic_rows[0].open_connections, 6);
    ck_assert_int_eq(traffic_rows[2].of, TRAFFIC_OF_LISTENER);
    ck_assert_uint_eq(traffic_rows[2].connections, 11);
    ck_assert_uint_eq(traffic_rows[2].open_connections, 2);
    ck_assert_uint_eq(traffic_rows[2].bytes, 2100);
    ck_assert_int_eq(traffic_rows[3].of, TRAFFIC_OF_PROCESS);
    ck_assert_uint_eq(traffic_rows[3].dropped_lines, 13);
}

/* A response truncated at any point must parse without a crash and without yielding false
 * values. */
TEST(a_truncated_response_is_harmless)
{
    struct processes all;

    for (size_t len = 0; len < sizeof processes; len++) {
        scope(text_free) char *part = mem_format("%.*s", (int)len, processes);

        processes_read(part, &all);
        ck_assert(all.worker == 0 || all.master == 3147);
    }
    for (size_t len = 0; len < sizeof servers; len++) {
        scope(text_free) char *part = mem_format("%.*s", (int)len, servers);

        row_count = traffic_count = 0;
        stat_read(part, &reader);
    }
}

/* ---- health checks */

enum { MORE = -1 };

static const struct {
    const char *matcher, *transport;
    bool is_grpc;
    const char *response;
    int result; /* MORE if more data is needed. */
} responses[] = {
    {"200", NULL, false, "HTTP/1.1 200 OK\r\n", CHECK_GOOD},
    {"200", NULL, false, "HTTP/1.1 20", MORE},
    {"200", NULL, false, "HTTP/1.0 404 Not Found\r\n", CHECK_MISMATCH},
    {"200", NULL, false, "SSH-2.0-OpenSSH\r\n", CHECK_FAILED},
    {"200", "tls", false, "HTTP/1.1 200 OK\r\n", MORE},
    {"200", "tls", false, "HTTP/1.1 200 OK\r\nx-cais-answered: yes\r\n\r\n", CHECK_GOOD},
    {"200-599", "tls", false, "HTTP/1.1 503 No\r\na: b\r\n\r\n", CHECK_FAILED},
    {"12", "h2", true, "HTTP/1.1 200 OK\r\nx-cais-answered: yes\r\ngrpc-status: 12\r\n\r\n",
     CHECK_GOOD},
    {"0", "h2", true, "HTTP/1.1 200 OK\r\nx-cais-answered: yes\r\n\r\n", MORE},
    {"0", "h2", true,
     "HTTP/1.1 200 OK\r\nx-cais-answered: yes\r\ntransfer-encoding: chunked\r\n\r\n"
     "0\r\ngrpc-status: 0\r\n\r\n",
     CHECK_GOOD},
};

TEST(a_response_is_evaluated_as_early_as_possible, .rows = ROWS(responses))
{
    const struct probe_config config = {.matcher = responses[_i].matcher,
                                        .backend = responses[_i].transport,
                                        .is_grpc = responses[_i].is_grpc};
    scope(buffer_fini) struct buffer received = {0};
    scope(text_free) char *text = NULL;
    enum check_result result;

    buffer_append_text(&received, responses[_i].response);
    if (probe_evaluate(&config, &received, false, &result, &text))
        ck_assert_int_eq(result, responses[_i].result);
    else
        ck_assert_int_eq(responses[_i].result, MORE);
}

#define GRPC_HEAD  "HTTP/1.1 200 OK\r\nx-cais-answered: yes\r\ntransfer-encoding: chunked\r\n\r\n"
#define SERVING    "7\r\n\0\0\0\0\2\b\1\r\n"
#define GRPC(text) GRPC_HEAD text, sizeof(GRPC_HEAD text) - 1

static const struct {
    const char *label, *response;
    size_t len;
    enum check_result result; /* With the matcher 0-1. */
} calls[] = {
    {"a message, then the status", GRPC(SERVING "0\r\ngrpc-status: 0\r\n\r\n"), CHECK_GOOD},
    {"two messages, and other trailers",
     GRPC(SERVING SERVING "0\r\na: b\r\ngrpc-status: 1\r\n\r\n"), CHECK_GOOD},
    {"the first digit is no status", GRPC(SERVING "0\r\ngrpc-status: 14\r\n\r\n"), CHECK_MISMATCH},
    {"a message that looks like trailers",
     GRPC("17\r\n\r\n0\r\ngrpc-status: 0\r\n\r\n\r\n0\r\ngrpc-status: 5\r\n\r\n"), CHECK_MISMATCH},
};

TEST(a_grpc_status_is_found_behind_messages, .rows = ROWS(calls))
{
    const struct probe_config config = {.matcher = "0-1", .backend = "h2", .is_grpc = true};
    scope(buffer_fini) struct buffer received = {0};
    scope(text_free) char *text = NULL;
    enum check_result result;

    for (size_t i = 0; i < calls[_i].len; i++) {
        ck_assert_msg(!probe_evaluate(&config, &received, false, &result, &text), "%s",
                      calls[_i].label);
        buffer_append(&received, calls[_i].response + i, 1);
    }
    ck_assert(probe_evaluate(&config, &received, false, &result, &text));
    ck_assert_msg(result == calls[_i].result, "%s", calls[_i].label);
}

TEST(a_path_cannot_end_a_request)
{
    const struct probe_config config = {
        .address = "10.0.0.1", .port = 80, .path = "/a b\r\nX: \xc3\xa4", .matcher = "200"};
    scope(buffer_fini) struct buffer request = {0};

    probe_request(&request, &config);
    ck_assert_ptr_nonnull(strstr(buffer_text(&request),
                                 "GET /a%20b%0D%0AX:%20%C3%A4 HTTP/1.1\r\nHost: 10.0.0.1:80\r\n"));
}
