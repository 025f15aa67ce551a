#include "server/system/settings.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "server/base/bom.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/base/typed.h"
#include "server/system/duration.h"
#include "server/system/systemd.h"
#include "storage/files/file.h"

/* The arguments for argp, and the source of each setting. The sources end up in the same array,
 * after the NULL that terminates the arguments, where argp does not look. */
struct arguments {
    char **items;
    int count;
    char **sources;
    int source_count;
};

static void add_to(char ***items, int *count, char *text)
{
    *items = mem_resize(*items, (size_t)*count + 2, sizeof(char *));
    (*items)[(*count)++] = text;
    (*items)[*count] = NULL;
}

static bool is_listed_in_any_case(const char *text, const char *const *words)
{
    for (; *words; words++)
        if (strcasecmp(text, *words) == 0)
            return true;
    return false;
}

bool settings_parse_switch(const char *text, bool *out)
{
    static const char *const on[] = {"true", "1", "yes", "on", NULL};
    static const char *const off[] = {"false", "0", "no", "off", NULL};

    if (!is_listed_in_any_case(text, on) && !is_listed_in_any_case(text, off))
        return false;
    *out = is_listed_in_any_case(text, on);
    return true;
}

static int refuse(const char *source, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Print an error about the line or variable that `source` names. */
static int refuse(const char *source, const char *format, ...)
{
    scope(text_free) char *text = NULL;
    va_list args;

    va_start(args, format);
    text = mem_vformat(format, args);
    va_end(args);
    fprintf(stderr, "%s: %s\n", source, text);
    return err_new(-EINVAL);
}

/* Return whether the argument is --NAME or --NAME=VALUE. */
static bool sets(const char *argument, const char *name)
{
    return text_starts_with(argument, "--") && text_starts_with(argument + 2, name) &&
           strchr("=", argument[2 + strlen(name)]);
}

/* Return the index of the first setting with this name, or 0. */
static int find_setting(const struct arguments *arguments, const char *name)
{
    for (int i = 1; i <= arguments->source_count; i++)
        if (sets(arguments->items[i], name))
            return i;
    return 0;
}

static void remove_from(char **items, int *count, int index)
{
    free(items[index]);
    memmove(items + index, items + index + 1, (size_t)((*count)-- - index) * sizeof *items);
}

/* A switch has no argument that turns it off, so the one that turned it on is removed. */
static int set_switch(struct arguments *arguments, const char *name, const char *value,
                      const char *source)
{
    int earlier = find_setting(arguments, name);
    bool is_on;

    if (!settings_parse_switch(value, &is_on))
        return refuse(source, "%s must be true or false, not \"%s\"", name, value);
    if (earlier > 0) {
        remove_from(arguments->items, &arguments->count, earlier);
        remove_from(arguments->sources, &arguments->source_count, earlier - 1);
    }
    if (is_on) {
        add_to(&arguments->items, &arguments->count, mem_format("--%s", name));
        add_to(&arguments->sources, &arguments->source_count, mem_string(source));
    }
    return 0;
}

static bool is_list(const struct flag *flag)
{
    return flag->value && strchr(flag->value, ',');
}

/* Return the flag's argument. A list loses its empty items, and the spaces and quotes around the
 * others. The caller frees the result. */
static char *argument_of(const struct flag *flag, const char *value)
{
    scope(text_free) char *copy = mem_string(value);
    scope(buffer_fini) struct buffer list = {0};

    for (char *rest = copy; is_list(flag) && rest;) {
        const char *item = typed_value(strsep(&rest, ","), "");

        if (*item)
            buffer_append_format(&list, "%s%s", list.len ? "," : "", item);
    }
    return mem_format("--%s=%s", flag->name, list.len ? buffer_text(&list) : value);
}

/* Add a setting from a line or variable, which `source` names. */
static int add_setting(struct arguments *arguments, const struct flag *flag, const char *value,
                       const char *source)
{
    if (!flag->value)
        return err_up(set_switch(arguments, flag->name, value, source));
    add_to(&arguments->items, &arguments->count, argument_of(flag, value));
    add_to(&arguments->sources, &arguments->source_count, mem_string(source));
    return 0;
}

/* ---- the file */

const char *settings_split(char *line, char **out_name, char **out_value)
{
    const char *error = bom_check(text_bytes(line));
    char *name = typed_trim(line + bom_length(line));
    char *equals = strchr(name, '='), *typed;

    *out_name = *out_value = NULL;
    if (error)
        return error;
    if (strchr(name, '\r'))
        return "the file has CR line endings: save it with LF or CRLF";
    if (*name == '\0' || *name == '#' || *name == ';')
        return NULL;
    if (!equals || equals[1] == '=')
        return "not of the form `name = value`";
    error = typed_check_quotes(equals + 1);
    *equals = '\0';
    *out_name = typed_trim(name);
    typed = typed_trim(equals + 1);
    *out_value = typed_value(typed, "#");
    if (!error && *out_value == typed) /* It is not in quotes. */
        error = typed_check_comment(typed, text_ends_with(*out_name, "-command"));
    if (strcmp(*out_name, "config") == 0)
        return "a settings file cannot include another one";
    return error ?: typed_check_visible(*out_name) ?: typed_check_visible(*out_value);
}

/* Return the role that a file is for, judging by its name, or NULL if all programs may share it. */
static const char *role_of(const char *file)
{
    const char *name = strrchr(file, '/') ? strrchr(file, '/') + 1 : file;

    if (strcmp(name, "worker.conf") == 0 || fnmatch("worker-*.conf", name, 0) == 0)
        return "worker";
    return strcmp(name, "manager.conf") == 0 ? "manager" : NULL;
}

/* Check a name that is not one of this program's flags. */
static int check_other_name(const char *name, const char *role, const char *source)
{
    const char *nearest;

    if (settings_is_known(name, role))
        return 0;
    if (role && settings_is_known(name, NULL))
        return refuse(source, "%s is not a setting of a %s: move it to %s", name, role,
                      strcmp(role, "worker") == 0 ? "manager.conf" : "worker.conf");
    nearest = settings_nearest(name);
    return nearest ? refuse(source, "unknown setting \"%s\": did you mean \"%s\"?", name, nearest)
                   : refuse(source, "unknown setting \"%s\": `--help` lists the names", name);
}

/* Refuse what would be accepted, but mean something else than it does in other files. */
static int check_line(const struct arguments *arguments, const struct flag *flag, const char *value,
                      const char *source)
{
    const bool is_path = text_equals(flag->value, "FILE") || text_equals(flag->value, "DIR");

    for (int i = 0; is_list(flag) && i < arguments->source_count; i++)
        if (sets(arguments->items[i + 1], flag->name))
            return refuse(source,
                          "%s is already set in %s: write one line, with commas between items",
                          flag->name, arguments->sources[i]);
    if (is_path && (*value == '~' || *value == '$'))
        return refuse(source, "%s: ~ and variables are not expanded: write the whole path",
                      flag->name);
    return 0;
}

static int add_line(struct arguments *arguments, const struct flag *flags, const char *role,
                    char *line, const char *source)
{
    const struct flag *flag;
    char *name, *value;
    const char *problem = settings_split(line, &name, &value);
    int r;

    if (problem)
        return refuse(source, "%s", problem);
    if (!name)
        return 0;
    flag = flags_find(flags, name);
    if (!flag)
        return err_up(check_other_name(name, role, source));
    r = check_line(arguments, flag, value, source);
    return err_up(r < 0 ? r : add_setting(arguments, flag, value, source));
}

static int add_lines(struct arguments *arguments, const struct flag *flags, const char *file,
                     FILE *in)
{
    char *line = NULL;
    size_t size = 0;
    int r = 0;

    for (int number = 1; r == 0 && getline(&line, &size, in) >= 0; number++) {
        scope(text_free) char *source = mem_format("%s:%d", file, number);

        r = add_line(arguments, flags, role_of(file), line, source);
    }
    if (r == 0 && ferror(in)) {
        r = err_new(-errno);
        fprintf(stderr, "%s: %s\n", file, strerror(-r));
    }
    free(line);
    return err_up(r);
}

static int add_file(struct arguments *arguments, const struct flag *flags, const char *file,
                    bool may_be_absent)
{
    scope(file_fclose) FILE *in = fopen(file, "re");
    int r;

    if (!in && errno == ENOENT && may_be_absent)
        return 0;
    if (errno == ENOMEM)
        mem_must_have(in);
    if (!in) {
        r = -errno;
        fprintf(stderr, "%s: %s\n", file, strerror(errno));
        return err_new(r);
    }
    return err_up(add_lines(arguments, flags, file, in));
}

char *settings_value(const char *file, const char *name)
{
    scope(file_fclose) FILE *in = fopen(file, "re");
    char *line = NULL, *found = NULL, *key, *value;
    size_t size = 0;

    if (!in)
        return NULL;
    while (getline(&line, &size, in) >= 0) {
        if (settings_split(line, &key, &value) || !key || strcmp(key, name) != 0)
            continue;
        free(found);
        found = mem_string(value);
    }
    free(line);
    return found;
}

/* ---- choosing the file */

const char *settings_config_at(int argc, char **argv, int *at)
{
    const char *word = argv[*at];
    size_t len = strcspn(word, "=");

    /* Accept the same abbreviations as argp. */
    if (len < strlen("--co") || strncmp(word, "--config", len) != 0)
        return NULL;
    if (word[len] == '=')
        return word + len + 1;
    return *at + 1 < argc ? argv[++*at] : NULL;
}

const char *settings_chosen_file(int argc, char **argv)
{
    const char *set = getenv(SETTINGS_VARIABLE), *chosen = set && *set ? set : NULL;

    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        const char *file = settings_config_at(argc, argv, &i);

        if (file)
            chosen = file;
    }
    return chosen;
}

