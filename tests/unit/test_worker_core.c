/*
 * A worker without its loop: a real store, a link and a runtime in the test's hand.
 */
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/worker/session/report.h"
#include "server/worker/session/session.h"
#include "server/worker/session/worker_core.h"
#include "tests/unit/cases.h"
#include "tests/unit/link_world.h"
#include "tests/unit/worker_bench.h"

enum { WALL_MS = 5000 };

static char dir[64];
static struct store *store;
static struct worker_core *core;
static char *id;
static uint64_t now_ms;

/* ---- a runtime that writes down what it is told */

static struct buffer told;
static struct list events;
static bool knows_tasks;  /* It still has what a former agent started. */
static const char *names; /* What its definition names, which comes with it; NULL: nothing. */

static void runtime_start(struct runtime *runtime, const Worker__Assignment *assignment,
                          const Ecs__RegisterTaskDefinitionRequest *definition,
                          const struct given_secrets *secrets)
{
    (void)runtime;
    buffer_append_format(&told, "start %lu %s%s%s, ", bench_number(assignment->task_id),
                         definition->family, secrets->count ? " with " : "",
                         secrets->count ? secrets->items[0]->value : "");
}

static void runtime_stop(struct runtime *runtime, const char *task_id)
{
    (void)runtime;
    buffer_append_format(&told, "stop %lu, ", bench_number(task_id));
}

static int runtime_adopt(struct runtime *runtime, const char *task_id,
                         const Command__TaskReport *last)
{
    (void)runtime, (void)last;
    buffer_append_format(&told, "adopt %lu, ", bench_number(task_id));
    return knows_tasks ? 0 : RUNTIME_UNKNOWN;
}

static void runtime_sweep(struct runtime *runtime, runtime_found *found, void *context)
{
    (void)runtime, (void)found, (void)context;
    buffer_append_text(&told, "sweep, ");
}

static void runtime_forget(struct runtime *runtime, const char *task_id)
{
    (void)runtime;
    buffer_append_format(&told, "forget %lu, ", bench_number(task_id));
}

static Command__TaskReport *runtime_next(struct runtime *runtime)
{
    (void)runtime;
    return report_pop(&events);
}

static const struct runtime_ops runtime_ops = {
    .name = "test",
    .start = runtime_start,
    .stop = runtime_stop,
    .adopt = runtime_adopt,
    .sweep = runtime_sweep,
    .forget = runtime_forget,
    .next = runtime_next,
};

static struct runtime runtime = {&runtime_ops};

/* What was told since the last time is exactly this. */
static void told_is(const char *text)
{
    ck_assert_str_eq(buffer_text(&told), text);
    buffer_clear(&told);
}

/* ---- one worker */

static const char *told_of = "m1"; /* The manager that the operator names. */

static void open_core(const char *boot_id)
{
    const char *const managers[] = {told_of};
    struct worker_core_config config = {
        .store = store,
        .runtime = &runtime,
        .link = &test_link,
        .boot_id = boot_id,
        .cluster = "default",
        .name = "w1",
        .zone = "a",
        .address = "127.0.0.1",
        .managers = managers,
        .manager_count = 1,
        .seed = 9,
    };

    ck_assert_int_eq(worker_core_open(&config, WALL_MS, &core), 0);
}

/* The agent dies, and begins again. */
static void open_again(const char *boot_id)
{
    worker_core_free(core);
    store_free(store);
    ck_assert_int_eq(store_open(dir, 9, &store), 0);
    buffer_clear(&told);
    buffer_clear(&asked);
    open_core(boot_id);
}

static void turn(void)
{
    worker_core_turn(core, now_ms, WALL_MS);
}

static void say_registered(uint64_t term)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_answer answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);

    response.term = term;
    worker_core_answered(core, now_ms, WALL_MS, &answer);
    turn();
}

static void say_reported(uint64_t term)
{
    Worker__ReportResponse response = WORKER__REPORT_RESPONSE__INIT;
    struct manager_answer answer = test_link_answer(LINK_REPORT, GRPC_OK, &response.base);

    response.term = term;
    worker_core_answered(core, now_ms, WALL_MS, &answer);
    turn();
}

