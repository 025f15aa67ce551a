/* Test ChangeSecret: versions, their stages, repeated requests, and deletion. */
#include "proto/limits/secrets.h"
#include "server/api/secretsmanager/tables.h"
#include "server/model/task/secret.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/target_world.h"

#define TOKEN "0123456789abcdef0123456789abcde"
#define DAY   (UINT64_C(24) * 60 * 60 * 1000)

#define CHANGE(CASE, member, request_)                                                             \
    do {                                                                                           \
        Command__ChangeSecret change_ = COMMAND__CHANGE_SECRET__INIT;                              \
        change_.request_case = COMMAND__CHANGE_SECRET__REQUEST_##CASE;                             \
        change_.member = (request_);                                                               \
        change_.suffix = "AbCdEf";                                                                 \
        change_.version_id = "made-by-the-leader";                                                 \
        APPLY(CHANGE_SECRET, change_secret, &change_);                                             \
    } while (0)

/* A NULL `value` creates the secret without a value. */
static void create(const char *name, const char *token, const char *value)
{
    Secrets__CreateSecretRequest request = SECRETS__CREATE_SECRET_REQUEST__INIT;

    request.name = (char *)name;
    request.client_request_token = (char *)token;
    request.secret_string = (char *)value;
    CHANGE(CREATE_SECRET, create_secret, &request);
}

/* A NULL `stage` uses the default stage. */
static void put(const char *id, const char *token, const char *value, const char *stage)
{
    Secrets__PutSecretValueRequest request = SECRETS__PUT_SECRET_VALUE_REQUEST__INIT;
    char *stages[] = {(char *)stage};

    request.secret_id = (char *)id;
    request.client_request_token = (char *)token;
    request.secret_string = (char *)value;
    request.version_stages = stages;
    request.n_version_stages = stage ? 1 : 0;
    CHANGE(PUT_SECRET_VALUE, put_secret_value, &request);
}

static void move(const char *stage, const char *from, const char *to)
{
    Secrets__UpdateSecretVersionStageRequest request =
        SECRETS__UPDATE_SECRET_VERSION_STAGE_REQUEST__INIT;

    request.secret_id = "db";
    request.version_stage = (char *)stage;
    request.remove_from_version_id = (char *)from;
    request.move_to_version_id = (char *)to;
    CHANGE(UPDATE_SECRET_VERSION_STAGE, update_secret_version_stage, &request);
}

static void delete_secret(const char *id, int days, bool force)
{
    Secrets__DeleteSecretRequest request = SECRETS__DELETE_SECRET_REQUEST__INIT;

    request.secret_id = (char *)id;
    request.has_recovery_window_in_days = days > 0;
    request.recovery_window_in_days = days;
    request.has_force_delete_without_recovery = force;
    request.force_delete_without_recovery = force;
    CHANGE(DELETE_SECRET, delete_secret, &request);
}

static State__Secret *secret(const char *name)
{
    State__Secret *record;

    ck_assert_int_eq(table_get(w.txn, &secret_table, key_text(name), &record), 0);
    return record;
}

/* Assert that the version with `stage` has this ID and value. */
static void ck_assert_stage(const char *stage, const char *id, const char *value)
{
    State__Secret *record = secret("db");
    const State__SecretVersion *version = secret_version(record, "", stage);
    State__SecretValue *stored;

    ck_assert_msg(version != NULL, "no version is %s", stage);
    ck_assert_str_eq(version->id, id);
    ck_assert_int_eq(
        table_get(w.txn, &secret_value_table, key_text_number("db", version->number), &stored), 0);
    ck_assert_str_eq(stored->secret_string, value);
    state__secret_value__free_unpacked(stored, NULL);
    state__secret__free_unpacked(record, NULL);
}

