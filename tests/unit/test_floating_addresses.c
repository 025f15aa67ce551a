/* Test the table of floating addresses, the nodes' reports about them, and their priorities. */
#include "proto/limits/addresses.h"
#include "server/manager/features/balancing/address_reports.h"
#include "server/worker/balancer/floating/cut_off.h"
#include "server/worker/balancer/floating/handover_backoff.h"
#include "server/worker/balancer/floating/priority.h"
#include "server/worker/balancer/floating/rival.h"
#include "tests/unit/volume_job_world.h"

#define ADDRESS "192.168.1.100"

static const char *listed(void)
{
    return read_json("ListAddresses", "{}");
}

TEST(an_address_is_added_changed_and_removed)
{
    call("AddAddress", "{'address':'" ADDRESS "','api':true}");
    ck_assert_contains(listed(), "'address':'" ADDRESS "','api':true,'routerId':100,'place':0");
    call("AddAddress", "{'address':'" ADDRESS "'}");
    ck_assert_contains(listed(), "'api':false,'routerId':100,'place':0");
    call("AddAddress", "{'address':'" ADDRESS "','routerId':7}");
    ck_assert_refused_with("remove the address first");
    call("RemoveAddress", "{'address':'" ADDRESS "'}");
    ck_assert_contains(listed(), "'addresses':[]");
    call("RemoveAddress", "{'address':'" ADDRESS "'}");
    ck_assert_refused_with("there is no floating address");
}

TEST(router_ids_and_places_are_unique)
{
    call("AddAddress", "{'address':'192.168.0.255'}");
    call("AddAddress", "{'address':'192.168.2.255'}");
    ck_assert_contains(listed(), "'192.168.2.255','api':false,'routerId':1,'place':1");
    call("AddAddress", "{'address':'" ADDRESS "','routerId':255}");
    ck_assert_refused_with("router id 255 is not free");
    call("RemoveAddress", "{'address':'192.168.0.255'}");
    call("AddAddress", "{'address':'" ADDRESS "','routerId':255}");
    ck_assert_contains(listed(), "'" ADDRESS "','api':false,'routerId':255,'place':0");
}

TEST(their_number_is_limited)
{
    for (unsigned i = 0; i <= LIMIT_FLOATING_ADDRESSES; i++)
        call("AddAddress", "{'address':'192.168.1.%u'}", 100 + i);
    ck_assert_refused_with("at most 8 floating addresses");
}

TEST(unusable_addresses_are_refused)
{
    static const char *const addresses[] = {
        "",           "example.com", "192.168.1.100/24", "192.168.1.100 }", "192.168.001.100",
        "0.0.0.0",    "127.0.0.2",   "10.64.0.9",        "169.254.0.1",     "224.0.0.18",
        "2001:db8::1"};

    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        call("AddAddress", "{'address':'%s'}", addresses[i]);
        ck_assert_refused_with("must be a unicast IPv4 address");
    }
    call("AddAddress", "{'address':'" ADDRESS "','routerId':256}");
    ck_assert_refused_with("routerId");
}

TEST(the_address_of_a_worker_is_refused)
{
    scope(worker_record_free) State__Worker *worker = NULL;

    ck_assert_int_eq(table_worker(w.txn, W1, &worker), 0);
    call("AddAddress", "{'address':'%s'}", worker->address);
    ck_assert_refused_with("--balancer of worker w");
}

/* ---- reports */

static void put_report(struct address_reports *reports, uint64_t node, uint32_t priority,
                       bool is_held, uint64_t now_ms)
{
    Balancer__BalanceRequest request = BALANCER__BALANCE_REQUEST__INIT;
    Balancer__AddressReport one = BALANCER__ADDRESS_REPORT__INIT, *all[] = {&one};

    one.address = (char *)ADDRESS;
    one.priority = priority;
    one.is_held = is_held;
    request.addresses = all;
    request.n_addresses = 1;
    address_reports_put(reports, node, &request, now_ms);
}

/* Send a response to the node. Returns the priority that it knows afterwards. */
static uint32_t respond(struct address_reports *reports, uint64_t node, uint64_t now_ms,
                        struct rival *rival)
{
    scope(message_free) ProtobufCMessage *message =
        message_new(&balancer__balance_response__descriptor);
    Balancer__BalanceResponse *response = (Balancer__BalanceResponse *)message;

    address_reports_add_rivals(reports, node, now_ms, response);
    rival_update(rival, response, ADDRESS, true, now_ms);
    return rival->priority;
}

static uint32_t rival_of(struct address_reports *reports, uint64_t node, uint64_t now_ms)
{
    return respond(reports, node, now_ms, &(struct rival){0});
}

TEST(a_rival_is_the_best_settled_standby_that_still_reports)
{
    struct address_reports *reports = address_reports_new();

    for (uint64_t now_ms = 0; now_ms <= RIVAL_SETTLE_MS; now_ms += RIVAL_SETTLE_MS) {
        ck_assert_uint_eq(rival_of(reports, 1, now_ms), 0);
        put_report(reports, 1, 200, true, now_ms);
        put_report(reports, 2, 100, false, now_ms);
        put_report(reports, 3, 50, false, now_ms);
    }
    ck_assert_uint_eq(rival_of(reports, 1, RIVAL_SETTLE_MS), 100);
    ck_assert_uint_eq(rival_of(reports, 2, RIVAL_SETTLE_MS), 50);
    put_report(reports, 2, 220, false, RIVAL_SETTLE_MS);
    ck_assert_uint_eq(rival_of(reports, 1, RIVAL_SETTLE_MS), 50);
    ck_assert_uint_eq(rival_of(reports, 1, RIVAL_SETTLE_MS + REPORT_FRESH_MS), 0);
    address_reports_free(reports);
}

