/* Test task sets of EXTERNAL services: creating, scaling, making primary and deleting. */
#include "server/api/ecs/api.h"
#include "server/base/text.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/cases.h"

#define FIRST  "ecs-svc/1000000000000000001"
#define SECOND "ecs-svc/1000000000000000002"

static uint64_t service, worker;

static uint64_t create_external(const char *name, int desired)
{
    Ecs__DeploymentController controller = ECS__DEPLOYMENT_CONTROLLER__INIT;
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;
    uint8_t digest = 1;

    controller.has_type = true;
    controller.type = ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__EXTERNAL;
    request.service_name = (char *)name;
    request.deployment_controller = &controller;
    request.has_desired_count = true;
    request.desired_count = desired;
    body.request = &request;
    body.digest = (ProtobufCBinaryData){1, &digest};
    body.deployment_id = "ecs-svc/1";
    APPLY(CREATE_SERVICE, create_service, &body);
    return w.result->seq;
}

/* Create the default cluster, one worker, definition web:1, and the service "web" with 3 tasks. */
static void create_fixtures(void)
{
    worker = register_worker(1, "", 4096, 4096, 1);
    register_definition("web", 256, 256, 0);
    service = create_external("web", 3);
    ck_assert_done();
}

static void create_set(const char *service_name, const char *id, double scale, const char *token)
{
    Ecs__Scale share = ECS__SCALE__INIT;
    Ecs__CreateTaskSetRequest request = ECS__CREATE_TASK_SET_REQUEST__INIT;
    Command__CreateTaskSet body = COMMAND__CREATE_TASK_SET__INIT;

    share.has_value = true;
    share.value = scale;
    request.service = (char *)service_name;
    request.task_definition = "web";
    request.scale = &share;
    request.client_token = (char *)token;
    body.request = &request;
    body.deployment_id = (char *)id;
    APPLY(CREATE_TASK_SET, create_task_set, &body);
}

static void scale_set(const char *id, double scale)
{
    Ecs__Scale share = ECS__SCALE__INIT;
    Ecs__UpdateTaskSetRequest request = ECS__UPDATE_TASK_SET_REQUEST__INIT;
    Command__UpdateTaskSet body = COMMAND__UPDATE_TASK_SET__INIT;

    share.has_value = true;
    share.value = scale;
    request.service = "web";
    request.task_set = (char *)id;
    request.scale = &share;
    body.request = &request;
    APPLY(UPDATE_TASK_SET, update_task_set, &body);
}

static void delete_set(const char *id, bool force)
{
    Ecs__DeleteTaskSetRequest request = ECS__DELETE_TASK_SET_REQUEST__INIT;
    Command__DeleteTaskSet body = COMMAND__DELETE_TASK_SET__INIT;

    request.service = "web";
    request.task_set = (char *)id;
    request.has_force = force;
    request.force = force;
    body.request = &request;
    APPLY(DELETE_TASK_SET, delete_task_set, &body);
}

static void make_primary(const char *id)
{
    Ecs__UpdateServicePrimaryTaskSetRequest request =
        ECS__UPDATE_SERVICE_PRIMARY_TASK_SET_REQUEST__INIT;
    Command__UpdateServicePrimaryTaskSet body = COMMAND__UPDATE_SERVICE_PRIMARY_TASK_SET__INIT;

    request.service = "web";
    request.primary_task_set = (char *)id;
    body.request = &request;
    APPLY(UPDATE_SERVICE_PRIMARY_TASK_SET, update_service_primary_task_set, &body);
}

static void note_drained(uint64_t seq)
{
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;

    body.service_seq = service;
    body.drained_task_set_seqs = &seq;
    body.n_drained_task_set_seqs = 1;
    APPLY(NOTE_SERVICE, note_service, &body);
    ck_assert_done();
}

/* ---- reads */

struct found {
    const char *id;
    State__Deployment set; /* A shallow copy: only its numeric fields are valid. */
    size_t count;
};

static int each_set(void *context, const State__Deployment *set)
{
    struct found *found = context;

    found->count++;
    if (strcmp(set->id, found->id) == 0)
        found->set = *set;
    return 0;
}

static struct found find_set(const char *id)
{
    struct found found = {.id = id};

    ck_assert_int_eq(table_deployments(w.txn, service, each_set, &found), 0);
    return found;
}

static uint64_t primary_seq(void)
{
    State__Service *record = service_of(service);
    uint64_t seq = record->primary_deployment_seq;

    state__service__free_unpacked(record, NULL);
    return seq;
}

