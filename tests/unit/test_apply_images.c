/* One deployment runs one image, wherever its tag is moved. */
#include "tests/unit/apply_world.h"

static uint64_t service, worker;

static void begin(uint32_t level, const char *image, bool disabled)
{
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;
    Command__Bootstrap bootstrap = COMMAND__BOOTSTRAP__INIT;
    State__Settings settings = STATE__SETTINGS__INIT;

    settings.level = level;
    bootstrap.settings = &settings;
    APPLY(BOOTSTRAP, bootstrap, &bootstrap);
    container.name = "main";
    container.image = (char *)image;
    container.has_version_consistency = disabled;
    container.version_consistency = ECS__VERSION_CONSISTENCY__VALUE__disabled;
    request.family = "web";
    request.container_definitions = containers;
    request.n_container_definitions = 1;
    body.request = &request;
    create_cluster("default");
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &body);
    worker = register_worker(1, "default", 1024, 1024, 1);
    service = create_service("web", "web", 2, 1);
}

static void say(unsigned task, State__TaskState state, const char *digest)
{
    State__Container container = STATE__CONTAINER__INIT, *containers[] = {&container};
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;

    container.name = "main";
    container.state = state;
    container.image_digest = (char *)digest;
    line.task_id = id_of(task);
    line.state = state;
    line.containers = containers;
    line.n_containers = 1;
    body.worker_seq = worker;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
    ck_assert_done();
}

/* What the deployment has for its container; "": nothing. Gives. */
static char *settled(uint64_t deployment)
{
    State__ServiceRevision *revision = NULL;
    char *digest;

    ck_assert_int_eq(table_service_revision(w.txn, service, deployment, &revision), 0);
    ck_assert_uint_le(revision->n_images, 1);
    digest = mem_string(revision->n_images ? revision->images[0]->digest : "");
    state__service_revision__free_unpacked(revision, NULL);
    return digest;
}

static void check_settled(uint64_t deployment, const char *expected)
{
    char *digest = settled(deployment);

    ck_assert_str_eq(digest, expected);
    free(digest);
}

static bool leaves(unsigned task)
{
    State__TaskStatus *status = status_of(task);
    bool leaving = status->leaving;

    state__task_status__free_unpacked(status, NULL);
    return leaving;
}

TEST(the_first_task_settles_it_for_all)
{
    begin(2, "web:latest", false);
    place_tasks(service, 1, 10, 3, worker);
    say(10, STATE__TASK_STATE__TASK_PENDING, "");
    check_settled(1, "");
    say(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    check_settled(1, "sha256:one");
    say(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    ck_assert(!leaves(10) && !leaves(11));
    say(12, STATE__TASK_STATE__TASK_RUNNING, "sha256:two"); /* It was moved in that moment. */
    check_settled(1, "sha256:one");
    ck_assert(leaves(12));
    ck_assert_event(service, "(service web) (task 0000000000000000000000000000000c) is replaced: "
                             "its image's tag was moved, and others of its deployment run what it "
                             "meant before.");
}

TEST(a_worker_that_does_not_know_better_is_left_alone)
{
    begin(2, "web:latest", false);
    place_tasks(service, 1, 10, 1, worker);
    say(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    w.now_ms++;
    place_tasks(service, 1, 11, 1, worker);
    say(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    ck_assert(!leaves(11));
}

TEST(another_deployment_asks_anew)
{
    begin(2, "web:latest", false);
    place_tasks(service, 1, 10, 1, worker);
    say(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    update_service("web", -1, NULL, true);
    place_tasks(service, 2, 11, 1, worker);
    say(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    ck_assert(!leaves(11));
    check_settled(1, "sha256:one");
    check_settled(2, "sha256:two");
}

TEST(who_wants_the_tag_has_it)
{
    begin(2, "web:latest", true);
    place_tasks(service, 1, 10, 2, worker);
    say(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    say(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    ck_assert(!leaves(11));
}

/* Managers of the version before make the same of the same log. */
TEST(below_level_2_nothing_is_settled)
{
    begin(1, "web:latest", false);
    place_tasks(service, 1, 10, 2, worker);
    say(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    say(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    check_settled(1, "");
    ck_assert(!leaves(11));
}

SUITE(.set_up = world_open, .tear_down = world_close);
