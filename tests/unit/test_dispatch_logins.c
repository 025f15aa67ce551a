/* Tests for which images workers get a login to this cluster's registry for, and which identity
 * pulls them. */
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/sts/session.h"
#include "server/services/ecr/manager/logins.h"
#include "tests/unit/apply_world.h"

#define ECR  "000000000000.dkr.ecr.us-east-1.amazonaws.com"
#define ROLE "arn:aws:iam::000000000000:role/pulls"

enum { NOW_MS = 1000 };

static State__Settings cluster(void)
{
    State__Settings settings = current_settings();

    settings.ca_key = (ProtobufCBinaryData){3, (uint8_t *)"key"};
    return settings;
}

static void create_repository(const char *name)
{
    Ecr__CreateRepositoryRequest create = ECR__CREATE_REPOSITORY_REQUEST__INIT;
    Command__ChangeRepository body = COMMAND__CHANGE_REPOSITORY__INIT;

    create.repository_name = (char *)name;
    body.request_case = COMMAND__CHANGE_REPOSITORY__REQUEST_CREATE_REPOSITORY;
    body.create_repository = &create;
    APPLY(CHANGE_REPOSITORY, change_repository, &body);
    ck_assert_done();
}

static Worker__PullResponse *add(const char *image, const char *role)
{
    char *addresses[] = {"10.0.0.1:4510", "10.0.0.2:4510"};
    const struct registry_hosts hosts = {"images.example:4510", addresses, 2};
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container, &container};
    State__Settings settings = cluster();
    Worker__PullResponse *response = mem_new(Worker__PullResponse);

    worker__pull_response__init(response);
    container.image = (char *)image;
    definition.container_definitions = containers;
    definition.n_container_definitions = 2;
    ck_assert_int_eq(dispatch_add_logins(w.txn, &settings, &hosts,
                                         &(struct secrets_wanted){&definition, role}, NOW_MS,
                                         response),
                     0);
    return response;
}

static const struct {
    const char *image, *host; /* NULL if the image is not in this cluster's registry. */
} rows[] = {
    {"images.example:4510/web:v7", "images.example:4510"},
    {"10.0.0.2:4510/none@sha256:00", "10.0.0.2:4510"},
    {ECR "/team/web:v7", ECR},
    {ECR "/none:v7", NULL}, /* No such repository here, so the image is in Amazon's ECR. */
    {"111111111111.dkr.ecr.us-east-1.amazonaws.com/team/web", NULL},
    {"10.0.0.2:45100/web", NULL},
    {"10.0.0.3:4510/web", NULL},
    {"images.example:4510", NULL},
    {"team/web", NULL},
    {"busybox", NULL},
};

TEST(images_of_this_cluster_come_with_a_login)
{
    create_repository("team/web");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        Worker__PullResponse *response = add(rows[i].image, NULL);

        /* Both containers refer to the same image. */
        ck_assert_uint_eq(response->n_secrets, rows[i].host ? 1 : 0);
        if (rows[i].host)
            ck_assert_str_eq(response->secrets[0]->registry, rows[i].host);
        worker__pull_response__free_unpacked(response, NULL);
    }
}

/* Return the session in an image's login. The caller frees the result. */
static Sts__Session *login_as(const char *role)
{
    Worker__PullResponse *response = add("10.0.0.1:4510/web", role);
    State__Settings settings = cluster();
    Sts__Session *session = NULL;

    ck_assert_uint_eq(response->n_secrets, 1);
    ck_assert_int_eq(login_open(&settings, response->secrets[0]->value, &session), 0);
    ck_assert_uint_eq(session->expires_ms, NOW_MS + LOGIN_S * UINT64_C(1000));
    worker__pull_response__free_unpacked(response, NULL);
    return session;
}

TEST(they_are_pulled_as_the_execution_role_once_that_is_made)
{
    State__Identity role = STATE__IDENTITY__INIT;
    scope(session_free) Sts__Session *before = login_as(ROLE), *after = NULL;

    ck_assert_ptr_null(before->role);
    ck_assert_ptr_null(before->key);
    role.kind = STATE__IDENTITY_KIND__IDENTITY_ROLE;
    role.name = "pulls";
    role.path = "/";
    role.id = "AROAEXAMPLE";
    ck_assert_int_eq(table_put(w.txn, &identity_table, &role), 0);
    after = login_as(ROLE);
    ck_assert_str_eq(after->role, "pulls");
    ck_assert_str_eq(after->id, "AROAEXAMPLE");
}

SUITE(.set_up = world_open, .tear_down = world_close);
