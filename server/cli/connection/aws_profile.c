#include "server/cli/connection/aws_profile.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bom.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/typed.h"
#include "storage/files/file.h"

/* Settings with which a profile gets its key indirectly. */
static const char *const indirect[] = {"role_arn", "credential_process", "sso_session",
                                       "sso_start_url"};

/* A search for one profile in both files. */
struct search {
    const char *name;
    struct aws_profile *out;
    void (*each)(void *context, const char *name); /* Called for every profile; may be NULL. */
    void *context;
    bool is_found;
    const char *indirect; /* The indirect setting that the profile has, or NULL. */
    char *unreadable;     /* Error message if a file could not be read, or NULL. */

    /* The current file is the config file, whose sections are named "profile NAME". */
    bool is_config;
    bool is_inside;   /* The current section is the profile's. */
    size_t nested_at; /* Lines indented further than this belong to the preceding setting. */
};

/* ---- strings */

static void wipe(char **text)
{
    if (*text)
        explicit_bzero(*text, strlen(*text));
    free(*text);
    *text = NULL;
}

/* Replace *text with a copy of `value`. An empty value is stored as NULL. */
static void set_string(char **text, const char *value)
{
    wipe(text);
    *text = value && *value ? mem_string(value) : NULL;
}

/* Expand a leading "~/". The caller frees the result. */
static char *expand_home(const char *path)
{
    const char *home = getenv("HOME");

    return home && text_starts_with(path, "~/") ? mem_format("%s%s", home, path + 1)
                                                : mem_string(path);
}

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

/* ---- files */

/* `head` is the text after the opening bracket. */
static void parse_section(struct search *search, char *head)
{
    const size_t word = strlen("profile");
    bool has_prefix, is_profile;

    head[strcspn(head, "]")] = '\0';
    head = typed_trim(head);
    has_prefix =
        search->is_config && strncmp(head, "profile", word) == 0 && typed_space(head + word) > 0;
    head = has_prefix ? typed_value(head + word, "#;") : head;
    is_profile = has_prefix || !search->is_config || strcmp(head, "default") == 0;
    if (is_profile && search->each)
        search->each(search->context, head);
    search->is_inside = is_profile && strcmp(head, search->name) == 0;
    search->is_found |= search->is_inside;
    search->nested_at = SIZE_MAX;
}

static void parse_setting(struct search *search, const char *name, const char *value,
                          struct aws_profile *found)
{
    if (strcasecmp(name, "aws_access_key_id") == 0)
        set_string(&found->key, value);
    else if (strcasecmp(name, "aws_secret_access_key") == 0)
        set_string(&found->secret, value);
    else if (strcasecmp(name, "aws_session_token") == 0 ||
             strcasecmp(name, "aws_security_token") == 0)
        set_string(&found->token, value);
    else if (strcasecmp(name, "ca_bundle") == 0)
        set_string(&search->out->ca_bundle, value);
    else if (strcasecmp(name, "region") == 0)
        set_string(&search->out->region, value);
    for (size_t i = 0; i < sizeof indirect / sizeof *indirect; i++)
        if (strcasecmp(name, indirect[i]) == 0)
            search->indirect = search->indirect == indirect[0] ? indirect[0] : indirect[i];
}

static void parse_line(struct search *search, char *line, struct aws_profile *found)
{
    char *text = typed_trim(line), *value = text + strcspn(text, "=:");
    size_t indent = (size_t)(text - line);

    if (*text == '[')
        parse_section(search, text + 1);
    if (strchr("[#;", *text) || !*value || !search->is_inside || indent > search->nested_at)
        return;
    *value = '\0';
    value = typed_value(value + 1, "#;");
    search->nested_at = *value ? SIZE_MAX : indent;
    parse_setting(search, typed_trim(text), value, found);
}

static void parse_lines(struct search *search, const char *path, FILE *in,
                        struct aws_profile *found)
{
    char *line = NULL;
    size_t size = 0;
    ssize_t len;

    search->is_inside = false;
    while (!search->unreadable && (len = getline(&line, &size, in)) >= 0) {
        if (memchr(line, '\0', (size_t)len))
            search->unreadable = mem_format("%s is UTF-16 or binary: save it as UTF-8", path);
        else
            parse_line(search, line + bom_length(line), found);
    }
    if (ferror(in) && !search->unreadable)
        search->unreadable = mem_format("%s: %s", path, strerror(errno));
    if (line)
        explicit_bzero(line, size);
    free(line);
}

/* Takes ownership of `found`. A key replaces an earlier one together with its secret and token, so
 * that they never get mixed. */
