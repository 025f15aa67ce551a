/* ChangeBalancing: looks up the resources of a change and dispatches it to its handler. */
#include "server/api/elbv2/apply.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/nodes.h"

/* ---- lookups */

int find_load_balancer(struct apply *a, const char *arn, State__LoadBalancer **out)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    int r = parsed.kind == BALANCING_BALANCER ? table_load_balancer_by_arn(a->txn, &parsed, out)
                                              : TABLE_ABSENT;

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LOAD_BALANCER_NOT_FOUND,
                                "Load balancer '%.300s' not found", arn ? arn : "")
                 : err_up(r);
}

int find_target_group(struct apply *a, const char *arn, State__TargetGroup **out)
{
    int r = table_target_group_by_arn(a->txn, arn, out);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_TARGET_GROUP_NOT_FOUND,
                                "Target group '%.300s' not found", arn ? arn : "")
                 : err_up(r);
}

int find_listener(struct apply *a, const char *arn, State__LoadBalancer **out_balancer,
                  State__Listener **out)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    int r = parsed.kind == BALANCING_LISTENER
                ? table_listener_by_arn(a->txn, &parsed, out_balancer, out)
                : TABLE_ABSENT;

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LISTENER_NOT_FOUND,
                                "Listener '%.300s' not found", arn ? arn : "")
                 : err_up(r);
}

static int refuse_rule_not_found(struct apply *a, const char *arn)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RULE_NOT_FOUND, "Rule '%.300s' not found",
                        arn ? arn : "");
}

int find_rule_in(struct apply *a, const char *arn, const State__Listener *listener,
                 size_t *out_index)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    scope(text_free) char *default_id = default_rule_id(listener);
    size_t at = 0;

    if (strcmp(parsed.rule_id, default_id) == 0)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_PERMITTED,
            "The default rule belongs to its listener. Modify the listener instead.");
    while (at < listener->n_rules && strcmp(listener->rules[at]->id, parsed.rule_id) != 0)
        at++;
    if (at == listener->n_rules)
        return refuse_rule_not_found(a, arn);
    *out_index = at;
    return 0;
}

int find_rule(struct apply *a, const char *arn, State__LoadBalancer **out_balancer,
              State__Listener **out, size_t *out_index)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *listener = NULL;
    int r = parsed.kind == BALANCING_RULE
                ? table_listener_by_arn(a->txn, &parsed, &balancer, &listener)
                : TABLE_ABSENT;

    if (r != 0)
        return r > 0 ? refuse_rule_not_found(a, arn) : err_up(r);
    r = find_rule_in(a, arn, listener, out_index);
    if (r != 0)
        return out_up(r);
    *out_balancer = steal(balancer);
    *out = steal(listener);
    return 0;
}

/* ---- new resources */

int check_new_id(struct apply *a, const char *id)
{
    return strlen(id) == BALANCING_ID_CHARS && strspn(id, "0123456789abcdef") == BALANCING_ID_CHARS
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no id.");
}

uint64_t new_balancing_seq(const struct apply *a)
{
    return a->index + 1;
}

/* ---- attributes */

/* Terraform matches the wording of these refusals, omits the refused load balancer attributes and
 * retries. */
#define WHY_NO_CLIENT_IP                                                                           \
    ": nodes connect to targets from their own address. Use proxy_protocol_v2.enabled to pass on " \
    "the client's address"

static int attribute_refuse(struct apply *a, enum attribute_outcome outcome, const char *what,
                            const Elbv2__Attribute *requested)
{
    const char *key = requested->key ? requested->key : "",
               *value = requested->value ? requested->value : "";

    if (outcome == ATTRIBUTE_IS_UNKNOWN)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "%s attribute key '%.100s' is not recognized", what, key);
    if (outcome == ATTRIBUTE_IS_UNSUPPORTED)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "%s attribute key '%.100s' is not supported by Cais with the value "
                            "'%.100s'%s",
                            what, key, value,
                            strcmp(key, PRESERVE_CLIENT_IP) == 0 ? WHY_NO_CLIENT_IP : "");
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                        "%s attribute %.100s cannot have the value '%.100s'", what, key, value);
}

