/* The permissions that Elastic Load Balancing operations need: the resources that a request's ARNs
 * refer to and, for a new resource, its future ARN with a wildcard for the id. */
#include <string.h>

#include "proto/elbv2.pb-c.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/names.h"
#include "server/api/elbv2/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"

#define SERVICE "elasticloadbalancing"

static void need_group(struct access *access, const State__TargetGroup *group)
{
    scope(text_free) char *arn = target_group_arn(access->settings, group);

    ACCESS_TAGS(access, access_need(access, access_text(access, "%s", arn)), group->spec);
}

/* The default rule has no tags. */
static void put_rule_tags(struct access *access, struct access_need *need,
                          const State__Listener *listener, const char *id)
{
    for (size_t i = 0; i < listener->n_rules; i++)
        if (strcmp(listener->rules[i]->id, id) == 0)
            ACCESS_TAGS(access, need, listener->rules[i]->spec);
}

/* The listener that was read last. A request may name thousands of rules of one listener. */
struct last_listener {
    uint64_t balancer_seq;
    State__Listener *record;
};

static int find_listener(struct txn *txn, const struct balancing_arn *arn,
                         const State__LoadBalancer *balancer, struct last_listener *last)
{
    scope(load_balancer_record_free) State__LoadBalancer *owner = NULL;

    if (last->record && last->balancer_seq == balancer->seq &&
        strcmp(last->record->id, arn->listener_id) == 0)
        return 0;
    listener_record_free(steal(last->record));
    last->balancer_seq = balancer->seq;
    return table_listener_by_arn(txn, arn, &owner, &last->record);
}

/* Require access to a listener or rule of this load balancer. */
static int need_listener_or_rule(struct access *access, const char *action,
                                 const struct balancing_arn *arn,
                                 const State__LoadBalancer *balancer, struct last_listener *last)
{
    scope(text_free) char *path = balancer_path(balancer);
    struct access_need *need =
        access_action(access, action,
                      arn->kind == BALANCING_LISTENER
                          ? access_arn(access, SERVICE, "listener/%s/%s", path, arn->listener_id)
                          : access_arn(access, SERVICE, "listener-rule/%s/%s/%s", path,
                                       arn->listener_id, arn->rule_id));
    int r =
        access_wants_tags(access) ? find_listener(access->txn, arn, balancer, last) : TABLE_ABSENT;

    if (r == 0 && arn->kind == BALANCING_LISTENER)
        ACCESS_TAGS(access, need, last->record->spec);
    else if (r == 0)
        put_rule_tags(access, need, last->record, arn->rule_id);
    if (access->request && access->request->descriptor == &elbv2__create_rule_request__descriptor)
        access->created =
            access_arn(access, SERVICE, "listener-rule/%s/%s/*", path, arn->listener_id);
    return r < 0 ? err_up(r) : 0;
}

static void need_balancer(struct access *access, const State__LoadBalancer *record)
{
    scope(text_free) char *path = balancer_path(record);

    ACCESS_TAGS(access, access_need(access, access_arn(access, SERVICE, "loadbalancer/%s", path)),
                record->spec);
    if (access->request->descriptor == &elbv2__create_listener_request__descriptor)
        access->created = access_arn(access, SERVICE, "listener/%s/*", path);
}

/* Require access to the resource with this ARN. The lookup ignores the case of the name, and
 * whether the ARN says app or net. */
static int need_resource(struct access *access, const char *text, struct last_listener *last)
{
    const struct balancing_arn arn = balancing_arn_parse(text);
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = 0;

    if (arn.kind == BALANCING_GROUP)
        r = table_target_group_by_parsed_arn(access->txn, &arn, &group);
    else if (arn.kind != BALANCING_NONE)
        r = table_load_balancer_by_arn(access->txn, &arn, &balancer);
    if (r < 0)
        return err_up(r);
    if (balancer && arn.kind != BALANCING_BALANCER)
        return err_up(
            need_listener_or_rule(access, access_own_action(access), &arn, balancer, last));
    if (balancer)
        need_balancer(access, balancer);
    else if (group)
        need_group(access, group);
    else
        access_need(access, access_own_arn(access, text));
    return 0;
}

/* Require access to each resource that the request's ARN members name. */
static int need_arns(struct access *access)
{
    static const char *const paths[] = {"load_balancer_arn",  "listener_arn",
                                        "rule_arn",           "target_group_arn",
                                        "load_balancer_arns", "listener_arns",
                                        "rule_arns",          "target_group_arns",
                                        "resource_arns",      "rule_priorities.rule_arn"};
    struct last_listener last = {0};
    const char *const *texts;
    int r = 0;

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        for (access_values(access, paths[i], &texts); *texts && r == 0; texts++)
            r = need_resource(access, *texts, &last);
    listener_record_free(last.record);
    return err_up(r);
}

int access_modify_rule(struct access *access, const char *text)
{
    const struct balancing_arn arn = balancing_arn_parse(text_or(text, ""));
    const char *action =
        arn.kind == BALANCING_LISTENER ? SERVICE ":ModifyListener" : SERVICE ":ModifyRule";
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    struct last_listener last = {0};
    int r = 0;

    if (arn.kind == BALANCING_LISTENER || arn.kind == BALANCING_RULE)
        r = table_load_balancer_by_arn(access->txn, &arn, &balancer);
    if (balancer)
        r = need_listener_or_rule(access, action, &arn, balancer, &last);
    else if (text_or(text, NULL))
        access_action(access, action, access_text(access, "%s", text));
    listener_record_free(last.record);
    return r < 0 ? err_up(r) : 0;
}

/* A new TLS listener that names no policy gets the default policy. */
static void put_security_policy(struct access *access)
{
    const char *protocol = access_member(access, "protocol");
    bool gets_default =
        access->request->descriptor == &elbv2__create_listener_request__descriptor &&
        (text_same(protocol, "HTTPS") || text_same(protocol, "TLS"));

    access_key(access, &access->request_keys, SERVICE ":SecurityPolicy",
               text_or(access_member(access, "ssl_policy"),
                       gets_default ? listener_default_policy(access->settings) : NULL));
}

int access_balancing(struct access *access)
{
    const ProtobufCMessageDescriptor *type = access->request->descriptor;
    const char *name = access_member(access, "name"), *kind = access_member(access, "type");
    int r;

    put_security_policy(access);
    r = need_arns(access);
    if (name && type == &elbv2__create_load_balancer_request__descriptor)
        access_need(access, access_arn(access, SERVICE, "loadbalancer/%s/%s/*",
                                       text_same(kind, "network") ? "net" : "app", name));
    else if (name && type == &elbv2__create_target_group_request__descriptor)
        access_need(access, access_arn(access, SERVICE, "targetgroup/%s/*", name));
    return r < 0 || access->needs ? err_up(r) : err_up(access_any(access));
}
