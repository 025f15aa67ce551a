#include <unistd.h>

#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/pins.h"
#include "server/cli/compose/deploy/resources.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/notes.h"

enum { ATTEMPTS_MAX = 5 };

void deploy_init(struct deploy *deploy, struct compose_plan *plan, struct contact *contact,
                 const struct deploy_options *options)
{
    struct project *project = plan->project;

    *deploy = (struct deploy){.project = project,
                              .contact = contact,
                              .plan = plan,
                              .options = *options,
                              .ids = pool_pack(project, "{}"),
                              .surveys = pool_pack(project, "{}"),
                              .last_used = pool_pack(project, "{}"),
                              .changes = pool_pack(project, "[]"),
                              .conditions = pool_pack(project, "[]")};
    services_list(deploy);
}

/* Remove the services that the plan cannot use. Return the orphans that stay: as in Docker, they
 * may belong to a profile or a file that was not given this time. */
static json_t *remove_obsolete(struct deploy *deploy, bool with_orphans)
{
    json_t *obsolete = pool_pack(deploy->project, "[]"),
           *orphans = pool_pack(deploy->project, "[]");

    foreach_member (actual, deploy->services) {
        const struct plan_service *planned = plan_find_ecs(deploy->plan, actual.key);
        const bool is_omitted = planned
                                    ? planned->is_one_off
                                    : json_object_get(deploy->plan->omitted, actual.key) != NULL;

        if (!text_equals(text_at(actual.value, "status"), "ACTIVE") ||
            (!is_omitted && (planned ? planned->is_job || planned->owner : with_orphans))) {
            json_array_append(obsolete, actual.value);
            set_text(deploy->last_used, actual.key, text_at(actual.value, "taskDefinition"));
        } else if (is_omitted) {
            json_array_append(orphans, actual.value);
        } else if (!planned) {
            json_array_append(orphans, actual.value);
            project_warn(deploy->project, actual.key,
                         "is not in the file or its enabled profiles, and keeps running; "
                         "--remove-orphans removes it");
        }
    }
    services_remove(deploy, obsolete);
    return orphans;
}

/* Return whether to start over after a manager's failure. A call is not simply repeated, since it
 * may have been executed. Forced changes would happen twice. */
static bool start_over(struct deploy *deploy, unsigned *attempts)
{
    json_t *errors = deploy->project->errors;

    if (!project_failed(deploy->project) || !deploy->may_retry || deploy->options.recreates ||
        ++*attempts == ATTEMPTS_MAX)
        return false;
    deploy_report("retrying", json_object_iter_key(json_object_iter(errors)));
    sleep(*attempts);
    json_object_clear(errors);
    deploy->attributes = deploy->definitions = deploy->families = deploy->pins = NULL;
    services_list(deploy);
    return true;
}

static void attempt_up(struct deploy *deploy)
{
    json_t *orphans;

    resources_list(deploy);
    kept_volumes_recall(deploy);
    deploy_check(deploy);
    notes_print_warnings(deploy->project);
    if (deploy->options.is_dry_run || project_failed(deploy->project))
        return;
    images_apply(deploy);
    orphans = remove_obsolete(deploy, deploy->options.removes_orphans);
    foreach_item (database, databases_remove(deploy, false))
        json_array_append_new(orphans, json_pack("[O, s]", database, ALIAS_MARK));
    notes_print_warnings(deploy->project);
    if (deploy->options.renews_volumes)
        kept_volumes_renew(deploy);
    volumes_place(deploy);
    secrets_apply(deploy);
    pins_pull_due(deploy);
    resources_apply(deploy);
    deploy_roll_out(deploy);
    if (json_array_size(deploy->changes) > 0)
        pins_read(deploy);
    foreach_service (service, deploy->plan)
        if (service->is_one_off) /* Its definition is yet to come, and old tasks may still run. */
            return;
    resources_prune(deploy, orphans);
    definitions_prune(deploy, true);
}

void deploy_up(struct deploy *deploy)
{
    unsigned attempts = 0;

    do
        attempt_up(deploy);
    while (start_over(deploy, &attempts));
}

void deploy_down(struct deploy *deploy, json_t *volumes)
{
    unsigned attempts = 0;
    bool has_owners = false;

    do {
        const json_t *databases;

        if (!has_owners)
            volumes_spare_others(deploy, volumes);
        has_owners |= !project_failed(deploy->project);
        jobs_stop(deploy);
        remove_obsolete(deploy, true);
        databases = databases_remove(deploy, volumes != NULL);
        resources_list(deploy);
        resources_prune(deploy, databases);
        definitions_prune(deploy, volumes == NULL);
        if (volumes)
            kept_volumes_list(deploy, volumes);
        volumes_remove(deploy, volumes);
    } while (start_over(deploy, &attempts));
}
