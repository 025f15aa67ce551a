/* Answers the reading operations of the Simple Notification Service. Apply answers the others. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/api.h"
#include "proto/sns.pb-c.h"
#include "server/api/page.h"
#include "server/api/sns/api.h"
#include "server/api/sns/attributes.h"
#include "server/api/sns/names.h"
#include "server/api/sns/tables.h"

/* Of a topic that has none: the account's own users may do what their policies say. */
#define DEFAULT_POLICY                                                                             \
    "{\"Version\":\"2008-10-17\",\"Id\":\"__default_policy_ID\",\"Statement\":[{\"Sid\":"          \
    "\"__default_statement_ID\",\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"*\"},\"Action\":["   \
    "\"SNS:GetTopicAttributes\",\"SNS:SetTopicAttributes\",\"SNS:AddPermission\","                 \
    "\"SNS:RemovePermission\",\"SNS:DeleteTopic\",\"SNS:Subscribe\","                              \
    "\"SNS:ListSubscriptionsByTopic\",\"SNS:Publish\"],\"Resource\":\"%s\",\"Condition\":{"        \
    "\"StringEquals\":{\"AWS:SourceOwner\":\"%s\"}}}]}"

/* Takes value. */
static Ecs__MapEntry *entry_new(const char *name, char *value)
{
    Ecs__MapEntry *entry = (Ecs__MapEntry *)message_new(&ecs__map_entry__descriptor);

    entry->key = mem_string(name);
    entry->value = value;
    return entry;
}

static int find_topic(struct render *render, const char *arn, State__Topic **out)
{
    struct topic_reference reference;
    int r = topic_reference_read(arn, &reference) ? table_topic(render->txn, reference.topic, out)
                                                  : TABLE_ABSENT;

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                 "Topic does not exist")
                 : err_up(r);
}

/* ---- GetTopicAttributes, ListTagsForResource */

struct sums {
    unsigned confirmed, pending;
};

static int count_one(void *context, const State__Subscription *record)
{
    struct sums *sums = context;

    *(record->confirmed_ms != 0 ? &sums->confirmed : &sums->pending) += 1;
    return WALK_ON;
}

static char *deliveries_text(const struct delivery_policy *policy, bool of_topic)
{
    scope(buffer_fini) struct buffer text = {0};

    delivery_policy_print(policy, of_topic, &text);
    return mem_string(buffer_text(&text));
}

int render_get_topic_attributes(struct render *render)
{
    const Sns__GetTopicAttributesRequest *request = render->request;
    Sns__GetTopicAttributesResponse *response = render->response;
    scope(topic_record_free) State__Topic *topic = NULL;
    scope(text_free) char *arn = NULL;
    struct delivery_policy deliveries;
    struct sums sums = {0};
    int r = find_topic(render, request->topic_arn, &topic);

    if (r == 0)
        r = table_subscriptions(render->txn, topic->name, "", false, count_one, &sums);
    if (r != 0)
        return render_up(r);
    arn = topic_arn(render->settings, topic->name);
    deliveries = topic_delivery_policy(topic);
    if (!attributes_get(topic->attributes, topic->n_attributes, "Policy"))
        ADD(response, attributes,
            entry_new("Policy", mem_format(DEFAULT_POLICY, arn, render->settings->account)));
    if (!attributes_get(topic->attributes, topic->n_attributes, "DisplayName"))
        ADD(response, attributes, entry_new("DisplayName", mem_string("")));
    for (size_t i = 0; i < topic->n_attributes; i++)
        ADD(response, attributes,
            entry_new(topic->attributes[i]->key, mem_string(topic->attributes[i]->value)));
    ADD(response, attributes, entry_new("TopicArn", steal(arn)));
    ADD(response, attributes, entry_new("Owner", mem_string(render->settings->account)));
    ADD(response, attributes,
        entry_new("SubscriptionsConfirmed", mem_format("%u", sums.confirmed)));
    ADD(response, attributes, entry_new("SubscriptionsPending", mem_format("%u", sums.pending)));
    ADD(response, attributes, entry_new("SubscriptionsDeleted", mem_string("0")));
    ADD(response, attributes,
        entry_new("EffectiveDeliveryPolicy", deliveries_text(&deliveries, true)));
    return 0;
}

