/* Validates an experiment template. */
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/iam/names.h"
#include "server/api/logs/names.h"
#include "server/model/arn/arn.h"
#include "server/services/fis/api/api.h"
#include "server/services/fis/api/catalog.h"
#include "server/services/fis/api/names.h"

enum { NAME_CHARS = 64, DESCRIPTION_CHARS = 512, ARNS_MAX = 5, FILTERS_MAX = 20 };

static void check_part_name(struct check *check, const char *what, const char *name)
{
    if (!text_or(name, NULL) || strlen(name) > NAME_CHARS || strpbrk(name, " \t\r\n"))
        check_parameter(
            check, "The name of the %s \"" QUOTED "\" must have 1 to %d characters, and no spaces.",
            what, text_or(name, ""), NAME_CHARS);
}

/* ---- targets */

static void check_arns(struct check *check, const char *owner, const struct resource_type *type,
                       const Fis__Target *target)
{
    for (size_t i = 0; i < target->n_resource_arns; i++) {
        const char *resource = arn_resource_part(target->resource_arns[i], type->service);

        if (!resource || strncmp(resource, type->resource, strlen(type->resource)) != 0)
            check_parameter(check,
                            "The %s has \"%.200s\" in resourceArns. ARNs of %s must start with "
                            "arn:aws:%s:REGION:ACCOUNT:%s.",
                            owner, target->resource_arns[i], type->name, type->service,
                            type->resource);
    }
}

static void check_filter(struct check *check, const char *owner, const struct resource_type *type,
                         const Fis__Filter *filter)
{
    scope(buffer_fini) struct buffer paths = {0};

    if (filter->n_values == 0)
        check_parameter(check, "A filter of the %s has no values.", owner);
    if (resource_type_path(type, filter->path) >= 0)
        return;
    for (size_t i = 0; type->paths[i]; i++)
        buffer_append_format(&paths, "%s%s", i > 0 ? ", " : "", type->paths[i]);
    check_parameter(check,
                    "The %s has a filter with the path \"" QUOTED
                    "\", which is not supported. The paths of %s are: %s.",
                    owner, text_or(filter->path, ""), type->name, buffer_text(&paths));
}

/* An empty value usually comes from an unset variable. Ignoring it would widen the target. */
static void check_parameter_values(struct check *check, const char *owner,
                                   const Fis__Target *target)
{
    for (size_t i = 0; i < target->n_parameters; i++)
        if (!text_or(target->parameters[i]->value, NULL))
            check_parameter(check,
                            "The parameter " QUOTED " of the %s is empty: give it a value, or "
                            "remove it.",
                            text_or(target->parameters[i]->key, ""), owner);
}

static bool is_selection(const char *text)
{
    return selection_parse(text, &(struct selection){0});
}

static const struct field_rule target_rules[] = {
    {"selection_mode", .present = true, .valid = is_selection,
     .error = "The selectionMode of the target {owner} must be ALL, COUNT(n), or PERCENT(n) with n "
              "from 1 to 100."},
    {"resource_arns", .max = ARNS_MAX},
    {"resource_tags", .max = LIMIT_TAGS},
    {"filters", .max = FILTERS_MAX},
    {0},
};

static void check_target(struct check *check, const char *name, const Fis__Target *target)
{
    const struct resource_type *type = target ? resource_type_named(target->resource_type) : NULL;
    scope(text_free) char *owner = mem_format("target " QUOTED, name);

    if (!type) {
        check_parameter(check,
                        "The %s has the resourceType \"" QUOTED
                        "\", which is not supported: see aws fis list-target-resource-types.",
                        owner, target ? text_or(target->resource_type, "") : "");
        return;
    }
    check->owner = name;
    check_rules(check, NULL, target_rules, &target->base);
    if (target->n_resource_arns > 0 && target->n_resource_tags > 0)
        check_parameter(check, "The %s has both resourceArns and resourceTags: remove one.", owner);
    if (type->kind == RESOURCE_FOREIGN)
        return;
    if (target->n_resource_arns + target->n_resource_tags + target->n_filters == 0 &&
        target->n_parameters == 0)
        check_parameter(check, "The %s needs resourceArns, resourceTags, filters or parameters.",
                        owner);
    check_arns(check, owner, type, target);
    for (size_t i = 0; i < target->n_filters; i++)
        check_filter(check, owner, type, target->filters[i]);
    check_parameters(check, owner, type->parameters, target->parameters, target->n_parameters);
    check_parameter_values(check, owner, target);
}

