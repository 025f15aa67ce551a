#include "server/migrations/state/lacking_rights.h"

#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task_rights.h"
#include "server/api/iam/names.h"
#include "server/api/iam/service_role.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/text.h"
#include "server/base/fnv.h"
#include "server/base/text.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/tables.h"

enum { PAIRS_MAX = 100000 }; /* Of a caller and a definition. Each evaluates policies. */

/* A definition can put any text into a resource's name. Return a pattern that matches it, and is
 * safe within the quotes of JSON and of a shell. The caller frees the result. */
static char *quotable(const char *resource)
{
    char *pattern = mem_string(resource);

    for (char *at = pattern; *at; at++)
        if (*at < ' ' || strchr("'\"\\`$", *at))
            *at = '?';
    return pattern;
}

/* Report a missing right, with the command that grants it. Takes ownership of `subject`. */
static void report(const struct upgrade_search *search, char *subject, const struct principal *who,
                   const struct access_need *need)
{
    const char *kind = who->record->kind == STATE__IDENTITY_KIND__IDENTITY_USER ? "user" : "role";
    scope(text_free) char *resource = quotable(need->resource);
    scope(text_free) char *fix = mem_format(
        "%s `aws iam put-%s-policy --%s-name %s --policy-name %s-%08x --policy-document "
        "'{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"%s\","
        "\"Resource\":\"%s\"}}'`. Then check again, since it may lack more.",
        search->change->fix, kind, kind, who->record->name, strchr(need->action, ':') + 1,
        fnv32_text(FNV32_BASIS, need->resource), need->action, resource);
    const struct finding_kind finding = {SEVERITY_RISK, "upgrade", fix};

    inspection_add(search->inspection, &finding, subject,
                   "after the upgrade, %s: %s %s lacks %s on %s", search->change->text, kind,
                   who->record->name, need->action, need->resource);
    free(subject);
}

static struct access access_of(const struct render *render, const State__Settings *settings)
{
    struct access access = {.txn = render->txn, .settings = settings, .now_ms = render->now_ms};

    access_put_time(&access, render->now_ms);
    return access;
}

/* Return the first need that the policies refuse, or NULL. Uses up the list of needs. */
static const struct access_need *first_refused(const struct principal *who, struct access *access)
{
    for (struct access_need *need = access->needs, *next; need; need = next) {
        scope(text_free) char *error = NULL;

        next = steal(need->next);
        access->needs = need;
        error = service_role_refusal(who, access);
        if (error)
            return need;
    }
    return NULL;
}

/* ---- roles that Cais uses */

/* Takes ownership of `subject`. */
static int check_role(const struct upgrade_search *search, char *subject, struct role_use use)
{
    const struct render *render = search->render;
    scope(text_free) char *owned = subject;
    scope(principal_free) struct principal *role = NULL;
    struct access access = access_of(render, render->settings);
    const struct access_need *need;
    int r = service_role_find(render->txn, render->settings, use.role, &role);

    if (r == 0)
        r = use.collect(&access, use.subject);
    need = r == 0 ? first_refused(role, &access) : NULL;
    if (need)
        report(search, steal(owned), role, need);
    access_fini(&access);
    return r < 0 ? err_up(r) : 0;
}

static int check_balancers(const struct upgrade_search *search, const State__Service *service)
{
    int r = 0;

    for (size_t i = 0; service->spec && i < service->spec->n_load_balancers && r == 0; i++) {
        const Ecs__AdvancedConfiguration *advanced =
            service->spec->load_balancers[i]->advanced_configuration;
        char *subject = NULL;

        r = advanced ? service_subject(search->render->txn, service->seq, &subject) : 0;
        if (subject)
            r = check_role(search, subject,
                           (struct role_use){advanced->role_arn, access_listener_rules, advanced});
    }
    return err_up(r);
}

int find_service_roles_without_rights(struct upgrade_search *search)
{
    scope(scan_fini) struct scan groups = scan_all(search->render->txn, &deployment_group_table);
    scope(scan_fini) struct scan services = scan_all(search->render->txn, &ecs_service_table);
    const State__DeploymentGroup *group;
    const State__Service *service;

    while (scan_next(&groups, &group))
        groups.error = check_role(
            search, mem_format("deployment group %s", group->spec->deployment_group_name),
            (struct role_use){group->spec->service_role_arn, access_group_deployments,
                              group->spec});
    while (scan_next(&services, &service))
        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
            services.error = check_balancers(search, service);
    return err_up(groups.error ?: services.error);
}

/* ---- the definitions in use: each family's newest, and those of deployments */

struct definitions {
    State__TaskDefinition **items;
    size_t n_items;
};

static void definitions_fini(struct definitions *definitions)
{
    for (size_t i = 0; i < definitions->n_items; i++)
        task_definition_record_free(definitions->items[i]);
    free(definitions->items);
}

static void definitions_fini_scoped(struct definitions *definitions)
{
    definitions_fini(definitions);
}

static int add_deployed(struct txn *txn, const State__Deployment *deployment,
                        struct definitions *out)
{
    State__TaskDefinition *definition;
    int r;

