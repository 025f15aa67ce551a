/* Test how usage reports from workers are ranked. */
#include "tests/unit/apply_world.h"
#include "tests/unit/cases.h"
#include "tests/unit/fake_usage.h"

static void set_up(void)
{
    world_open();
    create_cluster("default");
    register_worker(1, "default", 4096, 4096, 1);
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    usages = usages_new();
    report_usage(id_of(1), 1000, &(struct fake_usage){1, "service:web", 100, 10, 0, 0});
    report_usage(id_of(2), 1000, &(struct fake_usage){2, "family:job", 100, 10, 0, 0});
    report_usage(id_of(1), 3000, &(struct fake_usage){1, "service:web", 1100, 20, 8, 4000});
    report_usage(id_of(2), 3000, &(struct fake_usage){2, "family:job", 200, 30, 0, 0});
}

static void tear_down(void)
{
    usages_free(usages);
    world_close();
}

static Ask__Usages *query_top(const char *service, Ask__Top__By by, uint32_t max_lines,
                              uint64_t now_ms)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Top top = ASK__TOP__INIT;
    Ask__Usages *out;

    top.by = by;
    top.most = max_lines;
    question.what_case = ASK__QUESTION__WHAT_TOP;
    question.top = &top;
    question.task = (char *)service;
    ck_assert_int_eq(usages_top(usages, w.env, &question, now_ms, &out), 0);
    return out;
}

/* Report the replica at `host`, a or b, with changes that the other lacks. */
static void report_replica(unsigned worker, const char *host, uint32_t clients, uint64_t backlog)
{
    scope(buffer_fini) struct buffer packed = {0};
    Ask__PoolPeer a = ASK__POOL_PEER__INIT, b = ASK__POOL_PEER__INIT, *peers[] = {&a, &b};
    Ask__PoolReplica replica = ASK__POOL_REPLICA__INIT;
    Worker__Usage usage = WORKER__USAGE__INIT;

    a.host = "a";
    b.host = "b";
    replica.host = (char *)host;
    replica.client_count = clients;
    replica.backlog = backlog;
    replica.peers = peers;
    replica.n_peers = 2;
    usage.pool_replica = &replica;
    worker__usage__pack(&usage, buffer_extend(&packed, worker__usage__get_packed_size(&usage)));
    usages_put(usages, id_of(worker), (struct bytes){packed.base, packed.len}, 3000);
}

static const struct {
    unsigned worker;
    uint32_t clients_of_b;
    uint64_t backlog;
    const char *obstacle;
} shutdowns[] = {
    {3, 2, 0, NULL},
    {3, 2, 7, "a replica lacks changes to 7 files"},
    {3, 0, 0, "the replica at b is down"},
    {4, 0, 7, NULL}, /* Its own replica is down already. */
    {1, 2, 7, NULL}, /* It has no replica. */
    {5, 2, 0, "this worker has not reported on it yet"},
};

TEST(a_machine_with_a_serving_replica_is_needed_until_the_pool_is_healed,
     .rows = sizeof shutdowns / sizeof *shutdowns)
{
    scope(text_free) char *obstacle = NULL;

    report_replica(3, "a", 2, shutdowns[_i].backlog);
    report_replica(4, "b", shutdowns[_i].clients_of_b, 0);
    obstacle = usages_pool_obstacle(usages, id_of(shutdowns[_i].worker), 3500);
    ck_assert_pstr_eq(obstacle, shutdowns[_i].obstacle);
}

TEST(rates_are_of_the_time_between_two_reports)
{
    Ask__Usages *found = query_top("", ASK__TOP__BY__CPU, 0, 3500);
    const Ask__UsageLine *first = found->lines[0];

    ck_assert_uint_eq(found->n_lines, 2);
    ck_assert_str_eq(first->task, id_of(1));
    ck_assert_str_eq(first->worker, "w");
    ck_assert_str_eq(first->group, "service:web");
    ck_assert_uint_eq(first->cpu, 500);
    ck_assert_uint_eq(first->memory, 20 << 10);
    ck_assert_uint_eq(first->read, 4 << 10);
    ck_assert_uint_eq(first->sent, 2000);
    ck_assert_uint_eq(found->total->cpu, 550);
    ask__usages__free_unpacked(found, NULL);
}

TEST(a_container_has_a_line_of_its_own)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Top top = ASK__TOP__INIT;
    Ask__Usages *found;

    top.containers = true;
    question.what_case = ASK__QUESTION__WHAT_TOP;
    question.top = &top;
    ck_assert_int_eq(usages_top(usages, w.env, &question, 3500, &found), 0);
    ck_assert_str_eq(found->lines[0]->container, "main");
    ck_assert_uint_eq(found->lines[0]->sent, 2000);
    ck_assert_uint_eq(found->total->sent, 2000);
    ask__usages__free_unpacked(found, NULL);
}