bool settings_are_of_setup(int argc, char **argv)
{
    const char *file = settings_chosen_file(argc, argv);

    return file && text_starts_with(file, SETTINGS_DIR "/") && role_of(file) &&
           (systemd_runs_this_process() || getenv(SETTINGS_BY_SETUP));
}

int settings_choose(const char *file)
{
    scope(text_free) char *cwd = *file == '/' ? NULL : getcwd(NULL, 0);
    scope(text_free) char *path = cwd ? mem_format("%s/%s", cwd, file) : mem_string(file);
    int r = access(file, R_OK) < 0 || setenv(SETTINGS_VARIABLE, path, 1) < 0 ? -errno : 0;

    if (r < 0)
        fprintf(stderr, "%s: %s\n", file, strerror(-r));
    return err_new(r);
}

/* ---- the environment */

static bool is_known(const struct flag *flags, const char *variable)
{
    for (const struct flag *at = flags; at->name; at++) {
        scope(text_free) char *own = settings_variable(at->name);

        if (strcmp(own, variable) == 0)
            return true;
    }
    return settings_is_known_variable(variable);
}

static int check_environment(const struct flag *flags)
{
    for (char **at = environ; at && *at; at++) {
        scope(text_free) char *name = mem_format("%.*s", (int)strcspn(*at, "="), *at);

        if (text_starts_with(name, "CAIS_") && !is_known(flags, name))
            return refuse(name, "unknown environment variable");
    }
    return 0;
}

