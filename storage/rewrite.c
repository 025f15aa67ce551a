#include "storage/rewrite.h"

#include "server/base/err.h"
#include "storage/databases.h"
#include "storage/env/env_rewrite.h"

static bool is_plain(size_t db, struct bytes value)
{
    return record_is_number((enum table)db, value);
}

int state_rewrite(struct env *env, const char *incoming, struct keyring *keys)
{
    const struct env_rewrite config = {incoming, table_names, TABLE_COUNT, is_plain};

    return err_up(env_rewrite(env, &config, keys));
}
