/*
 * Test a worker without its event loop: a real store, with a mock link and a mock runtime.
 */
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/codec/message.h"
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

/* ---- a mock runtime that logs its calls */

static struct buffer runtime_calls;
static struct list events;
static bool knows_tasks; /* The runtime still has the tasks that an earlier agent started. */
/* Extra JSON for the definition, referring to a value that the managers send with the task; NULL:
 * none. */
static const char *extra_members;
static const char *member_order;  /* NULL: the task has no channel. */
static const char *member_report; /* NULL: it has not changed. */

static void runtime_start(struct runtime *runtime, const Worker__Assignment *assignment,
                          const Ecs__RegisterTaskDefinitionRequest *definition,
                          const struct given_secrets *secrets)
{
    (void)runtime;
    buffer_append_format(&runtime_calls, "start %lu %s%s%s, ", bench_number(assignment->task_id),
                         definition->family, secrets->count ? " with " : "",
                         secrets->count ? secrets->items[0]->value : "");
}

static void runtime_stop(struct runtime *runtime, const char *task_id)
{
    (void)runtime;
    buffer_append_format(&runtime_calls, "stop %lu, ", bench_number(task_id));
}

static int runtime_adopt(struct runtime *runtime, const char *task_id,
                         const Command__TaskReport *last)
{
    (void)runtime, (void)last;
    buffer_append_format(&runtime_calls, "adopt %lu, ", bench_number(task_id));
    return knows_tasks ? 0 : RUNTIME_UNKNOWN;
}

static void runtime_sweep(struct runtime *runtime, runtime_found_fn *found, void *context)
{
    (void)runtime, (void)found, (void)context;
    buffer_append_text(&runtime_calls, "sweep, ");
}

static void runtime_forget(struct runtime *runtime, const char *task_id)
{
    (void)runtime;
    buffer_append_format(&runtime_calls, "forget %lu, ", bench_number(task_id));
}

static Command__TaskReport *runtime_next(struct runtime *runtime)
{
    (void)runtime;
    return report_pop(&events);
}

static void runtime_set_order(struct runtime *runtime, const char *task_id, const char *order)
{
    (void)runtime;
    buffer_append_format(&runtime_calls, "order %lu %s, ", bench_number(task_id), order);
}

static bool runtime_next_member_report(struct runtime *runtime, struct member_report *out)
{
    (void)runtime;
    if (!member_report)
        return false;
    snprintf(out->task_id, sizeof out->task_id, "%s", id);
    snprintf(out->line, sizeof out->line, "%s", steal(member_report));
    return true;
}

static const struct runtime_ops runtime_ops = {
    .name = "test",
    .start = runtime_start,
    .stop = runtime_stop,
    .adopt = runtime_adopt,
    .sweep = runtime_sweep,
    .forget = runtime_forget,
    .set_order = runtime_set_order,
    .next_member_report = runtime_next_member_report,
    .next = runtime_next,
};

static struct runtime runtime = {&runtime_ops};

/* Assert the runtime's calls since the last check. */
static void assert_runtime_calls(const char *text)
{
    ck_assert_str_eq(buffer_text(&runtime_calls), text);
    buffer_clear(&runtime_calls);
}

/* ---- one worker */

static const char *configured_manager = "m1"; /* The manager that the operator configured. */

static void open_core(const char *boot_id)
{
    const char *const managers[] = {configured_manager};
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

/* Simulate an agent crash and restart. */
static void restart_agent(const char *boot_id)
{
    worker_core_free(core);
    store_free(store);
    ck_assert_int_eq(store_open(dir, 9, &store), 0);
    buffer_clear(&runtime_calls);
    buffer_clear(&link_log);
    open_core(boot_id);
}

static void turn(void)
{
    worker_core_turn(core, now_ms, WALL_MS);
}

static void reply_register(uint64_t term)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);

    response.term = term;
    worker_core_on_reply(core, now_ms, WALL_MS, &answer);
    turn();
}

static void reply_report(uint64_t term)
{
    Worker__ReportResponse response = WORKER__REPORT_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_REPORT, GRPC_OK, &response.base);

    response.term = term;
    worker_core_on_reply(core, now_ms, WALL_MS, &answer);
    turn();
}

/* The task is assigned to run, assigned to stop, or no longer assigned. */
enum desired_state { RUN, STOP, NOTHING };

