/* A manager that has lost too much to failed answers: another leads before it ends. */
#include "proto/base/must.h"
#include "server/base/log.h"
#include "server/manager/guard.h"
#include "server/manager/retire.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"

static struct retirement retirement;
static struct server *worn;
static bool is_ready;

static void ready(void *context)
{
    *(bool *)context = true;
}

static void hear(void *context, enum log_level level, const char *event)
{
    (void)context;
    (void)level;
    (void)event;
}

static void make(void *context)
{
    must(context);
}

static void wear_out(void)
{
    log_divert(hear, NULL);
    while (!guard_is_worn())
        guard_run(GUARD_THREAD, "DescribeClusters", make, NULL);
    log_divert(NULL, NULL);
}

static void begin(struct server *server)
{
    is_ready = false;
    worn = server;
    retirement = (struct retirement){.ready = ready, .context = &is_ready};
    retire_if_worn(&retirement, server->core);
}

static bool has_retired(void)
{
    retire_if_worn(&retirement, worn->core);
    return is_ready;
}

TEST(a_worn_leader_hands_on)
{
    run_until(has_leader, 5000);
    begin(leader());
    ck_assert(!retirement.began);
    wear_out();
    run_until(has_retired, 1000);
    run_until(has_leader, 1000);
    ck_assert_ptr_ne(leader(), worn);
}

TEST(a_worn_follower_waits_for_nobody)
{
    struct server *first;

    run_until(has_leader, 5000);
    first = leader();
    wear_out();
    begin(follower());
    ck_assert(is_ready);
    ck_assert_ptr_eq(leader(), first);
}

TEST(without_a_majority_it_ends_all_the_same)
{
    run_until(has_leader, 5000);
    worn = leader();
    for (size_t i = 0; i < CORES; i++)
        servers[i].cut = &servers[i] != worn;
    wear_out();
    begin(worn);
    run_until(has_retired, 20000);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
