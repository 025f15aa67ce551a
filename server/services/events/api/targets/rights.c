#include "server/services/events/api/targets/rights.h"

#include <string.h>

#include "server/api/ecs/task/task_role.h"
#include "server/api/iam/names.h"
#include "server/api/iam/service_role.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/api/operation.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"
#include "server/services/events/api/targets/target.h"
#include "server/services/sns/api/api.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/names.h"
#include "server/services/sns/api/tables.h"
#include "server/services/sqs/api/api.h"

/* Evaluate a role's or topic's own policy for a request from this source. */
static enum policy_verdict evaluate_resource_policy(const State__Settings *settings,
                                                    const char *document, enum policy_kind kind,
                                                    struct policy_request query,
                                                    const char *source_arn)
{
    const struct policy_key keys[] = {
        {"aws:SourceArn", (const char *const[]){source_arn}, 1},
        {"aws:SourceAccount", (const char *const[]){settings->account}, 1},
    };
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;
    struct policy_decision decision;

    if (!text_or(document, NULL))
        return POLICY_NOT_ALLOWED;
    if (policy_parse((struct bytes){document, strlen(document)}, kind, &policy, &error) != 0)
        return POLICY_DENIED;
    query.lenient = settings_are_before(settings, LEVEL_STRICT_POLICIES);
    query.keys = keys;
    query.key_count = sizeof keys / sizeof *keys;
    policy_decide(&(struct policy_set){.resource = &(struct policy_named){policy, query.resource}},
                  &query, &decision);
    return decision.verdict;
}

/* ---- the role */

/* Return the source ARN as a trust policy sees it, which for a schedule is its group. The caller
 * frees the result. */
static char *trusted_source(const State__Settings *settings, const char *source_arn)
{
    const char *group = strchr(source_arn, '/');
    scope(text_free) char *name = NULL;

    if (!source_is_schedule(source_arn) || !group)
        return mem_string(source_arn);
    name = mem_format("%.*s", (int)strcspn(group + 1, "/"), group + 1);
    return schedule_group_arn(settings, name);
}

int role_trust_refusal(struct txn *txn, const State__Settings *settings, const char *role_arn,
                       const char *source_arn, char **out_error)
{
    scope(text_free) char *source = trusted_source(settings, source_arn);

    return err_up(role_trust_refusal_to(txn, settings, role_arn, source_service(source_arn), source,
                                        out_error));
}

int role_trust_refusal_to(struct txn *txn, const State__Settings *settings, const char *role_arn,
                          const char *service, const char *source, char **out_error)
{
    scope(identity_record_free) State__Identity *role = NULL;
    scope(text_free) char *arn = NULL;
    struct policy_request query = {.principal = {.service = service}, .action = "sts:AssumeRole"};
    int r = task_role(txn, text_or(role_arn, ""), &role);

    if (r > 0)
        *out_error =
            mem_format("There is no role %.200s: aws iam create-role.", text_or(role_arn, ""));
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    query.resource = arn = identity_arn(settings, role);
    if (evaluate_resource_policy(settings, role->trust_policy, POLICY_TRUST, query, source) !=
        POLICY_ALLOWED)
        *out_error =
            mem_format("The trust policy of the role %s has to allow sts:AssumeRole to the "
                       "Service %s: aws iam update-assume-role-policy.",
                       role->name, query.principal.service);
    return 0;
}

int target_rights_read(struct target_rights *rights)
{
    const char *role = text_or(rights->backlog->target->role_arn, NULL);
    int r = role ? role_trust_refusal(rights->txn, rights->settings, role,
                                      rights->backlog->source_arn, &rights->untrusted)
                 : 0;

    if (r == 0 && role && !rights->untrusted)
        r = service_role_find(rights->txn, rights->settings, role, &rights->role);
    return r < 0 ? err_up(r) : 0;
}

void target_rights_fini(struct target_rights *rights)
{
    principal_free(rights->role);
    free(rights->untrusted);
}

/* ---- the target */

