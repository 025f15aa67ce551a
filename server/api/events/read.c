/* Renders the operations that read rules, their targets and the bus. */
#include <string.h>

#include "proto/base/text.h"
#include "proto/codec/message.h"
#include "server/api/events/api.h"
#include "server/api/events/content/pattern.h"
#include "server/api/events/page.h"

static int find_bus(struct render *render, const char *bus)
{
    return bus_is_default(bus)
               ? 0
               : render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, BUS_ABSENT,
                               text_or(bus, ""));
}

static int find_rule(struct render *render, const char *bus, const char *name,
                     State__EventRule **out)
{
    int r = find_bus(render, bus);

    return render_up(r != 0 ? r : render_find(render, &event_rule_kind, name, out));
}

/* ---- rules */

static void describe_rule(const struct render *render, const State__EventRule *rule,
                          Events__DescribeRuleResponse *out)
{
    const Events__PutRuleRequest *spec = rule->spec;

    out->name = mem_string(spec->name);
    out->arn = event_rule_arn(render->settings, spec->name);
    out->event_pattern = mem_string(text_or(spec->event_pattern, NULL));
    out->schedule_expression = mem_string(text_or(spec->schedule_expression, NULL));
    out->state = mem_string(spec->state);
    out->description = mem_string(text_or(spec->description, NULL));
    out->role_arn = mem_string(text_or(spec->role_arn, NULL));
    out->event_bus_name = mem_string(DEFAULT_BUS);
}

int render_describe_event_rule(struct render *render)
{
    const Events__DescribeRuleRequest *request = render->request;
    Events__DescribeRuleResponse *response = render->response;
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    int r = find_rule(render, request->event_bus_name, request->name, &rule);

    if (r != 0)
        return render_up(r);
    describe_rule(render, rule, response);
    response->created_by = mem_string(render->settings->account);
    return 0;
}

int render_list_event_rules(struct render *render)
{
    const Events__ListRulesRequest *request = render->request;
    Events__ListRulesResponse *response = render->response;
    scope(named_page_fini) struct named_page page = {0};
    State__EventRule *rule;
    int r = find_bus(render, request->event_bus_name);

    if (r != 0)
        return r;
    page = named_page_begin(render, &event_rule_table, key_text(request->name_prefix),
                            request->next_token, request->limit);
    while (named_page_next(&page, response->n_rules, &rule)) {
        ADD(response, rules, (void *)message_new(&events__describe_rule_response__descriptor));
        describe_rule(render, rule, response->rules[response->n_rules - 1]);
    }
    return render_up(page_end(&page.base, &response->next_token));
}

int render_list_tags_of_event_rule(struct render *render)
{
    const Events__ListTagsForResourceRequest *request = render->request;
    Events__ListTagsForResourceResponse *response = render->response;
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    char name[EVENTS_NAME_CHARS + 1];
    int r;

    if (bus_is_default(request->resource_arn))
        return 0;
    if (!events_arn_name(request->resource_arn, "events", "rule", name))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "The ARN is not a rule's ARN. Only rules can have tags.");
    r = find_rule(render, NULL, name, &rule);
    if (r == 0)
        MOVE_LIST(response, tags, rule, tags);
    return render_up(r);
}

/* ---- targets */

int render_list_targets_by_rule(struct render *render)
{
    const Events__ListTargetsByRuleRequest *request = render->request;
    Events__ListTargetsByRuleResponse *response = render->response;
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    char after[NAMED_KEY_CHARS + 1];
    int r = find_rule(render, request->event_bus_name, request->rule, &rule);

    if (r == 0)
        r = named_page_position(render, request->next_token, after);
    for (size_t i = 0; r == 0 && i < rule->n_targets && !response->next_token; i++) {
        size_t count = response->n_targets;

        if (strcmp(rule->targets[i]->spec->id, after) <= 0)
            continue;
        if (count > 0 && count == (size_t)request->limit)
            response->next_token = named_page_token(render, response->targets[count - 1]->id);
        else
            ADD(response, targets, steal(rule->targets[i]->spec));
    }
    return render_up(r);
}

static bool has_target(const State__EventRule *rule, const char *arn)
{
    for (size_t i = 0; i < rule->n_targets; i++)
        if (text_same(rule->targets[i]->spec->arn, arn))
            return true;
    return false;
}

int render_list_rule_names_by_target(struct render *render)
{
    const Events__ListRuleNamesByTargetRequest *request = render->request;
    Events__ListRuleNamesByTargetResponse *response = render->response;
    scope(named_page_fini) struct named_page page = {0};
    State__EventRule *rule;
    int r = find_bus(render, request->event_bus_name);

    if (r != 0)
        return r;
    page = named_page_begin(render, &event_rule_table, (struct key){0}, request->next_token,
                            request->limit);
    while (named_page_next(&page, response->n_rule_names, &rule))
        if (has_target(rule, request->target_arn))
            ADD(response, rule_names, mem_string(rule->spec->name));
    return render_up(page_end(&page.base, &response->next_token));
}

/* ---- events and the bus */

int render_test_event_pattern(struct render *render)
{
    const Events__TestEventPatternRequest *request = render->request;
    Events__TestEventPatternResponse *response = render->response;
    scope(document_free) json_t *pattern = document_parse(request->event_pattern);
    scope(document_free) json_t *event = document_parse(request->event);

    SET(response, result, event_pattern_matches(&event_patterns, pattern, event));
    return 0;
}

static void describe_bus(const struct render *render, Events__DescribeEventBusResponse *out)
{
    out->name = mem_string(DEFAULT_BUS);
    out->arn = bus_arn(render->settings);
}

int render_describe_event_bus(struct render *render)
{
    const Events__DescribeEventBusRequest *request = render->request;
    int r = find_bus(render, request->name);

    if (r == 0)
        describe_bus(render, render->response);
    return r;
}

int render_list_event_buses(struct render *render)
{
    const Events__ListEventBusesRequest *request = render->request;
    Events__ListEventBusesResponse *response = render->response;
    const char *prefix = text_or(request->name_prefix, "");
    char after[NAMED_KEY_CHARS + 1];
    int r = named_page_position(render, request->next_token, after);

    if (r != 0 || !text_starts_with(DEFAULT_BUS, prefix))
        return r;
    ADD(response, event_buses,
        (Events__DescribeEventBusResponse *)message_new(
            &events__describe_event_bus_response__descriptor));
    describe_bus(render, response->event_buses[0]);
    return 0;
}
