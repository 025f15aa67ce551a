/* Checks secrets: each version has its value, and each stage is on exactly one version. */
#include <string.h>

#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/err.h"
#include "server/model/task/secret.h"

static int check_value(struct tables_check *c, const State__Secret *secret,
                       const State__SecretVersion *version)
{
    int r = table_has(c->txn, &secret_value_table, key_text_number(secret->name, version->number));

    if (r != 0)
        return r > 0 ? check_differs(c, "secret %s: version %llu has no value", secret->name,
                                     (unsigned long long)version->number)
                     : err_up(r);
    c->keys[TABLE_SECRET_VALUE]++;
    return 0;
}

static int check_version(struct tables_check *c, const State__Secret *secret, size_t at)
{
    const State__SecretVersion *version = secret->versions[at];

    if (version->number > secret->last_number ||
        (at > 0 && version->number <= secret->versions[at - 1]->number))
        return check_differs(c, "secret %s: its versions are out of order", secret->name);
    for (size_t i = 0; i < version->n_stages; i++)
        if (secret_version(secret, "", version->stages[i]) != version)
            return check_differs(c, "secret %s: two versions have the stage %s", secret->name,
                                 version->stages[i]);
    return check_value(c, secret, version);
}

static int check_secret(struct tables_check *c, const State__Secret *secret)
{
    int r = 0;

    if (secret->n_versions > 0 && !secret_version(secret, "", SECRET_CURRENT))
        r = check_differs(c, "secret %s: no version is current", secret->name);
    for (size_t i = 0; i < secret->n_versions && r == 0; i++)
        r = check_version(c, secret, i);
    return r;
}

int check_secrets(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &secret_table);
    const State__Secret *secret;
    int r = 0;

    while (r == 0 && scan_next(&scan, &secret))
        r = check_secret(c, secret);
    return err_up(r < 0 ? r : scan.error);
}