TEST(a_holder_keeps_its_rival_until_a_new_leader_has_had_time_for_all_reports)
{
    enum { ELECTED_MS = 60000 };
    struct address_reports *reports = address_reports_new();
    struct rival rival = {.priority = 100, .is_used = true};

    for (uint64_t now_ms = ELECTED_MS; now_ms < ELECTED_MS + REPORT_FRESH_MS; now_ms += 500) {
        ck_assert_uint_eq(respond(reports, 1, now_ms, &rival), 100);
        put_report(reports, 1, 200, true, now_ms);
    }
    ck_assert(rival.is_used && !rival.is_fresh);
    ck_assert_uint_eq(respond(reports, 1, ELECTED_MS + REPORT_FRESH_MS, &rival), 0);
    address_reports_free(reports);
}

TEST(each_merit_outweighs_all_lesser_ones)
{
    static const struct merits ascending[] = {{.rank = UINT32_MAX},
                                              {.rank = 1},
                                              {.rank = 0},
                                              {false, false, true, 9},
                                              {false, false, true, 0},
                                              {false, true, false, 9},
                                              {false, true, true, 0},
                                              {true, false, false, 9},
                                              {true, true, true, 0}};
    uint32_t before = PRIORITY_LAST_RESORT;

    for (size_t i = 0; i < sizeof ascending / sizeof *ascending; i++) {
        ck_assert_uint_gt(priority_of(ascending[i]), before);
        before = priority_of(ascending[i]);
    }
    ck_assert_uint_le(before, 254);
}

enum { BEST = 253, SECOND = 244, FLAPPING = 221 };

static const struct {
    const char *reason;
    struct holder holder;
    uint32_t rival_priority;
    uint64_t rival_ms; /* For how long the rival has been reported. */
    bool hands_over;
} rivals[] = {
    {"the preferred node is back", {.priority = SECOND}, BEST, 0, false},
    {"it has long been back", {.priority = SECOND}, BEST, RIVAL_STEADY_MS, false},
    {"the only address is new", {SECOND, .has_new_address = true}, BEST, 0, false},
    {"the holder is flapping", {.priority = FLAPPING}, SECOND, 0, true},
    {"the rival is flapping", {SECOND, true, true}, FLAPPING, 0, false},
    {"the holder is a last resort", {.priority = PRIORITY_LAST_RESORT}, 2, 0, true},
    {"new addresses spread at once", {SECOND, true, true}, BEST, 0, true},
    {"others wait for it", {SECOND, true, false}, BEST, RIVAL_STEADY_MS - 1, false},
    {"but not forever", {SECOND, true, false}, BEST, RIVAL_STEADY_MS, true},
};

TEST(a_better_rank_only_counts_for_spreading, .rows = ROWS(rivals))
{
    const struct rival rival = {.priority = rivals[_i].rival_priority, .is_fresh = true};

    ck_assert_msg(rival_deserves(&rival, rivals[_i].holder, rivals[_i].rival_ms) ==
                      rivals[_i].hands_over,
                  "%s", rivals[_i].reason);
}

TEST(a_node_that_is_cut_off_yields_to_all_that_serve_every_listener)
{
    const uint32_t worst = priority_of((struct merits){.has_all_listeners = true, .rank = 9});

    ck_assert_uint_lt(priority_while_cut_off(BEST, true), worst);
    ck_assert_uint_lt(priority_while_cut_off(BEST, false), priority_while_cut_off(worst, true));
    ck_assert_uint_eq(priority_while_cut_off(0, true), 0);
}

/* A round is answered (+) or not (-). L is a response of the leader. */
static const struct {
    const char *reason, *events;
    bool is_cut_off;
} pings[] = {
    {"one witness fails, and another answers", "++-++--+", false},
    {"none answers", "+---", true},
    {"the link has just returned", "+---+++", true},
    {"it has long returned", "+---++++++++++++++++++++++++++++++", false},
    {"the machine starts without a network", "---", true},
    {"no machine answers pings", "-L-----", false},
    {"the leader is on this machine", "+-L-L-L", true},
    {"a firewall has been opened", "-L-+---", true},
};

TEST(a_node_is_cut_off_if_no_witness_responds, .rows = ROWS(pings))
{
    struct cut_off cut_off = {0};

    for (const char *event = pings[_i].events; *event; event++)
        if (*event == 'L')
            cut_off_on_leader_response(&cut_off);
        else
            cut_off_end_round(&cut_off, *event == '+');
    ck_assert_msg(cut_off_is_recent(&cut_off) == pings[_i].is_cut_off, "%s", pings[_i].reason);
}

static const struct {
    const char *reason;
    uint32_t priority, rival_priority;
    bool is_draining;
    uint64_t until_ms;
} after_handovers[] = {
    {"nothing has changed", 244, 253, false, HANDOVER_BACKOFF_MAX_MS},
    {"the better node holds the address", 244, 235, false, 0},
    {"this node has lost its manager", 180, 253, false, 0},
    {"a drain never waits", 244, 253, true, 0},
};

TEST(only_futile_handovers_are_delayed)
{
    for (size_t i = 0; i < sizeof after_handovers / sizeof *after_handovers; i++) {
        struct handover_backoff backoff = {0};

        for (int round = 0; round < 100; round++)
            handover_backoff_extend(&backoff, 244, 253, 0);
        handover_backoff_update(&backoff, after_handovers[i].priority,
                                after_handovers[i].rival_priority, after_handovers[i].is_draining);
        ck_assert_msg(backoff.until_ms == after_handovers[i].until_ms, "%s",
                      after_handovers[i].reason);
    }
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
