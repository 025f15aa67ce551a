#include "server/api/elbv2/checks.h"

#include <string.h>

#include "proto/codec/message.h"

void check_balancing_name(struct check *check, const char *name)
{
    static const char letters[] = ALPHANUMERIC "-";
    size_t len = name ? strlen(name) : 0;

    if (len == 0 || len > BALANCING_NAME_CHARS || strspn(name, letters) < len || name[0] == '-' ||
        name[len - 1] == '-')
        check_invalid(check,
                      "Name '" QUOTED "' must have 1 to %d letters, digits and hyphens, and must "
                      "not start or end with a hyphen.",
                      name ? name : "", BALANCING_NAME_CHARS);
}

static void check_arn(struct check *check, const char *arn, enum balancing_kind kind)
{
    static const char *const names[] = {
        [BALANCING_NONE] = "resource",      [BALANCING_BALANCER] = "load balancer",
        [BALANCING_LISTENER] = "listener",  [BALANCING_RULE] = "listener rule",
        [BALANCING_GROUP] = "target group",
    };
    enum balancing_kind found = balancing_arn_parse(arn).kind;

    if (kind == BALANCING_NONE ? found == BALANCING_NONE : found != kind)
        check_invalid(check, "'%.200s' is not a valid %s ARN", arn, names[kind]);
}

void check_balancer_arn(struct check *check, const char *arn)
{
    check_arn(check, arn, BALANCING_BALANCER);
}

void check_target_group_arn(struct check *check, const char *arn)
{
    check_arn(check, arn, BALANCING_GROUP);
}

void check_listener_arn(struct check *check, const char *arn)
{
    check_arn(check, arn, BALANCING_LISTENER);
}

void check_rule_arn(struct check *check, const char *arn)
{
    check_arn(check, arn, BALANCING_RULE);
}

void check_balancing_arn(struct check *check, const char *arn)
{
    check_arn(check, arn, BALANCING_NONE);
}

/* ---- empty strings */

/* An empty string is meaningful as an attribute value, as a tag value, and as a redirect's query,
 * where it means no query. */
static bool blank_is_meaningful(const char *field)
{
    return word_is_among(field, "value query");
}

static void drop_blanks_in(ProtobufCMessage *message)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;
        size_t count = is_list ? message_member(message, size_t, field->quantifier_offset) : 1;

        if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
            ProtobufCMessage **inner =
                is_list ? message_member(message, ProtobufCMessage **, field->offset)
                        : &message_member(message, ProtobufCMessage *, field->offset);

            for (size_t at = 0; at < count; at++)
                if (inner[at])
                    drop_blanks_in(inner[at]);
        } else if (field->type == PROTOBUF_C_TYPE_STRING && !is_list) {
            char **text = &message_member(message, char *, field->offset);

            if (*text && !**text && !blank_is_meaningful(field->name))
                message_set_text(text, NULL);
        }
    }
}

int drop_blanks(ProtobufCMessage *request, random_source *random_fill, char *secret)
{
    (void)random_fill;
    (void)secret;
    drop_blanks_in(request);
    return 0;
}