/* The task is to run, or to stop, or is not asked for any more. */
enum wish { RUN, STOP, NOTHING };

static void say_pulled(uint64_t term, enum wish wish)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    Worker__Assignment *assignment = bench_assignment(id);
    Worker__Definition definition = WORKER__DEFINITION__INIT;
    Worker__Definition *definitions[] = {&definition};
    struct manager_answer answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);
    Worker__Secret secret = WORKER__SECRET__INIT, *secrets[] = {&secret};
    scope(text_free) char *text =
        mem_format("{'family':'web','containerDefinitions':[{'name':'web','image':'x'%s}]}",
                   names ? names : "");

    secret.value_from = "db";
    secret.value = "x";
    response.secrets = secrets;
    response.n_secrets = names != NULL;
    assignment->stop = wish == STOP;
    definition.family = "web";
    definition.revision = 1;
    definition.spec = bench_definition(text);
    response.term = term;
    response.version = 7;
    response.complete = true;
    response.assignments = &assignment;
    response.n_assignments = wish != NOTHING;
    response.definitions = definitions;
    response.n_definitions = wish == RUN;
    worker_core_answered(core, now_ms, WALL_MS, &answer);
    ecs__register_task_definition_request__free_unpacked(definition.spec, NULL);
    worker__assignment__free_unpacked(assignment, NULL);
    turn();
}

static void becomes(State__TaskState state)
{
    report_push(&events, state == STATE__TASK_STATE__TASK_STOPPED
                             ? report_stopped(id, STATE__STOP_CODE__STOP_NONE, "", WALL_MS)
                             : report_new(id, state));
    turn();
}

static void settle(uint64_t term)
{
    turn();
    say_registered(term);
    asked_is("dial m1, register, pull 0, ");
}

static void set_up(void)
{
    snprintf(dir, sizeof dir, "/tmp/worker_core-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(store_open(dir, 9, &store), 0);
    list_init(&events);
    id = bench_id(1);
    now_ms = 1000;
    knows_tasks = true;
    names = NULL;
    open_core("boot 1");
    told_is("sweep, ");
}

static void tear_down(void)
{
    static const char *const files[] = {"db/data.mdb", "db/lock.mdb"};
    char path[96];

    worker_core_free(core);
    store_free(store);
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/%s", dir, files[i]);
        unlink(path);
    }
    snprintf(path, sizeof path, "%s/db", dir);
    rmdir(path);
    rmdir(dir);
    free(id);
    buffer_fini(&asked);
    buffer_fini(&told);
}

/* ---- claims */

TEST(a_task_is_started_reported_stopped_and_forgotten)
{
    settle(1);
    say_pulled(1, RUN);
    told_is("start 1 web, ");
    asked_is("pull 7, ");
    becomes(STATE__TASK_STATE__TASK_RUNNING);
    asked_is("report 1, ");
    say_reported(1);
    say_pulled(1, STOP);
    told_is("stop 1, ");
    becomes(STATE__TASK_STATE__TASK_STOPPED);
    asked_is("pull 7, report 1, ");
    say_pulled(1, STOP); /* Asked for before the report was acknowledged. */
    say_reported(1);
    told_is("");
    say_pulled(1, NOTHING);
    told_is("");
    say_pulled(1, NOTHING); /* The first whose question came after it. */
    told_is("forget 1, ");
}

TEST(the_next_agent_adopts_reports_and_then_asks)
{
    settle(1);
    say_pulled(1, RUN);
    becomes(STATE__TASK_STATE__TASK_RUNNING);
    open_again("boot 1");
    told_is("adopt 1, sweep, ");
    turn();
    say_registered(1);
    asked_is("dial m1, register, report 1, ");
    say_reported(1);
    asked_is("pull 0, ");
    say_pulled(1, RUN);
    told_is("");
}