TEST(the_newest_value_is_current_and_the_one_before_previous)
{
    create("db", TOKEN "1", "one");
    ck_assert_done();
    ck_assert_stage("AWSCURRENT", TOKEN "1", "one");
    put("db", TOKEN "2", "two", NULL);
    ck_assert_stage("AWSCURRENT", TOKEN "2", "two");
    ck_assert_stage("AWSPREVIOUS", TOKEN "1", "one");
    put("db", TOKEN "3", "three", "AWSPENDING");
    ck_assert_stage("AWSCURRENT", TOKEN "2", "two");
    ck_assert_stage("AWSPENDING", TOKEN "3", "three");
    put("db", NULL, "four", NULL);
    ck_assert_stage("AWSCURRENT", "made-by-the-leader", "four");
    ck_assert_stage("AWSPREVIOUS", TOKEN "2", "two");
}

TEST(a_first_value_is_current_whatever_else_it_is)
{
    create("db", TOKEN "1", NULL);
    put("db", TOKEN "2", "two", "mine");
    ck_assert_stage("AWSCURRENT", TOKEN "2", "two");
    ck_assert_stage("mine", TOKEN "2", "two");
}

TEST(a_repeated_request_gets_the_same_response)
{
    uint8_t response[256];
    size_t len;

    create("db", TOKEN "1", "one");
    len = w.result->answer.len;
    ck_assert_uint_le(len, sizeof response);
    memcpy(response, w.result->answer.data, len);
    create("db", TOKEN "1", "one");
    ck_assert_done();
    ck_assert_mem_eq(w.result->answer.data, response, len);
    create("db", TOKEN "1", "two");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                      "The operation failed because the secret db already exists.");
    create("db", TOKEN "2", "one");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                      "The operation failed because the secret db already exists.");
    put("db", TOKEN "3", "three", NULL);
    put("db", TOKEN "4", "four", NULL);
    /* A late retry does not make this version current again. */
    put("db", TOKEN "3", "three", NULL);
    ck_assert_done();
    ck_assert_stage("AWSCURRENT", TOKEN "4", "four");
    put("db", TOKEN "3", "other", NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                      "You can't use ClientRequestToken " TOKEN
                      "3 because that value is already in use for a version of secret db.");
}

TEST(a_stage_is_moved_from_where_it_is)
{
    create("db", TOKEN "1", "one");
    put("db", TOKEN "2", "two", NULL);
    move("AWSCURRENT", NULL, TOKEN "1");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "The parameter RemoveFromVersionId can't be empty. Staging label AWSCURRENT "
                      "is currently attached to version " TOKEN
                      "2, so you must explicitly reference that version in RemoveFromVersionId.");
    move("AWSCURRENT", TOKEN "2", NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "You can only move staging label AWSCURRENT to a different secret version. "
                      "It can't be completely removed.");
    move("AWSCURRENT", TOKEN "2", TOKEN "9");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                      "Secrets Manager can't find the specified secret version.");
    move("AWSCURRENT", TOKEN "2", TOKEN "1");
    ck_assert_done();
    ck_assert_stage("AWSCURRENT", TOKEN "1", "one");
    ck_assert_stage("AWSPREVIOUS", TOKEN "2", "two");
    move("AWSPREVIOUS", TOKEN "2", NULL);
    ck_assert_done();
}

TEST(versions_without_a_stage_are_forgotten_the_oldest_first)
{
    State__Secret *record;
    State__SecretValue *value;

    create("db", NULL, NULL);
    for (unsigned i = 0; i < LIMIT_SECRET_DEPRECATED + 5; i++) {
        char *token = mem_format(TOKEN "-%u", i);

        put("db", token, token, NULL);
        ck_assert_done();
        free(token);
    }
    record = secret("db");
    ck_assert_uint_eq(record->n_versions, LIMIT_SECRET_DEPRECATED + 2);
    ck_assert_uint_eq(record->versions[0]->number, 4);
    ck_assert_int_eq(table_get(w.txn, &secret_value_table, key_text_number("db", 3), &value),
                     TABLE_ABSENT);
    state__secret__free_unpacked(record, NULL);
}

