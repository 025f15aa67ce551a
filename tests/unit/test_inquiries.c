/* Tests for queries to all managers: which ones respond, and which are reported as unresponsive. */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/consensus/members/inquiries.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"

enum { MANAGERS = 3 };

/* Frames are delivered immediately, unless the receiving manager is silent. */
static struct manager {
    struct inquiries *inquiries;
    bool is_silent, fails, is_full;
} managers[MANAGERS + 1];

static struct inquiry current_inquiry;
static unsigned done;

static int answer(void *context, const struct peer_query *question, struct buffer *out)
{
    const struct manager *manager = context;

    if (manager->fails)
        return -EIO;
    buffer_append_format(out, "%s(%.*s) at %d", question->action, (int)question->request.len,
                         (const char *)question->request.base, (int)(manager - managers));
    return 0;
}

static bool admits(void *context, const struct peer_query *query)
{
    (void)query;
    return !((const struct manager *)context)->is_full;
}

static void send_frame(void *context, uint64_t to, struct bytes packed)
{
    Peer__PeerFrame *frame = peer__peer_frame__unpack(NULL, packed.len, packed.base);

    (void)context;
    ck_assert_ptr_nonnull(frame);
    if (!managers[to].is_silent)
        ck_assert(inquiries_receive(managers[to].inquiries, frame));
    peer__peer_frame__free_unpacked(frame, NULL);
}

static void on_done(struct inquiry *inquiry)
{
    ck_assert_ptr_eq(inquiry, &current_inquiry);
    done++;
}

static void greet(uint64_t at, uint64_t peer)
{
    Peer__Hello hello = PEER__HELLO__INIT;

    inquiries_on_hello(managers[at].inquiries, peer, &hello);
}

static void set_up(void)
{
    struct member members[MANAGERS];

    loop_set_up_alone();
    memset(members, 0, sizeof members);
    for (unsigned i = 0; i < MANAGERS; i++) {
        members[i].id = i + 1;
        snprintf(members[i].name, sizeof members[i].name, "m%u", i + 1);
    }
    for (uint64_t i = 1; i <= MANAGERS; i++) {
        const struct inquiries_config config = {.self = i,
                                                .answer = answer,
                                                .admits = admits,
                                                .send = send_frame,
                                                .context = &managers[i]};

        managers[i].inquiries = inquiries_open(&loop, &config);
        inquiries_set_members(managers[i].inquiries, members, MANAGERS);
    }
    for (uint64_t at = 1; at <= MANAGERS; at++)
        for (uint64_t peer = 1; peer <= MANAGERS; peer++)
            if (at != peer)
                greet(at, peer);
}

static void tear_down(void)
{
    for (size_t i = 1; i <= MANAGERS; i++)
        inquiries_close(managers[i].inquiries);
    loop_tear_down();
    inquiry_fini(&current_inquiry);
}

static void start_inquiry(bool tells)
{
    current_inquiry =
        (struct inquiry){.query = {"Count", {"all", 3}, 0}, .is_broadcast = tells, .done = on_done};
    ck_assert(inquiries_submit(managers[1].inquiries, &current_inquiry));
}

static void query_all(void)
{
    start_inquiry(false);
}

static const char *answer_of(size_t manager)
{
    const struct inquiry_part *part = &current_inquiry.parts[manager - 1];

    ck_assert_uint_eq(current_inquiry.part_count, MANAGERS);
    ck_assert_uint_eq(part->manager, manager);
    return part->has_answered ? buffer_text((struct buffer *)(uintptr_t)&part->response) : NULL;
}

TEST(each_manager_responds)
{
    query_all();
    loop_until(done == 1);
    ck_assert_str_eq(answer_of(1), "Count(all) at 1");
    ck_assert_str_eq(answer_of(2), "Count(all) at 2");
    ck_assert_str_eq(answer_of(3), "Count(all) at 3");
    ck_assert_str_eq(current_inquiry.parts[2].name, "m3");
}

TEST(a_disconnected_manager_is_not_waited_for)
{
    inquiries_on_hello(managers[1].inquiries, 3, NULL); /* It has disconnected. */
    query_all();
    loop_until(done == 1);
    ck_assert_uint_lt(loop_waited_ms(), INQUIRY_MS / 2);
    ck_assert_ptr_nonnull(answer_of(1));
    ck_assert_ptr_nonnull(answer_of(2));
    ck_assert_ptr_null(answer_of(3));
}