static int add_environment(struct arguments *arguments, const struct flag *flags)
{
    int r = check_environment(flags);

    for (const struct flag *at = flags; r == 0 && at->name; at++) {
        scope(text_free) char *name = settings_variable(at->name);
        const char *value = getenv(name);

        if (value && (*value || at->value)) /* An empty switch counts as not set. */
            r = add_setting(arguments, at, value, name);
    }
    return err_up(r);
}

/* ---- all arguments */

void settings_free(char **argv)
{
    char **at = argv;

    if (!argv)
        return;
    for (; *at; at++)
        free(*at);
    for (at++; *at; at++) /* The sources. */
        free(*at);
    free(argv);
}

const char *settings_source(char *const *argv, int argc, int index)
{
    return argv[argc + index];
}

/* Append the sources after the arguments. Source n belongs to argument n + 1. */
static char **join(struct arguments *arguments)
{
    size_t count = (size_t)arguments->count + 1, sources = (size_t)arguments->source_count;
    char **all = mem_resize(arguments->items, count + sources + 1, sizeof(char *));

    for (size_t i = 0; i < sources; i++)
        all[count + i] = arguments->sources[i];
    all[count + sources] = NULL;
    free(arguments->sources);
    return all;
}

int settings_arguments(const struct flag *flags, const char *file, int argc, char **argv,
                       int *out_argc, char ***out_argv)
{
    const char *chosen = settings_chosen_file(argc, argv);
    struct arguments arguments = {0};
    int r;

    add_to(&arguments.items, &arguments.count, mem_string(argv[0]));
    r = add_file(&arguments, flags, chosen ? chosen : file, !chosen);
    if (r == 0)
        r = add_environment(&arguments, flags);
    for (int i = 1; r == 0 && i < argc; i++)
        add_to(&arguments.items, &arguments.count, mem_string(argv[i]));
    if (r < 0) {
        settings_free(join(&arguments));
        return err_up(r);
    }
    *out_argc = arguments.count;
    *out_argv = join(&arguments);
    return 0;
}

