#include <errno.h>
#include <stdlib.h>

#include "server/base/text.h"
#include "server/encryption/encryption.h"
#include "server/worker/session/report.h"
#include "server/worker/session/worker_store.h"
#include "tests/unit/cases.h"
#include "tests/unit/shim_bench.h"
#include "tests/unit/small_disk.h"
#include "tests/unit/worker_bench.h"

static char dir[64];
static struct store *store;

static void set_up(void)
{
    snprintf(dir, sizeof dir, "/tmp/cais-store-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(store_open(dir, 1, &store), 0);
}

static void tear_down(void)
{
    store_free(store);
    bench_remove(dir);
}

static void reopen(void)
{
    store_free(store);
    ck_assert_int_eq(store_open(dir, 2, &store), 0);
}

static void put_task(unsigned number)
{
    Supervise__Task task = SUPERVISE__TASK__INIT;
    Worker__Definition definition = WORKER__DEFINITION__INIT;
    char *id = bench_id(number);

    task.boot_id = "boot";
    task.assignment = bench_assignment(id);
    definition.family = "web";
    definition.revision = 1;
    definition.spec = bench_definition("{'family':'web','containerDefinitions':[]}");
    store_put_task(store, &task);
    store_put_definition(store, &definition);
    worker__assignment__free_unpacked(task.assignment, NULL);
    ecs__register_task_definition_request__free_unpacked(definition.spec, NULL);
    free(id);
}

static void put_report(unsigned number, State__TaskState state)
{
    char *id = bench_id(number);
    Command__TaskReport *report = report_new(id, state);

    store_put_report(store, report);
    report_free(report);
    free(id);
}

static void collect(void *context, const Supervise__Task *task, const Command__TaskReport *report)
{
    buffer_append_format(context, "%lu@%s:%d ", bench_number(task->assignment->task_id),
                         task->boot_id, report ? (int)report->state : -1);
}

static void check_tasks(const char *expected)
{
    struct buffer listing = {0};

    ck_assert_int_eq(store_each_task(store, collect, &listing), 0);
    ck_assert_str_eq(buffer_text(&listing), expected);
    buffer_fini(&listing);
}

static bool has_definition(void)
{
    Worker__Definition *definition;
    int r = store_get_definition(store, "web", 1, &definition);

    if (r == 0)
        worker__definition__free_unpacked(definition, NULL);
    ck_assert(r == 0 || r == STORE_ABSENT);
    return r == 0;
}

TEST(a_worker_keeps_its_id_after_reopening)
{
    char id[33];

    snprintf(id, sizeof id, "%s", store_worker_id(store));
    ck_assert_uint_eq(strlen(id), 32);
    reopen();
    ck_assert_str_eq(store_worker_id(store), id);
}

TEST(the_term_is_remembered)
{
    ck_assert_uint_eq(store_term(store), 0);
    store_put_term(store, 42);
    ck_assert_int_eq(store_commit(store), 0);
    reopen();
    ck_assert_uint_eq(store_term(store), 42);
}

TEST(tasks_and_reports_come_back)
{
    put_task(1);
    put_task(2);
    put_report(2, STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_int_eq(store_commit(store), 0);
    reopen();
    check_tasks("1@boot:-1 2@boot:3 ");
    ck_assert(has_definition());
}

TEST(an_uncommitted_task_is_gone_after_reopening)
{
    put_task(1);
    reopen();
    check_tasks("");
}

TEST(a_dropped_task_leaves_nothing)
{
    char *id = bench_id(1);

    put_task(1);
    put_report(1, STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_eq(store_commit(store), 0);
    store_drop_task(store, id);
    store_drop_task(store, id); /* Dropping twice is fine. */
    ck_assert_int_eq(store_commit(store), 0);
    free(id);
    check_tasks("");
    ck_assert(!has_definition()); /* No task refers to it any more. */
    put_task(1);
    ck_assert_int_eq(store_commit(store), 0);
    check_tasks("1@boot:-1 ");
}

TEST(the_database_grows_with_what_is_in_it)
{
    enum { TASKS = 80000 };
    struct buffer listing = {0};
    char path[128];
    struct stat st;

    for (unsigned i = 0; i < TASKS; i++) {
        put_report(i, STATE__TASK_STATE__TASK_RUNNING);
        put_task(i);
    }
    ck_assert_int_eq(store_commit(store), 0);
    ck_assert_int_eq(store_each_task(store, collect, &listing), 0);
    ck_assert_uint_gt(listing.len, (size_t)TASKS * 8);
    buffer_fini(&listing);
    snprintf(path, sizeof path, "%s/db/data.mdb", dir);
    ck_assert_int_eq(stat(path, &st), 0);
    ck_assert_int_gt(st.st_size, 17 << 20); /* Larger than the initial map size. */
}

static const struct {
    size_t db;
    const char *key, *value;
} damages[] = {{0, "format", "\2"}, {0, "worker", "short"}, {1, "task", "\xff"}};

/* The agent must not continue as another worker, or without a task that may still run. */
TEST(a_damaged_or_newer_database_is_refused, .rows = ROWS(damages))
{
    static const char *const names[] = {"meta", "tasks"};
    scope(text_free) char *path = mem_format("%s/db", dir);
    struct env *env;
    struct txn *txn;
    int r;

    store_free(steal(store));
    ck_assert_int_eq(env_open(path, 16 << 20, names, 2, &env), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(
        txn_put(txn, damages[_i].db, text_bytes(damages[_i].key), text_bytes(damages[_i].value)),
        0);
    ck_assert_int_eq(txn_commit(txn), 0);
    env_free(env);
    r = store_open(dir, 2, &store);
    ck_assert_int_eq(damages[_i].db == 0 ? r : store_each_task(store, collect, NULL), -EUCLEAN);
}

TEST(a_second_agent_on_a_directory_is_refused)
{
    struct store *other = NULL;

    ck_assert_int_eq(store_open(dir, 3, &other), -EUSERS);
    ck_assert_ptr_null(other);
}

/* As many tasks as a worker can have, each with a new report. */
TEST(an_agent_works_on_when_the_disk_is_full, .only_if = unit_is_root)
{
    enum { TASKS = 300 };

    store_free(store);
    bench_remove(dir);
    small_tmp_open("size=8m");
    set_up();
    store_reserve_space(store);
    fill_disk("/tmp");
    for (int state = STATE__TASK_STATE__TASK_PENDING; state <= STATE__TASK_STATE__TASK_STOPPED;
         state++)
        for (unsigned i = 0; i < TASKS; i++) {
            put_task(i);
            put_report(i, (State__TaskState)state);
            ck_assert_int_eq(store_commit(store), 0);
        }
}

/* Open the store as an agent does with the key command `secret`. If `old` is set, the new key
 * replaces the key in that file. */
static int start_sealed(const char *secret, const char *old, bool decrypt)
{
    struct encryption encryption = {
        .program = "worker",
        .dir = dir,
        .options = {.command = secret, .old_key = old, .decrypt = decrypt}};
    char *problem = encryption_unlock(&encryption);
    int r = -EKEYREJECTED;

    store_free(store);
    store = NULL;
    if (!problem)
        r = store_open_sealed(dir, 4, &encryption, &store);
    free(problem);
    if (store) {
        Worker__Definition *definition = NULL;

        ck_assert_int_eq(store_get_definition(store, "web", 1, &definition), 0);
        worker__definition__free_unpacked(definition, NULL);
    }
    store_free(steal(store));
    encryption_fini(&encryption);
    return r;
}

TEST(it_is_encrypted_and_plain_again)
{
    scope(text_free) char *old = mem_format("%s/old", dir);
    FILE *file = fopen(old, "we");

    ck_assert(file && fputs("the first key", file) >= 0 && fclose(file) == 0);
    put_task(1);
    ck_assert_int_eq(store_commit(store), 0);
    ck_assert_int_eq(start_sealed("echo the first key", NULL, false), 0);
    ck_assert_int_eq(store_open(dir, 5, &store), -ENOKEY);
    ck_assert_int_eq(start_sealed("echo another key", NULL, false), -EKEYREJECTED);
    ck_assert_int_eq(start_sealed("echo another key", old, false), 0);
    ck_assert_int_eq(start_sealed("echo the first key", NULL, false), -EKEYREJECTED);
    ck_assert_int_eq(start_sealed("echo another key", NULL, true), 0);
    ck_assert_int_eq(store_open(dir, 5, &store), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
