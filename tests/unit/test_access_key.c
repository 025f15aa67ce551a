/* Tests creating and deleting access keys, and their removal when the authority is replaced. */
#include "proto/limits/access.h"
#include "proto/limits/names.h"
#include "server/api/operator/tables.h"
#include "tests/unit/apply_world.h"

#define SECRET "0123456789012345678901234567890123456789"

static void create(const char *id, const char *secret)
{
    Command__CreateAccessKey body = COMMAND__CREATE_ACCESS_KEY__INIT;

    body.id = (char *)id;
    body.secret = (char *)secret;
    body.name = "ann";
    APPLY(CREATE_ACCESS_KEY, create_access_key, &body);
}

static void delete (const char *id)
{
    Command__DeleteAccessKey body = COMMAND__DELETE_ACCESS_KEY__INIT;

    body.id = (char *)id;
    APPLY(DELETE_ACCESS_KEY, delete_access_key, &body);
}

static int count_one(void *context, const State__AccessKey *key)
{
    (void)key;
    ++*(size_t *)context;
    return 0;
}

static size_t count(void)
{
    size_t keys = 0;

    ck_assert_int_eq(table_access_keys(w.txn, count_one, &keys), 0);
    return keys;
}

static void ck_assert_refused_as(Command__ErrorCode code)
{
    ck_assert_ptr_nonnull(w.result->problem);
    ck_assert_int_eq(w.result->problem->code, code);
}

TEST(a_key_is_there_until_it_is_deleted)
{
    State__AccessKey *key;

    create("CAISAAAAAAAAAAAAAAAA", SECRET);
    ck_assert_done();
    ck_assert_int_eq(table_access_key(w.txn, "CAISAAAAAAAAAAAAAAAA", &key), 0);
    ck_assert_str_eq(key->secret, SECRET);
    ck_assert_str_eq(key->name, "ann");
    state__access_key__free_unpacked(key, NULL);
    delete ("CAISAAAAAAAAAAAAAAAA");
    ck_assert_done();
    ck_assert_int_eq(table_access_key(w.txn, "CAISAAAAAAAAAAAAAAAA", &key), TABLE_ABSENT);
    ck_assert_int_eq(table_access_key(w.txn, "", &key), TABLE_ABSENT);
}

TEST(duplicate_malformed_and_unknown_access_keys_are_refused)
{
    create("CAISAAAAAAAAAAAAAAAA", SECRET);
    create("CAISAAAAAAAAAAAAAAAA", SECRET);
    ck_assert_refused_as(COMMAND__ERROR_CODE__ERROR_CONFLICT);
    create("short", SECRET);
    ck_assert_refused_as(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER);
    create("CAISBBBBBBBBBBBBBBBB", "short");
    ck_assert_refused_as(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER);
    delete ("CAISBBBBBBBBBBBBBBBB");
    ck_assert_refused_as(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND);
    ck_assert_uint_eq(count(), 1);
}

TEST(there_are_so_many_and_no_more)
{
    char id[ACCESS_KEY_ID_CHARS + 1];

    for (unsigned i = 0; i < LIMIT_ACCESS_KEYS; i++) {
        snprintf(id, sizeof id, "CAIS%016u", i);
        create(id, SECRET);
        ck_assert_done();
    }
    create("CAISAAAAAAAAAAAAAAAA", SECRET);
    ck_assert_refused_as(COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED);
}

/* Anyone who has read a backup knows its keys. */
TEST(a_new_authority_knows_none_of_them)
{
    Command__ReplaceAuthority replace = COMMAND__REPLACE_AUTHORITY__INIT;
    uint8_t pem[] = "pem";

    create("CAISAAAAAAAAAAAAAAAA", SECRET);
    create("CAISBBBBBBBBBBBBBBBB", SECRET);
    ck_assert_uint_eq(count(), 2);
    replace.ca_certificate = replace.ca_key = (ProtobufCBinaryData){sizeof pem, pem};
    APPLY(REPLACE_AUTHORITY, replace_authority, &replace);
    ck_assert_done();
    ck_assert_uint_eq(count(), 0);
}

SUITE(.set_up = world_open, .tear_down = world_close);
