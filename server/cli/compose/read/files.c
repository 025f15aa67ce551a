/*
 * Included files and extended services are merged like earlier files of `-f`, so that one set of
 * rules applies: first the services that a file extends, then its included files, then the file.
 */
#include "server/cli/compose/read/files.h"

#include <errno.h>

#include "proto/codec/yaml_json.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/cli/compose/read/read.h"
#include "server/cli/compose/read/schema.h"
#include "server/cli/compose/read/variables.h"
#include "storage/files/file.h"

enum { FILE_BYTES_MAX = 1 << 20, DEPTH_MAX = 32, MERGE_BYTES = 4096 };

/* The files or services that led to the current one, innermost first. */
struct chain {
    const struct chain *outer;
    const char *name;
};

const char *path_absolute(struct project *project, const char *path)
{
    scope(text_free) char *cwd = *path == '/' ? NULL : get_current_dir_name();

    return path_clean(project, pool_format(project, "%s/%s", cwd ? cwd : "", path));
}

const char *path_parent(struct project *project, const char *path)
{
    return path_absolute(project, pool_format(project, "%s/..", path));
}

void compose_file_read_variables(struct project *project, const char *origin, json_t *paths)
{
    const char *path = pool_format(project, "%s/.env", project->dir);
    json_t *found = pool_pack(project, "{}");

    foreach_item (file, paths)
        variables_read(project, origin, json_string_value(file), false, found);
    /* A directory of that name is a Python environment. */
    if (json_array_size(paths) == 0 && access(path, F_OK) == 0 &&
        access(pool_format(project, "%s/", path), F_OK) < 0)
        variables_read(project, NULL, path, false, found);
    json_object_update_missing(project->variables, found);
}

json_t *compose_file_read(struct project *project, const char *origin, const char *path)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *problem = NULL;
    const char *cwd = pool_format(project, "%s/", path_absolute(project, "."));
    const bool is_input = strcmp(path, "-") == 0;
    const char *name = is_input ? "stdin" : path + (text_starts_with(path, cwd) ? strlen(cwd) : 0);
    int r = is_input ? file_read_fd(STDIN_FILENO, FILE_BYTES_MAX, &text)
                     : file_read(path, FILE_BYTES_MAX, &text);
    json_t *tree;

    if (r < 0)
        return project_error(project, origin, "%s: %s", name,
                             r == -EFBIG ? "a file may have 1 MiB" : strerror(-r));
    tree =
        pool_keep(project, yaml_read_tree((struct bytes){buffer_text(&text), text.len}, &problem));
    json_object_set_new(tree, "file", json_string_nocheck(name));
    json_object_set_new(tree, "path", json_string_nocheck(path_absolute(project, path)));
    return tree ? tree : project_error(project, name, "%s", problem);
}

/* ---- sources
 *
 * A source is a file's `tree` with the context in which it is read: its `variables`, the `dir` at
 * which its relative paths start, the `home` of the project that it is read for, and the sources
 * that it `includes`. */

static json_t *source_new(struct project *project, json_t *tree, const char *dir, const char *home,
                          json_t *variables)
{
    return pool_pack(project, "{s:O, s:o, s:o, s:O, s:[]}", "tree", tree, "dir",
                     json_string_nocheck(dir), "home", json_string_nocheck(home), "variables",
                     variables, "includes");
}

static void source_enter(struct project *project, const json_t *source)
{
    project->dir = text_at(source, "dir");
    project->variables = value_at(source, "variables");
}

/* Merge a tree that has parts of the source's file into `model`. */
static void source_merge(struct project *project, const json_t *source, const json_t *tree,
                         json_t *model)
{
    source_enter(project, source);
    schema_merge_into(project, text_at(source, "tree.file"), text_at(source, "home"), tree, model);
}

/* Return a copy of a tree's node that is a mapping with only this member, and has no tag. */
static json_t *node_with(struct project *project, json_t *node, const char *key, json_t *member)
{
    return pool_pack(project, "{s:O, s:s, s:{s:O}}", "line", value_at(node, "line"), "tag", "",
                     "value", key, member);
}

/* Count a tree that is read once more, so that a few small files cannot multiply without bound. */
static bool count_tree(struct project *project, const char *origin, const json_t *tree)
{
    return !project_failed(project) &&
           project_expand(project, origin, MERGE_BYTES + json_dumpb(tree, NULL, 0, JSON_COMPACT));
}

