#include "server/api/kit/rules.h"

#include <inttypes.h>
#include <string.h>

#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "server/api/kit/fields.h"
#include "server/api/operation.h"

/* One row, applied to one field of a message. */
struct subject {
    struct check *check;
    const struct operation *operation;
    const struct field_rule *rule;
    const ProtobufCMessage *message;
    const ProtobufCFieldDescriptor *field;
    struct buffer name; /* Built on demand for error messages. */
};

static bool has_word(const char *words, const char *word)
{
    size_t len = strlen(word);

    for (const char *at = words; (at = strstr(at, word)); at += len)
        if ((at == words || at[-1] == ' ') && (!at[len] || at[len] == ' '))
            return true;
    return false;
}

bool field_rule_applies(const struct field_rule *rule, const struct operation *operation,
                        const ProtobufCMessageDescriptor *type)
{
    const char *action = operation_action(operation);

    return (!rule->field || protobuf_c_message_descriptor_get_field_by_name(type, rule->field)) &&
           (!rule->only || has_word(rule->only, action)) &&
           (!rule->except || !has_word(rule->except, action));
}

/* Return the field's name as clients write it. */
static const char *name_of(struct subject *s)
{
    if (s->name.len == 0)
        json_name_append(s->message->descriptor, s->field->name, &s->name);
    return buffer_text(&s->name);
}

static bool is_list(const struct subject *s)
{
    return s->field->label == PROTOBUF_C_LABEL_REPEATED;
}

/* A single string or message counts as a list of one. */
static size_t count_of(const struct subject *s)
{
    return is_list(s) ? message_const_member(s->message, size_t, s->field->quantifier_offset) : 1;
}

static const void *element(const struct subject *s, size_t index)
{
    return is_list(s) ? message_const_member(s->message, void **, s->field->offset)[index]
                      : message_const_member(s->message, void *, s->field->offset);
}

/* Refuse with the row's own message. Returns false if it has none. */
static bool refuse_custom(struct subject *s, const char *value)
{
    scope(text_free) char *partial = NULL, *text = NULL;

    if (!s->rule->error)
        return false;
    partial = placeholder_fill(s->rule->error, "{max}", "%" PRId64, s->rule->max);
    text = placeholder_fill(partial, "{value}", QUOTED, value);
    check_refuse(s->check, s->operation->api->invalid, "%s", text);
    return true;
}

/* Return the quantity that `min` and `max` apply to. */
static int64_t size_of(const struct subject *s)
{
    if (is_list(s))
        return (int64_t)count_of(s);
    if (s->field->type == PROTOBUF_C_TYPE_STRING)
        return (int64_t)strlen(element(s, 0));
    return message_value_size(s->field->type) == sizeof(int64_t)
               ? message_const_member(s->message, int64_t, s->field->offset)
               : message_const_member(s->message, int32_t, s->field->offset);
}

static void check_bounds(struct subject *s)
{
    const struct field_rule *rule = s->rule;
    int64_t size = size_of(s);

    if ((size >= rule->min && size <= rule->max) || refuse_custom(s, ""))
        return;
    if (is_list(s) && size > rule->max)
        check_count(s->check, name_of(s), (size_t)size, (size_t)rule->max);
    else if (!is_list(s) && s->field->type != PROTOBUF_C_TYPE_STRING)
        check_range(s->check, name_of(s), true, size, rule->min, rule->max);
    else if (size > rule->max)
        check_length(s->check, name_of(s), element(s, 0), (size_t)rule->max);
    else
        check_parameter(s->check, "%s must have a length of at least %" PRId64 ".", name_of(s),
                        rule->min);
}

static void check_choice(struct subject *s, const char *text)
{
    for (const char *const *choice = s->rule->choices; *choice; choice++)
        if (strcmp(*choice, text) == 0)
            return;
    if (!refuse_custom(s, text))
        check_refuse(s->check, s->operation->api->invalid, "%s cannot have the value '" QUOTED "'.",
                     name_of(s), text);
}

static void check_element(struct subject *s, const void *value)
{
    const struct field_rule *rule = s->rule;

    if (rule->choices && value)
        check_choice(s, value);
    if (rule->text)
        rule->text(s->check, value);
    if (rule->rules && value)
        check_rules(s->check, s->operation, rule->rules, value);
    if (rule->check && value)
        rule->check(s->check, value);
}

static void check_field(struct subject *s)
{
    const struct field_rule *rule = s->rule;
    bool has_elements = rule->choices || rule->text || rule->rules || rule->check;

    if (rule->required && !message_has_value(s->message, rule->field) && !refuse_custom(s, ""))
        check_parameter(s->check, "%s can not be %s.", name_of(s), is_list(s) ? "empty" : "blank");
    if (rule->max != 0 && message_has(s->message, s->field))
        check_bounds(s);
    if (rule->unsupported && message_has_non_default(s->message, rule->field))
        check_unsupported(s->check, true, name_of(s));
    if (rule->tags)
        check_plain_tags(s->check, count_of(s),
                         message_const_member(s->message, Secrets__Tag **, s->field->offset));
    for (size_t i = 0; has_elements && i < count_of(s) && !s->check->problem; i++)
        check_element(s, element(s, i));
}

void check_rules(struct check *check, const struct operation *operation,
                 const struct field_rule *rules, const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;

    for (const struct field_rule *rule = rules; !field_rule_is_end(rule) && !check->problem;
         rule++) {
        struct subject s = {check, operation, rule, message, NULL, {0}};

        if (!field_rule_applies(rule, operation, type))
            continue;
        if (!rule->field) {
            rule->check(check, message);
            continue;
        }
        s.field = protobuf_c_message_descriptor_get_field_by_name(type, rule->field);
        check_field(&s);
        buffer_fini(&s.name);
    }
}