TEST(a_deleted_secret_can_be_restored_until_it_is_gone)
{
    Secrets__RestoreSecretRequest restore = SECRETS__RESTORE_SECRET_REQUEST__INIT;
    State__Secret *record;

    restore.secret_id = "db";
    create("db", TOKEN "1", "one");
    delete_secret("db", 7, false);
    ck_assert_done();
    put("db", TOKEN "2", "two", NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, SECRET_DELETED);
    create("db", TOKEN "3", "three");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                      "You can't create this secret because a secret with this name is already "
                      "scheduled for deletion.");
    w.now_ms += 7 * DAY - 1;
    expire(0, 0, 10);
    CHANGE(RESTORE_SECRET, restore_secret, &restore);
    ck_assert_done();
    ck_assert_stage("AWSCURRENT", TOKEN "1", "one");
    delete_secret("db", 7, false);
    w.now_ms += 7 * DAY;
    expire(0, 0, 10);
    ck_assert_int_eq(table_get(w.txn, &secret_table, key_text("db"), &record), TABLE_ABSENT);
    CHANGE(RESTORE_SECRET, restore_secret, &restore);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, SECRET_NOT_FOUND);
}

/* Finding expired secrets scans all secrets, and Expire is repeated as long as tasks are due. */
TEST(secrets_are_forgotten_after_the_last_task, .rows = 2)
{
    State__Secret *record = NULL;
    uint64_t worker, service;

    world_reopen_at(_i ? CURRENT_LEVEL : 2);
    create_cluster("default");
    register_definition("web", 1, 10, 0);
    worker = register_worker(1, "default", 1024, 1024, 1);
    service = create_service("web", "web", 2, 0);
    place_tasks(service, 1, 1, 2, worker);
    for (unsigned task = 1; task <= 2; task++)
        report(worker, task, STATE__TASK_STATE__TASK_STOPPED, w.now_ms, w.now_ms, "");
    create("db", TOKEN "1", "one");
    delete_secret("db", 7, false);
    w.now_ms += 7 * DAY;
    expire(w.now_ms, 0, 1);
    ck_assert(w.result->goes_on);
    ck_assert_int_eq(table_get(w.txn, &secret_table, key_text("db"), &record),
                     _i == 0 ? TABLE_ABSENT : 0);
    state__secret__free_unpacked(record, NULL);
    expire(w.now_ms, 0, 1);
    ck_assert_int_eq(table_get(w.txn, &secret_table, key_text("db"), &record), TABLE_ABSENT);
}

TEST(a_force_deleted_secret_is_removed_at_once)
{
    State__SecretValue *value;

    create("db", TOKEN "1", "one");
    delete_secret("db", 0, true);
    ck_assert_done();
    ck_assert_int_eq(table_get(w.txn, &secret_value_table, key_text_number("db", 1), &value),
                     TABLE_ABSENT);
    delete_secret("db", 0, true); /* The client retries after a lost response. */
    ck_assert_done();
    delete_secret("db", 0, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, SECRET_NOT_FOUND);
    create("db", TOKEN "2", "two");
    ck_assert_done();
}

static const struct {
    const char *id;
    bool found;
} names[] = {
    {"db", true},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:db-AbCdEf", true},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:db", true},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:db-AbCdEg", false},
    {"db-AbCdEf", false}, /* Outside an ARN, this is a different name. */
    {"d", false},
    {"", false},
};

TEST(a_secret_is_found_by_its_name_and_its_arn)
{
    create("db", TOKEN "1", "one");
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        put(names[i].id, TOKEN "2", "two", NULL);
        if (names[i].found)
            ck_assert_done();
        else
            ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, SECRET_NOT_FOUND);
    }
}

SUITE(.set_up = world_open, .tear_down = world_close);
