/* Test the state change log: what apply records, how long it is retained, and how it is read. */
#include <errno.h>
#include <inttypes.h>

#include "scheduler/service/event_text.h"
#include "server/api/state/state_changes_internal.h"
#include "server/model/task/task_state.h"
#include "storage/record.h"
#include "tests/unit/apply_world.h"

#define ID_1    "00000000000000000000000000000001"
#define ID_7    "00000000000000000000000000000007"
#define FIRST   "ecs-svc/1000000000000000001"
#define SECOND  "ecs-svc/1000000000000000002"
#define RUNNING STATE__TASK_STATE__TASK_RUNNING
#define STOPPED STATE__TASK_STATE__TASK_STOPPED

static uint64_t cursor, worker, service;

static int print_change(void *context, const struct state_change *change)
{
    struct buffer *out = context;

    ck_assert_uint_eq(change->number, ++cursor);
    ck_assert_uint_eq(change->time_ms, w.now_ms);
    ck_assert_uint_eq(change->cluster_seq, 1);
    ck_assert_uint_eq(change->service_seq, change->type == STATE_CHANGE_INSTANCE ? 0 : service);
    if (change->type == STATE_CHANGE_TASK)
        buffer_append_format(out, "%s %s%s v%" PRIu64 ";", change->id,
                             task_state_name(change->task.state),
                             change->task.desired_stopped ? " to stop" : "", change->task.version);
    else if (change->type == STATE_CHANGE_INSTANCE)
        buffer_append_format(out, "%s status %d %s;", change->id, (int)change->instance.status,
                             change->instance.connected ? "connected" : "silent");
    else
        buffer_append_format(out, "%s%s%s;", state_change_name(change->type),
                             *change->id ? " " : "", change->id);
    return 0;
}

/* Assert which changes were recorded since the last call, then advance time. */
static void ck_assert_recorded(const char *expected)
{
    scope(buffer_fini) struct buffer text = {0};
    uint64_t lost;

    ck_assert_int_eq(state_changes_read(w.txn, cursor, print_change, &text, &lost), 0);
    ck_assert_uint_eq(lost, 0);
    ck_assert_str_eq(buffer_text(&text), expected);
    w.now_ms += 1000;
}

static uint64_t last(void)
{
    uint64_t number;

    ck_assert_int_eq(state_changes_last(w.txn, &number), 0);
    return number;
}

static size_t records(void)
{
    size_t count;

    ck_assert_int_eq(txn_count(w.txn, TABLE_STATE_CHANGE, &count), 0);
    return count;
}

static void create_fixtures(void)
{
    cursor = 0;
    worker = register_worker(1, "", 1 << 20, 1 << 20, 1);
    register_definition("web", 1, 1, 0);
    service = create_service("web", "web:1", 1, 1);
    ck_assert_recorded(w.settings.level < 2 ? ""
                                            : ID_1
                           " status 0 connected;SERVICE_DEPLOYMENT_IN_PROGRESS " FIRST ";");
}

/* Takes ownership of `message`, which may be NULL. */
static void note(uint64_t completed_seq, bool steady, char *message)
{
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;
    State__ServiceEvent event = STATE__SERVICE_EVENT__INIT, *events[] = {&event};

    event.message = message;
    body.events = events;
    body.n_events = message ? 1 : 0;
    body.service_seq = service;
    body.completed_deployment_seq = completed_seq;
    body.steady = steady;
    APPLY(NOTE_SERVICE, note_service, &body);
    ck_assert_done();
    free(message);
}

static void drain(void)
{
    Ecs__UpdateContainerInstancesStateRequest request =
        ECS__UPDATE_CONTAINER_INSTANCES_STATE_REQUEST__INIT;
    Command__UpdateContainerInstancesState body = COMMAND__UPDATE_CONTAINER_INSTANCES_STATE__INIT;

    request.has_status = true;
    request.status = ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING;
    body.request = &request;
    body.worker = "w";
    APPLY(UPDATE_CONTAINER_INSTANCES_STATE, update_container_instances_state, &body);
    ck_assert_done();
}

