#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/cluster_query/query.h"
#include "proto/limits/ecs.h"
#include "proto/task/attributes.h"
#include "server/api/ecs/checks.h"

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

static void check_constraint(struct check *check, const Ecs__PlacementConstraint *constraint)
{
    if (!constraint->has_type)
        check_parameter(check, "Placement constraint type can not be blank.");
    else if (constraint->type == ECS__PLACEMENT_CONSTRAINT_TYPE__VALUE__memberOf)
        check_expression(check, "memberOf expression", constraint->expression);
    else if (constraint->expression)
        check_parameter(check, "distinctInstance expression should not be specified.");
}

void check_constraints(struct check *check, size_t count,
                       Ecs__PlacementConstraint *const *constraints)
{
    check_count(check, "placementConstraints", count, LIMIT_PLACEMENT_CONSTRAINTS);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_constraint(check, constraints[i]);
}

void check_definition_constraints(struct check *check, size_t count,
                                  Ecs__TaskDefinitionPlacementConstraint *const *constraints)
{
    check_count(check, "placementConstraints", count, LIMIT_PLACEMENT_CONSTRAINTS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        if (!constraints[i]->has_type)
            check_parameter(check, "Placement constraint type can not be blank.");
        check_expression(check, "memberOf expression", constraints[i]->expression);
    }
}

/* "instanceId" and "host" are valid attribute names, so they need no special case. */
static bool is_spread_field(const char *field)
{
    return attribute_name_is_valid(strncmp(field, "attribute:", 10) == 0 ? field + 10 : field);
}

static void check_strategy(struct check *check, const Ecs__PlacementStrategy *strategy)
{
    const char *field = strategy->field ? strategy->field : "";

    if (!strategy->has_type)
        check_parameter(check, "Placement strategy type can not be blank.");
    else if (strategy->type == ECS__PLACEMENT_STRATEGY_TYPE__VALUE__random && *field)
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

void check_strategies(struct check *check, size_t count, Ecs__PlacementStrategy *const *strategies)
{
    check_count(check, "placementStrategy", count, LIMIT_PLACEMENT_STRATEGIES);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_strategy(check, strategies[i]);
}
