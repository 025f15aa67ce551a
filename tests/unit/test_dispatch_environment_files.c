/* Tests for which environment files workers get a link to, and which identity fetches them. */
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/sts/session.h"
#include "server/manager/dispatch/environment_files.h"
#include "server/sigv4/sigv4.h"
#include "tests/unit/apply_world.h"

#define ROLE "arn:aws:iam::000000000000:role/reads"

enum { NOW_MS = 1000 };

static State__Settings cluster(void)
{
    State__Settings settings = current_settings();

    settings.ca_key = (ProtobufCBinaryData){3, (uint8_t *)"key"};
    return settings;
}

static Worker__PullResponse *add(const char *arn)
{
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container, &container};
    Ecs__EnvironmentFile file = ECS__ENVIRONMENT_FILE__INIT, *files[] = {&file};
    State__Settings settings = cluster();
    Worker__PullResponse *response = mem_new(Worker__PullResponse);

    worker__pull_response__init(response);
    file.value = (char *)arn;
    container.environment_files = files;
    container.n_environment_files = 1;
    definition.container_definitions = containers;
    definition.n_container_definitions = 2;
    ck_assert_int_eq(dispatch_add_files(w.txn, &settings,
                                        &(struct secrets_wanted){&definition, ROLE}, NOW_MS,
                                        response),
                     0);
    return response;
}

/* Return the session that signed a file's link. The caller frees the result. */
static Sts__Session *session_of(const Worker__Secret *file)
{
    const char *query = strchr(file->link, '?') + 1;
    State__Settings settings = cluster();
    char key[ACCESS_KEY_ID_CHARS + 1], secret[ACCESS_KEY_SECRET_CHARS + 1];
    struct presigned presigned;
    Sts__Session *session = NULL;

    presigned_read((struct bytes){query, strlen(query)}, &presigned);
    snprintf(key, sizeof key, "%s",
             strstr(presigned.authorization, "Credential=") + strlen("Credential="));
    ck_assert_int_eq(session_open(&settings, key, presigned.token, &session, secret), 0);
    ck_assert_str_eq(presigned.date, "19700101T000001Z");
    presigned_fini(&presigned);
    return session;
}

TEST(files_are_fetched_as_the_execution_role_once_that_is_made)
{
    State__Identity role = STATE__IDENTITY__INIT;
    Worker__PullResponse *before = add("arn:aws:s3:::b/a b.env"), *after;
    scope(session_free) Sts__Session *anybody = session_of(before->secrets[0]), *reads = NULL;

    ck_assert_uint_eq(before->n_secrets, 1); /* Both containers refer to the same file. */
    ck_assert_str_eq(before->secrets[0]->value, "");
    ck_assert_str_eq(before->secrets[0]->execution_role, "");
    ck_assert_int_eq(strncmp(before->secrets[0]->link, "/b/a%20b.env?", 13), 0);
    ck_assert_ptr_null(anybody->role);
    ck_assert_ptr_null(anybody->key);
    role.kind = STATE__IDENTITY_KIND__IDENTITY_ROLE;
    role.name = "reads";
    role.path = "/";
    role.id = "AROAEXAMPLE";
    ck_assert_int_eq(table_put(w.txn, &identity_table, &role), 0);
    after = add("arn:aws:s3:::b/a b.env");
    ck_assert_str_eq(after->secrets[0]->execution_role, ROLE);
    reads = session_of(after->secrets[0]);
    ck_assert_str_eq(reads->role, "reads");
    ck_assert_str_eq(reads->id, "AROAEXAMPLE");
    worker__pull_response__free_unpacked(before, NULL);
    worker__pull_response__free_unpacked(after, NULL);
}

TEST(an_arn_that_is_not_an_s3_object_has_no_link)
{
    Worker__PullResponse *response = add("arn:aws:sqs:::b/a.env");

    ck_assert_uint_eq(response->n_secrets, 0);
    worker__pull_response__free_unpacked(response, NULL);
}

SUITE(.set_up = world_open, .tear_down = world_close);
