#include "server/migrations/state/lacking_rights.h"

#include <string.h>

#include "proto/limits/settings.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/express/express.h"
#include "server/api/ecs/express/infrastructure.h"
#include "server/api/ecs/service/ebs.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task_rights.h"
#include "server/api/iam/names.h"
#include "server/api/iam/service_role.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/text.h"
#include "server/base/fnv.h"
#include "server/base/text.h"
#include "server/migrations/state/steps.h"
#include "server/model/arn/arn.h"
#include "server/model/efs/efs_volume.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/tables.h"
#include "server/services/events/api/tables.h"
#include "server/services/events/api/targets/target.h"

enum {
    PAIRS_MAX = 100000, /* Of a caller and a definition. Each evaluates policies. */
    /* If apply would have to read more records, or evaluate more, it exempts all roles. */
    RECORDS_MAX = 20000,
    DEFINITIONS_MAX = 2000,
};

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

static void add_finding(const struct upgrade_search *search, const char *subject, const char *lack,
                        const char *fix)
{
    const bool is_ahead = settings_are_before(search->render->settings, search->change->level);

    inspection_add(search->inspection, &(struct finding_kind){SEVERITY_RISK, "upgrade", fix},
                   subject, "%s%s: %s", is_ahead ? "after the upgrade, " : "", search->change->text,
                   lack);
}

/* Report a missing right, with the command that grants it. */
static void report_right(const struct upgrade_search *search, const char *subject,
                         const struct principal *who, const struct access_need *need)
{
    const char *kind = who->record->kind == STATE__IDENTITY_KIND__IDENTITY_USER ? "user" : "role";
    scope(text_free) char *resource = quotable(need->resource);
    scope(text_free) char *fix = mem_format(
        "%s `aws iam put-%s-policy --%s-name %s --policy-name %s-%08x --policy-document "
        "'{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"%s\","
        "\"Resource\":\"%s\"}}'`. Then check again, since it may lack more.",
        search->change->fix, kind, kind, who->record->name, strchr(need->action, ':') + 1,
        fnv32_text(FNV32_BASIS, need->resource), need->action, resource);
    scope(text_free) char *lack =
        mem_format("%s %s lacks %s on %s", kind, who->record->name, need->action, need->resource);

    add_finding(search, subject, lack, fix);
}

static void report_trust(const struct upgrade_search *search, const char *subject,
                         const struct principal *role, const char *service)
{
    scope(text_free) char *lack =
        mem_format("role %s does not trust %s", role->record->name, service);
    scope(text_free) char *fix =
        mem_format("If that use is intended, add a statement to its trust policy that allows "
                   "sts:AssumeRole for the Service %s (docs/reference/identity.md).",
                   service);

    add_finding(search, subject, lack, fix);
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

/* Receives the roles that refuse a use: as findings, or without a `search` as names. */
struct role_check {
    const struct render *render;
    const struct upgrade_search *search;
    struct buffer names; /* Each is followed by a space. */
};

static void add_name(struct buffer *names, const char *name)
{
    scope(text_free) char *all = mem_format(" %s", buffer_text(names));
    scope(text_free) char *word = mem_format(" %s ", name);

    if (!strstr(all, word))
        buffer_append_text(names, word + 1);
}

static int check_role(struct role_check *check, const char *subject, struct role_use use)
{
    const struct render *render = check->render;
    scope(principal_free) struct principal *role = NULL;
    const struct access_need *need;
    struct access access;
    bool trusts;
    int r = service_role_find(render->txn, render->settings, use.role, &role);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    access = access_of(render, render->settings);
    r = use.collect ? use.collect(&access, use.subject) : 0;
    need = r == 0 ? first_refused(role, &access) : NULL;
    trusts = service_role_trusts(render->settings, role, use);
    if (check->search && need)
        report_right(check->search, subject, role, need);
    if (check->search && !trusts)
        report_trust(check->search, subject, role, use.service);
    if (!check->search && (need || !trusts))
        add_name(&check->names, role->record->name);
    access_fini(&access);
    return err_up(r);
}

static int check_express(struct role_check *check, const char *subject,
                         const State__Service *service)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    char name[BALANCING_NAME_CHARS + 1];
    int r = table_cluster(check->render->txn, service->cluster_seq, &cluster);

    if (r != 0 || !express_is(cluster->name, service))
        return r < 0 ? err_up(r) : 0;
    express_name(cluster->name, service->name, name);
    return err_up(check_role(check, subject, express_role_use(service->spec->role, name)));
}