/* Return false, with an error, if the chain's innermost link repeats or is too deep. */
static bool check_chain(struct project *project, const char *origin, const struct chain *chain)
{
    const char *cycle = chain->name;
    size_t depth = 0;

    for (const struct chain *link = chain->outer; link; link = link->outer, depth++) {
        cycle = pool_format(project, "%s -> %s", link->name, cycle);
        if (strcmp(link->name, chain->name) == 0)
            return project_error(project, origin, "forms a cycle: %s", cycle);
    }
    if (depth > DEPTH_MAX)
        project_error(project, origin, "may be nested %d levels deep", DEPTH_MAX);
    return !project_failed(project);
}

/* Return the absolute form of a path that the current source names. */
static const char *local_path(struct project *project, const char *origin, const char *text)
{
    if (url_has_scheme(text) || text_starts_with(text, "git@"))
        project_error(project, origin, "%.200s must be a local file: download it first", text);
    return path_clean(project,
                      *text == '/' ? text : pool_format(project, "%s/%s", project->dir, text));
}

/* ---- include */

static void load_includes(struct project *project, json_t *source, const struct chain *chain);

/* Return the sources of one entry of `include`, which is a project with its own variables. */
static json_t *load_include(struct project *project, const json_t *parent, json_t *entry,
                            const struct chain *outer)
{
    const char *origin = project_origin(project, entry, NULL),
               *dir = text_at(entry, "project_directory");
    json_t *paths = pool_pack(project, "[]"), *env_files = pool_pack(project, "[]"),
           *sources = pool_pack(project, "[]"), *variables;

    source_enter(project, parent);
    foreach_item (path, value_at(entry, "path"))
        json_array_append_new(
            paths, json_string_nocheck(local_path(project, origin, json_string_value(path))));
    foreach_item (path, value_at(entry, "env_file"))
        json_array_append_new(
            env_files, json_string_nocheck(local_path(project, origin, json_string_value(path))));
    dir = dir ? local_path(project, origin, dir) : path_parent(project, text_at(paths, "0"));
    project->dir = dir;
    project->variables = variables = pool_keep(project, json_copy(project->variables));
    compose_file_read_variables(project, origin, env_files);
    foreach_item (path, paths) {
        json_t *tree = project_failed(project)
                           ? NULL
                           : compose_file_read(project, origin, json_string_value(path));
        const struct chain chain = {outer, text_at(tree, "path")};

        if (!count_tree(project, origin, tree) || !check_chain(project, origin, &chain))
            break;
        json_array_append(sources, source_new(project, tree, dir, dir, variables));
        load_includes(project, json_array_get(sources, path_index), &chain);
    }
    return sources;
}

/* As in Docker, an earlier entry overrides a later one, so they are stored in reverse. */
static void load_includes(struct project *project, json_t *source, const struct chain *chain)
{
    json_t *tree = value_at(source, "tree"), *node = value_at(tree, "value.include"),
           *parsed = pool_pack(project, "{}");

    if (node)
        source_merge(project, source, node_with(project, tree, "include", node), parsed);
    foreach_item (entry, project_failed(project) ? NULL : value_at(parsed, "include"))
        foreach_item (included, load_include(project, source, entry, chain))
            json_array_insert(value_at(source, "includes"), included_index, included);
}

/* ---- extends */

static bool merge_service(struct project *project, const json_t *source, const char *name,
                          const char *target, const struct chain *chain);

static json_t *as_service(struct project *project, const char *name, json_t *node)
{
    return node_with(project, node, "services", node_with(project, node, name, node));
}

/* Variables without a value take that of the included project, not of the main one. */
static void inherit_environment(struct project *project, const json_t *included,
                                const char *service)
{
    source_enter(project, included);
    model_inherit_variables(
        project,
        value_at(json_object_get(value_at(project->model, "services"), service), "environment"),
        true);
}

