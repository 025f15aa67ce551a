#include "scheduler/view/placement_rules.h"

#include <stdlib.h>

#include "scheduler/view/view.h"
#include "server/base/mem.h"

/* Replace an expression. The new one is acquired before the old one is released, so that an
 * unchanged string is not parsed again. */
static struct expression *exchange(struct view *view, struct expression *old, const char *text)
{
    struct expression *expression = text ? expression_hold(view, text) : NULL;

    expression_release(view, old);
    return expression;
}

void rules_set(struct view *view, struct rules *rules, const struct view_rules *to)
{
    struct expression **members = mem_new_array(struct expression *, to->member_count);

    for (size_t i = 0; i < to->member_count; i++)
        members[i] = expression_hold(view, to->members[i]);
    for (size_t i = 0; i < rules->member_count; i++)
        expression_release(view, rules->members[i]);
    free(rules->members);
    rules->members = members;
    rules->member_count = to->member_count;
    rules->platform = exchange(view, rules->platform, to->platform);
    rules->subnets = exchange(view, rules->subnets, to->subnets);
    rules->distinct = to->distinct;
    order_fini(&rules->order);
    order_init(&rules->order, to->strategies, to->strategy_count);
}

void rules_fini(struct view *view, struct rules *rules)
{
    for (size_t i = 0; i < rules->member_count; i++)
        expression_release(view, rules->members[i]);
    free(rules->members);
    expression_release(view, rules->platform);
    expression_release(view, rules->subnets);
    order_fini(&rules->order);
    *rules = (struct rules){0};
}
