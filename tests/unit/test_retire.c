/* Test that a manager that has leaked too much through failed requests transfers leadership before
 * it exits. */
#include "server/base/must.h"
#include "server/manager/guard.h"
#include "server/manager/retire.h"
#include "server/system/log.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"

static struct retirement retirement;
static struct server *retiring;
static bool is_ready;

static void ready(void *context)
{
    *(bool *)context = true;
}

static void discard_log(void *context, enum log_level level, const char *event)
{
    (void)context;
    (void)level;
    (void)event;
}

static void fail_assertion(void *context)
{
    must(context);
}

static void exhaust_guard(void)
{
    log_divert(discard_log, NULL);
    while (!guard_needs_restart())
        guard_run("DescribeClusters", fail_assertion, NULL);
    log_divert(NULL, NULL);
}

static void start_retirement(struct server *server)
{
    is_ready = false;
    retiring = server;
    retirement = (struct retirement){.ready = ready, .context = &is_ready};
    retire_if_needed(&retirement, server->core);
}

static bool has_retired(void)
{
    retire_if_needed(&retirement, retiring->core);
    return is_ready;
}

TEST(a_worn_leader_hands_on)
{
    run_until(has_leader, 5000);
    start_retirement(leader());
    ck_assert(!retirement.started);
    exhaust_guard();
    run_until(has_retired, 1000);
    run_until(has_leader, 1000);
    ck_assert_ptr_ne(leader(), retiring);
}

TEST(a_worn_follower_waits_for_nobody)
{
    struct server *first;

    run_until(has_leader, 5000);
    first = leader();
    exhaust_guard();
    start_retirement(follower());
    ck_assert(is_ready);
    ck_assert_ptr_eq(leader(), first);
}

TEST(without_a_majority_it_ends_all_the_same)
{
    run_until(has_leader, 5000);
    retiring = leader();
    for (size_t i = 0; i < CORES; i++)
        servers[i].cut = &servers[i] != retiring;
    exhaust_guard();
    start_retirement(retiring);
    run_until(has_retired, 20000);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