static void reply_pull(uint64_t term, enum desired_state desired_state)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    Worker__Assignment *assignment = bench_assignment(id);
    Worker__Definition definition = WORKER__DEFINITION__INIT;
    Worker__Definition *definitions[] = {&definition};
    struct manager_reply answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);
    Worker__Secret secret = WORKER__SECRET__INIT, *secrets[] = {&secret};
    scope(text_free) char *text =
        mem_format("{'family':'web','containerDefinitions':[{'name':'web','image':'x'%s}]}",
                   extra_members ? extra_members : "");

    secret.value_from = "db";
    secret.value = "x";
    response.secrets = secrets;
    response.n_secrets = extra_members != NULL;
    assignment->stop = desired_state == STOP;
    if (member_order) {
        assignment->channel = (State__Channel *)message_new(&state__channel__descriptor);
        assignment->channel->order = mem_string(member_order);
    }
    definition.family = "web";
    definition.revision = 1;
    definition.spec = bench_definition(text);
    response.term = term;
    response.version = 7;
    response.complete = true;
    response.assignments = &assignment;
    response.n_assignments = desired_state != NOTHING;
    response.definitions = definitions;
    response.n_definitions = desired_state == RUN;
    worker_core_on_reply(core, now_ms, WALL_MS, &answer);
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

static void register_and_pull(uint64_t term)
{
    turn();
    reply_register(term);
    expect_link_log("dial m1, register, pull 0, ");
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
    extra_members = NULL;
    open_core("boot 1");
    assert_runtime_calls("sweep, ");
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
    buffer_fini(&link_log);
    buffer_fini(&runtime_calls);
}

/* ---- claims */

TEST(a_task_is_started_reported_stopped_and_forgotten)
{
    register_and_pull(1);
    reply_pull(1, RUN);
    assert_runtime_calls("start 1 web, ");
    expect_link_log("pull 7, ");
    becomes(STATE__TASK_STATE__TASK_RUNNING);
    expect_link_log("report 1, ");
    reply_report(1);
    reply_pull(1, STOP);
    assert_runtime_calls("stop 1, ");
    becomes(STATE__TASK_STATE__TASK_STOPPED);
    expect_link_log("pull 7, report 1, ");
    reply_pull(1, STOP); /* This Pull was sent before the report was acknowledged. */
    reply_report(1);
    assert_runtime_calls("");
    reply_pull(1, NOTHING);
    assert_runtime_calls("");
    reply_pull(1, NOTHING); /* The first Pull sent after the acknowledgement. */
    assert_runtime_calls("forget 1, ");
}

TEST(a_member_gets_the_orders_of_the_current_leader_until_it_has_stopped)
{
    register_and_pull(2);
    member_order = "a";
    reply_pull(2, RUN);
    member_order = "b";
    reply_pull(2, STOP);
    assert_runtime_calls("start 1 web, order 1 a, stop 1, order 1 b, ");
    becomes(STATE__TASK_STATE__TASK_STOPPED);
    reply_pull(2, STOP);
    assert_runtime_calls("");
}

TEST(a_member_gets_no_order_from_a_former_leader)
{
    register_and_pull(2);
    reply_pull(2, RUN);
    member_order = "old";
    reply_pull(1, RUN);
    assert_runtime_calls("start 1 web, ");
}

TEST(the_last_report_of_a_member_is_sent_with_those_of_its_task)
{
    register_and_pull(1);
    reply_pull(1, RUN);
    member_report = "a";
    turn();
    expect_link_log("pull 7, ");
    becomes(STATE__TASK_STATE__TASK_RUNNING);
    expect_link_log("report 1, (a), ");
    member_report = "b";
    turn();
    member_report = "c";
    turn();
    reply_report(1);
    expect_link_log("report 1, (c), ");
    reply_report(1);

    restart_agent("boot 1");
    member_report = "d";
    turn();
    reply_register(1);
    expect_link_log("dial m1, register, report 1, (d), ");
}

TEST(the_next_agent_adopts_reports_and_then_pulls)
{
    register_and_pull(1);
    reply_pull(1, RUN);
    becomes(STATE__TASK_STATE__TASK_RUNNING);
    restart_agent("boot 1");
    assert_runtime_calls("adopt 1, sweep, ");
    turn();
    reply_register(1);
    expect_link_log("dial m1, register, report 1, ");
    reply_report(1);
    expect_link_log("pull 0, ");
    reply_pull(1, RUN);
    assert_runtime_calls("");
}

TEST(an_order_that_was_not_begun_is_begun_by_the_next_agent)
{
    register_and_pull(1);
    reply_pull(1, RUN);
    knows_tasks = false;
    restart_agent("boot 1");
    assert_runtime_calls("adopt 1, sweep, start 1 web, ");
}

