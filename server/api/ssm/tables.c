#include "server/api/ssm/tables.h"

#include "server/api/ssm/names.h"
#include "server/migrations/state/levels.h"

const struct record_table parameter_table = {
    TABLE_PARAMETER, &state__parameter__descriptor, .key = {"name"},
    .quota = {100000, "parameters", "ParameterLimitExceeded"}};

const struct api_resource parameter_kind = {
    .table = &parameter_table,
    .find = parameter_find,
    .not_found = COMMAND__ERROR_CODE__ERROR_PARAMETER_NOT_FOUND,
    .not_found_text = "Parameter {id} not found.",
    .tag_id = "resource_id",
    .too_many_tags = "TooManyTagsError",
};

/* Look up "/db" for "db", and vice versa. Below LEVEL_PARAMETER_SLASH these are two parameters; if
 * both were created back then, each keeps its name. */
static int by_other_name(struct txn *txn, const char *name, void *out)
{
    scope(text_free) char *other = parameter_other_name(name);
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = other ? table_settings(txn, &settings) : TABLE_ABSENT;

    if (r != 0 || settings_are_before(settings, LEVEL_PARAMETER_SLASH))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    return table_get(txn, &parameter_table, key_text(other), out);
}

int parameter_find(struct txn *txn, const char *text, void *out)
{
    const char *path = parameter_path(text);
    int r = table_get(txn, &parameter_table, key_text(path ? path : text), out);

    if (r > 0)
        r = path ? table_get(txn, &parameter_table, key_text(path + 1), out)
                 : by_other_name(txn, text, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct scan scan_parameters_below(struct txn *txn, const char *path)
{
    size_t len = strlen(path);
    scope(text_free) char *prefix =
        mem_format("%.*s/", (int)(len - (len > 0 && path[len - 1] == '/')), path);

    /* Names without a slash are also under "/". */
    return prefix[1] ? scan_prefix(txn, &parameter_table, key_text(prefix))
                     : scan_all(txn, &parameter_table);
}
