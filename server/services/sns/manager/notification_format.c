#include "server/services/sns/manager/notification_format.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/envelope.h"
#include "server/services/sns/api/names.h"

#define VERSION "Version=2010-03-31"
#define AGENT   "User-Agent: Amazon Simple Notification Service Agent"

enum { MAIL_LINE = 76 };

/* The content for one message. All strings are owned, unless noted. */
struct content {
    const char *type;    /* "Notification", "SubscriptionConfirmation" */
    const char *subject; /* Borrowed; may be NULL. */
    char *text;          /* The text for this protocol. */
    char *time;
    char *topic_arn;
    char *subscription_arn;
    char *link; /* To confirm, or to unsubscribe. */
};

static void content_fini(struct content *content)
{
    free(content->text);
    free(content->time);
    free(content->topic_arn);
    free(content->subscription_arn);
    free(content->link);
}

/* ---- content */

static char *time_text(uint64_t ms)
{
    struct buffer text = {0};

    timestamp_print((int64_t)ms, &text);
    buffer_append_text(&text, "");
    return (char *)(uintptr_t)buffer_text(&text);
}

static void fill(const struct notification_origin *origin, const State__Subscription *to,
                 const State__TopicMessage *message, struct content *out)
{
    out->topic_arn = topic_arn(origin->settings, to->topic);
    out->subscription_arn = subscription_arn(origin->settings, to);
    out->time = time_text(message->created_ms);
    if (message->subscription_seq != 0) {
        out->type = "SubscriptionConfirmation";
        out->text = mem_format("You have chosen to subscribe to the topic %s.\nTo confirm the "
                               "subscription, visit the SubscribeURL included in this message.",
                               out->topic_arn);
        out->link = mem_format("%s/?Action=ConfirmSubscription&" VERSION "&TopicArn=%s&Token=%s",
                               origin->url, out->topic_arn, to->token);
        return;
    }
    out->type = "Notification";
    out->subject = *message->subject ? message->subject : NULL;
    out->text = envelope_text(message, to->protocol);
    out->link = mem_format("%s/?Action=Unsubscribe&" VERSION "&SubscriptionArn=%s", origin->url,
                           out->subscription_arn);
}

static bool is_confirmation_request(const struct content *content)
{
    return strcmp(content->type, "Notification") != 0;
}

/* ---- the signature, over SNS's list of names and values */

static void put_line(struct buffer *out, const char *name, const char *value)
{
    if (value)
        buffer_append_format(out, "%s\n%s\n", name, value);
}

static void sign(const struct notification_origin *origin, const State__Subscription *to,
                 const State__TopicMessage *message, const struct content *content,
                 struct buffer *out)
{
    scope(buffer_fini) struct buffer text = {0}, signature = {0};
    bool is_confirmation = is_confirmation_request(content);

    put_line(&text, "Message", content->text);
    put_line(&text, "MessageId", message->id);
    put_line(&text, is_confirmation ? "SubscribeURL" : "Subject",
             is_confirmation ? content->link : content->subject);
    put_line(&text, "Timestamp", content->time);
    put_line(&text, "Token", is_confirmation ? to->token : NULL);
    put_line(&text, "TopicArn", content->topic_arn);
    put_line(&text, "Type", content->type);
    authority_sign(origin->authority, (struct bytes){text.base, text.len}, &signature);
    base64_append((struct bytes){signature.base, signature.len}, out);
}

/* ---- JSON */

static void put_json(const struct notification_origin *origin, const State__Subscription *to,
                     const State__TopicMessage *message, const struct content *content,
                     struct buffer *out)
{
    bool is_confirmation = is_confirmation_request(content);
    scope(buffer_fini) struct buffer signature = {0};
    scope(text_free) char *signer = NULL;

    if (origin->authority) {
        signer = mem_format("%s/%s", origin->url, origin->signer);
        sign(origin, to, message, content, &signature);
    }
    envelope_print(&(struct envelope){.type = content->type,
                                      .token = is_confirmation ? to->token : NULL,
                                      .topic_arn = content->topic_arn,
                                      .subject = content->subject,
                                      .text = content->text,
                                      .subscribe_url = is_confirmation ? content->link : NULL,
                                      .signature = signer ? buffer_text(&signature) : NULL,
                                      .signer_url = signer,
                                      .unsubscribe_url = is_confirmation ? NULL : content->link},
                   message, out);
}

/* ---- chat programs */

/* This is for people to read, so a confirmation request has its link in the text. */
static char *plain_text(const struct content *content)
{
    if (is_confirmation_request(content))
        return mem_format("You have chosen to subscribe to the topic %s.\nTo confirm the "
                          "subscription, visit %s",
                          content->topic_arn, content->link);
    return content->subject ? mem_format("%s\n%s", content->subject, content->text)
                            : mem_string(content->text);
}

static void put_chat(const char *member, const struct content *content, struct buffer *out)
{
    scope(text_free) char *text = plain_text(content);

    buffer_append_format(out, "{\"%s\":", member);
    json_print_text(text, out);
    buffer_append_text(out, "}");
}