TEST(an_order_that_was_not_begun_is_begun_by_the_next_agent)
{
    settle(1);
    say_pulled(1, RUN);
    knows_tasks = false;
    open_again("boot 1");
    told_is("adopt 1, sweep, start 1 web, ");
}

/* Its value was not kept: it comes again, with the task. */
static const char *const kept[] = {
    ",'secrets':[{'name':'S','valueFrom':'db'}]",
    ",'environmentFiles':[{'type':'s3','value':'arn:aws:s3:::b/a.env'}]",
    "},{'name':'own','image':'10.0.0.1:4510/web:v7'",
};

TEST(an_order_with_what_managers_keep_that_was_not_begun_is_given_again, .rows = ROWS(kept))
{
    names = kept[_i];
    settle(1);
    say_pulled(1, RUN);
    told_is("start 1 web with x, ");
    knows_tasks = false;
    open_again("boot 1");
    told_is("adopt 1, sweep, ");
    settle(1);
    say_pulled(1, RUN);
    told_is("start 1 web with x, ");
}

TEST(after_the_machine_was_restarted_nothing_is_begun_and_all_is_stopped)
{
    settle(1);
    say_pulled(1, RUN);
    becomes(STATE__TASK_STATE__TASK_RUNNING);
    knows_tasks = false;
    open_again("boot 2");
    told_is("adopt 1, sweep, ");
    turn();
    say_registered(1);
    asked_is("dial m1, register, report 1, ");
}

/* No file may grow or be written, which is a full disk to the store. */
static void fill_disk(bool is_full)
{
    struct rlimit limit = {.rlim_cur = is_full ? 0 : RLIM_INFINITY, .rlim_max = RLIM_INFINITY};

    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

TEST(an_order_that_could_not_be_made_durable_leaves_nothing_behind)
{
    settle(1);
    fill_disk(true);
    say_pulled(1, RUN);
    told_is("");
    fill_disk(false);
    now_ms += ROUND_MOST_MS;
    turn();
    asked_is("pull 0, ");
    say_pulled(1, NOTHING); /* Meanwhile nobody wants it any more. */
    knows_tasks = false;
    open_again("boot 1");
    told_is("sweep, ");
}

TEST(the_next_agent_refuses_what_the_last_one_refused)
{
    settle(8);
    open_again("boot 1");
    turn();
    say_registered(7);
    asked_is("dial m1, register, hang up, ");
}

/* Managers were replaced while it ran, and its operator names the first one still. */
TEST(the_next_agent_knows_managers_that_came)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    char *managers[] = {"m7"};
    struct manager_answer answer;

    response.managers = managers;
    response.n_managers = 1;
    turn();
    answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);
    worker_core_answered(core, now_ms, WALL_MS, &answer);
    turn();

    open_again("boot 1");
    turn();
    answer = test_link_answer(LINK_REGISTER, GRPC_UNAVAILABLE, NULL);
    worker_core_answered(core, now_ms, WALL_MS, &answer);
    ck_assert_ptr_nonnull(strstr(buffer_text(&asked), "dial m1, "));
    ck_assert_ptr_nonnull(strstr(buffer_text(&asked), "dial m7, "));

    told_of = "m9"; /* This may be another cluster. */
    open_again("boot 1");
    told_of = "m1";
    turn();
    answer = test_link_answer(LINK_REGISTER, GRPC_UNAVAILABLE, NULL);
    worker_core_answered(core, now_ms, WALL_MS, &answer);
    asked_is("dial m9, register, hang up, ");
}

TEST(it_wants_a_turn_for_a_round_and_none_while_a_manager_holds_its_pull)
{
    ck_assert_uint_le(worker_core_deadline_ms(core), now_ms);
    turn();
    worker_core_lost(core, now_ms, "refused", false);
    ck_assert_uint_gt(worker_core_deadline_ms(core), now_ms);
    now_ms = worker_core_deadline_ms(core);
    buffer_clear(&asked);
    settle(1);
    ck_assert_uint_eq(worker_core_deadline_ms(core), UINT64_MAX);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
