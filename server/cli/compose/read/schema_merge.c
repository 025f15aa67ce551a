#include "server/base/mem.h"
#include "server/base/suggest.h"
#include "server/base/text.h"
#include "server/cli/compose/read/schema.h"
#include "server/cli/compose/read/short_forms.h"
#include "server/cli/compose/read/variables.h"
#include "server/cli/reply.h"

enum { FIELDS_MAX = 128 };

/* A place in a file. */
struct node {
    struct project *project;
    const char *file, *path, *origin, *tag;
    const char *home; /* Where the relative paths of defaults start. */
    json_t *content;  /* As `value` in yaml_read_tree(). */
    json_t *scalar;   /* Interpolated and typed; NULL for a list or mapping. */
};

static const struct field any_field = {.flags = FIELD_KEEP_ZERO};
static const struct field text_field = {.parse = parse_text};

/* `key` is NULL for an item of a list. */
static struct node node_enter(const struct node *parent, const char *key, const json_t *tree)
{
    struct project *project = parent->project;
    const char *text = reply_text(tree, "value");
    struct node node = {.project = project,
                        .file = parent->file,
                        .home = parent->home,
                        .path = parent->path,
                        .tag = reply_text(tree, "tag"),
                        .content = value_at(tree, "value")};

    if (key)
        node.path = pool_format(project, "%.200s%s%.80s", node.path, *node.path ? "." : ": ", key);
    node.origin =
        pool_format(project, "%s:%lld%s", node.file, reply_number(tree, "line"), node.path);
    if (*node.tag == '!' && !text_in_list(node.tag, (const char *[]){"!reset", "!override", NULL}))
        project_error(project, node.origin, "unknown tag %.40s: quote values that start with !",
                      node.tag);
    if (json_is_true(value_at(tree, "plain")))
        node.scalar = scalar_resolve(project, text);
    if (text && !node.scalar)
        node.scalar =
            pool_pack(project, "s", variables_interpolate(project, node.origin, NULL, text));
    return node;
}

static json_t *wrong_type(const struct node *node, const char *expected)
{
    return project_error(node->project, node->origin, "must be %s, not %s", expected,
                         json_is_null(node->scalar)     ? "empty"
                         : node->scalar                 ? "a single value"
                         : json_is_array(node->content) ? "a list"
                                                        : "a mapping");
}

/* Each read_*() returns the node's value merged into `old`, which earlier files gave and may be
 * NULL. It returns NULL after an error. */
static json_t *read_field(const struct node *node, const struct field *field, json_t *old);

/* ---- mappings */

static bool is_zero(const struct field *field, const json_t *value)
{
    const char *zero = field->parse == parse_bytes      ? "0"
                       : field->parse == parse_duration ? "0s"
                                                        : "";

    if (json_is_string(value))
        return text_equals(json_string_value(value), zero);
    return !json_is_true(value) && json_number_value(value) == 0 && json_array_size(value) == 0 &&
           json_object_size(value) == 0;
}

static void read_member(const struct node *node, const struct field *field, json_t *object,
                        const char *key)
{
    json_t *value;

    if (*node->tag == '!')
        json_object_del(object, key);
    if (text_equals(node->tag, "!reset"))
        return;
    value = read_field(node, field, json_object_get(object, key));
    if (!value || (is_zero(field, value) && !(field->flags & FIELD_KEEP_ZERO))) {
        json_object_del(object, key);
        return;
    }
    json_object_set(object, key, value);
    project_set_origin(node->project, object, key, node->origin);
    if (json_is_object(value))
        project_set_origin(node->project, value, NULL, node->origin);
}

static const struct field *find_field(const struct node *node, const struct field *fields,
                                      const char *key)
{
    const char *names[FIELDS_MAX], *nearest;
    size_t count = 0;

    if (!fields)
        return &any_field;
    for (const struct field *field = fields; field->name && count < FIELDS_MAX; field++) {
        if (strcmp(field->name, key) == 0)
            return field;
        names[count++] = field->name;
    }
    if (text_starts_with(key, "x-"))
        return fields == schema_root.fields ? &any_field : NULL;
    nearest = suggest_nearest(key, names, count);
    if (nearest)
        return project_error(node->project, node->origin, "unknown key; did you mean %s?", nearest);
    return project_error(node->project, node->origin, "unknown key; is it indented correctly?");
}