int render_list_tags_of_topic(struct render *render)
{
    const Sns__ListTagsForResourceRequest *request = render->request;
    Sns__ListTagsForResourceResponse *response = render->response;
    scope(topic_record_free) State__Topic *topic = NULL;
    int r = find_topic(render, request->resource_arn, &topic);

    if (r != 0)
        return render_up(r);
    MOVE_LIST(response, tags, topic, tags);
    return 0;
}

/* ---- GetSubscriptionAttributes */

static void add_flag(Sns__GetSubscriptionAttributesResponse *response, const char *name, bool value)
{
    ADD(response, attributes, entry_new(name, mem_string(value ? "true" : "false")));
}

static int find_subscription(struct render *render, const char *arn, State__Subscription **out)
{
    struct topic_reference reference;
    int r = topic_reference_read(arn, &reference)
                ? table_subscription(render->txn, reference.topic, reference.subscription, out)
                : TABLE_ABSENT;

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                 "Subscription does not exist")
                 : err_up(r);
}

static bool has(const State__Subscription *record, const char *name)
{
    return attributes_get(record->attributes, record->n_attributes, name) != NULL;
}

int render_get_subscription_attributes(struct render *render)
{
    const Sns__GetSubscriptionAttributesRequest *request = render->request;
    Sns__GetSubscriptionAttributesResponse *response = render->response;
    scope(subscription_record_free) State__Subscription *record = NULL;
    scope(topic_record_free) State__Topic *topic = NULL;
    struct delivery_policy deliveries;
    int r = find_subscription(render, request->subscription_arn, &record);

    if (r == 0)
        r = table_topic(render->txn, record->topic, &topic);
    if (r != 0)
        return render_up(r);
    deliveries = subscription_delivery_policy(topic, record);
    for (size_t i = 0; i < record->n_attributes; i++)
        if (has(record, "FilterPolicy") || /* Without one, SNS does not tell its scope. */
            strcmp(record->attributes[i]->key, "FilterPolicyScope") != 0)
            ADD(response, attributes,
                entry_new(record->attributes[i]->key, mem_string(record->attributes[i]->value)));
    if (!has(record, "RawMessageDelivery"))
        add_flag(response, "RawMessageDelivery", false);
    if (has(record, "FilterPolicy") && !has(record, "FilterPolicyScope"))
        ADD(response, attributes, entry_new("FilterPolicyScope", mem_string("MessageAttributes")));
    ADD(response, attributes,
        entry_new("SubscriptionArn", subscription_arn(render->settings, record)));
    ADD(response, attributes, entry_new("TopicArn", topic_arn(render->settings, record->topic)));
    ADD(response, attributes, entry_new("Owner", mem_string(render->settings->account)));
    ADD(response, attributes, entry_new("Protocol", mem_string(record->protocol)));
    ADD(response, attributes, entry_new("Endpoint", mem_string(record->endpoint)));
    add_flag(response, "PendingConfirmation", record->confirmed_ms == 0);
    add_flag(response, "ConfirmationWasAuthenticated", record->authenticated);
    if (protocol_is_http(record->protocol))
        ADD(response, attributes,
            entry_new("EffectiveDeliveryPolicy", deliveries_text(&deliveries, false)));
    return 0;
}

/* ---- lists */

/* What is after the last entry of a page: its key. */
struct page {
    struct render *render;
    const char *name; /* Of the listing. */
    size_t count;
    uint8_t last[PAGE_POSITION_MAX];
    size_t last_len;
    bool more;
};