/* ---- tests */

TEST(an_external_service_begins_with_nothing_to_run)
{
    create_fixtures();
    ck_assert_uint_eq(find_set(FIRST).count, 0);
    ck_assert_uint_eq(primary_seq(), 0);
}

TEST(a_task_set_has_its_share_and_keeps_the_requested_settings)
{
    State__ServiceRevision *revision;
    struct found found;

    create_fixtures();
    create_set("web", FIRST, 33.333, NULL);
    ck_assert_done();
    ck_assert_str_eq(w.result->name, FIRST);
    ck_assert_uint_eq(w.result->seq, service);
    ck_assert(changed(CHANGE_SERVICE, service));
    found = find_set(FIRST);
    ck_assert_uint_eq(found.count, 1);
    ck_assert(found.set.task_set);
    ck_assert_uint_eq(found.set.scale_permyriad, 3333);
    ck_assert_uint_eq(found.set.revision, 1);
    ck_assert_uint_eq(primary_seq(), 0);
    ck_assert_int_eq(table_service_revision(w.txn, service, found.set.seq, &revision), 0);
    ck_assert_str_eq(revision->task_set->task_definition, "web");
    state__service_revision__free_unpacked(revision, NULL);
    scale_set(FIRST, 50);
    ck_assert_done();
    ck_assert_uint_eq(find_set(FIRST).set.scale_permyriad, 5000);
}

TEST(a_client_token_makes_one_task_set)
{
    create_fixtures();
    create_set("web", FIRST, 100, "token");
    create_set("web", SECOND, 100, "token");
    ck_assert_done();
    ck_assert_str_eq(w.result->name, FIRST);
    ck_assert_uint_eq(find_set(FIRST).count, 1);
    create_set("web", SECOND, 50, "token");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "Creation of task set was not idempotent.");
    create_set("web", SECOND, 50, "other");
    ck_assert_done();
    ck_assert_str_eq(w.result->name, SECOND);
}

TEST(a_service_has_five_at_most)
{
    char id[32];

    create_fixtures();
    for (int i = 1; i <= 5; i++) {
        snprintf(id, sizeof id, "ecs-svc/%d", i);
        create_set("web", id, 0, NULL);
        ck_assert_done();
    }
    create_set("web", "ecs-svc/6", 0, NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "5 deployments exist on the service. Unable to create new TaskSet since this "
                      "exceeds the maximum limit.");
}

TEST(only_external_services_have_them)
{
    create_fixtures();
    create_service("rolling", "web", 1, 1);
    ck_assert_done();
    create_set("rolling", FIRST, 100, NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "Amazon ECS only supports task set management on services configured to use "
                      "external deployment controllers.");
    create_set("nobody", FIRST, 100, NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND, "Service not found.");
}

TEST(one_that_is_not_there_is_not_found)
{
    create_fixtures();
    create_set("web", FIRST, 100, NULL);
    make_primary(FIRST);
    make_primary(SECOND);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_TASK_SET_NOT_FOUND,
                      "Unable to find task set with id " SECOND " on service web.");
    scale_set("arn:aws:ecs:r:1:task-set/default/web/" SECOND, 1);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_TASK_SET_NOT_FOUND,
                      "Unable to find task set with id " SECOND " on service web.");
    scale_set("arn:aws:ecs:r:1:task-set/web/1", 1);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "Invalid task set identifier.");
    ck_assert_uint_eq(primary_seq(), find_set(FIRST).set.seq);
}

TEST(a_scaled_or_primary_task_set_is_not_deleted_without_force)
{
    create_fixtures();
    create_set("web", FIRST, 100, NULL);
    delete_set(FIRST, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "The task set cannot be deleted while it is scaled above 0.");
    scale_set(FIRST, 0);
    make_primary(FIRST);
    delete_set(FIRST, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "The primary task set cannot be deleted without force.");
    delete_set(FIRST, true);
    ck_assert_done();
    ck_assert_uint_eq(primary_seq(), 0);
}

TEST(a_deletion_fails_if_the_settings_cannot_be_read)
{
    create_fixtures();
    create_set("web", FIRST, 100, NULL);
    damage_record(TABLE_META, text_bytes(meta_state_names[META_SETTINGS]));
    delete_set(FIRST, true);
}