TEST(nothing_is_kept_before_level_2)
{
    world_reopen_at(1);
    create_fixtures();
    place_tasks(service, 1, 7, 1, worker);
    ck_assert_uint_eq(records(), 0);
    world_upgrade();
    report(worker, 7, RUNNING, w.now_ms, 0, "");
    ck_assert_recorded(ID_7 " RUNNING v2;");
}

TEST(a_task_s_states_outlive_its_record)
{
    uint64_t seq;

    create_fixtures();
    place_tasks(service, 1, 7, 1, worker);
    report(worker, 7, RUNNING, w.now_ms, 0, "");
    stop_task(ID_7, "enough");
    report(worker, 7, STOPPED, w.now_ms, w.now_ms, "");
    expire(w.now_ms + 1, 0, 10);
    ck_assert_int_eq(table_task_seq(w.txn, ID_7, &seq), TABLE_ABSENT);
    ck_assert_recorded(ID_7 " PENDING v1;" ID_7 " RUNNING v2;" ID_7 " RUNNING to stop v3;" ID_7
                            " STOPPED to stop v4;");
}

TEST(an_instance_is_noted_when_its_status_or_connection_changes)
{
    create_fixtures();
    register_worker(1, "", 1 << 20, 1 << 20, 2);
    ck_assert_recorded("");
    drain();
    drain();
    ck_assert_recorded(ID_1 " status 1 connected;");
    lose_worker(worker);
    lose_worker(worker);
    ck_assert_recorded(ID_1 " status 1 silent;");
    register_worker(1, "", 1 << 20, 1 << 20, 3);
    ck_assert_recorded(ID_1 " status 1 connected;");
}

TEST(services_and_deployments_are_noted_by_ecs_s_names)
{
    create_fixtures();
    note(0, false, event_unplaced("web", &(struct place_result){.reason = PLACE_NO_WORKERS}));
    note(0, false, event_stuck("web"));
    ck_assert_recorded("SERVICE_TASK_PLACEMENT_FAILURE;");
    note(1, true, NULL);
    note(1, true, NULL);
    ck_assert_recorded("SERVICE_DEPLOYMENT_COMPLETED " FIRST ";SERVICE_STEADY_STATE;");
    update_service("web", -1, NULL, true);
    ck_assert_recorded("SERVICE_DEPLOYMENT_IN_PROGRESS " SECOND ";");
}

static int print_names(void *context, const struct state_change *change)
{
    return change->type == STATE_CHANGE_TASK ? (cursor++, 0) : print_change(context, change);
}

TEST(a_service_whose_tasks_do_not_start_is_noted_once)
{
    scope(buffer_fini) struct buffer text = {0};
    uint64_t lost;

    create_fixtures();
    for (unsigned task = 1; task <= 5; task++) {
        place_tasks(service, 1, task, 1, worker);
        report(worker, task, STOPPED, 0, w.now_ms, "no such image");
    }
    ck_assert_int_eq(state_changes_read(w.txn, cursor, print_names, &text, &lost), 0);
    ck_assert_str_eq(buffer_text(&text), "SERVICE_TASK_START_IMPAIRED;");
}

TEST(a_deployment_that_fails_is_followed_by_the_one_that_it_goes_back_to)
{
    Ecs__DeploymentCircuitBreaker breaker = ECS__DEPLOYMENT_CIRCUIT_BREAKER__INIT;
    Ecs__DeploymentConfiguration configuration = ECS__DEPLOYMENT_CONFIGURATION__INIT;
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;
    scope(buffer_fini) struct buffer text = {0};
    uint64_t lost;

    create_fixtures();
    note(1, true, NULL);
    breaker.has_enable = breaker.enable = breaker.has_rollback = breaker.rollback = true;
    configuration.deployment_circuit_breaker = &breaker;
    request.service = "web";
    request.deployment_configuration = &configuration;
    request.has_force_new_deployment = request.force_new_deployment = true;
    body.request = &request;
    body.deployment_id = SECOND;
    APPLY(UPDATE_SERVICE, update_service, &body);
    cursor = last();
    for (unsigned task = 1; task <= 3; task++) {
        place_tasks(service, 2, task, 1, worker);
        report(worker, task, STOPPED, 0, w.now_ms, "no such image");
    }
    ck_assert_int_eq(state_changes_read(w.txn, cursor, print_names, &text, &lost), 0);
    ck_assert_str_eq(buffer_text(&text), "SERVICE_DEPLOYMENT_FAILED " SECOND
                                         ";SERVICE_DEPLOYMENT_IN_PROGRESS " FIRST ";");
}