TEST(workers_with_tasks_and_no_fresh_report_are_counted)
{
    Ask__Usages *found;

    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    register_definition("web", 128, 128, 0);
    place_tasks(create_service("web", "web", 1, 1), 1, 7, 1, 1);
    report(1, 7, STATE__TASK_STATE__TASK_RUNNING, 1, 0, "");
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    found = query_top("", ASK__TOP__BY__CPU, 0, 3500);
    ck_assert_uint_eq(found->silent, 0);
    ask__usages__free_unpacked(found, NULL);
    found = query_top("", ASK__TOP__BY__CPU, 0, 3000 + USAGES_FRESH_MS);
    ck_assert_uint_eq(found->silent, 1);
    ask__usages__free_unpacked(found, NULL);
}

static const struct {
    const char *why, *service;
    Ask__Top__By by;
    uint32_t max_lines;
    uint64_t now_ms;
    uint8_t first; /* 0: no result. */
    size_t count;
} cases[] = {
    {"by cpu", "", ASK__TOP__BY__CPU, 0, 3500, 1, 2},
    {"by memory", "", ASK__TOP__BY__MEMORY, 0, 3500, 2, 2},
    {"as many as asked for", "", ASK__TOP__BY__MEMORY, 1, 3500, 2, 1},
    {"of a service", "web", ASK__TOP__BY__MEMORY, 0, 3500, 1, 1},
    {"of no such service", "we", ASK__TOP__BY__CPU, 0, 3500, 0, 0},
    {"told too long ago", "", ASK__TOP__BY__CPU, 0, 3000 + USAGES_FRESH_MS, 0, 0},
};

TEST(the_task_with_the_highest_usage_is_first, .rows = ROWS(cases))
{
    Ask__Usages *found =
        query_top(cases[_i].service, cases[_i].by, cases[_i].max_lines, cases[_i].now_ms);

    ck_assert_msg(found->n_lines == cases[_i].count, "%s", cases[_i].why);
    if (cases[_i].first)
        ck_assert_msg(strcmp(found->lines[0]->task, id_of(cases[_i].first)) == 0, "%s",
                      cases[_i].why);
    ask__usages__free_unpacked(found, NULL);
}

TEST(metrics_are_of_groups)
{
    scope(buffer_fini) struct buffer text = {0};

    report_usage(id_of(3), 3000, &(struct fake_usage){3, "service:web", 100, 5, 0, 0});
    usages_metrics(usages, 3500, &text);
    ck_assert_ptr_nonnull(
        strstr(buffer_text(&text),
               "\ncais_tasks_measured{cluster=\"default\",group=\"service:web\"} 2\n"));
    ck_assert_ptr_nonnull(strstr(buffer_text(&text), "\ncais_workers_measured 3\n"));
    ck_assert_ptr_nonnull(
        strstr(buffer_text(&text),
               "\ncais_tasks_cpu_cores{cluster=\"default\",group=\"service:web\"} 0.5\n"));
    ck_assert_ptr_nonnull(
        strstr(buffer_text(&text),
               "\ncais_tasks_memory_bytes{cluster=\"default\",group=\"service:web\"} 25600\n"));
    buffer_clear(&text);
    usages_metrics(usages, 3000 + USAGES_FRESH_MS, &text);
    ck_assert_uint_eq(text.len, 0);
}

TEST(workers_that_are_gone_are_forgotten)
{
    char id[33];
    Ask__Usages *found;

    for (unsigned i = 10; i < 500; i++) { /* Enough workers to cause hash collisions. */
        snprintf(id, sizeof id, "%032x", i);
        report_usage(id, i % 3 ? 3000 : 40000,
                     &(struct fake_usage){9, "service:web", 100, 5, 0, 0});
    }
    usages_sweep(usages, 40000);
    found = query_top("", ASK__TOP__BY__CPU, 0, 3500);
    ck_assert_uint_eq(found->workers, 163);
    ask__usages__free_unpacked(found, NULL);
    usages_sweep(usages, UINT64_MAX);
    found = query_top("", ASK__TOP__BY__CPU, 0, 3500);
    ck_assert_uint_eq(found->workers, 0);
    ask__usages__free_unpacked(found, NULL);
}

TEST(a_malformed_usage_report_is_ignored)
{
    Ask__Usages *found;

    usages_put(usages, id_of(1), (struct bytes){"\xff\xff", 2}, 3100);
    usages_put(usages, id_of(2), (struct bytes){"", 0}, 3100);
    found = query_top("", ASK__TOP__BY__CPU, 0, 3500);
    ck_assert_uint_eq(found->n_lines, 0);
    ask__usages__free_unpacked(found, NULL);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
