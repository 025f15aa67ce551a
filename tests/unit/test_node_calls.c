/* Tests Balance calls on a leader. The core, the configuration and the gRPC server are mocked. */
#include <stdatomic.h>

#include "server/api/elbv2/configuration.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/balancing/address_reports.h"
#include "server/manager/features/balancing/node_calls.h"
#include "server/manager/features/balancing/node_scan.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/loop.h"

struct node_call {
    bool has_ended, got_configuration;
    enum grpc_status status;
    uint64_t version;
};

static struct node_calls *calls;
static struct address_reports *addresses;
static uint64_t clock_ms, applied_index;
static unsigned polls;
static bool is_deposed, is_scanning;
static atomic_bool has_group;        /* The configuration has one. */
static atomic_bool blocks_next_scan; /* That scan clears this, and waits for `resume_scan`. */
static uv_sem_t resume_scan;

/* ---- mocks */

__typeof__(core_status) __wrap_core_status;
__typeof__(core_loop_now_ms) __wrap_core_loop_now_ms;
__typeof__(configuration_read) __wrap_configuration_read;
__typeof__(grpc_call_peer) __wrap_grpc_call_peer;
__typeof__(grpc_call_is_gone) __wrap_grpc_call_is_gone;
__typeof__(grpc_reply) __wrap_grpc_reply;
__typeof__(grpc_fail) __wrap_grpc_fail;
__typeof__(node_scanner_start) __wrap_node_scanner_start, __real_node_scanner_start;
__typeof__(node_scan_free) __wrap_node_scan_free, __real_node_scan_free;

void __wrap_node_scanner_start(struct node_scanner *scanner, struct node_scan *scan)
{
    is_scanning = true;
    __real_node_scanner_start(scanner, scan);
}

void __wrap_node_scan_free(struct node_scan *scan)
{
    is_scanning = false;
    __real_node_scan_free(scan);
}

void __wrap_core_status(struct core *core, struct core_status *out)
{
    (void)core;
    polls++;
    if (!is_scanning) /* Or a call could time out because the machine is busy. */
        clock_ms += 10;
    *out = (struct core_status){.ready = !is_deposed, .applied_index = applied_index};
}

uint64_t __wrap_core_loop_now_ms(void)
{
    return clock_ms;
}

int __wrap_configuration_read(struct txn *txn, struct target_cache *cache,
                              const State__Settings *settings, const State__Worker *worker,
                              Balancer__Configuration **out)
{
    Balancer__Configuration configuration = BALANCER__CONFIGURATION__INIT;
    Balancer__TargetGroup group = BALANCER__TARGET_GROUP__INIT, *groups = &group;

    (void)txn, (void)cache, (void)settings, (void)worker;
    configuration.groups = &groups;
    configuration.n_groups = has_group;
    if (atomic_exchange(&blocks_next_scan, false))
        uv_sem_wait(&resume_scan);
    *out = (Balancer__Configuration *)message_copy(&configuration.base);
    return 0;
}

const struct identity *__wrap_grpc_call_peer(const struct grpc_call *call)
{
    (void)call;
    return NULL;
}

bool __wrap_grpc_call_is_gone(const struct grpc_call *call)
{
    (void)call;
    return false;
}

void __wrap_grpc_reply(struct grpc_call *call, struct bytes message)
{
    Balancer__BalanceResponse *response =
        balancer__balance_response__unpack(NULL, message.len, message.base);

    *(struct node_call *)call =
        (struct node_call){.has_ended = true,
                           .got_configuration = response->configuration != NULL,
                           .version = response->version};
    message_free(&response->base);
}

void __wrap_grpc_fail(struct grpc_call *call, enum grpc_status status, const char *text)
{
    (void)text;
    *(struct node_call *)call = (struct node_call){.has_ended = true, .status = status};
}

/* ---- the leader */

static void set_up(void)
{
    struct node_calls_config config;

    world_open();
    create_cluster("default");
    register_worker(1, "default", 1, 1, 1);
    register_worker(2, "default", 1, 1, 1);
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    loop_set_up();
    ck_assert_int_eq(uv_sem_init(&resume_scan, 0), 0);
    addresses = address_reports_new();
    config = (struct node_calls_config){.env = w.env, .addresses = addresses};
    ck_assert_int_eq(node_calls_open(&loop, &config, &calls), 0);
    loop_until(polls > 0);
}

static void tear_down(void)
{
    node_calls_close(calls);
    loop_tear_down();
    address_reports_free(addresses);
    world_close();
}

