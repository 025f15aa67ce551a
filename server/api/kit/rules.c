#include "server/api/kit/rules.h"

#include <inttypes.h>
#include <string.h>

#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "server/api/operation.h"
#include "server/base/text.h"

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

/* Look up a field by name. A search costs more than most checks, so each thread remembers where it
 * found the name. A stale hint only causes another search. */
static inline const ProtobufCFieldDescriptor *find_field(const ProtobufCMessageDescriptor *type,
                                                         const char *name)
{
    static _Thread_local uint8_t hints[1024];
    uint8_t *hint = &hints[((uintptr_t)type + (uintptr_t)name) % sizeof hints];
    const ProtobufCFieldDescriptor *field;

    if (*hint < type->n_fields) {
        field = &type->fields[*hint];
        if (field->name == name || strcmp(field->name, name) == 0)
            return field;
    }
    field = protobuf_c_message_descriptor_get_field_by_name(type, name);
    if (field)
        *hint = (uint8_t)(field - type->fields);
    return field;
}

static inline bool is_for_operation(const struct field_rule *rule,
                                    const struct operation *operation)
{
    return (!rule->only || has_word(rule->only, operation_action(operation))) &&
           (!rule->except || !has_word(rule->except, operation_action(operation)));
}

bool field_rule_applies(const struct field_rule *rule, const struct operation *operation,
                        const ProtobufCMessageDescriptor *type)
{
    return (!rule->field || find_field(type, rule->field)) && is_for_operation(rule, operation);
}