/* Merge what the service `name` of the source extends, if anything, into the service `target`. */
static void merge_base(struct project *project, const json_t *source, const char *name,
                       json_t *node, const char *target, const struct chain *outer)
{
    const struct chain chain = {
        outer, pool_format(project, "%s in %s", name, text_at(source, "tree.file"))};
    json_t *key = value_at(node, "value.extends"), *parsed = pool_pack(project, "{}"), *extends,
           *tree;
    const char *origin;

    if (!key || project_failed(project))
        return;
    source_merge(project, source,
                 as_service(project, name, node_with(project, node, "extends", key)), parsed);
    extends = value_at(json_object_get(value_at(parsed, "services"), name), "extends");
    origin = project_origin(project, extends, NULL);
    if (!extends || !check_chain(project, origin, &chain))
        return;
    if (value_at(extends, "file")) {
        const char *path = local_path(project, origin, text_at(extends, "file"));

        tree = json_object_get(project->extended_files, path);
        if (!tree && !project_failed(project))
            count_tree(project, origin, tree = compose_file_read(project, origin, path));
        if (project_failed(project))
            return;
        json_object_set_nocheck(project->extended_files, path, tree);
        source = source_new(project, tree, path_parent(project, path), text_at(source, "home"),
                            value_at(source, "variables"));
    }
    if (!merge_service(project, source, text_at(extends, "service"), target, &chain))
        project_error(project, origin, "%s has no service %s", text_at(source, "tree.file"),
                      text_at(extends, "service"));
}

/* Merge the source's service `name` into the service `target`. Return whether it exists. */
static bool merge_service(struct project *project, const json_t *source, const char *name,
                          const char *target, const struct chain *chain)
{
    json_t *node = json_object_get(value_at(source, "tree.value.services.value"), name),
           *model = pool_pack(project, "{}");
    bool exists = node != NULL;

    merge_base(project, source, name, node, target, chain);
    foreach_item (included, value_at(source, "includes")) {
        if (!merge_service(project, included, name, target, chain))
            continue;
        inherit_environment(project, included, target);
        exists = true;
    }
    if (!node || !count_tree(project, chain->name, node))
        return exists;
    /* It is read under its own name, for messages. */
    json_object_set(ensure_object(model, "services"), name,
                    ensure_object(ensure_object(project->model, "services"), target));
    node = pool_keep(project, json_copy(node));
    set_text(node, "tag", "");
    source_merge(project, source, as_service(project, name, node), model);
    return true;
}

/* ---- files */

/* Act on !override now, because it would otherwise discard the bases that are merged first. */
static void override_early(json_t *node, json_t *object, const char *key)
{
    if (!text_equals(text_at(node, "tag"), "!override"))
        return;
    json_object_del(object, key);
    set_text(node, "tag", "");
}

static void merge_source(struct project *project, const json_t *source);

/* As in Docker, an included file's top-level extensions are dropped. */
static void merge_included(struct project *project, const json_t *source)
{
    json_t *root = value_at(source, "tree.value"), *variables = value_at(source, "variables");

    foreach_member (member, root) {
        if (text_starts_with(member.key, "x-cais-"))
            project_error(project, text_at(source, "tree.file"),
                          "%s applies to the whole project: move it to the main file", member.key);
        if (text_starts_with(member.key, "x-"))
            json_object_del(root, member.key);
    }
    merge_source(project, source);
    foreach_member (service, value_at(root, "services.value"))
        inherit_environment(project, source, service.key);
    for (const char *const *section = (const char *[]){"secrets", "configs", NULL}; *section;
         section++)
        foreach_member (file, value_at(value_at(root, *section), "value"))
            json_object_set(ensure_object(project->included_variables, *section), file.key,
                            variables);
}

static void merge_source(struct project *project, const json_t *source)
{
    json_t *tree = value_at(source, "tree"), *services = value_at(tree, "value.services");

    override_early(services, project->model, "services");
    foreach_member (service, value_at(services, "value")) {
        if (!value_at(service.value, "value.extends"))
            continue;
        override_early(service.value, value_at(project->model, "services"), service.key);
        merge_base(project, source, service.key, service.value, service.key, NULL);
    }
    foreach_item (included, value_at(source, "includes"))
        merge_included(project, included);
    source_merge(project, source, tree, project->model);
}

void compose_file_merge(struct project *project, json_t *tree)
{
    json_t *source = source_new(project, tree, project->dir, project->dir, project->variables);

    load_includes(project, source, &(struct chain){NULL, text_at(tree, "path")});
    merge_source(project, source);
    json_object_del(project->model, "include");
    foreach_member (service, value_at(project->model, "services"))
        json_object_del(service.value, "extends");
}