/* ---- email */

/* Append header text as an encoded word, which works for any language. */
static void put_encoded_word(struct buffer *out, const char *text)
{
    scope(buffer_fini) struct buffer encoded = {0};

    base64_append(text_bytes(text), &encoded);
    buffer_append_format(out, "=?UTF-8?B?%s?=", buffer_text(&encoded));
}

/* Append base64 in short lines, so that no mail server truncates or changes them. */
static void put_encoded(struct buffer *out, struct bytes text)
{
    scope(buffer_fini) struct buffer encoded = {0};

    base64_append(text, &encoded);
    for (size_t at = 0; at < encoded.len; at += MAIL_LINE) {
        size_t len = encoded.len - at < MAIL_LINE ? encoded.len - at : MAIL_LINE;

        buffer_append(out, (const char *)encoded.base + at, len);
        buffer_append_text(out, "\r\n");
    }
}

static void put_mail_text(const struct notification_origin *origin, const State__Subscription *to,
                          const State__TopicMessage *message, const struct content *content,
                          struct buffer *out)
{
    if (strcmp(to->protocol, "email-json") == 0)
        put_json(origin, to, message, content, out);
    else if (is_confirmation_request(content))
        buffer_append_format(out,
                             "You have chosen to subscribe to the topic:\n%s\n\nTo confirm this "
                             "subscription, click or visit the link below (If this was in error no "
                             "action is necessary):\n%s\n",
                             content->topic_arn, content->link);
    else
        buffer_append_format(out,
                             "%s\n\n--\nIf you wish to stop receiving notifications from this "
                             "topic, please click or visit the link below to unsubscribe:\n%s\n",
                             content->text, content->link);
}

static void put_mail(const struct notification_origin *origin, const State__Topic *topic,
                     const State__Subscription *to, const State__TopicMessage *message,
                     const struct content *content, struct buffer *out)
{
    scope(buffer_fini) struct buffer text = {0};
    const char *name = attributes_get(topic->attributes, topic->n_attributes, "DisplayName");
    const char *subject = content->subject ? content->subject : "AWS Notification Message";

    put_mail_text(origin, to, message, content, &text);
    buffer_append_text(out, "From: ");
    put_encoded_word(out, name ? name : "Notifications");
    buffer_append_format(
        out, " <%s>\r\nTo: %s\r\nSubject: %s\r\nMessage-ID: <%s@%s>\r\n", origin->from,
        to->endpoint,
        is_confirmation_request(content) ? "AWS Notification - Subscription Confirmation" : subject,
        message->id, strchr(origin->from, '@') + 1);
    buffer_append_text(out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
                            "Content-Type: text/plain; charset=UTF-8\r\n"
                            "Content-Transfer-Encoding: base64\r\n\r\n");
    put_encoded(out, (struct bytes){text.base, text.len});
}

/* ---- the whole notification */

/* Takes ownership of `header`. */
static void put_header(struct notification *out, char *header)
{
    must(out->header_count < NOTIFICATION_HEADERS);
    out->headers[out->header_count++] = header;
}

static void put_headers(const State__Subscription *to, const State__TopicMessage *message,
                        const struct content *content, const char *type, struct notification *out)
{
    put_header(out, mem_format("Content-Type: %s", type));
    put_header(out, mem_string(AGENT));
    put_header(out, mem_format("x-amz-sns-message-type: %s", content->type));
    put_header(out, mem_format("x-amz-sns-message-id: %s", message->id));
    put_header(out, mem_format("x-amz-sns-topic-arn: %s", content->topic_arn));
    if (!is_confirmation_request(content))
        put_header(out, mem_format("x-amz-sns-subscription-arn: %s", content->subscription_arn));
    if (!is_confirmation_request(content) && subscription_is_raw(to))
        put_header(out, mem_string("x-amz-sns-rawdelivery: true"));
}

void notification_format(const struct notification_origin *origin, const State__Topic *topic,
                         const State__Subscription *to, const State__TopicMessage *message,
                         const struct delivery_policy *policy, struct notification *out)
{
    const char *member = endpoint_member(to->protocol, to->endpoint);
    const char *type = *policy->content_type ? policy->content_type : "text/plain; charset=UTF-8";
    struct content content = {0};

    *out = (struct notification){0};
    fill(origin, to, message, &content);
    if (protocol_is_email(to->protocol)) {
        put_mail(origin, topic, to, message, &content, &out->body);
    } else {
        put_headers(to, message, &content, member ? "application/json" : type, out);
        if (member)
            put_chat(member, &content, &out->body);
        else if (subscription_is_raw(to) && !is_confirmation_request(&content))
            buffer_append_text(&out->body, content.text);
        else
            put_json(origin, to, message, &content, &out->body);
    }
    content_fini(&content);
}

void notification_fini(struct notification *notification)
{
    buffer_fini(&notification->body);
    for (size_t i = 0; i < notification->header_count; i++)
        free(notification->headers[i]);
    *notification = (struct notification){0};
}
