#include "proto/codec/yaml_json.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "server/base/bom.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"

/* libyaml's run time is quadratic in the depth and in the number of anchors. Aliases can form
 * cycles, or expand a small input enormously. */
enum { DEPTH_MAX = 32, ANCHORS_MAX = 256, NODES_MAX = 100000, TEXT_BYTES_MAX = 4 << 20 };

#define TOO_DEEP        "it is nested more than 32 levels deep"
#define NO_BREAK_SPACE  "\u00a0"
#define USE_PLAIN_SPACE "replace the no-break space (U+00A0) with a plain one"

struct yaml_reader {
    yaml_document_t *document;
    size_t nodes, text_bytes;
    bool builds_tree; /* For yaml_read_tree(). */
    const char *problem;
    size_t problem_line; /* 0: unknown. */
};

static void refuse(struct yaml_reader *yaml_reader, const yaml_node_t *node, const char *problem)
{
    if (yaml_reader->problem)
        return;
    yaml_reader->problem = problem;
    yaml_reader->problem_line = node->start_mark.line + 1;
}

static json_t *read_plain_scalar(const char *text)
{
    char *end;
    long long number = strtoll(text, &end, 10);

    if (*text && !*end)
        return json_integer(number);
    if (!strcmp(text, "true") || !strcmp(text, "false"))
        return json_boolean(*text == 't');
    return !*text || !strcmp(text, "null") || !strcmp(text, "~") ? json_null() : json_string(text);
}

static json_t *read_node(struct yaml_reader *yaml_reader, int index, int depth);

static json_t *read_list(struct yaml_reader *yaml_reader, const yaml_node_t *node, int depth)
{
    json_t *list = json_array();

    for (const yaml_node_item_t *item = node->data.sequence.items.start;
         item < node->data.sequence.items.top; item++)
        json_array_append_new(list, read_node(yaml_reader, *item, depth));
    return list;
}

/* Replace the member << with the members of its mappings. Earlier ones win. */
static void merge_members(struct yaml_reader *yaml_reader, const yaml_node_t *node, json_t *object)
{
    json_auto_t *merged = json_incref(json_object_get(object, "<<"));
    json_t *list = json_object_get(merged, "value");
    size_t count = json_is_array(list) ? json_array_size(list) : merged != NULL;

    json_object_del(object, "<<");
    for (size_t i = 0; i < count; i++) {
        json_t *source = json_is_array(list) ? json_array_get(list, i) : merged;

        if (json_object_update_missing(object, json_object_get(source, "value")) < 0)
            refuse(yaml_reader, node, "<< must be a mapping or a list of mappings");
    }
}

static json_t *read_members(struct yaml_reader *yaml_reader, const yaml_node_t *node, int depth)
{
    json_t *object = json_object();

    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top && !yaml_reader->problem; pair++) {
        const yaml_node_t *key = yaml_document_get_node(yaml_reader->document, pair->key);
        const char *name;
        json_t *value;

        if (!key || key->type != YAML_SCALAR_NODE) {
            if (yaml_reader->builds_tree)
                refuse(yaml_reader, node, "a key is not a string (quote values that start with {)");
            continue;
        }
        name = (const char *)key->data.scalar.value;
        yaml_reader->text_bytes += key->data.scalar.length;
        value = read_node(yaml_reader, pair->value, depth);
        if (yaml_reader->builds_tree) {
            json_object_set_new(value, "line", json_integer((json_int_t)key->start_mark.line + 1));
            if (json_object_get(object, name))
                refuse(yaml_reader, key, "a key is repeated");
            if (text_starts_with(name, NO_BREAK_SPACE) || text_ends_with(name, NO_BREAK_SPACE))
                refuse(yaml_reader, key, USE_PLAIN_SPACE);
        }
        json_object_set_new(object, name, value);
    }
    if (yaml_reader->builds_tree)
        merge_members(yaml_reader, node, object);
    return object;
}

