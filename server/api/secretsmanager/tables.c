#include "server/api/secretsmanager/tables.h"

#include "server/model/task/secret.h"

const struct record_table secret_table = {TABLE_SECRET, &state__secret__descriptor, .key = {"name"},
                                          .quota = {50000, "secrets", "LimitExceededException"}};
const struct record_table secret_value_table = {TABLE_SECRET_VALUE,
                                                &state__secret_value__descriptor, .key = {0}};

/* Find a secret by NAME-SUFFIX, if `name` has that form. */
static int by_suffix(struct txn *txn, const char *name, State__Secret **out)
{
    size_t len = strlen(name);
    const char *dash = len > SECRET_SUFFIX_CHARS + 1 ? name + len - SECRET_SUFFIX_CHARS - 1 : NULL;
    scope(text_free) char *before = NULL;
    State__Secret *secret;
    int r;

    if (!dash || *dash != '-')
        return TABLE_ABSENT;
    before = mem_format("%.*s", (int)(dash - name), name);
    r = table_get(txn, &secret_table, key_text(before), &secret);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    if (strcmp(secret->suffix, dash + 1) != 0) {
        state__secret__free_unpacked(secret, NULL);
        return TABLE_ABSENT;
    }
    *out = secret;
    return 0;
}

int secret_find(struct txn *txn, const struct secret_reference *reference, State__Secret **out)
{
    int r = reference->is_arn ? by_suffix(txn, reference->name, out) : TABLE_ABSENT;

    if (r > 0)
        r = table_get(txn, &secret_table, key_text(reference->name), out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int by_id(struct txn *txn, const char *id, void *out)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};

    secret_reference_read(id, &reference);
    return secret_find(txn, &reference, out);
}

const struct api_resource secret_kind = {
    .table = &secret_table,
    .find = by_id,
    .not_found = COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
    .not_found_text = SECRET_NOT_FOUND,
};
