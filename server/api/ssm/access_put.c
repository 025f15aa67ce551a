/*
 * Authorization for PutParameter.
 *
 * A reference that is not an ARN means a parameter, and only otherwise a secret
 * (secretsmanager/value_from.h). So a new parameter replaces the secret of its name for the tasks
 * and backups that name it in this way, and its creator needs the right to change that secret.
 */
#include "server/api/ecs/tables.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/names.h"
#include "server/api/ssm/tables.h"
#include "server/api/volumes/tables.h"
#include "server/base/text.h"

static bool has_reference(const ProtobufCMessage *record, const char *const *paths,
                          const char *name)
{
    struct access view = {.request = record};
    const char *const *values;
    bool is_found = false;

    for (; *paths && !is_found; paths++) {
        access_values(&view, *paths, &values);
        is_found = text_in_list(name, values);
    }
    access_fini(&view);
    return is_found;
}

/* Set *out to whether a task definition, a volume or RDS names this secret without its ARN. */
static int is_referenced(struct txn *txn, const char *name, bool *out)
{
    static const struct {
        const struct record_table *table;
        const char *paths[4];
    } users[] = {
        {&volume_table, {"backup_plan.secret", "job.plan.secret"}},
        {&task_definition_table,
         {"spec.container_definitions.secrets.value_from",
          "spec.container_definitions.log_configuration.secret_options.value_from",
          "spec.container_definitions.repository_credentials.credentials_parameter"}},
    };
    scope(text_free) char *of_backups = NULL;
    int r = stored_setting_read(txn, "rds-backup-secret", &of_backups);

    *out = text_equals(of_backups, name);
    for (size_t i = 0; i < sizeof users / sizeof *users && r == 0 && !*out; i++) {
        scope(scan_fini) struct scan scan = scan_all(txn, users[i].table);
        const ProtobufCMessage *record;

        while (!*out && scan_next(&scan, &record))
            *out = has_reference(record, users[i].paths, name);
        r = scan.error;
    }
    return err_up(r);
}

static int guard_hidden_secret(struct access *access, const char *name)
{
    scope(parameter_record_free) State__Parameter *existing = NULL;
    bool is_hidden = false;
    int r = table_has(access->txn, &secret_table, key_text(name));

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = parameter_find(access->txn, name, &existing);
    if (r > 0)
        r = is_referenced(access->txn, name, &is_hidden);
    return err_up(is_hidden ? access_secret(access, "secretsmanager:PutSecretValue", name) : r);
}

int access_put_parameter(struct access *access)
{
    const char *name = text_or(access_member(access, "name"), "");
    scope(text_free) char *other_name = parameter_other_name(name);
    int r = access_parameters(access);

    if (r == 0)
        r = guard_hidden_secret(access, name);
    return err_up(r == 0 && other_name ? guard_hidden_secret(access, other_name) : r);
}
