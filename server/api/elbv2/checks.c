#include "server/api/elbv2/checks.h"

#include <string.h>

#include "proto/codec/message.h"

void check_word(struct check *check, const char *member, const char *value, const char *words,
                const char *unsupported)
{
    if (!value || word_is_among(value, words))
        return;
    if (word_is_among(value, unsupported))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                     "%s %s is not supported by Cais.", member, value);
    else
        check_invalid(check, "'" QUOTED "' is not a valid %s. It must be one of: %s", value, member,
                      words);
}

void check_given(struct check *check, const char *member, bool is_given)
{
    if (!is_given)
        check_invalid(check, "%s is missing.", member);
}

void check_balancing_name(struct check *check, const char *name)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-";
    size_t len = name ? strlen(name) : 0;

    if (len == 0 || len > BALANCING_NAME_CHARS || strspn(name, letters) < len || name[0] == '-' ||
        name[len - 1] == '-')
        check_invalid(check,
                      "Name '" QUOTED "' must have 1 to %d letters, digits and hyphens, and must "
                      "not start or end with a hyphen.",
                      name ? name : "", BALANCING_NAME_CHARS);
}

void check_arn(struct check *check, const char *member, const char *arn, enum balancing_kind kind)
{
    static const char *const names[] = {
        [BALANCING_NONE] = "resource",      [BALANCING_BALANCER] = "load balancer",
        [BALANCING_LISTENER] = "listener",  [BALANCING_RULE] = "listener rule",
        [BALANCING_GROUP] = "target group",
    };
    enum balancing_kind found = balancing_arn_parse(arn).kind;

    check_given(check, member, arn != NULL);
    if (kind == BALANCING_NONE ? found == BALANCING_NONE : found != kind)
        check_invalid(check, "'%.200s' is not a valid %s ARN", arn ? arn : "", names[kind]);
}

void check_arns(struct check *check, const char *member, size_t count, char *const *arns,
                enum balancing_kind kind)
{
    for (size_t i = 0; i < count && !check->problem; i++)
        check_arn(check, member, arns[i], kind);
}

void check_balancing_port(struct check *check, bool has_port, int32_t port)
{
    if (has_port && (port < 1 || port > BALANCING_PORT_MAX))
        check_invalid(check, "Port must be between 1 and %d", BALANCING_PORT_MAX);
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
