/* The permissions that Simple Notification Service operations need: the topic that a request names,
 * whose own policy also applies. */
#include <string.h>

#include "server/base/err.h"
#include "server/services/sns/api/api.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/names.h"
#include "server/services/sns/api/tables.h"

static const char *requested_topic(const struct access *access)
{
    static const char *const members[] = {"topic_arn", "resource_arn", "target_arn",
                                          "subscription_arn"};

    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        if (access_member(access, members[i]))
            return access_member(access, members[i]);
    return NULL;
}

/* A batch needs the same action as a single Publish. */
static const char *own_action(struct access *access)
{
    return access->request->descriptor == &sns__publish_batch_request__descriptor
               ? "sns:Publish"
               : access_own_action(access);
}

int access_topic_action(struct access *access, const char *action, const char *name)
{
    scope(topic_record_free) State__Topic *topic = NULL;
    struct access_need *need = access_action(access, action, access_arn(access, "sns", "%s", name));
    const char *policy;
    int r = table_get(access->txn, &topic_table, key_text(name), &topic);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    ACCESS_TAGS(access, need, topic);
    policy = attributes_get(topic->attributes, topic->n_attributes, "Policy");
    if (policy)
        need->resource_policy = access_text(access, "%s", policy);
    return 0;
}

int access_topic(struct access *access)
{
    const char *arn = requested_topic(access), *name = access_member(access, "name");
    struct topic_reference reference;
    int r;

    if (arn && topic_reference_parse(arn, &reference))
        name = reference.topic;
    if (!name)
        return err_up(access_any(access));
    r = access_topic_action(access, own_action(access), name);
    /* The topic's policy does not apply to subscriptions. */
    if (access_member(access, "subscription_arn"))
        access->last->resource_policy = NULL;
    return err_up(r);
}
