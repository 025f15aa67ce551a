/* Issues the certificate of a DB instance, and stores it in a secret (api/certificate.h). */
#include "server/api/secretsmanager/tables.h"
#include "server/base/text.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"
#include "server/services/rds/api/certificate.h"
#include "server/services/rds/manager/plan.h"

/* Any instance may get members later. Their names have a random part, which no user chooses. */
static char *names_of(const Database__Instance *instance)
{
    scope(buffer_fini) struct buffer names = {0};

    buffer_append_format(&names, "%s." DB_DOMAIN, instance->name);
    db_each_member (number)
        buffer_append_format(&names, ",%s-%d", instance->part_name, number);
    return mem_string(buffer_text(&names));
}

/* Return the secret's value. Without a usable CA its members are empty, so no engine starts. */
static char *issue(const State__Settings *settings, const Database__Instance *instance)
{
    scope(authority_free) struct authority *authority = NULL;
    scope(text_free) char *names = names_of(instance);
    scope(buffer_fini) struct buffer root = {0}, certificate = {0};
    scope(pem_wipe) struct buffer key = {0};
    json_auto_t *value = NULL;

    if (authority_open((struct bytes){settings->ca_certificate.data, settings->ca_certificate.len},
                       (struct bytes){settings->ca_key.data, settings->ca_key.len},
                       &authority) == 0) {
        authority_issue_database(authority, names, &certificate, &key);
        buffer_append(&root, settings->ca_certificate.data, settings->ca_certificate.len);
    }
    value = json_pack("{ss ss ss}", "key", buffer_text(&key), "certificate",
                      buffer_text(&certificate), "authority", buffer_text(&root));
    return json_dumps(value, JSON_COMPACT);
}

int db_plan_certificate(struct db_plan *plan, const Database__Instance *instance)
{
    scope(text_free) char *name = db_certificate_secret_name(instance), *value = NULL;
    scope(text_free) char *version = db_authority_id(plan->settings);
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = table_get(plan->txn, &secret_table, key_text(name), &secret);

    if (r < 0 || (secret && secret_version(secret, version, "")))
        return err_up(r);
    value = issue(plan->settings, instance);
    if (secret)
        return DB_REQUEST(plan, secrets__put_secret_value, "{ss ss ss}", "SecretId", name,
                          "SecretString", value, "ClientRequestToken", version);
    return DB_REQUEST(plan, secrets__create_secret, "{ss ss+ ss ss}", "Name", name, "Description",
                      "Certificate of DB instance ", instance->name, "SecretString", value,
                      "ClientRequestToken", version);
}