TEST(an_order_whose_definition_was_lost_is_reported_and_not_begun)
{
    Worker__Definition empty = WORKER__DEFINITION__INIT;

    register_and_pull(1);
    reply_pull(1, RUN);
    empty.family = "web";
    empty.revision = 1;
    store_put_definition(store, &empty);
    ck_assert_int_eq(store_commit(store), 0);
    knows_tasks = false;
    restart_agent("boot 1");
    assert_runtime_calls("adopt 1, sweep, ");
    turn();
    reply_register(1);
    expect_link_log("dial m1, register, report 1, ");
}

/* These values are not stored on the worker; the managers send them again with the task. */
static const char *const managed_values[] = {
    ",'secrets':[{'name':'S','valueFrom':'db'}]",
    ",'environmentFiles':[{'type':'s3','value':'arn:aws:s3:::b/a.env'}]",
    "},{'name':'own','image':'10.0.0.1:4510/web:v7'",
};

TEST(an_order_with_what_managers_keep_that_was_not_begun_is_given_again,
     .rows = ROWS(managed_values))
{
    extra_members = managed_values[_i];
    register_and_pull(1);
    reply_pull(1, RUN);
    assert_runtime_calls("start 1 web with x, ");
    knows_tasks = false;
    restart_agent("boot 1");
    assert_runtime_calls("adopt 1, sweep, ");
    register_and_pull(1);
    reply_pull(1, RUN);
    assert_runtime_calls("start 1 web with x, ");
}

TEST(after_the_machine_was_restarted_nothing_is_begun_and_all_is_stopped)
{
    register_and_pull(1);
    reply_pull(1, RUN);
    becomes(STATE__TASK_STATE__TASK_RUNNING);
    knows_tasks = false;
    restart_agent("boot 2");
    assert_runtime_calls("adopt 1, sweep, ");
    turn();
    reply_register(1);
    expect_link_log("dial m1, register, report 1, ");
}

/* Forbid all file writes, which looks like a full disk to the store. */
static void fill_disk(bool is_full)
{
    struct rlimit limit = {.rlim_cur = is_full ? 0 : RLIM_INFINITY, .rlim_max = RLIM_INFINITY};

    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

TEST(an_order_that_could_not_be_made_durable_leaves_nothing_behind)
{
    register_and_pull(1);
    fill_disk(true);
    reply_pull(1, RUN);
    assert_runtime_calls("");
    fill_disk(false);
    now_ms += ROUND_MAX_MS;
    turn();
    expect_link_log("pull 0, ");
    reply_pull(1, NOTHING); /* The task was unassigned in the meantime. */
    knows_tasks = false;
    restart_agent("boot 1");
    assert_runtime_calls("sweep, ");
}

TEST(the_next_agent_refuses_what_the_last_one_refused)
{
    register_and_pull(8);
    restart_agent("boot 1");
    turn();
    reply_register(7);
    expect_link_log("dial m1, register, hang up, ");
}

/* Managers were replaced while the agent ran, but its configuration still names the first one. */
TEST(the_next_agent_knows_managers_that_came)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    char *managers[] = {"m7"};
    struct manager_reply answer;

    response.managers = managers;
    response.n_managers = 1;
    turn();
    answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);
    worker_core_on_reply(core, now_ms, WALL_MS, &answer);
    turn();

    restart_agent("boot 1");
    turn();
    answer = test_link_answer(LINK_REGISTER, GRPC_UNAVAILABLE, NULL);
    worker_core_on_reply(core, now_ms, WALL_MS, &answer);
    ck_assert_ptr_nonnull(strstr(buffer_text(&link_log), "dial m1, "));
    ck_assert_ptr_nonnull(strstr(buffer_text(&link_log), "dial m7, "));

    configured_manager = "m9"; /* This may be another cluster. */
    restart_agent("boot 1");
    configured_manager = "m1";
    turn();
    answer = test_link_answer(LINK_REGISTER, GRPC_UNAVAILABLE, NULL);
    worker_core_on_reply(core, now_ms, WALL_MS, &answer);
    expect_link_log("dial m9, register, hang up, ");
}

TEST(it_wants_a_turn_for_a_round_and_none_while_a_manager_holds_its_pull)
{
    ck_assert_uint_le(worker_core_deadline_ms(core), now_ms);
    turn();
    worker_core_on_lost(core, now_ms, "refused", false);
    ck_assert_uint_gt(worker_core_deadline_ms(core), now_ms);
    now_ms = worker_core_deadline_ms(core);
    buffer_clear(&link_log);
    register_and_pull(1);
    ck_assert_uint_eq(worker_core_deadline_ms(core), UINT64_MAX);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
