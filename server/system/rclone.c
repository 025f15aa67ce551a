#include "server/system/rclone.h"

#include <ctype.h>
#include <jansson.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/program.h"

#define KNOWN_HOSTS "known_hosts_file"

enum { DUMP_TIMEOUT_MS = 60000 };

struct remotes {
    json_t *unchecked; /* The options of each remote in the configuration, by its name. */
    const char *const *environment;
};

static const char *variable_of(const struct remotes *remotes, const char *section, const char *name)
{
    scope(text_free) char *start = mem_format("RCLONE_%s_%s=", section, name);

    for (char *at = start; *at; at++)
        *at = (char)toupper((unsigned char)*at);
    for (const char *const *each = remotes->environment; *each; each++)
        if (text_starts_with(*each, start))
            return *each + strlen(start);
    return NULL;
}

/* Return "" if the option is not set. Variables take precedence over the file. */
static const char *option_of(const struct remotes *remotes, const char *remote,
                             const json_t *options, const char *name)
{
    scope(text_free) char *section = mem_format("CONFIG_%s", remote);
    const char *value = variable_of(remotes, section, name);

    if (!value && text_equals(name, KNOWN_HOSTS))
        value = variable_of(remotes, "SFTP", name);
    return value ?: json_string_value(json_object_get(options, name)) ?: "";
}

/* Return the name of an unchecked remote that occurs in `paths`, or NULL. The caller frees it. */
static char *remote_in(const struct remotes *remotes, const char *paths)
{
    const char *name;
    json_t *options;

    json_object_foreach(remotes->unchecked, name, options)
    {
        for (const char *at = paths; *name && (at = strstr(at, name)); at++)
            if (at > paths && strchr(" \"=", at[-1]) && strspn(at + strlen(name), ":,") > 0)
                return mem_string(name);
    }
    return NULL;
}

/* Remotes of types such as crypt, alias and union lead to other remotes. */
static char *check_remote(struct remotes *remotes, const char *name)
{
    json_auto_t *options = json_incref(json_object_get(remotes->unchecked, name));
    scope(text_free) char *paths = mem_format(" %s %s", option_of(remotes, name, options, "remote"),
                                              option_of(remotes, name, options, "upstreams"));
    char *problem = NULL;

    json_object_del(remotes->unchecked, name);
    if (text_equals(option_of(remotes, name, options, "type"), "sftp")
            ? !*option_of(remotes, name, options, KNOWN_HOSTS)
            : (strstr(paths, ":sftp:") || strstr(paths, ":sftp,")) && !strstr(paths, KNOWN_HOSTS))
        return mem_format(
            "rclone would trust any server as the remote \"%.64s\": save the server's "
            "key with `ssh-keyscan HOST >/etc/cais/known_hosts`, and add `" KNOWN_HOSTS
            " = /etc/cais/known_hosts` to that remote's configuration",
            name);
    for (char *next; !problem && (next = remote_in(remotes, paths)); free(next))
        problem = check_remote(remotes, next);
    return problem;
}

char *rclone_check_host_keys(const char *place, const char *config, const char *const *environment)
{
    const char *const argv[] = {"rclone",
                                "config",
                                "dump",
                                "--quiet",
                                "--log-format=",
                                "--ask-password=false",
                                config ? "--config" : NULL,
                                config,
                                NULL};
    const struct program program = {.argv = argv,
                                    .environment = environment,
                                    .timeout_ms = DUMP_TIMEOUT_MS,
                                    .is_foreign = true};
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(place, ":"), place);
    json_auto_t *dump = NULL;
    char *problem = NULL;
    int r = program_run(&program, &output, &problem);

    if (r != 0)
        return r < 0 ? mem_format("rclone: %s", strerror(-r)) : problem;
    dump = json_loads(buffer_text(&output), 0, NULL);
    if (!json_is_object(dump))
        return mem_string("rclone has not printed its configuration as a JSON object");
    return check_remote(&(struct remotes){dump, environment ?: (const char *const *)environ}, name);
}