static void adopt_key(struct aws_profile *profile, struct aws_profile *found)
{
    if (found->key) {
        set_string(&profile->key, found->key);
        set_string(&profile->secret, found->secret);
        set_string(&profile->token, found->token);
    }
    aws_profile_fini(found);
}

static void search_profile_file(struct search *search, const char *path_variable,
                                const char *default_path)
{
    scope(text_free) char *path =
        expand_home(variable(path_variable) ? variable(path_variable) : default_path);
    struct aws_profile found = {0};
    scope(file_fclose) FILE *in = fopen(path, "re");

    if (!in) {
        if (errno != ENOENT && !search->unreadable)
            search->unreadable = mem_format("%s: %s", path, strerror(errno));
        return;
    }
    parse_lines(search, path, in, &found);
    adopt_key(search->out, &found);
}

static void read_files(struct search *search)
{
    search->is_config = true;
    search_profile_file(search, "AWS_CONFIG_FILE", "~/.aws/config");
    search->is_config = false;
    search_profile_file(search, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
}

/* ---- variables */

static void read_variable(const char *name, char **out)
{
    char *value = mem_string(variable(name));

    if (value)
        set_string(out, typed_trim(value));
    wipe(&value);
}

/* Return false if the variables contain no key. */
static bool read_variables(struct aws_profile *profile)
{
    struct aws_profile found = {0};
    bool has_key;

    read_variable("AWS_ACCESS_KEY_ID", &found.key);
    read_variable("AWS_SECRET_ACCESS_KEY", &found.secret);
    read_variable("AWS_SECURITY_TOKEN", &found.token);
    read_variable("AWS_SESSION_TOKEN", &found.token);
    has_key = found.key != NULL;
    adopt_key(profile, &found);
    return has_key;
}

/* ---- errors */

/* These strings go into HTTP headers. */
static bool is_printable(const char *text)
{
    for (; text && *text; text++)
        if (!isgraph((unsigned char)*text))
            return false;
    return true;
}

/* These return NULL, or an error message that the caller frees. */
static char *key_error(const struct aws_profile *profile, const char *source)
{
    if (!profile->secret)
        return mem_format("the access key from %s has no secret", source);
    if (!is_printable(profile->key) || !is_printable(profile->token) || strpbrk(profile->key, "/,"))
        return mem_format("the access key from %s, or its token, contains a space or another "
                          "invalid character: copy it again",
                          source);
    return NULL;
}

static char *profile_error(const struct search *search, bool is_named)
{
    scope(text_free) char *source = mem_format("the profile \"%s\"", search->name);

    if (search->unreadable)
        return mem_string(search->unreadable);
    if (search->indirect == indirect[0] || (search->indirect && !search->out->key))
        return mem_format(
            "%s gets its key through %s, which cais does not support: put the resulting key into "
            "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN",
            source, search->indirect);
    if (search->out->key)
        return key_error(search->out, source);
    if (is_named)
        return mem_format(search->is_found
                              ? "%s has no aws_access_key_id"
                              : "%s is neither in ~/.aws/credentials nor in ~/.aws/config",
                          source);
    return mem_string(
        "no access key found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or choose a profile "
        "with --profile. Run `cais keys create` on a manager's machine to create one");
}

void aws_profile_read(const char *name, struct aws_profile *out)
{
    const char *named = name                      ? name
                        : variable("AWS_PROFILE") ? variable("AWS_PROFILE")
                                                  : variable("AWS_DEFAULT_PROFILE");
    struct search search = {.name = named ? named : "default", .out = out};
    char *bundle;

    *out = (struct aws_profile){0};
    read_files(&search);
    out->problem = !name && read_variables(out) ? key_error(out, "AWS_ACCESS_KEY_ID")
                                                : profile_error(&search, named != NULL);
    read_variable("AWS_DEFAULT_REGION", &out->region);
    read_variable("AWS_REGION", &out->region);
    read_variable("AWS_CA_BUNDLE", &out->ca_bundle);
    bundle = out->ca_bundle;
    out->ca_bundle = bundle ? expand_home(bundle) : NULL;
    free(bundle);
    free(search.unreadable);
}

void aws_profile_each(void (*each)(void *context, const char *name), void *context)
{
    struct aws_profile unused = {0};
    struct search search = {.name = "", .out = &unused, .each = each, .context = context};

    read_files(&search);
    aws_profile_fini(&unused);
    free(search.unreadable);
}

void aws_profile_fini(struct aws_profile *profile)
{
    wipe(&profile->key);
    wipe(&profile->secret);
    wipe(&profile->token);
    wipe(&profile->ca_bundle);
    wipe(&profile->region);
    wipe(&profile->problem);
}
