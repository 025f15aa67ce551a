#include "server/cli/compose/deploy/calls.h"

#include <fnmatch.h>
#include <poll.h>
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/model/balancing/node_addresses.h"
#include "server/system/clock.h"

enum { CALL_TIMEOUT_MS = 20000, EARLY_MS = 10000, EARLY_POLL_MS = 50, LATE_POLL_MS = 250 };

json_t *call_send(struct deploy *deploy, const char *target, const char *tolerated, json_t *request)
{
    json_auto_t *sent = request;
    struct client_response response = {0};
    const char *type;
    int r;

    if (project_failed(deploy->project))
        return NULL;
    if (!sent)
        return project_error(deploy->project, strchr(target, '.') + 1,
                             "an earlier response was incomplete");
    r = contact_call(deploy->contact, target, sent, CALL_TIMEOUT_MS, &response);
    deploy->was_answered |= r == 0;
    deploy->may_retry = deploy->was_answered && (r < 0 || client_is_transient(&response));
    if (r == 0 && response.status == 200)
        return response.body;
    type = text_at(response.body, "__type");
    if (!type || !tolerated || fnmatch(tolerated, type, FNM_EXTMATCH) != 0)
        project_error(deploy->project, r < 0 ? NULL : strchr(target, '.') + 1, "%s",
                      contact_problem(deploy->contact));
    json_decref(response.body);
    return NULL;
}

json_t *call_pages(struct deploy *deploy, const char *target, const char *list, json_t *request)
{
    static const char *const tokens[][2] = {
        {"nextToken", "nextToken"}, {"NextToken", "NextToken"}, {"NextMarker", "Marker"}};
    json_t *items = pool_pack(deploy->project, "[]");

    for (bool has_more = true; has_more;) {
        json_auto_t *page = call_send(deploy, target, "*@(Cluster|LoadBalancer|Listener)NotFound*",
                                      json_incref(request));

        json_array_extend(items, json_object_get(page, list));
        has_more = false;
        for (size_t i = 0; i < sizeof tokens / sizeof *tokens; i++)
            has_more |=
                json_object_set(request, tokens[i][1], json_object_get(page, tokens[i][0])) == 0;
    }
    json_decref(request);
    return items;
}

json_t *call_attributes(struct deploy *deploy, const char *name)
{
    json_t *attributes = json_object_get(deploy->attributes, name);

    if (attributes)
        return attributes;
    attributes = call_list(deploy, ECS "ListAttributes", "attributes", "{s:s, s:s}", "targetType",
                           "container-instance", "attributeName", name);
    if (!deploy->attributes)
        deploy->attributes = pool_pack(deploy->project, "{}");
    if (!project_failed(deploy->project))
        json_object_set(deploy->attributes, name, attributes);
    return attributes;
}

const char *call_shared_address(struct deploy *deploy)
{
    char address[NODE_ADDRESS_CHARS + 1];

    if (!node_address_shared(text_at(call_attributes(deploy, BALANCER_ATTRIBUTE), "0.value"),
                             address))
        return NULL;
    return pool_format(deploy->project, "%s", address);
}

const char *tag_value(json_t *tags, const char *key)
{
    const json_t *tag = array_find(tags, "key", key);

    return tag ? text_at(tag, "value") : text_at(array_find(tags, "Key", key), "Value");
}

bool value_covers(const json_t *actual, json_t *wanted)
{
    foreach_member (member, wanted)
        if (!value_covers(json_object_get(actual, member.key), member.value))
            return false;
    foreach_item (item, wanted)
        if (!value_covers(json_array_get(actual, item_index), item))
            return false;
    if (json_is_array(wanted))
        return json_array_size(actual) == json_array_size(wanted);
    return json_is_object(wanted) || json_equal(actual, wanted);
}

void deploy_report(const char *subject, const char *text)
{
    scope(text_free) char *line = mem_format("%s: %s", subject, text),
                          *masked = safe_text_masked(line);

    fprintf(stderr, "%s\n", masked);
}

void deploy_changed(struct deploy *deploy, const char *subject, const char *text)
{
    if (project_failed(deploy->project))
        return;
    deploy_report(subject, text);
    json_array_append_new(deploy->changes, json_pack("s++", subject, ": ", text));
}

bool deploy_pause(struct deploy *deploy, uint64_t start_ms, const char *awaited)
{
    const uint64_t waited_ms = clock_steady_ms() - start_ms;

    if (project_failed(deploy->project))
        return false;
    if (waited_ms / 1000 >= deploy->options.timeout_s) {
        project_error(deploy->project, NULL,
                      "after %u s, still waiting for %s. Repeat the command to wait longer",
                      deploy->options.timeout_s, awaited);
        return false;
    }
    deploy->attributes = NULL;
    poll(NULL, 0, waited_ms < EARLY_MS ? EARLY_POLL_MS : LATE_POLL_MS);
    return true;
}
