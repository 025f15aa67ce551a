#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/checks.h"
#include "server/model/cluster_query/query.h"
#include "server/model/task/attributes.h"

void check_expression(struct check *check, const char *member, const char *expression)
{
    struct query *query = NULL;
    char *problem = NULL;

    if (!expression || !*expression)
        check_parameter(check, "%s should be specified.", member);
    else if (query_parse(expression, &query, &problem) == QUERY_INVALID)
        check_parameter(check, "Invalid %s: %s.", member, problem);
    free(problem);
    query_free(query);
}

static void check_member_of(struct check *check, const char *expression)
{
    check_expression(check, "memberOf expression", expression);
}

static void check_constraint(struct check *check, const void *message)
{
    const Ecs__PlacementConstraint *constraint = message;

    if (constraint->type == ECS__PLACEMENT_CONSTRAINT_TYPE__VALUE__memberOf)
        check_member_of(check, constraint->expression);
    else if (constraint->expression)
        check_parameter(check, "distinctInstance expression should not be specified.");
}

/* Task definitions allow only memberOf. */
const struct field_rule ecs_definition_constraint_rules[] = {
    {"type", .required = true, .name = "Placement constraint type"},
    {"expression", .text = check_member_of},
    {0},
};

/* "instanceId" and "host" are valid attribute names, so they need no special case. */
static bool is_spread_field(const char *field)
{
    return attribute_name_is_valid(strncmp(field, "attribute:", 10) == 0 ? field + 10 : field);
}

static void check_strategy(struct check *check, const void *message)
{
    const Ecs__PlacementStrategy *strategy = message;
    const char *field = strategy->field ? strategy->field : "";

    if (strategy->type == ECS__PLACEMENT_STRATEGY_TYPE__VALUE__random && *field)
        check_parameter(check, "random field should not be specified.");
    else if (strategy->type == ECS__PLACEMENT_STRATEGY_TYPE__VALUE__binpack &&
             strcasecmp(field, "cpu") != 0 && strcasecmp(field, "memory") != 0)
        check_parameter(
            check, "Invalid field for binpack: '" QUOTED "'. It should be cpu or memory.", field);
    else if (strategy->type == ECS__PLACEMENT_STRATEGY_TYPE__VALUE__spread &&
             !is_spread_field(field))
        check_parameter(check,
                        "Invalid field for spread: '" QUOTED
                        "'. It should be instanceId, host or an attribute.",
                        field);
}

const struct field_rule ecs_placement_rules[] = {
    {"placement_constraints", .max = LIMIT_PLACEMENT_CONSTRAINTS,
     .rules = RULES({"type", .required = true, .name = "Placement constraint type"},
                    {.check = check_constraint})},
    {"placement_strategy", .max = LIMIT_PLACEMENT_STRATEGIES,
     .rules = RULES({"type", .required = true, .name = "Placement strategy type"},
                    {.check = check_strategy})},
    {0},
};
