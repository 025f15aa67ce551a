/* Test that all tasks of a deployment run the same image, even if its tag is moved. */
#include "tests/unit/apply_world.h"

static uint64_t service, worker;

static void create_web_service(const char *image, bool disabled)
{
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;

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

static void report_digest(unsigned task, State__TaskState state, const char *digest)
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

/* Return the image digest pinned for the deployment's container, or "". The caller frees the
 * result. */
static char *pinned_digest(uint64_t deployment)
{
    State__ServiceRevision *revision = NULL;
    char *digest;

    ck_assert_int_eq(table_service_revision(w.txn, service, deployment, &revision), 0);
    ck_assert_uint_le(revision->n_images, 1);
    digest = mem_string(revision->n_images ? revision->images[0]->digest : "");
    state__service_revision__free_unpacked(revision, NULL);
    return digest;
}

static void check_pinned(uint64_t deployment, const char *expected)
{
    char *digest = pinned_digest(deployment);

    ck_assert_str_eq(digest, expected);
    free(digest);
}

static bool is_leaving(unsigned task)
{
    State__TaskStatus *status = status_of(task);
    bool leaving = status->leaving;

    state__task_status__free_unpacked(status, NULL);
    return leaving;
}

TEST(the_first_task_settles_it_for_all)
{
    create_web_service("web:latest", false);
    place_tasks(service, 1, 10, 3, worker);
    report_digest(10, STATE__TASK_STATE__TASK_PENDING, "");
    check_pinned(1, "");
    report_digest(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    check_pinned(1, "sha256:one");
    report_digest(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    ck_assert(!is_leaving(10) && !is_leaving(11));
    report_digest(12, STATE__TASK_STATE__TASK_RUNNING,
                  "sha256:two"); /* The tag was moved in the meantime. */
    check_pinned(1, "sha256:one");
    ck_assert(is_leaving(12));
    ck_assert_event(service, "(service web) (task 0000000000000000000000000000000c) is replaced: "
                             "its image's tag was moved, and others of its deployment run what it "
                             "meant before.");
}

TEST(a_worker_that_does_not_know_better_is_left_alone)
{
    create_web_service("web:latest", false);
    place_tasks(service, 1, 10, 1, worker);
    report_digest(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    w.now_ms++;
    place_tasks(service, 1, 11, 1, worker);
    report_digest(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    ck_assert(!is_leaving(11));
}

TEST(a_new_deployment_resolves_the_image_tag_again)
{
    create_web_service("web:latest", false);
    place_tasks(service, 1, 10, 1, worker);
    report_digest(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    update_service("web", -1, NULL, true);
    place_tasks(service, 2, 11, 1, worker);
    report_digest(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    ck_assert(!is_leaving(11));
    check_pinned(1, "sha256:one");
    check_pinned(2, "sha256:two");
}

TEST(tasks_without_version_consistency_may_run_different_digests)
{
    create_web_service("web:latest", true);
    place_tasks(service, 1, 10, 2, worker);
    report_digest(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    report_digest(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    ck_assert(!is_leaving(11));
}

TEST(below_level_2_nothing_is_settled)
{
    world_reopen_at(1);
    create_web_service("web:latest", false);
    place_tasks(service, 1, 10, 2, worker);
    report_digest(10, STATE__TASK_STATE__TASK_RUNNING, "sha256:one");
    report_digest(11, STATE__TASK_STATE__TASK_RUNNING, "sha256:two");
    check_pinned(1, "");
    ck_assert(!is_leaving(11));
}

SUITE(.set_up = world_open, .tear_down = world_close);