/* ---- errors */

/* Return the line or variable that set the flag with which the message starts, or NULL if there is
 * none. */
static const char *source_of(const struct argp_state *state, const char *text)
{
    const char *flag = text + strspn(text, "-");
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(flag, ": "), flag);
    const int position = flags_position(state, name);
    char *const *sources = state->argv + state->argc + 1;

    if (position == 0 || !sets(state->argv[position], name))
        return NULL;
    for (int i = 0; i < position; i++)
        if (!sources[i])
            return NULL;
    return sources[position - 1];
}

void settings_error(const struct argp_state *state, const char *format, ...)
{
    char text[1024];
    const char *source;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    source = source_of(state, text);
    if (source)
        argp_failure(state, argp_err_exit_status, 0, "%s: %s", source, text);
    argp_error(state, "%s", text);
}

void settings_refuse(const struct argp_state *state, char *error)
{
    char text[1024];

    if (!error)
        return;
    snprintf(text, sizeof text, "%s", error);
    free(error);
    settings_error(state, "%s", text);
}

char *settings_parse_number(const char *flag, const char *text, unsigned min, unsigned max,
                            unsigned *out)
{
    if (number_parse_u32(text, min, max, out))
        return NULL;
    return mem_format("--%s: \"%s\" is not a number from %u to %u", flag, text, min, max);
}

char *settings_parse_duration(const char *flag, const char *text, int64_t min_s, int64_t max_s,
                              int64_t *out)
{
    int64_t seconds = duration_seconds(text);
    char min_text[DURATION_TEXT], max_text[DURATION_TEXT];

    if (seconds < min_s || seconds > max_s)
        return mem_format("--%s: \"%s\" is not a duration (such as 90m, 24h or 30d) from %s to %s",
                          flag, text, duration_text(min_s, min_text),
                          duration_text(max_s, max_text));
    *out = seconds;
    return NULL;
}

unsigned settings_number(const struct argp_state *state, const char *flag, const char *text,
                         unsigned min, unsigned max)
{
    unsigned value = 0;

    settings_refuse(state, settings_parse_number(flag, text, min, max, &value));
    return value;
}

int64_t settings_duration(const struct argp_state *state, const char *flag, const char *text,
                          int64_t min_s, int64_t max_s)
{
    int64_t seconds = 0;

    settings_refuse(state, settings_parse_duration(flag, text, min_s, max_s, &seconds));
    return seconds;
}
