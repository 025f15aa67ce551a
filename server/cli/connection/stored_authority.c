#include "server/cli/connection/stored_authority.h"

#include <errno.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/encryption/own_key.h"

int stored_authority_open(const char *dir, struct authority **out)
{
    scope(text_free) char *state = mem_format("%s/state", dir);
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(text_free) char *problem = own_key_open(dir, &key);
    scope(env_free) struct env *env = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;
    int r = problem
                ? err_new(-ENOKEY)
                : env_open_readonly(state, table_names, TABLE_COUNT, key ? key->keys : NULL, &env);

    if (r == 0)
        r = env_read(env, &txn);
    if (r == 0)
        r = table_settings(txn, &settings);
    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-ENOENT);
    r = authority_open((struct bytes){settings->ca_certificate.data, settings->ca_certificate.len},
                       (struct bytes){settings->ca_key.data, settings->ca_key.len}, out);
    state__settings__free_unpacked(settings, NULL);
    return r == 0 ? 0 : err_new(-ENOENT);
}