static json_t *add_defaults(const struct node *node, const struct field *field, json_t *object)
{
    const char *dir = node->project->dir;

    for (; json_is_object(object) && field && field->name; field++) {
        if (json_object_get(object, field->name))
            continue;
        if (field->flags & FIELD_REQUIRED)
            return project_error(node->project, node->origin, "%s is required", field->name);
        node->project->dir = node->home;
        if (field->fallback)
            json_object_set(object, field->name,
                            field->parse(node->project, node->origin, field->fallback));
        node->project->dir = dir;
    }
    return object;
}

/* Any key is accepted if `fields` is NULL. */
static json_t *read_mapping(const struct node *node, const struct field *fields, json_t *old)
{
    json_t *object = json_is_object(old) ? old : pool_pack(node->project, "{}");
    const char *driver = text_at(node->content, "driver.value"), *was = text_at(old, "driver");

    if (driver && was && strcmp(driver, was) != 0)
        json_object_del(object, "options"); /* They were meant for another log driver. */
    for (const struct field *field = fields; node->scalar && field && field->name; field++)
        if (field->fallback) /* A short form restores the defaults. */
            json_object_del(object, field->name);
    if (node->scalar && !json_is_null(node->scalar))
        read_member(node, fields, object, fields->name);
    foreach_member (member, node->content) {
        const struct node child = node_enter(node, member.key, member.value);
        const struct field *field = find_field(&child, fields, member.key);

        if (field)
            read_member(&child, field, object, member.key);
    }
    return add_defaults(node, fields, object);
}

static json_t *read_map(const struct node *node, const struct field *field, json_t *old)
{
    const struct field entry = {.parse = field->parse,
                                .fields = field->fields,
                                .flags = FIELD_KEEP_ZERO | (field->flags & FIELD_KEEP_NULL)};
    struct project *project = node->project;
    json_t *map = old ? old : pool_pack(project, "{}");

    if (node->scalar)
        return wrong_type(node, "a mapping or a list");
    foreach_member (member, node->content) {
        const struct node child = node_enter(node, member.key, member.value);

        read_member(&child, &entry, map, member.key);
    }
    foreach_item (item, node->content) {
        struct node child = node_enter(node, NULL, item);
        const char *text = scalar_text(project, child.scalar), *sign = strchrnul(text, '=');

        if (sign == text)
            return wrong_type(&child, field->fields ? "a name" : "NAME=VALUE");
        child.scalar = *sign ? pool_pack(project, "s", sign + 1) : json_null();
        read_member(&child, &entry, map, pool_format(project, "%.*s", (int)(sign - text), text));
    }
    return map;
}

/* ---- single values */

static json_t *read_items(const struct node *node, const struct field *field)
{
    json_t *items = pool_pack(node->project, "[]");

    foreach_item (item, node->content) {
        const struct node child = node_enter(node, NULL, item);

        json_array_append(items, read_field(&child, field, NULL));
    }
    return items;
}

static json_t *read_value(const struct node *node, const struct field *field, json_t *old)
{
    struct project *project = node->project;
    const bool is_any = !field->parse && !field->fields;

    if (json_is_object(node->content) && (is_any || field->fields))
        return read_mapping(node, field->fields, old);
    if (json_is_array(node->content) && (is_any || field->flags & FIELD_WORDS))
        return read_items(node, is_any ? &any_field : &text_field);
    if (is_any)
        return node->scalar;
    if (json_is_integer(node->scalar) && field->parse == parse_mode)
        return parse_mode(
            project, node->origin,
            pool_format(project, "%llo", (unsigned long long)json_integer_value(node->scalar)));
    if (node->scalar && field->parse)
        return field->parse(project, node->origin, scalar_text(project, node->scalar));
    if (node->scalar && (json_is_null(node->scalar) || field->fields->flags & FIELD_SHORT))
        return read_mapping(node, field->fields, old);
    return wrong_type(node, field->fields ? "a mapping" : "a single value");
}