    for (size_t i = 0; i < out->n_items; i++)
        if (out->items[i]->revision == deployment->revision &&
            text_equals(out->items[i]->family, deployment->family))
            return 0;
    r = table_task_definition(txn, deployment->family, deployment->revision, &definition);
    if (r == 0)
        ADD(out, items, definition);
    return r < 0 ? err_up(r) : 0;
}

static int definitions_read(struct txn *txn, struct definitions *out)
{
    scope(scan_fini) struct scan all = scan_all(txn, &task_definition_table);
    scope(scan_fini) struct scan deployments = scan_all(txn, &ecs_deployment_table);
    const State__TaskDefinition *definition;
    const State__Deployment *deployment;

    while (scan_next(&all, &definition)) { /* A family's revisions are in ascending order. */
        if (!definition->active)
            continue;
        if (out->n_items > 0 &&
            text_equals(out->items[out->n_items - 1]->family, definition->family))
            task_definition_record_free(out->items[--out->n_items]);
        ADD(out, items, (State__TaskDefinition *)scan_take(&all));
    }
    while (scan_next(&deployments, &deployment))
        deployments.error = add_deployed(txn, deployment, out);
    return err_up(all.error ?: deployments.error);
}

static char *definition_subject(const State__TaskDefinition *definition)
{
    return mem_format("task definition %s:%u", definition->family, definition->revision);
}

int find_execution_roles_without_rights(struct upgrade_search *search)
{
    scope(definitions_fini) struct definitions definitions = {0};
    int r = definitions_read(search->render->txn, &definitions);

    for (size_t i = 0; i < definitions.n_items && r == 0; i++) {
        const Ecs__RegisterTaskDefinitionRequest *spec = definitions.items[i]->spec;

        if (spec)
            r = check_role(search, definition_subject(definitions.items[i]),
                           (struct role_use){spec->execution_role_arn, access_task_values, spec});
    }
    return err_up(r);
}

/* ---- callers */

static bool may_supply_code(const struct principal *who, struct access *access,
                            const State__TaskDefinition *definition)
{
    static const char *const actions[] = {"ecs:RegisterTaskDefinition", "ecs:RunTask",
                                          "ecs:StartTask"};
    static const char *const anywhere[] = {"ecs:CreateService", "ecs:UpdateService",
                                           "ecs:ExecuteCommand"};
    const char *arn = access_arn(access, "ecs", "task-definition/%s:%u", definition->family,
                                 definition->revision);
    bool may = false;

    for (size_t i = 0; i < sizeof actions / sizeof *actions && !may; i++) {
        access_add_alternative(access, access_action(access, actions[i], arn), anywhere[i], "*");
        may = !first_refused(who, access);
        access->needs = NULL;
    }
    return may;
}

static int check_definition(const struct upgrade_search *search, const struct principal *who,
                            const State__TaskDefinition *definition)
{
    State__Settings upgraded = *search->render->settings;
    const struct access_need *need;
    struct access access;
    int r = 0;

    upgraded.level = LEVEL_TASK_RIGHTS;
    access = access_of(search->render, &upgraded);
    if (may_supply_code(who, &access, definition))
        r = access_task_rights(&access, task_rights_of(definition->spec));
    need = r == 0 ? first_refused(who, &access) : NULL;
    if (need)
        report(search, definition_subject(definition), who, need);
    access_fini(&access);
    return err_up(r);
}

/* The role of a rule or schedule supplies no code. */
static bool is_caller(const State__Identity *identity)
{
    return identity->kind == STATE__IDENTITY_KIND__IDENTITY_USER ||
           (identity->kind == STATE__IDENTITY_KIND__IDENTITY_ROLE &&
            !strstr(identity->trust_policy, "events.amazonaws.com") &&
            !strstr(identity->trust_policy, "scheduler.amazonaws.com"));
}

static int check_caller(const struct upgrade_search *search, const State__Identity *identity,
                        const struct definitions *definitions)
{
    scope(principal_free) struct principal *who = NULL;
    int r = principal_read(search->render->txn, search->render->settings, identity->kind,
                           identity->name, &who);

    for (size_t i = 0; i < definitions->n_items && r == 0; i++)
        r = check_definition(search, who, definitions->items[i]);
    return r < 0 ? err_up(r) : 0;
}

int find_callers_without_task_rights(struct upgrade_search *search)
{
    static const struct finding_kind too_many = {
        SEVERITY_UNCHECKED, "upgrade",
        "Check the policies of the others by hand (docs/reference/identity.md)."};
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &identity_table);
    scope(definitions_fini) struct definitions definitions = {0};
    const State__Identity *identity;
    size_t pair_count = 0;

    scan.error = definitions_read(search->render->txn, &definitions);
    while (pair_count <= PAIRS_MAX && scan_next(&scan, &identity))
        if (is_caller(identity) && (pair_count += definitions.n_items) <= PAIRS_MAX)
            scan.error = check_caller(search, identity, &definitions);
    if (pair_count > PAIRS_MAX)
        inspection_add(search->inspection, &too_many, NULL,
                       "not all users and roles were checked for the rights that their tasks need");
    return err_up(scan.error);
}
