#include "server/migrations/state/unchecked_services.h"

#include "server/api/ecs/tables.h"
#include "server/api/iam/service_role.h"
#include "server/base/text.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/api/parts.h"

struct search {
    struct txn *txn;
    const State__Settings *settings;
    uint64_t now_ms;
    struct unchecked_use *use;
};

/* A need that names no instance is for all of them, or for the password of snapshots. */
static int uses_older_instance(const struct search *search,
                               const Ecs__RegisterTaskDefinitionRequest *spec, bool *out)
{
    struct access access = {.settings = search->settings, .txn = search->txn};
    int r = access_db_definition(&access, spec);

    for (const struct access_need *need = access.needs; need && r >= 0; need = need->next) {
        scope(db_instance_free) Database__Instance *instance = NULL;

        r = db_get(search->txn, &db_instances, strrchr(need->resource, ':') + 1, &instance);
        *out |= !instance || !db_has_class_defaults(search->settings, instance);
    }
    access_fini(&access);
    return r < 0 ? err_up(r) : 0;
}

/* Only volumes need checking: an execution role without the right gets no secrets anyway. */
static int is_denied_volumes(const struct search *search, const struct principal *role,
                             const Ecs__RegisterTaskDefinitionRequest *spec, bool *out)
{
    struct access access = {.settings = search->settings, .txn = search->txn};
    scope(text_free) char *refusal = NULL;
    int r;

    access_put_time(&access, search->now_ms);
    r = access_db_volumes(&access, spec);
    if (r == 0 && access.needs)
        refusal = service_role_refusal(role, &access);
    *out = refusal != NULL;
    access_fini(&access);
    return err_up(r);
}

static int visit_deployment(void *context, const State__Deployment *deployment)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(principal_free) struct principal *role = NULL;
    struct search *search = context;
    bool is_unchecked = false;
    int r =
        table_task_definition(search->txn, deployment->family, deployment->revision, &definition);

    if (r == 0 && definition->spec)
        r = uses_older_instance(search, definition->spec, &is_unchecked);
    if (r == 0 && is_unchecked)
        r = service_role_find(search->txn, search->settings, definition->spec->execution_role_arn,
                              &role);
    if (role)
        r = is_denied_volumes(search, role, definition->spec, &is_unchecked);
    if (r >= 0 && is_unchecked)
        ADD(search->use, definitions,
            mem_format("%s:%u", deployment->family, deployment->revision));
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

int unchecked_use_find(struct txn *txn, const State__Settings *settings, uint64_t now_ms,
                       const State__Service *service, struct unchecked_use *out)
{
    scope(db_instance_free) Database__Instance *owner = NULL;
    struct search search = {txn, settings, now_ms, out};
    int r = text_starts_with(service->name, DB_PART_PREFIX)
                ? db_service_instance(txn, service, &owner)
                : 0;

    if (r < 0 || owner) /* It is the instance's own service. */
        return err_up(r);
    return err_up(table_deployments(txn, service->seq, visit_deployment, &search));
}

void unchecked_use_fini(struct unchecked_use *use)
{
    for (size_t i = 0; i < use->n_definitions; i++)
        free(use->definitions[i]);
    free(use->definitions);
}