TEST(a_deleted_one_is_forgotten_once_its_tasks_have_stopped)
{
    uint64_t seq;

    create_fixtures();
    create_set("web", FIRST, 100, NULL);
    seq = find_set(FIRST).set.seq;
    place_tasks(service, seq, 10, 1, worker);
    ck_assert_done();
    note_drained(seq);
    ck_assert_uint_eq(find_set(FIRST).count, 1); /* It is in use. */
    delete_set(FIRST, true);
    ck_assert(find_set(FIRST).set.draining);
    ck_assert_uint_eq(find_set(FIRST).set.scale_permyriad, 0);
    scale_set(FIRST, 100);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "The task set is DRAINING.");
    note_drained(seq);
    ck_assert_uint_eq(find_set(FIRST).count, 1); /* It has a task. */
    report(worker, 10, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "");
    note_drained(seq);
    ck_assert(changed(CHANGE_SERVICE, service));
    ck_assert_uint_eq(find_set(FIRST).count, 0);
    note_drained(seq);
}

TEST(a_deletion_succeeds_if_the_set_ends_before_the_response)
{
    scope(message_free) ProtobufCMessage *result = NULL, *response = NULL;
    const State__Settings settings = current_settings();
    struct render render = {.settings = &settings};

    create_fixtures();
    create_set("web", FIRST, 0, NULL);
    delete_set(FIRST, false);
    result = message_copy(&w.result->base);
    note_drained(find_set(FIRST).set.seq);
    ck_assert_uint_eq(find_set(FIRST).count, 0);
    render.txn = w.txn;
    render.result = (Command__CommandResult *)result;
    render.response = response = message_new(&ecs__delete_task_set_response__descriptor);
    ck_assert_int_eq(render_delete_task_set(&render), 0);
    ck_assert_str_eq(((Ecs__DeleteTaskSetResponse *)response)->task_set->id, FIRST);
    ck_assert_str_eq(((Ecs__DeleteTaskSetResponse *)response)->task_set->status, "DRAINING");
}

TEST(the_service_itself_rolls_nothing_out)
{
    create_fixtures();
    update_service("web", 5, NULL, false);
    ck_assert_done();
    update_service("web", -1, "web", false);
    ck_assert_refused(
        COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
        "Unable to update task definition on services with an EXTERNAL deployment controller.");
    update_service("web", -1, NULL, true);
    ck_assert_refused(
        COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
        "Unable to update deployments on services with an EXTERNAL deployment controller.");
}

TEST(no_breaker_stops_a_task_set)
{
    Ecs__DeploymentCircuitBreaker breaker = ECS__DEPLOYMENT_CIRCUIT_BREAKER__INIT;
    Ecs__DeploymentConfiguration configuration = ECS__DEPLOYMENT_CONFIGURATION__INIT;
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;
    struct found found;

    create_fixtures();
    create_set("web", FIRST, 100, NULL);
    make_primary(FIRST);
    breaker.has_enable = breaker.enable = true;
    configuration.deployment_circuit_breaker = &breaker;
    request.service = "web";
    request.deployment_configuration = &configuration;
    body.request = &request;
    body.deployment_id = "ecs-svc/9";
    APPLY(UPDATE_SERVICE, update_service, &body);
    ck_assert_done();
    for (unsigned id = 10; id < 20; id++) {
        place_tasks(service, primary_seq(), id, 1, worker);
        report(worker, id, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "");
    }
    found = find_set(FIRST);
    ck_assert_uint_eq(found.set.failed_tasks, 10);
    ck_assert_int_eq(found.set.rollout_state, STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS);
}

TEST(a_service_is_deleted_with_its_task_sets)
{
    State__Service *record;

    create_fixtures();
    create_set("web", FIRST, 100, NULL);
    place_tasks(service, find_set(FIRST).set.seq, 10, 1, worker);
    delete_service("web", true);
    ck_assert_done();
    record = service_of(service);
    ck_assert_int_eq(record->status, STATE__SERVICE_STATUS__SERVICE_DRAINING);
    state__service__free_unpacked(record, NULL);
    create_set("web", SECOND, 100, NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE, "Service was not ACTIVE.");
}

TEST(a_scale_is_kept_to_its_last_digit)
{
    create_fixtures();
    create_set("web", FIRST, 33.333, NULL);
    ck_assert_double_eq(find_set(FIRST).set.scale_percent, 33.333);
    scale_set(FIRST, 0.001);
    ck_assert_double_eq(find_set(FIRST).set.scale_percent, 0.001);
}

SUITE(.set_up = world_open, .tear_down = world_close);