/* The position where the page begins, "" at first. Its parts end with NUL. */
static int page_begin(struct page *page, const char *token, char after[PAGE_POSITION_MAX + 2])
{
    uint8_t position[PAGE_POSITION_MAX];
    size_t len = 0;

    memset(after, 0, PAGE_POSITION_MAX + 2);
    if (!token || !*token)
        return 0;
    if (page_position(page->name, token, position, &len) != 0)
        return render_refuse(page->render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid parameter: NextToken");
    memcpy(after, position, len);
    return 0;
}

/* Is there room for an entry with this key? */
static bool page_goes_on(struct page *page, const char *first, const char *second)
{
    size_t len = strlen(first) + 1;

    if (page->count == LIMIT_PAGE) {
        page->more = true;
        return false;
    }
    page->count++;
    memcpy(page->last, first, len);
    memcpy(page->last + len, second, strlen(second));
    page->last_len = len + strlen(second);
    return true;
}

static char *page_end(const struct page *page)
{
    return page->more ? page_token(page->name, (struct bytes){page->last, page->last_len}) : NULL;
}

static int add_topic(void *context, const State__Topic *topic)
{
    struct page *page = context;
    Sns__ListTopicsResponse *response = page->render->response;
    Sns__Topic *item;

    if (!page_goes_on(page, topic->name, ""))
        return WALK_STOP;
    item = (Sns__Topic *)message_new(&sns__topic__descriptor);
    item->topic_arn = topic_arn(page->render->settings, topic->name);
    ADD(response, topics, item);
    return WALK_ON;
}

int render_list_topics(struct render *render)
{
    const Sns__ListTopicsRequest *request = render->request;
    Sns__ListTopicsResponse *response = render->response;
    struct page page = {.render = render, .name = "ListTopics"};
    char after[PAGE_POSITION_MAX + 2];
    int r = page_begin(&page, request->next_token, after);

    if (r == 0)
        r = table_topics(render->txn, after, add_topic, &page);
    response->next_token = page_end(&page);
    return render_up(r);
}

/* One that is not confirmed has no ARN in lists. */
static Sns__Subscription *subscription_item(const struct render *render,
                                            const State__Subscription *record)
{
    Sns__Subscription *item = (Sns__Subscription *)message_new(&sns__subscription__descriptor);

    item->subscription_arn = record->confirmed_ms != 0 ? subscription_arn(render->settings, record)
                                                       : mem_string("PendingConfirmation");
    item->owner = mem_string(render->settings->account);
    item->protocol = mem_string(record->protocol);
    item->endpoint = mem_string(record->endpoint);
    item->topic_arn = topic_arn(render->settings, record->topic);
    return item;
}

struct subscription_page {
    struct page page;
    Sns__Subscription ***items; /* In the response, as is their count. */
    size_t *count;
};

static int add_subscription(void *context, const State__Subscription *record)
{
    struct subscription_page *page = context;

    if (!page_goes_on(&page->page, record->topic, record->id))
        return WALK_STOP;
    *page->items = mem_resize(*page->items, *page->count + 1, sizeof **page->items);
    (*page->items)[(*page->count)++] = subscription_item(page->page.render, record);
    return WALK_ON;
}

int render_list_subscriptions(struct render *render)
{
    const Sns__ListSubscriptionsRequest *request = render->request;
    Sns__ListSubscriptionsResponse *response = render->response;
    struct subscription_page page = {{.render = render, .name = "ListSubscriptions"},
                                     &response->subscriptions,
                                     &response->n_subscriptions};
    char after[PAGE_POSITION_MAX + 2];
    int r = page_begin(&page.page, request->next_token, after);

    if (r == 0)
        r = table_subscriptions(render->txn, after, after + strlen(after) + 1, true,
                                add_subscription, &page);
    response->next_token = page_end(&page.page);
    return render_up(r);
}

int render_list_subscriptions_by_topic(struct render *render)
{
    const Sns__ListSubscriptionsByTopicRequest *request = render->request;
    Sns__ListSubscriptionsByTopicResponse *response = render->response;
    struct subscription_page page = {{.render = render, .name = "ListSubscriptionsByTopic"},
                                     &response->subscriptions,
                                     &response->n_subscriptions};
    scope(topic_record_free) State__Topic *topic = NULL;
    char after[PAGE_POSITION_MAX + 2];
    int r = find_topic(render, request->topic_arn, &topic);

    if (r == 0)
        r = page_begin(&page.page, request->next_token, after);
    if (r == 0)
        r = table_subscriptions(render->txn, topic->name, *after ? after + strlen(after) + 1 : "",
                                false, add_subscription, &page);
    response->next_token = page_end(&page.page);
    return render_up(r);
}