static bool is_plain(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

static json_t *read_scalar(struct yaml_reader *yaml_reader, const yaml_node_t *node)
{
    const char *text = (const char *)node->data.scalar.value;

    if (!yaml_reader->builds_tree)
        return is_plain(node) ? read_plain_scalar(text) : json_string(text);
    if (strlen(text) != node->data.scalar.length)
        refuse(yaml_reader, node, "a string contains a NUL character");
    return json_string(text);
}

static json_t *read_node(struct yaml_reader *yaml_reader, int index, int depth)
{
    const yaml_node_t *node = yaml_document_get_node(yaml_reader->document, index);
    json_t *value;

    if (node && node->type == YAML_SCALAR_NODE)
        yaml_reader->text_bytes += node->data.scalar.length;
    if (node && yaml_reader->builds_tree)
        yaml_reader->text_bytes += strlen((const char *)node->tag);
    if (depth > DEPTH_MAX)
        yaml_reader->problem = TOO_DEEP;
    if (++yaml_reader->nodes > NODES_MAX || yaml_reader->text_bytes > TEXT_BYTES_MAX)
        yaml_reader->problem = "it expands to more than 100,000 values or 4 MiB";
    if (!node || yaml_reader->problem)
        return json_null();
    value = node->type == YAML_SEQUENCE_NODE  ? read_list(yaml_reader, node, depth + 1)
            : node->type == YAML_MAPPING_NODE ? read_members(yaml_reader, node, depth + 1)
                                              : read_scalar(yaml_reader, node);
    if (!yaml_reader->builds_tree)
        return value;
    return json_pack("{s:o, s:I, s:o, s:b}", "value", value, "line",
                     (json_int_t)node->start_mark.line + 1, "tag",
                     json_string_nocheck((const char *)node->tag), "plain", is_plain(node));
}

static void parser_init(yaml_parser_t *parser, struct bytes text)
{
    int is_ready = yaml_parser_initialize(parser);

    must(is_ready); /* Fails only if memory runs out. */
    yaml_parser_set_input_string(parser, text.base, text.len);
}

static bool has_anchor(const yaml_event_t *event)
{
    return (event->type == YAML_SCALAR_EVENT && event->data.scalar.anchor) ||
           (event->type == YAML_SEQUENCE_START_EVENT && event->data.sequence_start.anchor) ||
           (event->type == YAML_MAPPING_START_EVENT && event->data.mapping_start.anchor);
}

/* Return why the first document would be too expensive to load, or NULL. Syntax errors are left to
 * the loader. */
static const char *check_limits(struct bytes text)
{
    yaml_event_type_t type = YAML_STREAM_START_EVENT;
    int depth = 0, anchors = 0;
    yaml_parser_t parser;
    yaml_event_t event;

    parser_init(&parser, text);
    while (type != YAML_DOCUMENT_END_EVENT && type != YAML_STREAM_END_EVENT && depth <= DEPTH_MAX &&
           yaml_parser_parse(&parser, &event)) {
        type = event.type;
        depth += type == YAML_SEQUENCE_START_EVENT || type == YAML_MAPPING_START_EVENT;
        depth -= type == YAML_SEQUENCE_END_EVENT || type == YAML_MAPPING_END_EVENT;
        anchors += has_anchor(&event);
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    if (anchors > ANCHORS_MAX)
        return "it has more than 256 anchors";
    return depth > DEPTH_MAX ? TOO_DEEP : NULL;
}

/* Refuse any content after the first document. */
static void check_end(struct yaml_reader *yaml_reader, yaml_parser_t *parser)
{
    yaml_event_type_t type = YAML_DOCUMENT_END_EVENT;
    yaml_event_t event;

    while (type != YAML_STREAM_END_EVENT && !yaml_reader->problem &&
           yaml_parser_parse(parser, &event)) {
        type = event.type;
        if (type == YAML_MAPPING_START_EVENT || type == YAML_SEQUENCE_START_EVENT ||
            (type == YAML_SCALAR_EVENT && event.data.scalar.length > 0)) {
            yaml_reader->problem = "only one document is allowed, but a second starts";
            yaml_reader->problem_line = event.start_mark.line + 1;
        }
        yaml_event_delete(&event);
    }
}

/* Errors of the encoding have an offset instead of a line. */
static size_t problem_line(const yaml_parser_t *parser, struct bytes text)
{
    size_t line = parser->problem_mark.line + 1;

    for (size_t i = 0; i < parser->problem_offset && i < text.len; i++)
        line += ((const char *)text.base)[i] == '\n';
    return line;
}

/* Return the fix for a line that looks right but is not YAML, or NULL. */
static const char *fix_for(const char *line, bool is_reported)
{
    const size_t indent = strspn(line, " \t");
    const char *text = line + indent;

    if (*text == '#')
        return NULL;
    if (text_starts_with(text, NO_BREAK_SPACE) || text_starts_with(text, "-" NO_BREAK_SPACE) ||
        strstr(text, ":" NO_BREAK_SPACE))
        return USE_PLAIN_SPACE;
    if (text_starts_with(line, "```"))
        return "remove the Markdown fence (```)";
    return is_reported && memchr(line, '\t', indent) ? "indent with spaces instead of tabs" : NULL;
}

/* Replace libyaml's message, which speaks of tokens and may name the line after the faulty one. */
static void explain(struct yaml_reader *yaml_reader, struct bytes text)
{
    scope(text_free) char *copy = mem_format("%.*s", (int)text.len, (const char *)text.base);
    const size_t reported = yaml_reader->problem_line;
    const char *fix = NULL;
    size_t fix_line = 0;
    char *rest = copy + bom_length(copy);

    for (size_t number = 1; rest && number <= reported; number++) {
        const char *line = strsep(&rest, "\n");
        const char *found = fix_for(line, number == reported);

        if (found || (number < reported && !strchr("#", line[strspn(line, " \r")]))) {
            fix = found;
            fix_line = number;
        }
    }
    if (fix) {
        yaml_reader->problem = fix;
        yaml_reader->problem_line = fix_line;
    }
}

static json_t *read_text(struct bytes text, bool builds_tree, char **out_problem)
{
    yaml_document_t document;
    struct yaml_reader reader = {
        .document = &document, .builds_tree = builds_tree, .problem = check_limits(text)};
    json_auto_t *json = NULL;
    yaml_parser_t parser;

    parser_init(&parser, text);
    if (!reader.problem && yaml_parser_load(&parser, &document)) {
        json = yaml_document_get_root_node(&document) ? read_node(&reader, 1, 0) : NULL;
        if (!json)
            reader.problem = "it is empty";
        yaml_document_delete(&document);
        if (builds_tree)
            check_end(&reader, &parser);
    }
    if (parser.error != YAML_NO_ERROR) {
        reader.problem = parser.problem ? parser.problem : "it is not valid YAML";
        reader.problem_line = problem_line(&parser, text);
        if (builds_tree)
            explain(&reader, text);
    }
    if (reader.problem && out_problem)
        *out_problem = reader.problem_line
                           ? mem_format("%s in line %zu", reader.problem, reader.problem_line)
                           : mem_string(reader.problem);
    yaml_parser_delete(&parser);
    return reader.problem ? NULL : steal(json);
}

json_t *yaml_read(struct bytes text, char **out_problem)
{
    return read_text(text, false, out_problem);
}

json_t *yaml_read_tree(struct bytes text, char **out_problem)
{
    return read_text(text, true, out_problem);
}
