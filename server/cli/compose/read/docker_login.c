#include "server/cli/compose/read/docker_login.h"

#include <errno.h>

#include "server/base/base64.h"
#include "server/base/bom.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/system/program.h"
#include "storage/files/file.h"

#define DOCKER_HUB_URL "https://index.docker.io/v1/" /* Under which Docker stores its login. */
#define TOKEN_USER     "<token>"

enum { CONFIG_BYTES_MAX = 1 << 20, HELPER_TIMEOUT_MS = 60000 };

const char *docker_registry_host(struct project *project, const char *name)
{
    const char *start = url_after_scheme(name) ?: name,
               *host = pool_format(project, "%.*s", (int)strcspn(start, "/"), start);

    return text_in_list(host, (const char *[]){"index.docker.io", "registry-1.docker.io", NULL})
               ? "docker.io"
               : host;
}

static const char *text_of(const json_t *object, const char *key)
{
    return text_at(object, key) ? text_at(object, key) : "";
}

static json_t *unusable(struct project *project, const char *host, const char *reason)
{
    project_warn(project, host, "your login is not used: %s", reason);
    return NULL;
}

static json_t *make_login(struct project *project, const char *host, const char *username,
                          const char *password)
{
    if (text_equals(username, TOKEN_USER))
        return unusable(project, host,
                        "it is an identity token; log in with a password or an access token");
    return *username && *password
               ? pool_pack(project, "{s:s, s:s}", "username", username, "password", password)
               : NULL;
}

static json_t *run_helper(struct project *project, const char *helper, const char *host)
{
    const char *argv[] = {pool_format(project, "docker-credential-%s", helper), "get", NULL};
    const struct program program = {
        .argv = argv,
        .input = text_bytes(text_equals(host, "docker.io") ? DOCKER_HUB_URL : host),
        .timeout_ms = HELPER_TIMEOUT_MS,
        .is_foreign = true};
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *problem = NULL;
    int r = program_run(&program, &output, &problem);
    const json_t *login = pool_keep(project, json_loads(buffer_text(&output), 0, NULL));

    if (r != 0 && strstr(buffer_text(&output), "credentials not found"))
        return NULL;
    if (r != 0)
        return unusable(project, host, problem ? problem : strerror(-r));
    if (!json_is_object(login))
        return unusable(project, host, pool_format(project, "%s printed no JSON", argv[0]));
    return make_login(project, host, text_of(login, "Username"), text_of(login, "Secret"));
}

static json_t *read_entry(struct project *project, const char *host, const json_t *entry)
{
    scope(buffer_fini) struct buffer pair = {0};
    const char *text, *colon;

    if (*text_of(entry, "identitytoken"))
        return make_login(project, host, TOKEN_USER, "");
    if (!*text_of(entry, "auth"))
        return make_login(project, host, text_of(entry, "username"), text_of(entry, "password"));
    text = base64_read(text_of(entry, "auth"), &pair) ? buffer_text(&pair) : "";
    colon = strchr(text, ':');
    if (!colon)
        return unusable(project, host, "its `auth` is not USER:PASSWORD in base64");
    return make_login(project, host, pool_format(project, "%.*s", (int)(colon - text), text),
                      colon + 1);
}

/* Return the member whose key names this host, preferably in just that form. */
static json_t *member_for(struct project *project, json_t *object, const char *host)
{
    json_t *found = json_object_get(object, host);

    foreach_member (member, object)
        if (!found && text_equals(docker_registry_host(project, member.key), host))
            found = member.value;
    return found;
}

static json_t *read_config(struct project *project, const char *path, const char *host)
{
    scope(buffer_fini) struct buffer text = {0};
    int r = file_read(path, CONFIG_BYTES_MAX, &text);
    const char *error = r < 0 ? strerror(-r) : bom_remove(&text);
    json_t *config = pool_keep(project, json_loads(buffer_text(&text), 0, NULL));
    const char *helper =
        json_string_value(member_for(project, value_at(config, "credHelpers"), host));

    if (r == -ENOENT || (r == 0 && text.len == 0))
        return NULL;
    if (error || !config)
        return unusable(project, host,
                        pool_format(project, "%s: %s", path, error ?: "invalid JSON"));
    if (!helper)
        helper = text_of(config, "credsStore");
    return *helper
               ? run_helper(project, helper, host)
               : read_entry(project, host, member_for(project, value_at(config, "auths"), host));
}

/* A project's .env is not consulted, so that a cloned repository cannot choose the helper. */
json_t *docker_login_find(struct project *project, const char *host)
{
    static const struct {
        const char *variable, *suffix, *unless;
    } files[] = {
        {"REGISTRY_AUTH_FILE", "", NULL},
        {"DOCKER_CONFIG", "/config.json", NULL},
        {"HOME", "/.docker/config.json", "DOCKER_CONFIG"},
        {"XDG_RUNTIME_DIR", "/containers/auth.json", NULL},
        {"HOME", "/.config/containers/auth.json", NULL},
    };
    json_t *login = NULL;

    for (size_t i = 0; i < sizeof files / sizeof *files && !login; i++) {
        const char *start = getenv(files[i].variable),
                   *other = files[i].unless ? getenv(files[i].unless) : NULL;

        if (start && *start && !(other && *other))
            login =
                read_config(project, pool_format(project, "%s%s", start, files[i].suffix), host);
    }
    return login;
}
