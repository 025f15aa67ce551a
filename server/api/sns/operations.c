#include "proto/sns.pb-c.h"
#include "server/api/sns/api.h"

#define OPERATION(Name, name)                                                                      \
    &notification_api, "sns." #Name, &sns__##name##_request__descriptor,                           \
        &sns__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(CreateTopic, create_topic), validate_create_topic, render_managed,
     .way = OPERATION_CHANGES, .grows = true, .build = build_change_topic},
    {OPERATION(DeleteTopic, delete_topic), validate_topic, render_managed, .way = OPERATION_CHANGES,
     .build = build_change_topic},
    {OPERATION(SetTopicAttributes, set_topic_attributes), validate_set_topic_attributes,
     render_managed, .way = OPERATION_CHANGES, .grows = true, .build = build_change_topic},
    {OPERATION(GetTopicAttributes, get_topic_attributes), validate_topic,
     render_get_topic_attributes, .way = OPERATION_READS},
    {OPERATION(ListTopics, list_topics), validate_list_topics, render_list_topics,
     .way = OPERATION_READS, .access = access_any},
    {OPERATION(Subscribe, subscribe), validate_subscribe, render_managed, .way = OPERATION_CHANGES,
     .grows = true, .prepare = prepare_subscribe, .build = build_change_topic},
    {OPERATION(ConfirmSubscription, confirm_subscription), validate_confirm_subscription,
     render_managed, .way = OPERATION_CHANGES, .build = build_change_topic, .open = true},
    {OPERATION(Unsubscribe, unsubscribe), validate_subscription, render_managed,
     .way = OPERATION_CHANGES, .build = build_change_topic, .open = true},
    {OPERATION(SetSubscriptionAttributes, set_subscription_attributes),
     validate_set_subscription_attributes, render_managed, .way = OPERATION_CHANGES, .grows = true,
     .build = build_change_topic},
    {OPERATION(GetSubscriptionAttributes, get_subscription_attributes), validate_subscription,
     render_get_subscription_attributes, .way = OPERATION_READS},
    {OPERATION(ListSubscriptions, list_subscriptions), validate_list_topics,
     render_list_subscriptions, .way = OPERATION_READS, .access = access_any},
    {OPERATION(ListSubscriptionsByTopic, list_subscriptions_by_topic), validate_topic,
     render_list_subscriptions_by_topic, .way = OPERATION_READS},
    {OPERATION(Publish, publish), validate_publish, render_managed, .way = OPERATION_CHANGES,
     .grows = true, .build = build_change_topic},
    {OPERATION(PublishBatch, publish_batch), validate_publish_batch, render_managed,
     .way = OPERATION_CHANGES, .grows = true, .build = build_change_topic},
    {OPERATION(TagResource, tag_resource), validate_tag_topic, render_managed,
     .way = OPERATION_CHANGES, .grows = true, .build = build_change_topic},
    {OPERATION(UntagResource, untag_resource), validate_untag_topic, render_managed,
     .way = OPERATION_CHANGES, .build = build_change_topic},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_topic,
     render_list_tags_of_topic, .way = OPERATION_READS},
};

static const struct error_row errors[] = {
    {"TagResource", COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, "ResourceNotFound"},
    {"UntagResource", COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, "ResourceNotFound"},
    {"ListTagsForResource", COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, "ResourceNotFound"},
    {NULL, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, "NotFound"},
    {"CreateTopic", COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "TopicLimitExceeded"},
    {NULL, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "ThrottlingException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_ASSOCIATION_LIMIT, "SubscriptionLimitExceeded"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "InvalidParameter"},
    {NULL, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, "AuthorizationError"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalError"},
};

static const struct error_status statuses[] = {
    {"TopicLimitExceeded", 403},
    {"SubscriptionLimitExceeded", 403},
    {"NotFound", 404},
    {"ResourceNotFound", 404},
};

static const struct query_error query_errors[] = {
    {"ThrottlingException", "Throttling"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_TOPIC, apply_change_topic},
};

static const struct record_row records[] = {
    {TABLE_TOPIC, &state__topic__descriptor},
    {TABLE_SUBSCRIPTION, &state__subscription__descriptor},
    {TABLE_TOPIC_MESSAGE, &state__topic_message__descriptor},
    {TABLE_CURSOR, &state__cursor__descriptor},
    {TABLE_BACKLOG, &state__backlog__descriptor},
};

const struct api_definition notification_api = {
    .service = "sns",
    .protocol = API_QUERY,
    .target = "AmazonSimpleNotificationService.",
    .version = "2010-03-31",
    .prefix = "sns.",
    .operations = operations,
    .operation_count = sizeof operations / sizeof *operations,
    .errors = errors,
    .error_count = sizeof errors / sizeof *errors,
    .statuses = statuses,
    .status_count = sizeof statuses / sizeof *statuses,
    .query_errors = query_errors,
    .query_error_count = sizeof query_errors / sizeof *query_errors,
    .commands = commands,
    .command_count = sizeof commands / sizeof *commands,
    .records = records,
    .record_count = sizeof records / sizeof *records,
    .check = check_topics,
    .access = access_topic,
};