static void check_targets(struct check *check, size_t count, const void *elements)
{
    Fis__NamedTarget *const *targets = elements;

    for (size_t i = 0; i < count && !check->problem; i++) {
        const char *name = text_or(targets[i]->name, "");

        check_part_name(check, "target", name);
        if (target_named(targets, i, name))
            check_parameter(check, "Two targets are called " QUOTED ".", name);
        check_target(check, name, targets[i]->value);
    }
}

/* ---- actions */

static const struct field_rule action_rules[] = {
    {"description", .max = DESCRIPTION_CHARS},
    {"start_after", .max = FIS_ACTIONS},
    {0},
};

static void check_action(struct check *check, const char *name, const Fis__TemplateAction *action)
{
    const struct action_type *type = action ? action_type_named(action->action_id) : NULL;
    scope(text_free) char *owner = mem_format("action " QUOTED, name);

    if (!type) {
        check_parameter(check,
                        "The %s has the actionId \"" QUOTED
                        "\", which is not supported: see aws fis list-actions.",
                        owner, action ? text_or(action->action_id, "") : "");
        return;
    }
    check_rules(check, NULL, action_rules, &action->base);
    if (!type->resource_type && action->n_targets > 0)
        check_parameter(check, "The %s has targets, but %s takes none.", owner, type->id);
    if (type->resource_type &&
        (action->n_targets != 1 ||
         (type->target_key && !text_same(action->targets[0]->key, type->target_key))))
        check_parameter(check, "The %s needs one target: \"targets\": {\"%s\": \"NAME\"}.", owner,
                        text_or(type->target_key, "KEY"));
    if (type->effect != EFFECT_FOREIGN)
        check_parameters(check, owner, type->parameters, action->parameters, action->n_parameters);
}

/* Return the index of the first action with this name, or n_actions. */
static size_t action_index(const Fis__ExperimentTemplate *template, const char *name)
{
    size_t i = 0;

    while (i < template->n_actions && !text_same(template->actions[i]->name, name))
        i++;
    return i;
}

static void check_actions(struct check *check, size_t count, const void *elements)
{
    Fis__NamedTemplateAction *const *actions = elements;

    for (size_t i = 0; i < count && !check->problem; i++) {
        const char *name = text_or(actions[i]->name, "");

        check_part_name(check, "action", name);
        for (size_t other = 0; other < i; other++)
            if (text_same(actions[other]->name, name))
                check_parameter(check, "Two actions are called " QUOTED ".", name);
        check_action(check, name, actions[i]->value);
    }
}

/* ---- the other members */

static void check_stop_condition(struct check *check, const void *message)
{
    const Fis__StopCondition *condition = message;
    const char *value = text_or(condition->value, NULL);

    if (text_same(condition->source, SOURCE_ALARM)
            ? !value || !alarm_name_from_arn(value)
            : !text_same(condition->source, SOURCE_NONE) || value)
        check_parameter(check, "Each of stopConditions must have the source aws:cloudwatch:alarm "
                               "and an alarm's ARN as its value, or the source none and no value.");
}

static bool is_log_group(const char *arn)
{
    scope(text_free) char *group = log_group_of(arn);

    return group != NULL;
}

static void check_role(struct check *check, const char *arn)
{
    struct iam_arn parts;

    if (!arn || !iam_arn_parse(arn, "role", &parts))
        check_parameter(check, "roleArn must be the ARN of the role that the experiment assumes.");
}

static const struct field_rule logging_rules[] = {
    {"cloud_watch_logs_configuration",
     .rules = RULES({"log_group_arn", .present = true, .valid = is_log_group,
                     .error = "logGroupArn must be the ARN of a log group."})},
    {"log_schema_version", .min = 1, .max = 2},
    {0},
};