static int check_service_roles(struct role_check *check, const State__Service *service)
{
    scope(text_free) char *subject = NULL;
    int r = service_subject(check->render->txn, service->seq, &subject);

    for (size_t i = 0; i < service->spec->n_load_balancers && r == 0; i++) {
        const Ecs__AdvancedConfiguration *advanced =
            service->spec->load_balancers[i]->advanced_configuration;

        if (advanced)
            r = check_role(check, subject,
                           (struct role_use){advanced->role_arn, access_listener_rules, advanced,
                                             .service = ECS_PRINCIPAL});
    }
    if (r == 0)
        r = check_role(check, subject, ebs_role_use(service->spec));
    return err_up(r < 0 ? r : check_express(check, subject, service));
}

int find_service_roles_without_rights(struct upgrade_search *search)
{
    scope(scan_fini) struct scan groups = scan_all(search->render->txn, &deployment_group_table);
    scope(scan_fini) struct scan services = scan_all(search->render->txn, &ecs_service_table);
    struct role_check check = {search->render, .search = search};
    const State__DeploymentGroup *group;
    const State__Service *service;

    while (scan_next(&groups, &group)) {
        scope(text_free) char *subject =
            mem_format("deployment group %s", group->spec->deployment_group_name);
        scope(text_free) char *arn = NULL;

        groups.error = check_role(&check, subject,
                                  group_role_use(search->render->settings, group->spec, &arn));
    }
    while (scan_next(&services, &service))
        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE && service->spec)
            services.error = check_service_roles(&check, service);
    return err_up(groups.error ?: services.error);
}

/* ---- the definitions in use: each family's newest, and those of deployments and targets */

struct definitions {
    State__TaskDefinition **items;
    size_t n_items;
    size_t record_count; /* That were read. */
    bool is_bounded;     /* Reading stops once there are too many. */
};

static bool are_too_many(const struct definitions *definitions)
{
    return definitions->is_bounded &&
           (definitions->record_count > RECORDS_MAX || definitions->n_items > DEFINITIONS_MAX);
}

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

static int add_revision(struct txn *txn, const char *family, uint32_t revision,
                        struct definitions *out)
{
    State__TaskDefinition *definition;
    int r;

    for (size_t i = 0; i < out->n_items; i++)
        if (out->items[i]->revision == revision && text_equals(out->items[i]->family, family))
            return 0;
    r = table_task_definition(txn, family, revision, &definition);
    if (r == 0)
        ADD(out, items, definition);
    return r < 0 ? err_up(r) : 0;
}

/* A target without a revision runs its family's newest. */
static int add_target(struct txn *txn, const Events__Target *target, struct definitions *out)
{
    const char *arn =
        target && target->ecs_parameters ? target->ecs_parameters->task_definition_arn : NULL;
    scope(text_free) char *family = NULL;
    uint32_t revision;

    if (!arn || arn_parse_task_definition(arn, &family, &revision) != 0 || revision == 0)
        return 0;
    return err_up(add_revision(txn, family, revision, out));
}

static int add_targets(struct txn *txn, struct definitions *out)
{
    scope(scan_fini) struct scan rules = scan_all(txn, &event_rule_table);
    scope(scan_fini) struct scan schedules = scan_all(txn, &schedule_table);
    const State__EventRule *rule;
    const State__Schedule *schedule;

    for (; !are_too_many(out) && scan_next(&rules, &rule); out->record_count++)
        for (size_t i = 0; i < rule->n_targets && rules.error == 0; i++)
            rules.error = add_target(txn, rule->targets[i]->spec, out);
    for (; !are_too_many(out) && scan_next(&schedules, &schedule); out->record_count++) {
        scope(event_target_free) Events__Target *target =
            target_of_schedule(schedule->spec->target);

        schedules.error = add_target(txn, target, out);
    }
    return err_up(rules.error ?: schedules.error);
}