/* Return the field's name as clients write it. */
static const char *name_of(struct subject *s)
{
    if (s->rule->name)
        return s->rule->name;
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

static const void *elements_of(const struct subject *s)
{
    return is_list(s) ? message_const_member(s->message, void *, s->field->offset)
                      : (const char *)s->message + s->field->offset;
}

/* Return a string, a message or the name of an enum's value, or NULL if the field is absent. */
static inline const void *element(const struct subject *s, size_t index)
{
    const ProtobufCEnumValue *value;

    if (s->field->type != PROTOBUF_C_TYPE_ENUM)
        return ((void *const *)elements_of(s))[index];
    if (!message_has(s->message, s->field))
        return NULL;
    value = protobuf_c_enum_descriptor_get_value(s->field->descriptor,
                                                 ((const int *)elements_of(s))[index]);
    return value ? json_name_of_value(value) : "";
}

static bool skip(const char **text, const char *prefix)
{
    if (!text_starts_with(*text, prefix))
        return false;
    *text += strlen(prefix);
    return true;
}

/* One pass, because the client's text may itself look like a placeholder. */
static void fill_placeholders(struct subject *s, const char *at, const char *value,
                              struct buffer *out)
{
    while (*at) {
        if (skip(&at, "{name}"))
            buffer_append_text(out, name_of(s));
        else if (skip(&at, "{min}"))
            buffer_append_format(out, "%" PRId64, s->rule->min);
        else if (skip(&at, "{max}"))
            buffer_append_format(out, "%" PRId64, s->rule->max);
        else if (skip(&at, "{value}"))
            buffer_append_format(out, QUOTED, value);
        else if (skip(&at, "{owner}"))
            buffer_append_format(out, "%.255s", text_or(s->check->owner, ""));
        else if (skip(&at, "{choices}"))
            for (size_t i = 0; s->rule->choices && s->rule->choices[i]; i++)
                buffer_append_format(out, "%s%s", i > 0 ? " " : "", s->rule->choices[i]);
        else
            buffer_append(out, at++, 1);
    }
}

/* Refuse with one of the row's own messages. Returns false if `error` is NULL. */
static bool refuse_custom(struct subject *s, const char *error, const char *value)
{
    scope(buffer_fini) struct buffer text = {0};
    const struct field_rule *rule = s->rule;

    if (!error)
        return false;
    fill_placeholders(s, error, value, &text);
    if (rule->error_name)
        check_named(s->check, rule->error_name, "%s", buffer_text(&text));
    else if (rule->code || s->operation)
        check_refuse(s->check, rule->code ? rule->code : s->operation->api->invalid, "%s",
                     buffer_text(&text));
    else
        check_parameter(s->check, "%s", buffer_text(&text));
    return true;
}

/* Return the quantity that `min` and `max` apply to. */
static int64_t size_of(const struct subject *s)
{
    if (is_list(s))
        return (int64_t)count_of(s);
    if (s->field->type == PROTOBUF_C_TYPE_STRING)
        return (int64_t)(s->rule->in_chars ? count_characters(element(s, 0))
                                           : strlen(element(s, 0)));
    if (s->field->type == PROTOBUF_C_TYPE_BYTES)
        return (int64_t)message_const_member(s->message, ProtobufCBinaryData, s->field->offset).len;
    return message_value_size(s->field->type) == sizeof(int64_t)
               ? message_const_member(s->message, int64_t, s->field->offset)
               : message_const_member(s->message, int32_t, s->field->offset);
}

static void check_bounds(struct subject *s)
{
    const struct field_rule *rule = s->rule;
    int64_t size = size_of(s);
    bool is_text = !is_list(s) && s->field->type == PROTOBUF_C_TYPE_STRING;

    if ((size >= rule->min && size <= rule->max) ||
        refuse_custom(s, rule->error, is_text ? element(s, 0) : ""))
        return;
    if (is_list(s) && size > rule->max)
        check_count(s->check, name_of(s), (size_t)size, (size_t)rule->max);
    else if (!is_list(s) && !is_text)
        check_range(s->check, name_of(s), true, size, rule->min, rule->max);
    else if (size > rule->max)
        check_length(s->check, name_of(s), element(s, 0), (size_t)rule->max);
    else
        check_parameter(s->check, "%s must have a length of at least %" PRId64 ".", name_of(s),
                        rule->min);
}

static bool is_allowed(const struct field_rule *rule, const char *text)
{
    return (!rule->choices || text_in_list(text, rule->choices)) &&
           (!rule->charset || !text[strspn(text, rule->charset)]) &&
           (!rule->valid || rule->valid(text));
}

static void check_element(struct subject *s, size_t index)
{
    const struct field_rule *rule = s->rule;
    const void *value = element(s, index);

    if (rule->max_each && value && strlen(value) > rule->max_each)
        check_length(s->check, name_of(s), value, rule->max_each);
    if (rule->unsupported_choices && value && text_in_list(value, rule->unsupported_choices))
        check_refuse(s->check, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                     "%s %s is not supported by Cais.", name_of(s), (const char *)value);
    if (value && !is_allowed(rule, value))
        refuse_custom(s, text_or(rule->error, "{name} cannot have the value '{value}'."), value);
    if (rule->text && (value || !rule->optional))
        rule->text(s->check, value);
    if (rule->rules && value)
        check_rules(s->check, s->operation, rule->rules, value);
    if (rule->check && value)
        rule->check(s->check, value);
    for (size_t i = 0; rule->pair && i < index && !s->check->problem; i++)
        rule->pair(s->check, element(s, i), value);
}

/* Like message_has_value(), without its search in the common cases. */
static bool has_value(const struct subject *s)
{
    const char *text;

    if (is_list(s))
        return count_of(s) > 0;
    if (s->field->type != PROTOBUF_C_TYPE_STRING)
        return message_has_value(s->message, s->field->name);
    text = element(s, 0);
    return text && *text;
}

static void check_presence(struct subject *s)
{
    const struct field_rule *rule = s->rule;

    if (rule->present ? message_has(s->message, s->field) : has_value(s))
        return;
    if (!refuse_custom(s, rule->missing ? rule->missing : rule->error, ""))
        check_parameter(s->check, "%s can not be %s.", name_of(s), is_list(s) ? "empty" : "blank");
}

static void check_field(struct subject *s)
{
    const struct field_rule *rule = s->rule;
    bool has_elements = rule->max_each || rule->choices || rule->unsupported_choices ||
                        rule->charset || rule->valid || rule->text || rule->rules || rule->check ||
                        rule->pair;

    if (rule->missing || rule->required || rule->present)
        check_presence(s);
    if (rule->max != 0 && (rule->defaults_to_zero || message_has(s->message, s->field)))
        check_bounds(s);
    if (rule->unsupported && message_has_non_default(s->message, rule->field))
        check_unsupported(s->check, true, name_of(s));
    if (rule->is_name)
        check_name(s->check, name_of(s), element(s, 0));
    if (rule->tags)
        check_tags(s->check, s->field->descriptor == &ecs__tag__descriptor ? "tags" : "Tags",
                   count_of(s), elements_of(s));
    for (size_t i = 0; has_elements && i < count_of(s) && !s->check->problem; i++)
        check_element(s, i);
    if (rule->list && !s->check->problem)
        rule->list(s->check, count_of(s), elements_of(s));
    if (rule->is_owner)
        s->check->owner = element(s, 0);
}

/* Return whether the field is absent and the row allows that, as with most rows of most requests.
 */
static bool can_skip(const struct field_rule *rule, const ProtobufCMessage *message,
                     const ProtobufCFieldDescriptor *field)
{
    if (rule->missing || rule->required || rule->present || rule->defaults_to_zero || rule->text)
        return false;
    if (field->label == PROTOBUF_C_LABEL_REPEATED || field->type == PROTOBUF_C_TYPE_MESSAGE ||
        field->type == PROTOBUF_C_TYPE_STRING)
        return !message_const_member(message, void *, field->offset);
    return field->quantifier_offset &&
           !message_const_member(message, protobuf_c_boolean, field->quantifier_offset);
}

void check_rules(struct check *check, const struct operation *operation,
                 const struct field_rule *rules, const ProtobufCMessage *message)
{
    for (const struct field_rule *rule = rules; !field_rule_is_end(rule) && !check->problem;
         rule++) {
        const ProtobufCFieldDescriptor *field =
            rule->field ? find_field(message->descriptor, rule->field) : NULL;

        if (rule->field && (!field || can_skip(rule, message, field)))
            continue;
        if (!is_for_operation(rule, operation) || (rule->when && !rule->when(message)))
            continue;
        if (field) {
            struct subject s = {check, operation, rule, message, field, {0}};

            check_field(&s);
            if (s.name.len > 0)
                buffer_fini(&s.name);
        } else if (rule->rules) {
            check_rules(check, operation, rule->rules, message);
        } else {
            rule->check(check, message);
        }
    }
}
