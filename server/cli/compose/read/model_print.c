#include <ctype.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/cli/compose/read/read.h"

#define PLAIN_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:"

/* Return whether every version of YAML reads this as a string without quotes. */
static bool can_be_plain(const char *text)
{
    static const char *const words[] = {"true", "false", "null", "yes", "no",
                                        "on",   "off",   "y",    "n"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasecmp(text, words[i]) == 0)
            return false;
    return (isalpha((unsigned char)*text) || *text == '/') && !text[strspn(text, PLAIN_CHARS)] &&
           !text_ends_with(text, ":");
}

/* Append JSON, in which control characters are escaped as YAML requires. */
static void print_json(const json_t *value, struct buffer *out)
{
    scope(text_free) char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_INDENT(2) |
                                                        JSON_SORT_KEYS | JSON_REAL_PRECISION(15));
    char escape[SAFE_TEXT_ESCAPE_BYTES];

    for (size_t at = 0, len; text[at]; at += len) {
        len = safe_text_next(text + at, escape);
        if (text[at] == '$')
            buffer_append_text(out, "$$");
        else if (*escape && text[at] != '\n')
            buffer_append_text(out, escape);
        else
            buffer_append(out, text + at, len);
    }
}

static bool is_block(const json_t *value)
{
    return json_object_size(value) > 0 || json_array_size(value) > 0;
}

/* The first line is already indented, and the last gets no newline. */
static void print_yaml(struct project *project, json_t *value, int indent, struct buffer *out)
{
    if (json_is_string(value) && can_be_plain(json_string_value(value)))
        buffer_append_text(out, json_string_value(value));
    else if (!is_block(value))
        print_json(value, out);
    foreach_item (item, json_is_object(value) ? sorted_keys(project, value) : value) {
        json_t *member = json_object_get(value, json_string_value(item));

        if (item_index > 0)
            buffer_append_format(out, "\n%*s", indent, "");
        if (member)
            print_yaml(project, item, 0, out);
        if (is_block(member))
            buffer_append_format(out, ":\n%*s", indent + 2, "");
        else
            buffer_append_text(out, member ? ": " : "- ");
        print_yaml(project, member ? member : item, indent + 2, out);
    }
}

void model_print(struct project *project, bool as_json, struct buffer *out)
{
    if (as_json)
        print_json(project->model, out);
    else
        print_yaml(project, project->model, 0, out);
    buffer_append_text(out, "\n");
}