static const struct field_rule option_rules[] = {
    {"account_targeting", .choices = CHOICES(SINGLE_ACCOUNT),
     .error = "accountTargeting must be single-account: a cluster has one account."},
    {"empty_target_resolution_mode", .choices = CHOICES(EMPTY_FAILS, EMPTY_SKIPS),
     .error = "emptyTargetResolutionMode must be fail or skip."},
    {0},
};

const struct field_rule template_member_rules[] = {
    {"description", .max = DESCRIPTION_CHARS},
    {"role_arn", .optional = true, .text = check_role},
    {"targets", .max = FIS_TARGETS, .list = check_targets},
    {"actions", .max = FIS_ACTIONS, .list = check_actions},
    {"stop_conditions", .max = FIS_STOP_CONDITIONS, .check = check_stop_condition},
    {"log_configuration", .rules = logging_rules},
    {"experiment_options", .rules = option_rules},
    {0},
};

/* ---- references between members */

static void check_references(struct check *check, const Fis__ExperimentTemplate *template,
                             const Fis__NamedTemplateAction *named)
{
    const Fis__TemplateAction *action = named->value;
    const char *needed = action_type_named(action->action_id)->resource_type;
    const char *name = needed ? text_or(action->targets[0]->value, "") : "";
    const Fis__Target *target = target_named(template->targets, template->n_targets, name);

    if (needed && !target)
        check_parameter(check,
                        "The action %s has the target \"" QUOTED "\", which is not in targets.",
                        named->name, name);
    else if (needed && !text_same(target->resource_type, needed))
        check_parameter(check,
                        "The action %s needs a target of the type %s, but %s has the type %s.",
                        named->name, needed, name, target->resource_type);
    for (size_t i = 0; i < action->n_start_after; i++)
        if (action_index(template, action->start_after[i]) == template->n_actions)
            check_parameter(
                check, "The action %s has \"" QUOTED "\" in startAfter, which is not in actions.",
                named->name, action->start_after[i]);
}

/* Detect cycles in startAfter. Each round starts at least one more action, unless the remaining
 * ones wait for each other. */
static void check_order(struct check *check, const Fis__ExperimentTemplate *template)
{
    bool starts[FIS_ACTIONS] = {false};

    for (size_t round = 0; round < template->n_actions; round++) {
        for (size_t i = 0; i < template->n_actions; i++) {
            const Fis__TemplateAction *action = template->actions[i]->value;
            size_t at = 0;

            while (at < action->n_start_after &&
                   starts[action_index(template, action->start_after[at])])
                at++;
            starts[i] = at == action->n_start_after;
        }
    }
    for (size_t i = 0; i < template->n_actions; i++)
        if (!starts[i])
            check_parameter(check, "The action %s would never start: startAfter has a cycle.",
                            template->actions[i]->name);
}

/* `message` is a template, or the request that creates one. */
static void check_whole(struct check *check, const void *message)
{
    scope(message_free) ProtobufCMessage *copy =
        message_copy_as(&fis__experiment_template__descriptor, message);
    const Fis__ExperimentTemplate *template = (const void *)copy;

    if (protobuf_c_message_get_packed_size(&template->base) > FIS_TEMPLATE_BYTES)
        check_parameter(check, "The template is larger than %d bytes.", FIS_TEMPLATE_BYTES);
    for (size_t i = 0; i < template->n_actions && !check->problem; i++)
        check_references(check, template, template->actions[i]);
    if (!check->problem)
        check_order(check, template);
}

const struct field_rule template_rules[] = {
    {.rules = template_member_rules},
    {"tags", .max = LIMIT_TAGS, .check = check_tag_entry},
    {"role_arn", .text = check_role},
    {"description", .present = true, .error = "description is required."},
    {"actions", .missing = ACTIONS_EMPTY},
    {"stop_conditions", .missing = STOP_CONDITIONS_EMPTY},
    {.check = check_whole},
    {0},
};
