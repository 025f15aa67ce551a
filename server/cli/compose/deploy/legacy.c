/* Finds out whether a project keeps the rules of version 0.3.0 (compose_plan.is_legacy). */
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/reply.h"
#include "server/model/task/docker_labels.h"

enum { CURRENT_RULES_LEVEL = 4 };

/* Return the family's newest revision that the project registered, or NULL. */
static const json_t *newest_own(struct deploy *deploy, const char *family)
{
    const json_t *described = definition_find(deploy, family);

    foreach_item (arn, described
                           ? NULL
                           : call_list(deploy, ECS "ListTaskDefinitions", "taskDefinitionArns",
                                       "{s:s, s:s}", "familyPrefix", family, "sort", "DESC"))
        if ((described = definition_find(deploy, json_string_value(arn))))
            break;
    return described;
}

/* A caller who may not list the managers learns of a low level from a refused request. */
bool cluster_has_low_level(struct deploy *deploy)
{
    const json_t *response = call_unless(deploy, "*AccessDenied*", CAIS "ListManagers", "{}");

    return response && reply_number(response, "level") < CURRENT_RULES_LEVEL;
}

bool cluster_has_old_workers(struct deploy *deploy)
{
    return json_array_size(call_attributes(deploy, DOCKER_LABELS_ATTRIBUTE)) <
           json_array_size(call_attributes(deploy, WORKER_ATTRIBUTE));
}

static json_t *families_with(struct deploy *deploy, const char *status)
{
    return call_list(deploy, ECS "ListTaskDefinitionFamilies", "families", "{s:s, s:s}",
                     "familyPrefix", plan_ecs_name(deploy->project, ""), "status", status);
}

/* Return whether the project had the current rules before `down`, and so may have their volumes. */
static bool had_current_rules(struct deploy *deploy)
{
    foreach_item (family, families_with(deploy, "INACTIVE")) {
        const struct plan_service service = {.ecs_name = json_string_value(family)};

        if (tag_value(value_at(definition_newest(deploy, &service), "tags"), RULES_TAG))
            return true;
    }
    return false;
}

/* One tagged family is enough, so an interrupted `up --upgrade` is continued by a plain `up`. An
 * old worker would keep an image's VOLUME in the task, which the next update then replaces unasked.
 */
bool project_is_legacy(struct deploy *deploy)
{
    struct project *project = deploy->project;
    bool exists = false;

    foreach_item (family, families_with(deploy, "ACTIVE")) {
        const json_t *described = newest_own(deploy, json_string_value(family));

        if (tag_value(value_at(described, "tags"), RULES_TAG))
            return false;
        exists |= described != NULL;
    }
    if (cluster_has_low_level(deploy)) {
        if (deploy->options.upgrades)
            project_error(project, "--upgrade", "needs version 0.4.0 on all managers, and level %d",
                          CURRENT_RULES_LEVEL);
        else
            project_warn(project, project->name,
                         "has the rules of version 0.3.0 (docs/guides/compose.md), because the "
                         "cluster's level is below %d",
                         CURRENT_RULES_LEVEL);
        return true;
    }
    if (deploy->options.upgrades)
        return false;
    if (exists) {
        project_warn(
            project, project->name,
            "keeps the rules of version 0.3.0. To opt in to Docker's (docs/guides/compose.md), "
            "give `up` the flag --upgrade once, which restarts the services");
    } else if (cluster_has_old_workers(deploy) && !had_current_rules(deploy)) {
        project_warn(project, project->name,
                     "gets the rules of version 0.3.0 (docs/guides/compose.md), because some "
                     "workers have that version. For Docker's, upgrade or remove them first");
    } else {
        return false;
    }
    return true;
}