static int definitions_read(struct txn *txn, struct definitions *out)
{
    scope(scan_fini) struct scan all = scan_all(txn, &task_definition_table);
    scope(scan_fini) struct scan deployments = scan_all(txn, &ecs_deployment_table);
    const State__TaskDefinition *definition;
    const State__Deployment *deployment;

    /* A family's revisions are in ascending order. */
    for (; !are_too_many(out) && scan_next(&all, &definition); out->record_count++) {
        if (!definition->active)
            continue;
        if (out->n_items > 0 &&
            text_equals(out->items[out->n_items - 1]->family, definition->family))
            task_definition_record_free(out->items[--out->n_items]);
        ADD(out, items, (State__TaskDefinition *)scan_take(&all));
    }
    for (; !are_too_many(out) && scan_next(&deployments, &deployment); out->record_count++)
        deployments.error = add_revision(txn, deployment->family, deployment->revision, out);
    return err_up(all.error ?: deployments.error ?: add_targets(txn, out));
}

static char *definition_subject(const State__TaskDefinition *definition)
{
    return mem_format("task definition %s:%u", definition->family, definition->revision);
}

/* ---- the roles of tasks */

static bool mounts_as_role(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_volumes; i++)
        if (spec->volumes[i]->efs_volume_configuration &&
            efs_wants_iam(spec->volumes[i]->efs_volume_configuration))
            return true;
    return false;
}

static int check_task_roles(struct role_check *check, const struct definitions *definitions)
{
    int r = 0;

    for (size_t i = 0; i < definitions->n_items && r == 0; i++) {
        const Ecs__RegisterTaskDefinitionRequest *spec = definitions->items[i]->spec;
        scope(text_free) char *subject = definition_subject(definitions->items[i]);

        if (!spec)
            continue;
        r = check_role(check, subject,
                       (struct role_use){spec->execution_role_arn, access_task_values, spec,
                                         .service = TASKS_PRINCIPAL});
        if (r == 0 && mounts_as_role(spec))
            r = check_role(check, subject,
                           (struct role_use){spec->task_role_arn, .service = TASKS_PRINCIPAL});
    }
    return err_up(r);
}

int find_task_roles_without_rights(struct upgrade_search *search)
{
    scope(definitions_fini) struct definitions definitions = {0};

    return err_up(definitions_read(search->render->txn, &definitions)
                      ?: check_task_roles(&(struct role_check){search->render, .search = search},
                                          &definitions));
}

/* Granting the rights instead would also open the managers' secrets, and not overrule a Deny. */
int keep_task_roles_unchecked(struct apply *a)
{
    static const char *const no_others[] = {NULL};
    const struct render render = {.txn = a->txn, .settings = a->settings, .now_ms = a->now_ms};
    scope(definitions_fini) struct definitions definitions = {.is_bounded = true};
    struct role_check check = {.render = &render};
    int r = definitions_read(a->txn, &definitions);

    if (r == 0 && !are_too_many(&definitions))
        r = check_task_roles(&check, &definitions);
    if (r == 0 && (are_too_many(&definitions) || check.names.len > LIMIT_SETTING_VALUE_BYTES)) {
        r = set_unless_chosen(a, UNCHECKED_ROLES_SETTING, "*", no_others);
    } else if (r == 0 && check.names.len > 0) {
        check.names.len--;
        r = set_unless_chosen(a, UNCHECKED_ROLES_SETTING, buffer_text(&check.names), no_others);
    }
    buffer_fini(&check.names);
    return err_up(r);
}

int inspect_unchecked_roles(const struct render *render, Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "access",
        "Fix what the check `upgrade` reports about roles. Then run `cais settings "
        "unset " UNCHECKED_ROLES_SETTING "`."};
    static const struct upgrade_change change = {
        LEVEL_TASK_RIGHTS, .text = "its tasks start only if their role is exempt from checks",
        .fix = "If that use is intended, run"};
    scope(text_free) char *names = NULL;
    int r = stored_setting_read(render->txn, UNCHECKED_ROLES_SETTING, &names);

    if (!names || settings_are_before(render->settings, change.level))
        return err_up(r);
    inspection_add(inspection, &kind, "setting " UNCHECKED_ROLES_SETTING,
                   "the trust policies of these roles, and their rights to workers' own secrets, "
                   "are not checked: %.300s",
                   names);
    return err_up(
        find_task_roles_without_rights(&(struct upgrade_search){render, &change, inspection}));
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
    if (need) {
        scope(text_free) char *subject = definition_subject(definition);

        report_right(search, subject, who, need);
    }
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