/* Insert or replace an attribute, keeping the list sorted. */
static void attribute_put(Elbv2__Attribute ***list, size_t *count,
                          const Elbv2__Attribute *requested)
{
    size_t at = 0;

    while (at < *count && strcmp((*list)[at]->key, requested->key) < 0)
        at++;
    if (at < *count && strcmp((*list)[at]->key, requested->key) == 0) {
        message_set_text(&(*list)[at]->value, mem_string(requested->value));
        return;
    }
    *list = mem_resize(*list, *count + 1, sizeof **list);
    memmove(*list + at + 1, *list + at, (*count - at) * sizeof **list);
    (*list)[at] = (Elbv2__Attribute *)message_copy(&requested->base);
    ++*count;
}

int attributes_change(struct apply *a, enum attribute_owner owner, const char *what,
                      Elbv2__Attribute *const *requested, size_t requested_count,
                      Elbv2__Attribute ***changed, size_t *changed_count)
{
    for (size_t i = 0; i < requested_count; i++) {
        enum attribute_outcome outcome =
            attribute_check(owner, requested[i]->key, requested[i]->value);

        if (apply_is_before(a, LEVEL_BALANCER_ATTRIBUTES) &&
            attribute_was_fixed(owner, requested[i]))
            outcome = ATTRIBUTE_IS_UNSUPPORTED;
        if (outcome != ATTRIBUTE_IS_VALID)
            return attribute_refuse(a, outcome, what, requested[i]);
    }
    for (size_t i = 0; i < requested_count; i++)
        attribute_put(changed, changed_count, requested[i]);
    return 0;
}

/* ---- the command */

static int change(struct apply *a, const Command__ChangeBalancing *body)
{
    switch (body->request_case) {
#define CHANGE(CASE, member, Type)                                                                 \
    case COMMAND__CHANGE_BALANCING__REQUEST_##CASE:                                                \
        return out_up(change_##member(a, body->id, body->member));
        CHANGES(CHANGE)
#undef CHANGE
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The change has no known body.");
    }
}

/* Return whether the change may alter the nodes in the network map, or their listeners. */
static bool affects_network_map(struct apply *a, const Command__ChangeBalancing *body)
{
    switch (body->request_case) {
    case COMMAND__CHANGE_BALANCING__REQUEST_CREATE_LOAD_BALANCER:
    case COMMAND__CHANGE_BALANCING__REQUEST_DELETE_LOAD_BALANCER:
    case COMMAND__CHANGE_BALANCING__REQUEST_SET_SUBNETS:
    case COMMAND__CHANGE_BALANCING__REQUEST_SET_SECURITY_GROUPS:
    case COMMAND__CHANGE_BALANCING__REQUEST_CREATE_LISTENER:
    case COMMAND__CHANGE_BALANCING__REQUEST_DELETE_LISTENER:
        return true;
    case COMMAND__CHANGE_BALANCING__REQUEST_SET_IP_ADDRESS_TYPE:
        return !apply_is_before(a, LEVEL_DUALSTACK);
    case COMMAND__CHANGE_BALANCING__REQUEST_ADD_TAGS: /* Such as FLOATING_TAG. */
    case COMMAND__CHANGE_BALANCING__REQUEST_REMOVE_TAGS:
        return !apply_is_before(a, LEVEL_TAGS_UPDATE_MAP);
    case COMMAND__CHANGE_BALANCING__REQUEST_MODIFY_LISTENER:
        return body->modify_listener->has_port ||
               (body->modify_listener->protocol && !apply_is_before(a, LEVEL_UDP_LISTENERS));
    default:
        return false;
    }
}

int apply_change_balancing(struct apply *a, const void *message)
{
    int r = change(a, message);

    return out_up(r == 0 && affects_network_map(a, message) ? map_record_layout_change(a) : r);
}
