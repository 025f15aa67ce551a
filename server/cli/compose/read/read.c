#include "server/cli/compose/read/read.h"

#include <ctype.h>
#include <unistd.h>

#include "server/base/text.h"
#include "server/cli/compose/read/files.h"
#include "server/cli/compose/read/variables.h"

/* Return the values of a repeated flag, or else the parts of a variable. */
static json_t *list_option(struct project *project, const char *const *values, size_t count,
                           const char *variable, char separator)
{
    const char *text = variable_get(project, NULL, variable);
    json_t *list = pool_pack(project, "[]");

    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_string_nocheck(values[i]));
    return count == 0 && text && *text ? pool_split(project, text, separator) : list;
}

/* Add the process's variables, then those of the --env-file options or of DIR/.env. */
static void read_variables(struct project *project, const struct read_options *options)
{
    for (char **entry = environ; *entry; entry++)
        if (strchr(*entry, '='))
            json_object_setn_new(project->variables, *entry, strcspn(*entry, "="),
                                 json_string_nocheck(strchr(*entry, '=') + 1));
    compose_file_read_variables(project, "--env-file",
                                list_option(project, options->env_files, options->env_file_count,
                                            "COMPOSE_ENV_FILES", ','));
}

static bool add_default_file(struct project *project, const char *dir, const char *infix,
                             json_t *out)
{
    static const char *const names[][2] = {{"compose", "yaml"},
                                           {"compose", "yml"},
                                           {"docker-compose", "yml"},
                                           {"docker-compose", "yaml"}};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *path = pool_format(project, "%s/%s%s.%s", dir, names[i][0], infix, names[i][1]);

        if (access(path, F_OK) == 0) {
            json_array_append_new(out, json_string_nocheck(path));
            return true;
        }
    }
    return false;
}

static json_t *find_files(struct project *project, const struct read_options *options)
{
    json_t *files = list_option(project, options->files, options->file_count, "COMPOSE_FILE", ':');

    for (const char *dir = project->dir; json_array_size(files) == 0;
         dir = path_parent(project, dir)) {
        if (add_default_file(project, dir, "", files))
            add_default_file(project, dir, ".override", files);
        else if (strcmp(dir, "/") == 0)
            return project_error(project, NULL,
                                 "there is no compose.yaml in %s or above: name a file with -f",
                                 project->dir);
    }
    return files;
}

static void set_name(struct project *project, const char *name, bool is_explicit)
{
    scope(buffer_fini) struct buffer valid = {0};

    for (const char *at = name; *at; at++)
        if (isalnum((unsigned char)*at) || (valid.len > 0 && strchr("-_", *at)))
            buffer_append_format(&valid, "%c", tolower(*at));
    project->name = pool_format(project, "%s", buffer_text(&valid));
    if (valid.len == 0 || (is_explicit && strcmp(name, project->name) != 0))
        project_error(
            project, NULL,
            "the project name \"%s\" must consist of lower-case letters, digits, - and _, "
            "and start with a letter or digit: set it with -p",
            name);
    set_text(project->variables, "COMPOSE_PROJECT_NAME", project->name);
}

static void choose_name(struct project *project, const char *option, json_t *trees)
{
    const char *given = option ? option : variable_get(project, NULL, "COMPOSE_PROJECT_NAME");
    const char *name = "";

    foreach_item (tree, trees)
        if (text_at(tree, "value.name.value"))
            name = variables_interpolate(project, "name", NULL, text_at(tree, "value.name.value"));
    if (option || (given && *given))
        set_name(project, given, true);
    else
        set_name(project, *name ? name : strrchr(project->dir, '/') + 1, false);
}

static json_t *read_trees(struct project *project, const struct read_options *options)
{
    json_t *trees = pool_pack(project, "[]"), *files;

    project->dir = options->dir          ? path_absolute(project, options->dir)
                   : options->file_count ? path_parent(project, options->files[0])
                                         : path_absolute(project, ".");
    read_variables(project, options);
    files = find_files(project, options);
    if (files && !options->dir &&
        strcmp(path_parent(project, text_at(files, "0")), project->dir) != 0) {
        project->dir = path_parent(project, text_at(files, "0"));
        read_variables(project, options);
    }
    foreach_item (file, files)
        json_array_append(trees, compose_file_read(project, NULL, json_string_value(file)));
    if (!project_failed(project))
        choose_name(project, options->name, trees);
    return project_failed(project) ? NULL : trees;
}

void project_read_name(struct project *project, const struct read_options *options)
{
    if (options->name)
        set_name(project, options->name, true);
    else
        read_trees(project, options);
}

static json_t *enabled_profiles(struct project *project, const struct read_options *options)
{
    json_t *profiles =
        list_option(project, options->profiles, options->profile_count, "COMPOSE_PROFILES", ',');

    for (size_t i = 0; i < options->service_count; i++) {
        const json_t *service =
            json_object_get(value_at(project->model, "services"), options->services[i]);

        if (!service)
            project_error(project, NULL, "the files have no service %s", options->services[i]);
        json_array_extend(profiles, value_at(service, "profiles"));
    }
    return profiles;
}

void project_read(struct project *project, const struct read_options *options)
{
    foreach_item (tree, read_trees(project, options))
        compose_file_merge(project, tree);
    if (!project_failed(project))
        model_complete(project, enabled_profiles(project, options));
}
