#include "server/services/rds/api/certificate.h"

#include <openssl/sha.h>

#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/base/hex.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/model/doctor/findings.h"
#include "server/model/task/secret.h"
#include "server/services/rds/api/parts.h"

enum { AUTHORITY_ID_BYTES = 16 };

char *db_certificate_secret_name(const Database__Instance *instance)
{
    return mem_format(SECRET_OF_RDS_GIVEN "%s-certificate", instance->id);
}

char *db_authority_id(const State__Settings *settings)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char id[2 * AUTHORITY_ID_BYTES + 1];

    SHA256(settings->ca_certificate.data, settings->ca_certificate.len, digest);
    return mem_string(hex_put(digest, AUTHORITY_ID_BYTES, id));
}

int db_member_authority(struct txn *txn, const struct db_replicas *replicas, int number, char **out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    const State__Task *task = replicas->tasks[number].task;
    const char *id;
    int r = 0;

    if (task)
        r = table_task_definition(txn, task->family, task->revision, &definition);
    else if (replicas->service)
        r = table_service_definition(txn, replicas->service, &definition);
    id = db_definition_variable(definition, DB_AUTHORITY_ID);
    if (id && strlen(id) == 2 * AUTHORITY_ID_BYTES && !id[strspn(id, "0123456789abcdef")])
        *out = mem_string(id);
    return r < 0 ? err_up(r) : 0;
}

static int inspect_instance(struct txn *txn, const Database__Instance *instance,
                            const char *authority_id, Operator__Inspection *inspection)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *subject = mem_format("DB instance %s", instance->name);
    scope(text_free) char *fix =
        mem_format("Run `aws rds reboot-db-instance --db-instance-identifier %s`.", instance->name);
    const struct finding_kind kind = {SEVERITY_PROBLEM, "certificate", fix};
    int r = table_task_definition_newest(txn, instance->part_name, &definition);

    if (db_definition_is_current(instance, definition) &&
        !text_equals(db_definition_variable(definition, DB_AUTHORITY_ID), authority_id))
        inspection_add(inspection, &kind, subject,
                       "it has no certificate from the cluster's CA, so clients cannot verify it");
    return r < 0 ? err_up(r) : 0;
}

int db_inspect_certificates(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &db_instances.table);
    scope(text_free) char *authority_id = db_authority_id(render->settings);
    const Database__Instance *instance;

    /* A reboot at an earlier level would not make the members verify each other. */
    if (settings_are_before(render->settings, LEVEL_VERIFIED_TLS))
        return 0;
    while (scan_next(&scan, &instance))
        if (instance->phase == DB_PHASE(SERVE))
            scan.error = inspect_instance(render->txn, instance, authority_id, inspection);
    return err_up(scan.error);
}
