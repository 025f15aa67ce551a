/* Tests for the order in which queued requests are served, and for whose requests are shed. */
#include "server/base/fair_queue.h"
#include "tests/unit/cases.h"

enum { HEAVY = 1, LIGHT = 2, LARGE = 100 * FAIR_ITEM_BYTES };

static struct fair_queue queue;
static struct fair_item items[1000];
static size_t item_count;

static void set_up(void)
{
    fair_queue_init(&queue);
}

static struct fair_item *add(size_t count, uint64_t caller, size_t bytes, uint64_t now_ms)
{
    for (size_t i = 0; i < count; i++) {
        items[item_count] = (struct fair_item){.caller = caller, .bytes = bytes};
        fair_queue_add(&queue, &items[item_count++], now_ms);
    }
    return &items[item_count - 1];
}

/* Return the number of requests shed, all of which must belong to `caller`. */
static size_t shed_of(uint64_t caller, uint64_t now_ms, uint64_t wait_ms, size_t max_bytes)
{
    struct list shed;
    size_t count = 0;

    list_init(&shed);
    fair_queue_shed(&queue, now_ms, wait_ms, max_bytes, &shed);
    list_each (link, &shed) {
        ck_assert_uint_eq(list_entry(link, struct fair_item, link)->caller, caller);
        count++;
    }
    return count;
}

TEST(one_caller_is_served_in_order)
{
    add(1, HEAVY, LARGE, 0);
    add(5, HEAVY, 0, 0);
    for (size_t i = 0; i < 6; i++)
        ck_assert_ptr_eq(fair_queue_take(&queue), &items[i]);
    ck_assert_ptr_null(fair_queue_take(&queue));
    ck_assert_uint_eq(queue.bytes, 0);
}

TEST(an_urgent_item_goes_first_but_its_backlog_does_not)
{
    struct fair_item urgent[3];
    const struct fair_item *light = add(1, HEAVY, 0, 0);

    for (size_t i = 0; i < 3; i++) {
        urgent[i] = (struct fair_item){.caller = HEAVY + 100, .bytes = 1, .is_urgent = true};
        fair_queue_add(&queue, &urgent[i], 0);
    }
    ck_assert_ptr_eq(fair_queue_take(&queue), &urgent[0]);
    ck_assert_ptr_eq(fair_queue_take(&queue), light);
}

TEST(a_new_caller_goes_ahead_of_a_backlog_whatever_its_size)
{
    const struct fair_item *light;

    add(100, HEAVY, 0, 0);
    light = add(1, LIGHT, LARGE, 0);
    ck_assert_uint_eq(fair_queue_take(&queue)->caller, HEAVY);
    ck_assert_ptr_eq(fair_queue_take(&queue), light);
}

TEST(callers_with_backlogs_get_equal_bytes)
{
    size_t taken[3] = {0};

    add(10, HEAVY, LARGE - FAIR_ITEM_BYTES, 0);
    add(900, LIGHT, 0, 0);
    for (size_t i = 0; i < 505; i++)
        taken[fair_queue_take(&queue)->caller]++;
    ck_assert_uint_eq(taken[HEAVY], 5);
}

TEST(a_backlog_does_not_starve_behind_single_requests)
{
    const struct fair_item *second = add(2, HEAVY, LARGE, 0);

    do
        add(1, LIGHT, 0, 0);
    while (fair_queue_take(&queue) != second && item_count < 200);
    ck_assert_uint_lt(item_count, 200);
}

TEST(the_longest_backlog_is_shed_when_too_much_waits)
{
    add(10, HEAVY, LARGE, 0);
    add(2, LIGHT, LARGE, 0);
    ck_assert_uint_eq(shed_of(HEAVY, 0, NEVER_MS, 5 * LARGE), 7);
}

TEST(overdue_work_is_shed_unless_it_is_the_server_s)
{
    add(3, 0, LARGE, 0);
    add(4, HEAVY, 1, 0);
    add(5, LIGHT, 1, 1);
    ck_assert_uint_eq(shed_of(HEAVY, 100, 100, SIZE_MAX), 4);
    ck_assert_uint_eq(shed_of(LIGHT, 100, NEVER_MS, 0), 5);
    ck_assert_uint_eq(queue.bytes, 3 * LARGE);
}

SUITE(.set_up = set_up);
