/* Test that a container's usage is the sum over its processes. */
#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/impair/stress.h"
#include "server/worker/usage.h"
#include "tests/unit/cases.h"

enum { MEMORY = 16 << 20 };

static pid_t pids[2];

static _Noreturn void burn(void)
{
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE; /* So it is resident. */

    if (mmap(NULL, MEMORY, PROT_READ | PROT_WRITE, flags, -1, 0) == MAP_FAILED)
        _exit(1);
    for (volatile unsigned i = 0;; i++)
        continue;
}

/* Start two containers: one sleeps, and the other has a busy child. */
static void set_up(void)
{
    for (int i = 0; i < 2; i++) {
        pids[i] = fork();
        if (pids[i] > 0)
            continue;
        setpgid(0, 0);
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* Exit with the test, however it ends. */
        if (i == 1 && fork() == 0) {
            prctl(PR_SET_PDEATHSIG, SIGKILL);
            burn();
        }
        for (;;)
            pause();
    }
    for (int i = 0; i < 2; i++)
        setpgid(pids[i], pids[i]);
}

static void tear_down(void)
{
    for (int i = 0; i < 2; i++) {
        kill(-pids[i], SIGKILL);
        waitpid(pids[i], NULL, 0);
    }
}

TEST(processes_count_for_the_container_they_are_in)
{
    struct usage items[2];

    for (uint64_t end_ms = clock_steady_ms() + HANG_MS; clock_steady_ms() < end_ms;) {
        memset(items, 0, sizeof items);
        items[0].root = pids[1]; /* Deliberately unsorted. */
        items[1].root = pids[0];
        usage_measure(items, 2);
        if (items[0].memory > MEMORY && items[0].cpu_ms > 20)
            break;
    }
    ck_assert_uint_gt(items[0].memory, MEMORY);
    ck_assert_uint_gt(items[0].cpu_ms, 20);
    ck_assert_uint_gt(items[1].memory, 0);
    ck_assert_uint_lt(items[1].memory, items[0].memory);
    ck_assert_uint_lt(items[1].cpu_ms, items[0].cpu_ms);
}

TEST(one_that_is_gone_uses_nothing)
{
    struct usage item = {.root = 0};

    item.root = fork();
    if (item.root == 0)
        _exit(0);
    waitpid(item.root, NULL, 0);
    usage_measure(&item, 1);
    ck_assert_uint_eq(item.memory, 0);
}

TEST(the_machines_network_is_nobodys)
{
    struct usage_network network;

    ck_assert(!usage_network(pids[0], &network));
}

TEST(our_own_stress_counts_for_its_container)
{
    struct usage item = {0};
    pid_t stress = fork();

    if (stress == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        prctl(PR_SET_NAME, mem_format(STRESS_NAME, (int)pids[0]));
        burn();
    }
    for (uint64_t end_ms = clock_steady_ms() + HANG_MS;
         clock_steady_ms() < end_ms && item.memory <= MEMORY;) {
        item = (struct usage){.root = pids[0]};
        usage_measure(&item, 1);
    }
    kill(stress, SIGKILL);
    waitpid(stress, NULL, 0);
    ck_assert_uint_gt(item.memory, MEMORY);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
