/* Renders responses about listener rules. The default rule comes last and is derived from the
 * listener. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/find.h"
#include "server/api/kit/paging.h"

/* A listener, its load balancer, and the response being rendered. */
struct parent {
    const struct render *render;
    State__LoadBalancer *balancer;
    State__Listener *listener;
};

static void parent_fini(struct parent *parent)
{
    load_balancer_record_free(parent->balancer);
    listener_record_free(parent->listener);
}

static void parent_fini_scoped(struct parent *parent)
{
    parent_fini(parent);
}

/* Find the listener with this ARN, or that of the rule with this ARN. It is not read again for
 * another of its rules. */
static int parent_find(struct parent *parent, struct render *render, const char *arn)
{
    if (parent->listener && rule_arn_is_under(arn, parent->balancer, parent->listener))
        return 0;
    parent_fini(parent);
    *parent = (struct parent){.render = render};
    return render_up(render_find_listener(render, arn, &parent->balancer, &parent->listener));
}

/* Build a rule's description. Index n_rules means the default rule. */
static Elbv2__Rule *rule_of(const struct parent *parent, size_t index)
{
    const State__Listener *listener = parent->listener;
    bool is_default = index == listener->n_rules;
    scope(text_free) char *id =
        is_default ? default_rule_id(listener) : mem_string(listener->rules[index]->id);
    Elbv2__Rule *item = mem_new(Elbv2__Rule);

    elbv2__rule__init(item);
    item->rule_arn = rule_arn(parent->render->settings, parent->balancer, listener, id);
    SET(item, is_default, is_default);
    if (is_default) {
        item->priority = mem_string("default");
        for (size_t i = 0; i < listener->spec->n_default_actions; i++)
            ADD(item, actions,
                (Elbv2__Action *)message_copy(&listener->spec->default_actions[i]->base));
    } else {
        scope(message_free) ProtobufCMessage *copy =
            message_copy(&listener->rules[index]->spec->base);
        Elbv2__CreateRuleRequest *spec = (Elbv2__CreateRuleRequest *)copy;

        item->priority = mem_format("%d", spec->priority);
        MOVE_LIST(item, conditions, spec, conditions);
        MOVE_LIST(item, actions, spec, actions);
    }
    return item;
}

/* Find the rule with this ARN. Index n_rules means the default rule. */
static int rule_find(struct parent *parent, struct render *render, const char *arn,
                     size_t *out_index)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    scope(text_free) char *default_id = NULL;
    size_t at = 0;
    int r = parent_find(parent, render, arn);

    if (r != 0)
        return render_up(r);
    default_id = default_rule_id(parent->listener);
    while (at < parent->listener->n_rules &&
           strcmp(parent->listener->rules[at]->id, parsed.rule_id) != 0)
        at++;
    if (at == parent->listener->n_rules && strcmp(parsed.rule_id, default_id) != 0)
        return render_refuse_rule_not_found(render, arn);
    *out_index = at;
    return 0;
}

/* ---- responses to changes */

int render_create_rule(struct render *render)
{
    const Elbv2__CreateRuleRequest *request = render->request;
    Elbv2__CreateRuleResponse *response = render->response;
    scope(parent_fini) struct parent parent = {0};
    int r = parent_find(&parent, render, request->listener_arn);

    if (r != 0)
        return render_up(r);
    for (size_t i = 0; i < parent.listener->n_rules; i++)
        if (parent.listener->rules[i]->spec->priority == request->priority) {
            ADD(response, rules, rule_of(&parent, i));
            return 0;
        }
    return render_gone(render);
}

int render_modify_rule(struct render *render)
{
    const Elbv2__ModifyRuleRequest *request = render->request;
    Elbv2__ModifyRuleResponse *response = render->response;
    scope(parent_fini) struct parent parent = {0};
    size_t at;
    int r = rule_find(&parent, render, request->rule_arn, &at);

    if (r == 0)
        ADD(response, rules, rule_of(&parent, at));
    return render_up(r);
}

int render_set_rule_priorities(struct render *render)
{
    const Elbv2__SetRulePrioritiesRequest *request = render->request;
    Elbv2__SetRulePrioritiesResponse *response = render->response;
    scope(parent_fini) struct parent parent = {0};
    int r = 0;

    for (size_t i = 0; i < request->n_rule_priorities && r == 0; i++) {
        size_t at = 0;

        r = rule_find(&parent, render, request->rule_priorities[i]->rule_arn, &at);
        if (r == 0)
            ADD(response, rules, rule_of(&parent, at));
    }
    return render_up(r);
}

/* ---- DescribeRules */

static int add_named(struct render *render)
{
    const Elbv2__DescribeRulesRequest *request = render->request;
    Elbv2__DescribeRulesResponse *response = render->response;
    scope(parent_fini) struct parent parent = {0};
    int r = 0;

    for (size_t i = 0; i < request->n_rule_arns && r == 0; i++) {
        size_t at = 0;

        r = rule_find(&parent, render, request->rule_arns[i], &at);
        if (r == 0)
            ADD(response, rules, rule_of(&parent, at));
    }
    return render_up(r);
}

int render_describe_rules(struct render *render)
{
    const Elbv2__DescribeRulesRequest *request = render->request;
    Elbv2__DescribeRulesResponse *response = render->response;
    scope(parent_fini) struct parent parent = {0};
    struct page page;
    int r =
        page_open(&page, render, &page_by_number, request->marker, BALANCING_PAGE_SIZE(request));

    if (r != 0 || request->n_rule_arns > 0)
        return r != 0 ? render_up(r) : render_up(add_named(render));
    r = parent_find(&parent, render, request->listener_arn);
    if (r != 0)
        return render_up(r);
    for (size_t i = page_after_number(&page);
         i <= parent.listener->n_rules && page_accept(&page, key_number(i + 1)); i++)
        ADD(response, rules, rule_of(&parent, i));
    return page_end(&page, &response->next_marker);
}
