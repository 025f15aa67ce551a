#include "server/services/sns/api/alarm_rights.h"

#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/policy/policy.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/names.h"
#include "server/services/sns/api/tables.h"

static bool policy_admits(const State__Settings *settings, const char *document,
                          const char *topic_name, const char *alarm_name)
{
    scope(text_free) char *topic = topic_arn(settings, topic_name);
    scope(text_free) char *alarm = alarm_arn(settings, alarm_name), *error = NULL;
    scope(policy_free) struct policy *policy = NULL;
    const char *source = alarm, *account = settings->account;
    const char *service = ALARMS_PRINCIPAL, *yes = "true";
    const struct policy_key keys[] = {
        {"aws:SourceArn", &source, 1},          {"aws:SourceAccount", &account, 1},
        {"aws:SourceOwner", &account, 1},       {"aws:SecureTransport", &yes, 1},
        {"aws:PrincipalIsAWSService", &yes, 1}, {"aws:PrincipalServiceName", &service, 1},
    };
    const struct policy_request request = {.principal.service = service,
                                           .action = "sns:Publish",
                                           .resource = topic,
                                           .keys = keys,
                                           .key_count = sizeof keys / sizeof *keys};
    struct policy_decision decision;

    if (policy_parse(text_bytes(document), POLICY_RESOURCE, &policy, &error) != 0)
        return false;
    policy_decide(&(struct policy_set){.resource = &(struct policy_named){policy, topic}}, &request,
                  &decision);
    return decision.verdict == POLICY_ALLOWED;
}

int topic_refuses_alarm(struct txn *txn, const State__Settings *settings, const char *topic_arn,
                        const char *alarm_name, bool *out)
{
    scope(topic_record_free) State__Topic *topic = NULL;
    struct topic_reference reference;
    const char *document;
    int r = topic_reference_parse(topic_arn, &reference)
                ? table_get(txn, &topic_table, key_text(reference.topic), &topic)
                : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    document = topic ? attributes_get(topic->attributes, topic->n_attributes, "Policy") : NULL;
    *out = document && *document && !policy_admits(settings, document, topic->name, alarm_name);
    return 0;
}

static int inspect_actions(const struct render *render, const State__Alarm *alarm,
                           State__AlarmState state, Operator__Inspection *inspection)
{
    const bool is_ahead = settings_are_before(render->settings, LEVEL_ALARM_RIGHTS);
    const struct finding_kind kind = {
        is_ahead ? SEVERITY_RISK : SEVERITY_PROBLEM, is_ahead ? "upgrade" : "target",
        "Add a statement to the topic's Policy that allows sns:Publish for the "
        "Service " ALARMS_PRINCIPAL " (docs/reference/notifications.md)."};
    const struct alarm_actions actions = alarm_actions_of(alarm, state);
    scope(text_free) char *subject = mem_format("alarm %s", alarm->name);
    int r = 0;

    for (size_t i = 0; i < actions.count && r == 0; i++) {
        bool is_refused = false;

        r = topic_refuses_alarm(render->txn, render->settings, actions.arns[i], alarm->name,
                                &is_refused);
        if (is_refused)
            inspection_add(inspection, &kind, subject, "%sit may not publish its state %s to %s",
                           is_ahead ? "after the upgrade, " : "", alarm_state_name(state),
                           actions.arns[i]);
    }
    return err_up(r);
}

int inspect_alarm_rights(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &alarm_table);
    const ProtobufCEnumDescriptor *states = &state__alarm_state__descriptor;
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm))
        for (size_t i = 0; alarm_actions_enabled(alarm) && i < states->n_values && !scan.error; i++)
            scan.error = inspect_actions(render, alarm, (State__AlarmState)states->values[i].value,
                                         inspection);
    return err_up(scan.error);
}