/* Collect the permissions that the role needs to invoke the target. */
static int find_needs(const State__TargetBacklog *backlog, struct access *access)
{
    const char *arn = backlog->target->arn;
    scope(text_free) char *group = NULL;
    struct access_need *need;

    switch (target_kind_of(arn)) {
    case TARGET_CLUSTER:
        return err_up(access_collect(access));
    case TARGET_QUEUE:
        return err_up(
            access_queue_action(access, "sqs:SendMessage", arn_resource_part(arn, "sqs")));
    case TARGET_TOPIC:
        return err_up(access_topic_action(access, "sns:Publish", arn_resource_part(arn, "sns")));
    case TARGET_BUS:
        need = access_action(access, "events:PutEvents",
                             access_arn(access, "events", "event-bus/" DEFAULT_BUS));
        access_key(access, need, "events:source", backlog->event ? backlog->event->source : NULL);
        access_key(access, need, "events:detail-type",
                   backlog->event ? backlog->event->detail_type : NULL);
        break;
    case TARGET_LOG_GROUP:
        group = log_group_of(arn);
        return err_up(access_log_stream(access, "logs:PutLogEvents", group,
                                        source_name(backlog->source_arn)));
    case TARGET_DESTINATION:
        access_action(access, "events:InvokeApiDestination",
                      access_arn(access, "events", "%s", arn_resource_part(arn, "events")));
        break;
    case TARGET_UNKNOWN:
        break;
    }
    return 0;
}

static int role_refusal(const struct target_rights *rights, const ProtobufCMessage *request,
                        char **out_error)
{
    struct access access = {.operation = request ? operation_of_request(request->descriptor) : NULL,
                            .request = request,
                            .settings = rights->settings,
                            .txn = rights->txn,
                            .is_invocation = true};
    int r = find_needs(rights->backlog, &access);

    if (r == 0)
        *out_error = service_role_refusal(rights->role, &access);
    access_fini(&access);
    return err_up(r);
}

/* A topic's policy must explicitly allow the service. For a role it is enough that the policy does
 * not deny. */
static int topic_refusal(const struct target_rights *rights, char **out_error)
{
    const char *source_arn = rights->backlog->source_arn, *policy;
    const char *role = rights->role ? rights->role->arn : NULL;
    struct policy_request query = {
        .principal = {role, role, role ? NULL : source_service(source_arn)},
        .action = "sns:Publish"};
    scope(topic_record_free) State__Topic *topic = NULL;
    scope(text_free) char *arn = NULL;
    struct topic_reference reference;
    enum policy_verdict verdict;
    int r = topic_reference_parse(rights->backlog->target->arn, &reference)
                ? table_get(rights->txn, &topic_table, key_text(reference.topic), &topic)
                : TABLE_ABSENT;

    if (r != 0) /* A missing topic is detected when sending. */
        return r < 0 ? err_up(r) : 0;
    query.resource = arn = topic_arn(rights->settings, topic->name);
    policy = attributes_get(topic->attributes, topic->n_attributes, "Policy");
    verdict =
        evaluate_resource_policy(rights->settings, policy, POLICY_RESOURCE, query, source_arn);
    if (role ? verdict == POLICY_DENIED : verdict != POLICY_ALLOWED)
        *out_error =
            mem_format("The policy of the topic %s has to allow sns:Publish to %s: aws sns "
                       "set-topic-attributes --attribute-name Policy.",
                       topic->name, role ? role : query.principal.service);
    return 0;
}

int target_refusal(const struct target_rights *rights, const ProtobufCMessage *request,
                   char **out_error)
{
    enum target_kind kind = target_kind_of(rights->backlog->target->arn);
    int r = 0;

    if (rights->untrusted)
        *out_error = mem_string(rights->untrusted);
    else if (rights->role)
        r = role_refusal(rights, request, out_error);
    else if (target_needs_role(kind))
        *out_error = mem_string("Neither the target nor its rule has a RoleArn.");
    if (r == 0 && !*out_error && kind == TARGET_TOPIC)
        r = topic_refusal(rights, out_error);
    return err_up(r);
}

int target_dead_letter_refusal(const struct target_rights *rights, char **out_error)
{
    const char *queue = target_dead_letter_arn(rights->backlog->target), *name;
    struct access access = {.settings = rights->settings, .txn = rights->txn};
    int r = 0;

    if (!queue || !source_is_schedule(rights->backlog->source_arn))
        return 0;
    if (!rights->role) {
        *out_error = mem_string(text_or(rights->untrusted, "The target has no role."));
        return 0;
    }
    name = text_or(arn_resource_part(queue, "sqs"), "");
    if (!settings_are_before(rights->settings, LEVEL_STRICT_POLICIES))
        r = access_queue_action(&access, "sqs:SendMessage", name);
    else /* The queue's tags did not count. */
        access_action(&access, "sqs:SendMessage", access_arn(&access, "sqs", "%s", name));
    if (r == 0)
        *out_error = service_role_refusal(rights->role, &access);
    access_fini(&access);
    return err_up(r);
}