static void send_call(struct node_call *sent, unsigned worker, Balancer__BalanceRequest *request)
{
    uint8_t packed[128];
    size_t len;

    *sent = (struct node_call){0};
    request->worker_id = id_of(worker);
    request->session = 1;
    len = balancer__balance_request__pack(request, packed);
    ck_assert(node_calls_handle(calls, (struct grpc_call *)sent, "/worker.Dispatcher/Balance",
                                (struct bytes){packed, len}));
}

static void balance(struct node_call *sent, uint64_t version)
{
    Balancer__BalanceRequest request = BALANCER__BALANCE_REQUEST__INIT;

    request.version = version;
    send_call(sent, 1, &request);
}

/* Returns the version of the node, whose call has just timed out. */
static uint64_t catch_up_and_time_out(void)
{
    struct node_call sent;
    uint64_t version;

    balance(&sent, 0);
    loop_until(sent.has_ended);
    ck_assert(sent.got_configuration);
    version = sent.version;
    balance(&sent, version);
    loop_until(sent.has_ended);
    ck_assert(!sent.got_configuration);
    ck_assert_uint_eq(sent.version, version);
    return version;
}

TEST(a_change_between_two_calls_reaches_the_second)
{
    uint64_t version = catch_up_and_time_out();
    unsigned before = polls;
    struct node_call sent;

    has_group = true;
    applied_index++;
    loop_until(polls > before && !is_scanning);
    balance(&sent, version);
    loop_until(sent.has_ended);
    ck_assert(sent.got_configuration);
}

static void block_a_scan_of_a_change(struct node_call *sent, uint64_t version)
{
    has_group = true;
    blocks_next_scan = true;
    applied_index++;
    balance(sent, version);
    loop_until(!blocks_next_scan);
}

TEST(calls_are_served_during_a_scan)
{
    uint64_t version = catch_up_and_time_out();
    struct node_call sent;

    block_a_scan_of_a_change(&sent, version);
    clock_ms += 1000;
    loop_until(sent.has_ended);
    ck_assert(!sent.got_configuration);
    balance(&sent, version);
    uv_sem_post(&resume_scan);
    loop_until(sent.has_ended);
    ck_assert(sent.got_configuration);
}

TEST(a_scan_from_an_earlier_term_is_discarded)
{
    uint64_t version = catch_up_and_time_out();
    struct node_call sent;
    unsigned before;

    block_a_scan_of_a_change(&sent, version);
    is_deposed = true;
    loop_until(sent.has_ended);
    is_deposed = false;
    has_group = false;
    before = polls;
    loop_until(polls > before);
    balance(&sent, 0);
    uv_sem_post(&resume_scan);
    loop_until(sent.has_ended);
    ck_assert_uint_eq(sent.version, version);
}

TEST(a_manager_can_stop_during_a_scan)
{
    struct node_call sent;

    block_a_scan_of_a_change(&sent, 0);
    uv_sem_post(&resume_scan);
    node_calls_close(steal(calls));
    ck_assert_int_eq(sent.status, GRPC_UNAVAILABLE);
}

TEST(a_call_supersedes_the_last_one_and_ends_when_the_manager_stops)
{
    struct node_call first, second;

    balance(&first, 0);
    balance(&second, 0);
    ck_assert_int_eq(first.status, GRPC_CANCELLED);
    ck_assert(!second.has_ended);
    node_calls_close(steal(calls));
    ck_assert_int_eq(second.status, GRPC_UNAVAILABLE);
}

static void report_address(struct node_call *sent, unsigned worker, bool is_held)
{
    Balancer__BalanceRequest request = BALANCER__BALANCE_REQUEST__INIT;
    Balancer__AddressReport report = BALANCER__ADDRESS_REPORT__INIT, *reports = &report;

    report.address = "192.168.1.100";
    report.priority = 200;
    report.is_held = is_held;
    request.addresses = &reports;
    request.n_addresses = 1;
    send_call(sent, worker, &request);
}

TEST(the_release_of_an_address_ends_one_call_of_each_other_node)
{
    struct node_call held, released, waiting, later;

    report_address(&held, 1, true);
    report_address(&waiting, 2, false);
    ck_assert(!waiting.has_ended);
    report_address(&released, 1, false);
    ck_assert(waiting.has_ended && waiting.status == GRPC_OK);
    report_address(&later, 2, true);
    ck_assert(!released.has_ended && !later.has_ended);
    node_calls_close(steal(calls));
}

TEST(a_release_between_two_calls_ends_the_second)
{
    struct node_call held, released, sent;

    catch_up_and_time_out();
    report_address(&held, 2, true);
    report_address(&released, 2, false);
    report_address(&sent, 1, true);
    ck_assert(sent.has_ended && sent.status == GRPC_OK);
    node_calls_close(steal(calls));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