/* ---- lists */

/* Add an item to a map from identities to items. */
static void put_item(struct project *project, json_t *items, const struct field *field,
                     json_t *item)
{
    json_t *keys = pool_pack(project, "{}");
    scope(text_free) char *identity = NULL;

    for (const struct field *key = field->fields; key && key->name; key++)
        if (key->flags & FIELD_IDENTIFIES)
            json_object_set(keys, key->name, json_object_get(item, key->name));
    if (json_object_get(keys, "target")) /* A secret's source only gives its default target. */
        json_object_del(keys, "source");
    identity = json_dumps(json_object_size(keys) > 0 ? keys : item, JSON_ENCODE_ANY);
    json_object_set(items, identity, item);
}

static void read_list_item(const struct node *node, const struct field *field, json_t *items)
{
    json_t *value = text_equals(node->tag, "!reset") ? NULL : read_value(node, field, NULL);

    foreach_item (item, json_is_array(value) ? value : pool_pack(node->project, "[O*]", value)) {
        project_set_origin(node->project, item, NULL, node->origin);
        foreach_member (member, item)
            if (node->scalar && json_is_object(member.value))
                project_set_origin(node->project, member.value, NULL, node->origin);
        if (field->parse == parse_mount && text_equals(text_at(item, "type"), "bind") &&
            text_at(item, "source"))
            json_object_set(item, "source",
                            parse_path(node->project, node->origin, text_at(item, "source")));
        if (add_defaults(node, field->fields, item))
            put_item(node->project, items, field, item);
    }
}

/* extra_hosts may also map each name to one or more addresses. */
static void read_hosts(const struct node *node, const struct field *field, json_t *items)
{
    static const struct field addresses = {.parse = parse_text, .flags = FIELD_LIST};

    foreach_member (member, node->content) {
        struct node child = node_enter(node, member.key, member.value);

        foreach_item (address, read_field(&child, &addresses, NULL)) {
            child.scalar =
                pool_pack(node->project, "s++", member.key, "=", json_string_value(address));
            if (project_expand(node->project, child.origin, strlen(member.key)))
                read_list_item(&child, field, items);
        }
    }
}

static json_t *read_list(const struct node *node, const struct field *field, json_t *old)
{
    json_t *items = pool_pack(node->project, "{}"), *list = pool_pack(node->project, "[]");

    foreach_item (item, old)
        put_item(node->project, items, field, item);
    if (node->scalar)
        read_list_item(node, field, items);
    else if (field->parse == parse_host)
        read_hosts(node, field, items);
    else if (json_is_object(node->content))
        return wrong_type(node, "a list");
    foreach_item (item, node->content) {
        const struct node child = node_enter(node, NULL, item);

        read_list_item(&child, field, items);
    }
    foreach_member (item, items)
        json_array_append(list, item.value);
    return list;
}

static json_t *read_field(const struct node *node, const struct field *field, json_t *old)
{
    if (json_is_null(node->scalar) && field->name)
        return field->flags & FIELD_WORDS ? NULL : old;
    if (json_is_null(node->scalar) && field->flags & FIELD_KEEP_NULL)
        return json_is_object(old) ? old : json_null();
    if (field->flags & FIELD_MAP)
        return read_map(node, field, old);
    return field->flags & FIELD_LIST ? read_list(node, field, old) : read_value(node, field, old);
}

void schema_merge_into(struct project *project, const char *file, const char *home,
                       const json_t *tree, json_t *model)
{
    const struct node top = {.project = project, .file = file, .path = "", .home = home},
                      root = node_enter(&top, NULL, tree);

    read_value(&root, &schema_root, model);
}

void schema_merge(struct project *project, const char *file, const json_t *tree)
{
    schema_merge_into(project, file, project->dir, tree, project->model);
}