TEST(a_command_writes_one_record_or_none)
{
    size_t before;

    create_fixtures();
    before = records();
    create_cluster("other");
    update_service("web", 100, NULL, false);
    ck_assert_uint_eq(records(), before);
    place_tasks(service, 1, 1, 100, worker);
    ck_assert_uint_eq(records(), before + 1);
    ck_assert_uint_eq(last(), cursor + 100);
}

struct span {
    uint64_t first, count, max_count;
};

static int count_change(void *context, const struct state_change *change)
{
    struct span *span = context;

    if (span->count == 0)
        span->first = change->number;
    ck_assert(change->number == span->first + span->count);
    return ++span->count == span->max_count;
}

TEST(the_oldest_go_first_and_a_late_reader_learns_how_many)
{
    struct span all = {0}, page = {.max_count = 3}, none = {0};
    uint64_t lost;

    create_fixtures();
    place_tasks(service, 1, 1, 26500, worker);
    lose_worker(worker);
    ck_assert_uint_eq(last(), 2 + 26500 + 1 + 26500);
    ck_assert_int_eq(state_changes_read(w.txn, 2, count_change, &all, &lost), 0);
    ck_assert_uint_ge(all.count, STATE_CHANGES_KEPT);
    ck_assert_uint_lt(all.count, STATE_CHANGES_KEPT + STATE_CHANGES_EXTRA);
    ck_assert_uint_eq(2 + lost + all.count, last());
    ck_assert_uint_eq(all.first, 2 + lost + 1);

    ck_assert_int_eq(state_changes_read(w.txn, all.first + 10, count_change, &page, &lost), 0);
    ck_assert_uint_eq(page.first, all.first + 11);
    ck_assert_uint_eq(page.count, 3);
    ck_assert_uint_eq(lost, 0);
    ck_assert_int_eq(state_changes_read(w.txn, last(), count_change, &none, &lost), 0);
    ck_assert_int_eq(state_changes_read(w.txn, UINT64_MAX, count_change, &none, &lost), 0);
    ck_assert_uint_eq(none.count + lost, 0);
}

TEST(a_record_that_is_cut_or_missing_is_found)
{
    scope(buffer_fini) struct buffer whole = {0}, text = {0};
    char *difference = NULL;
    struct bytes value;
    struct key key;

    create_fixtures();
    drain();
    key_seq(&key, 2);
    ck_assert_int_eq(txn_get(w.txn, TABLE_STATE_CHANGE, key_bytes(&key), &value), 0);
    ck_assert(state_changes_dump(key_bytes(&key), value, &text));
    ck_assert_str_eq(buffer_text(&text),
                     "[{\"number\":2,\"time_ms\":1700000000000,\"type\":7,"
                     "\"cluster_seq\":1,\"service_seq\":1,\"id\":\"" FIRST "\"}]");
    buffer_append(&whole, value.base, value.len);
    buffer_clear(&text);
    for (size_t len = 0; len < whole.len; len++) {
        value = (struct bytes){whole.base, len};
        ck_assert_int_eq(txn_put(w.txn, TABLE_STATE_CHANGE, key_bytes(&key), value), 0);
        ck_assert_int_eq(tables_check(w.txn, &difference), -EUCLEAN);
        ck_assert(!state_changes_dump(key_bytes(&key), value, &text));
        ck_assert_uint_eq(text.len, 0);
    }
    ck_assert_int_eq(record_drop(w.txn, TABLE_STATE_CHANGE, &key), 0);
    ck_assert_int_eq(tables_check(w.txn, &difference), -EUCLEAN);
}

SUITE(.set_up = world_open, .tear_down = world_close);
