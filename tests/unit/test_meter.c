/* Tests a worker that reports its usage to the leader and receives the leader's clock time. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_server.h"
#include "server/system/clock.h"
#include "server/worker/check.h"
#include "server/worker/meter.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"

enum { INTERVAL_MS = 500 }; /* The shortest interval that a worker accepts. */

static struct grpc_server *leader;
static int64_t leader_ahead_ms; /* Offset of the leader's clock from ours. */
static struct manager_link *worker_link;
static struct meter *meter;
static Worker__RegisterRequest identity;
static char *impairment; /* Last reported impairment; NULL before the first report. */
static unsigned check_count;

static void on_call(void *context, struct grpc_call *call, const char *path, struct bytes message)
{
    Worker__MeasureResponse response = WORKER__MEASURE_RESPONSE__INIT;
    uint8_t packed[32];

    (void)context, (void)message;
    ck_assert_str_eq(path, "/worker.Dispatcher/Measure");
    response.again_ms = INTERVAL_MS;
    response.wall_ms = clock_wall_ms() + (uint64_t)leader_ahead_ms;
    ck_assert_uint_le(worker__measure_response__get_packed_size(&response), sizeof packed);
    grpc_reply(call, (struct bytes){packed, worker__measure_response__pack(&response, packed)});
}

static void on_checked(void *context, const char *text)
{
    (void)context;
    free(impairment);
    impairment = mem_string(text);
    check_count++;
}

static void ignore_answer(void *context, const struct manager_reply *answer)
{
    (void)context, (void)answer;
}

static void ignore_lost(void *context, const char *why, bool silent)
{
    (void)context, (void)why, (void)silent;
}

static void open_link(void)
{
    const char *managers[] = {"m1"};
    struct sockaddr_storage address;
    struct grpc_server_config server = {.listen = &address, .called = on_call};
    struct manager_link_config config = {
        .owner = {ignore_answer, ignore_lost, NULL},
        .managers = managers,
        .addresses = &address,
        .manager_count = 1,
        .connect_timeout_ms = HANG_MS,
    };

    ck_assert_int_eq(address_parse("127.0.0.1:0", &config.source, NULL), 0);
    ck_assert_int_eq(address_parse("127.0.0.1:0", &address, NULL), 0);
    ck_assert_int_eq(grpc_server_open(&loop, &server, &leader), 0);
    address_set_port(&address, grpc_server_port(leader));
    worker_link = manager_link_grpc_new(&loop, &config);
    ck_assert_int_eq(worker_link->ops->dial(worker_link, "m1"), 0);
}

static void set_up(void)
{
    loop_set_up();
    open_link();
    worker__register_request__init(&identity);
    identity.worker_id = "w";
    leader_ahead_ms = 0;
    meter = meter_new(&loop, &(struct meter_config){.link = worker_link,
                                                    .dir = "/tmp",
                                                    .identity = &identity,
                                                    .on_checked = on_checked});
    meter_turn(meter, true);
}

static void tear_down(void)
{
    meter_close(meter);
    worker_link->ops->close(worker_link);
    grpc_server_close(leader, NULL, NULL);
    loop_tear_down();
    free(impairment);
    impairment = NULL;
}

/* Return whether the worker would be impaired even with a correct clock: the test machine may be
 * low on disk space. */
static bool has_other_impairments(void)
{
    uint64_t free_mib;

    return !check_disk_free("/tmp", &free_mib) || free_mib < CHECK_DISK_MIB;
}

TEST(clock_skew_is_estimated_within_the_uncertainty_of_the_wait)
{
    static const struct {
        const char *why;
        uint64_t now_ms, waited_ms, their_ms;
        int64_t ahead_ms;
    } cases[] = {
        {"the same at once", 9000, 0, 9000, 0},
        {"they said it at the beginning of the wait", 9000, 100, 8900, 0},
        {"or at its end", 9000, 100, 9000, 0},
        {"ahead by no less than what the wait leaves", 9000, 100, 2000, 6900},
        {"behind, likewise", 9000, 100, 15000, -6000},
        {"a long wait tells nothing", 9000, 8000, 2000, 0},
        {"who says that time has only begun", UINT64_C(1800000000000), 0, 1,
         INT64_C(1799999999999)},
        {"or is at its end", 0, 0, INT64_MAX, -INT64_MAX},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        ck_assert_msg(clock_ahead_ms(cases[i].now_ms, cases[i].waited_ms, cases[i].their_ms) ==
                          cases[i].ahead_ms,
                      "%s", cases[i].why);
}

TEST(a_worker_is_impaired_while_its_clock_differs_from_the_leader_s)
{
    unsigned before;

    loop_until(check_count >= 2);
    ck_assert_str_eq(impairment, "");
    leader_ahead_ms = 3600 * 1000;
    loop_until(strcmp(impairment, "the clock is behind the managers' by seconds") == 0);
    leader_ahead_ms = 4900; /* Drifting around the threshold changes nothing. */
    before = check_count;
    loop_until(check_count >= before + 4);
    ck_assert_str_ne(impairment, "");
    leader_ahead_ms = -60 * 1000;
    loop_until(strcmp(impairment, "the clock is ahead of the managers' by seconds") == 0);
    leader_ahead_ms = 1000;
    loop_until(*impairment == '\0');
}

static const char *why_skipped(void)
{
    return has_other_impairments() ? "less than 2 GiB are free below /tmp" : NULL;
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = why_skipped);
