/* The permissions that EventBridge operations need: the rule, bus, connection or destination that a
 * request names, and iam:PassRole for the roles that it passes to targets. */
#include "server/api/ecs/api.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/model/arn/arn.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/tables.h"
#include "server/services/events/api/targets/target.h"

/* Require the operation's action on the rule that the request names. If the rule exists, the caller
 * frees *out_rule. */
static int need_rule(struct access *access, struct access_need **out, State__EventRule **out_rule)
{
    const char *name = text_or(access_member(access, "name"), access_member(access, "rule"));
    char arn_name[EVENTS_NAME_CHARS + 1];
    int r;

    if (!name && events_arn_name(access_member(access, "resource_arn"), "events", "rule", arn_name))
        name = arn_name;
    *out = access_need(access, name ? access_arn(access, "events", "rule/%s", name) : "*");
    r = table_get(access->txn, &event_rule_table, key_text(name), out_rule);
    access_key(access, *out, "events:creatorAccount", access->settings->account);
    if (r == 0)
        ACCESS_TAGS(access, *out, *out_rule);
    return r < 0 ? err_up(r) : 0;
}

int access_event_rule(struct access *access)
{
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    struct access_need *need;

    return err_up(need_rule(access, &need, &rule));
}

/* Return the member at a dotted path. A pattern's keys may contain dots too. */
static const json_t *member_at(const json_t *object, const char *path)
{
    const json_t *found = json_object_get(object, path);

    for (const char *dot = strchr(path, '.'); dot && !found; dot = strchr(dot + 1, '.'))
        found = member_at(json_object_getn(object, path, (size_t)(dot - path)), dot + 1);
    return found;
}

/* Add a pattern member's values as a condition key. A non-string element, such as {"prefix": ""},
 * is added as its JSON text. If it were omitted, a condition on all values would allow a rule that
 * matches more events than the condition lists. */
static void put_pattern_key(struct access *access, struct access_need *need, const json_t *pattern,
                            const char *member)
{
    const json_t *values = member_at(pattern, member), *value;
    size_t i;

    json_array_foreach(values, i, value)
    {
        scope(buffer_fini) struct buffer text = {0};

        if (json_is_string(value))
            buffer_append_text(&text, json_string_value(value));
        else
            document_print(value, &text);
        access_key(access, need, access_text(access, "events:%s", member),
                   access_text(access, "%s", buffer_text(&text)));
    }
}

int access_put_event_rule(struct access *access)
{
    scope(document_free) json_t *pattern = document_parse(access_member(access, "event_pattern"));
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    struct access_need *need;
    int r = need_rule(access, &need, &rule);

    put_pattern_key(access, need, pattern, "source");
    put_pattern_key(access, need, pattern, "detail-type");
    put_pattern_key(access, need, pattern, "detail.eventTypeCode");
    put_pattern_key(access, need, pattern, "detail.service");
    put_pattern_key(access, need, pattern, "detail.userIdentity.principalId");
    if (r < 0)
        return err_up(r);
    return err_up(access_pass_role(access, access_member(access, "role_arn"), EVENTS_PRINCIPAL));
}

int access_target_task(struct access *access, const Events__Target *target)
{
    const Events__EcsParameters *task = target->ecs_parameters;
    bool has_input = text_or(target->input, NULL) || text_or(target->input_path, NULL) ||
                     target->input_transformer;

    return task ? err_up(access_definition_target(access, task->task_definition_arn, has_input))
                : 0;
}

/* Log groups have no resource policies in Cais, so a caller that names one must be allowed to write
 * to it. */
static int need_target(struct access *access, const State__EventRule *rule, const char *rule_name,
                       const Events__Target *target)
{
    enum target_kind kind = target_kind_of(target->arn);
    const char *role = text_or(target->role_arn, NULL);

    if (!role && rule && target_needs_role(kind) && rule->spec->role_arn)
        role = access_text(access, "%s", rule->spec->role_arn);
    if (!role && kind == TARGET_LOG_GROUP) {
        scope(text_free) char *group = log_group_of(target->arn);

        return err_up(access_log_stream(access, "logs:PutLogEvents", group, rule_name));
    }
    return err_up(access_pass_role(access, role, EVENTS_PRINCIPAL));
}

/* Rewrite a target ARN to this region and account. Target lookup ignores both, so policies must not
 * see the caller's values. */
static const char *own_target_arn(struct access *access, const char *arn)
{
    static const char *const services[] = {"ecs", "events", "logs", "sns", "sqs"};

    for (size_t i = 0; arn && i < sizeof services / sizeof *services; i++)
        if (arn_resource_part(arn, services[i]))
            return access_arn(access, services[i], "%s", arn_resource_part(arn, services[i]));
    return arn;
}

int access_put_targets(struct access *access)
{
    const Events__PutTargetsRequest *request = (const void *)access->request;
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    struct access_need *need;
    int r = need_rule(access, &need, &rule);

    for (size_t i = 0; i < request->n_targets && r == 0; i++) {
        access_key(access, need, "events:TargetArn",
                   own_target_arn(access, request->targets[i]->arn));
        r = need_target(access, rule, request->rule, request->targets[i]);
        if (r == 0)
            r = access_target_task(access, request->targets[i]);
    }
    return err_up(r);
}

static struct access_need *need_bus(struct access *access)
{
    return access_need(access, access_arn(access, "events", "event-bus/" DEFAULT_BUS));
}

int access_event_bus(struct access *access)
{
    need_bus(access);
    return 0;
}

/* Each entry is evaluated separately, so that one allowed source does not authorize the others. */
int access_put_events(struct access *access)
{
    const Events__PutEventsRequest *request = (const void *)access->request;

    for (size_t i = 0; i < request->n_entries; i++) {
        struct access_need *need = need_bus(access);

        access_key(access, need, "events:source", request->entries[i]->source);
        access_key(access, need, "events:detail-type", request->entries[i]->detail_type);
    }
    return 0;
}

/* As in AWS, policies name connections and API destinations without their ids. */
int access_connection(struct access *access)
{
    access_need(access,
                access_arn(access, "events", "connection/%s", access_member(access, "name")));
    return 0;
}

/* Setting a destination's endpoint sends its connection's secrets there, so it also needs access to
 * the connection. */
int access_api_destination(struct access *access)
{
    const char *name = access_member(access, "name"),
               *arn = access_member(access, "connection_arn");
    scope(api_destination_record_free) State__ApiDestination *record = NULL;
    char connection[EVENTS_NAME_CHARS + 1];
    int r = 0;

    access_need(access, access_arn(access, "events", "api-destination/%s", name));
    if (!arn && access_member(access, "invocation_endpoint"))
        r = table_get(access->txn, &api_destination_table, key_text(name), &record);
    if (events_arn_name(record ? record->spec->connection_arn : arn, "events", "connection",
                        connection))
        access_need(access, access_arn(access, "events", "connection/%s", connection));
    return r < 0 ? err_up(r) : 0;
}