/* What each caller is checked against: `count` definitions or services. */
struct caller_check {
    int (*run)(const struct upgrade_search *search, const struct principal *who,
               const void *context);
    const void *context;
    size_t count;
};

static int check_caller(const struct upgrade_search *search, const State__Identity *identity,
                        const struct caller_check *check)
{
    scope(principal_free) struct principal *who = NULL;
    int r = principal_read(search->render->txn, search->render->settings, identity->kind,
                           identity->name, &who);

    return r == 0 ? err_up(check->run(search, who, check->context)) : r < 0 ? err_up(r) : 0;
}

static int check_callers(const struct upgrade_search *search, const struct caller_check *check)
{
    static const struct finding_kind too_many = {
        SEVERITY_UNCHECKED, "upgrade",
        "Check the policies of the others by hand (docs/reference/identity.md)."};
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &identity_table);
    const State__Identity *identity;
    size_t pair_count = 0;

    while (pair_count <= PAIRS_MAX && scan_next(&scan, &identity))
        if (is_caller(identity) && (pair_count += check->count) <= PAIRS_MAX)
            scan.error = check_caller(search, identity, check);
    if (pair_count > PAIRS_MAX)
        inspection_add(search->inspection, &too_many, NULL,
                       "not all users and roles were checked for the rights that their tasks need");
    return err_up(scan.error);
}

static int check_definitions(const struct upgrade_search *search, const struct principal *who,
                             const void *context)
{
    const struct definitions *definitions = context;
    int r = 0;

    for (size_t i = 0; i < definitions->n_items && r == 0; i++)
        r = check_definition(search, who, definitions->items[i]);
    return r < 0 ? err_up(r) : 0;
}

int find_callers_without_task_rights(struct upgrade_search *search)
{
    scope(definitions_fini) struct definitions definitions = {0};
    int r = definitions_read(search->render->txn, &definitions);

    return err_up(
        r
            ?: check_callers(search, &(struct caller_check){check_definitions, &definitions,
                                                            definitions.n_items}));
}

/* ---- turning on ECS Exec */

/* Who may only update a service, as to scale it, has no use for that. */
static bool may_use_exec(const struct principal *who, struct access *access, const char *cluster,
                         const char *service)
{
    bool may;

    access_action(access, "ecs:UpdateService",
                  access_arn(access, "ecs", "service/%s/%s", cluster, service));
    access_action(access, "ecs:ExecuteCommand", access_arn(access, "ecs", "task/%s/*", cluster));
    may = !first_refused(who, access);
    access->needs = NULL;
    return may;
}

static int check_exec(const struct upgrade_search *search, const struct principal *who,
                      const State__Service *service)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(text_free) char *subject = NULL;
    struct access access = access_of(search->render, search->render->settings);
    const struct access_need *need;
    int r = table_cluster(access.txn, service->cluster_seq, &cluster);

    if (r == 0 && may_use_exec(who, &access, cluster->name, service->name))
        r = access_deployed_tasks(&access, service->seq);
    need = r == 0 ? first_refused(who, &access) : NULL;
    if (need)
        r = service_subject(access.txn, service->seq, &subject);
    if (subject)
        report_right(search, subject, who, need);
    access_fini(&access);
    return r < 0 ? err_up(r) : 0;
}

static int check_services(const struct upgrade_search *search, const struct principal *who,
                          const void *context)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &ecs_service_table);
    const State__Service *service;

    (void)context;
    while (scan_next(&scan, &service))
        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE && service->spec &&
            !service->spec->enable_execute_command)
            scan.error = check_exec(search, who, service);
    return err_up(scan.error);
}

int find_callers_without_exec_rights(struct upgrade_search *search)
{
    struct caller_check check = {.run = check_services};

    return err_up(txn_count(search->render->txn, TABLE_SERVICE, &check.count)
                      ?: check_callers(search, &check));
}
