#include "proto/codec/yaml_json.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"

/* libyaml's run time is quadratic in the depth and in the number of anchors. Aliases can form
 * cycles, or expand a small input enormously. */
enum { DEPTH_MAX = 32, ANCHORS_MAX = 256, NODES_MAX = 100000, TEXT_BYTES_MAX = 4 << 20 };

#define TOO_DEEP "it is nested more than 32 levels deep"

struct yaml_reader {
    yaml_document_t *document;
    size_t nodes, text_bytes;
    const char *problem;
};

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

static json_t *read_members(struct yaml_reader *yaml_reader, const yaml_node_t *node, int depth)
{
    json_t *object = json_object();

    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(yaml_reader->document, pair->key);

        if (!key || key->type != YAML_SCALAR_NODE || yaml_reader->problem)
            continue;
        yaml_reader->text_bytes += key->data.scalar.length;
        json_object_set_new(object, (const char *)key->data.scalar.value,
                            read_node(yaml_reader, pair->value, depth));
    }
    return object;
}

static json_t *read_node(struct yaml_reader *yaml_reader, int index, int depth)
{
    const yaml_node_t *node = yaml_document_get_node(yaml_reader->document, index);

    if (node && node->type == YAML_SCALAR_NODE)
        yaml_reader->text_bytes += node->data.scalar.length;
    if (depth > DEPTH_MAX)
        yaml_reader->problem = TOO_DEEP;
    if (++yaml_reader->nodes > NODES_MAX || yaml_reader->text_bytes > TEXT_BYTES_MAX)
        yaml_reader->problem = "it expands to more than 100,000 values or 4 MiB";
    if (!node || yaml_reader->problem)
        return json_null();
    switch (node->type) {
    case YAML_SEQUENCE_NODE:
        return read_list(yaml_reader, node, depth + 1);
    case YAML_MAPPING_NODE:
        return read_members(yaml_reader, node, depth + 1);
    case YAML_SCALAR_NODE:
        return node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE
                   ? read_plain_scalar((const char *)node->data.scalar.value)
                   : json_string((const char *)node->data.scalar.value);
    default:
        return json_null();
    }
}

static json_t *read_document(yaml_document_t *document, const char **out_problem)
{
    struct yaml_reader yaml_reader = {.document = document};
    json_t *json = yaml_document_get_root_node(document) ? read_node(&yaml_reader, 1, 0) : NULL;

    *out_problem = json ? yaml_reader.problem : "it is empty";
    if (!*out_problem)
        return json;
    json_decref(json);
    return NULL;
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

json_t *yaml_read(struct bytes text, char **out_problem)
{
    const char *problem = check_limits(text);
    yaml_document_t document;
    yaml_parser_t parser;
    json_t *json = NULL;

    parser_init(&parser, text);
    if (!problem && yaml_parser_load(&parser, &document)) {
        json = read_document(&document, &problem);
        yaml_document_delete(&document);
    }
    if (!json && out_problem)
        *out_problem = parser.problem ? mem_format("%s in line %zu", parser.problem,
                                                   parser.problem_mark.line + 1)
                                      : mem_string(problem ? problem : "it is not valid YAML");
    yaml_parser_delete(&parser);
    return json;
}
