/* SNS's part in the work of the core: the policies of topics, and the actions of alarms. */
#include "server/api/hooks.h"
#include "proto/codec/problem.h"
#include "server/api/iam/unsupported.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/services/sns/api/alarm_rights.h"
#include "server/services/sns/api/alarms.h"
#include "server/services/sns/api/api.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/tables.h"

Command__Problem *check_topic_policy(const ProtobufCMessage *request)
{
    const Sns__CreateTopicRequest *create = (const void *)request;
    scope(text_free) char *error = NULL;

    if (request->descriptor == &sns__create_topic_request__descriptor)
        error = policy_attribute_refusal(create->attributes, create->n_attributes);
    else if (text_same(access_text_in(request, "attribute_name"), "Policy"))
        error = resource_policy_refusal(access_text_in(request, "attribute_value"));
    return error ? problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", error) : NULL;
}

static int search_topics(struct txn *txn, const struct policy_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &topic_table);
    const State__Topic *topic;

    while (scan_next(&scan, &topic))
        policy_search_resource(search, "topic", topic->name,
                               attributes_get(topic->attributes, topic->n_attributes, "Policy"));
    return err_up(scan.error);
}

const struct hooks sns_hooks = {
    .alarm_changed = alarm_notify_topics,
    .search_policies = search_topics,
    .inspect = inspect_alarm_rights,
};