TEST(a_manager_that_fails_or_is_lost_meanwhile_is_not_waited_for)
{
    managers[2].fails = true;
    managers[3].is_silent = true;
    query_all();
    loop_until(current_inquiry.part_count > 0 && !current_inquiry.parts[0].is_awaited &&
               !current_inquiry.parts[1].is_awaited);
    ck_assert_uint_eq(done, 0);
    inquiries_on_lost(managers[1].inquiries, 3);
    ck_assert_uint_eq(done, 1);
    ck_assert_ptr_nonnull(answer_of(1));
    ck_assert_ptr_null(answer_of(2));
    ck_assert_ptr_null(answer_of(3));
}

TEST(a_silent_manager_is_waited_for_until_the_timeout)
{
    uint64_t begun_ms = uv_now(&loop);

    managers[3].is_silent = true;
    query_all();
    loop_until(done == 1);
    ck_assert_uint_ge(uv_now(&loop) - begun_ms, INQUIRY_MS);
    ck_assert_ptr_nonnull(answer_of(2));
    ck_assert_ptr_null(answer_of(3));
}

/* Return how long it takes. */
static uint64_t query_as_one_of_a_series(void)
{
    const uint64_t begun_ms = uv_now(&loop);
    const unsigned count = done + 1;

    inquiry_fini(&current_inquiry);
    current_inquiry =
        (struct inquiry){.query = {"Count", {"all", 3}, 0}, .skips_silent = true, .done = on_done};
    ck_assert(inquiries_submit(managers[1].inquiries, &current_inquiry));
    loop_until(done == count);
    return uv_now(&loop) - begun_ms;
}

TEST(a_series_waits_for_a_silent_manager_only_once)
{
    managers[3].is_silent = true;
    ck_assert_uint_ge(query_as_one_of_a_series(), INQUIRY_MS);
    ck_assert_uint_lt(query_as_one_of_a_series(), INQUIRY_MS / 2);
    ck_assert_ptr_nonnull(answer_of(2));

    managers[3].is_silent = false;
    inquiry_fini(&current_inquiry);
    query_all();
    loop_until(done == 3);
    query_as_one_of_a_series();
    ck_assert_ptr_nonnull(answer_of(3));
}

TEST(a_broadcast_completes_with_a_majority)
{
    managers[3].is_silent = true;
    start_inquiry(true);
    loop_until(done == 1);
    ck_assert_uint_lt(loop_waited_ms(), INQUIRY_MS / 2);
    ck_assert_ptr_nonnull(answer_of(1));
    ck_assert_ptr_nonnull(answer_of(2));
    ck_assert_ptr_null(answer_of(3));
}

static void fini_when_done(struct inquiry *inquiry)
{
    inquiry_fini(inquiry);
    done++;
}

TEST(a_flood_is_shed_and_another_caller_goes_first)
{
    enum { FLOOD = 100 };
    static struct inquiry flood[FLOOD];
    unsigned shed = 0;

    managers[3].is_silent = true;
    for (size_t i = 0; i < FLOOD; i++) {
        flood[i] = (struct inquiry){
            .query = {"Count", {"all", 3}, 0}, .caller = 1, .done = fini_when_done};
        ck_assert(inquiries_submit(managers[1].inquiries, &flood[i]));
    }
    query_all();
    loop_until(current_inquiry.part_count > 0);
    ck_assert_uint_eq(done, 0);
    idle_clock_advance(INQUIRY_WAIT_MS);
    loop_until(done > 0);
    for (size_t i = 0; i < FLOOD; i++)
        shed += flood[i].was_shed;
    ck_assert_uint_eq(shed, FLOOD + 1 - 2 * INQUIRIES_AT_ONCE);
    ck_assert(!current_inquiry.was_shed);
}

TEST(a_full_store_sheds_only_the_writes_of_clients, .rows = 4)
{
    managers[1].is_full = true;
    current_inquiry = (struct inquiry){.query = {"Count", {"all", 3}, 0},
                                       .is_broadcast = _i & 1,
                                       .caller = _i & 2,
                                       .done = on_done};
    ck_assert(inquiries_submit(managers[1].inquiries, &current_inquiry));
    loop_until(done == 1);
    ck_assert_int_eq(current_inquiry.was_shed, _i == 3);
    ck_assert_uint_eq(current_inquiry.part_count, _i == 3 ? 0 : MANAGERS);
}

TEST(closing_completes_pending_inquiries)
{
    managers[3].is_silent = true;
    query_all();
    loop_until(current_inquiry.part_count > 0);
    inquiries_close(managers[1].inquiries);
    managers[1].inquiries = NULL;
    ck_assert_uint_eq(done, 1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
