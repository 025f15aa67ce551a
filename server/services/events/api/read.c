/* Renders the operations that read rules, their targets and the bus. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/paging.h"
#include "server/base/text.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/json/pattern.h"
#include "server/services/events/api/tables.h"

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
    scope(page_fini) struct page page = {0};
    State__EventRule *rule;
    int r = find_bus(render, request->event_bus_name);

    if (r != 0)
        return r;
    page = named_page_begin(render, &event_rule_table, key_text(request->name_prefix),
                            request->next_token, request->limit);
    while (page_visit_next(&page, response->n_rules, &rule)) {
        ADD(response, rules, (void *)message_new(&events__describe_rule_response__descriptor));
        describe_rule(render, rule, response->rules[response->n_rules - 1]);
    }
    return render_up(page_end(&page, &response->next_token));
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
    struct page page;
    int r = find_rule(render, request->event_bus_name, request->rule, &rule);

    if (r == 0)
        r = named_page_open(&page, render, request->next_token, request->limit);
    for (size_t i = 0; r == 0 && i < rule->n_targets; i++)
        if (page_accept_sorted(&page, rule->targets[i]->spec->id))
            ADD(response, targets, steal(rule->targets[i]->spec));
    return r != 0 ? render_up(r) : page_end(&page, &response->next_token);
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
    scope(page_fini) struct page page = {0};
    State__EventRule *rule;
    int r = find_bus(render, request->event_bus_name);

    if (r != 0)
        return r;
    page = named_page_begin(render, &event_rule_table, (struct key){0}, request->next_token,
                            request->limit);
    while (page_visit_next(&page, response->n_rule_names, &rule))
        if (has_target(rule, request->target_arn))
            ADD(response, rule_names, mem_string(rule->spec->name));
    return render_up(page_end(&page, &response->next_token));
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
    struct page page;
    int r = named_page_open(&page, render, request->next_token, request->limit);

    if (r != 0 || !text_starts_with(DEFAULT_BUS, prefix))
        return r;
    ADD(response, event_buses,
        (Events__DescribeEventBusResponse *)message_new(
            &events__describe_event_bus_response__descriptor));
    describe_bus(render, response->event_buses[0]);
    return 0;
}

/* ---- listings in name order */

struct page named_page_begin(struct render *render, const struct record_table *table,
                             struct key prefix, const char *token, int32_t limit)
{
    static const struct page_format format = {.by_request_type = true, .visits_max = 5000};
    struct scan scan =
        prefix.len > 0 ? scan_prefix(render->txn, table, prefix) : scan_all(render->txn, table);

    return page_begin_as(render, &format, scan, text_or(token, NULL),
                         limit ? (size_t)limit : EVENTS_LIST_PAGE);
}

int named_page_open(struct page *page, struct render *render, const char *token, int32_t limit)
{
    static const struct page_format format = {.by_request_type = true,
                                              .max_len = 2 * EVENTS_NAME_CHARS + 1};

    return page_open(page, render, &format, text_or(token, NULL), limit ? (size_t)limit : SIZE_MAX);
}
