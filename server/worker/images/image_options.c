#include "server/worker/images/image_options.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/settings.h"
#include "server/worker/images/image_store.h"

static const char *const behaviors[] = {
    [OCI__PULL_BEHAVIOR__DEFAULT] = "default",
    [OCI__PULL_BEHAVIOR__ALWAYS] = "always",
    [OCI__PULL_BEHAVIOR__ONCE] = "once",
    [OCI__PULL_BEHAVIOR__PREFER_CACHED] = "prefer-cached",
};
enum { BEHAVIORS = sizeof behaviors / sizeof *behaviors };

static size_t behavior_of(const char *text)
{
    size_t i = 0;

    while (i < BEHAVIORS && strcmp(behaviors[i], text) != 0)
        i++;
    return i;
}

void image_options_add_insecure(const struct argp_state *state, struct image_options *options,
                                const char *host)
{
    if (!*host || strpbrk(host, "/@, "))
        settings_error(state,
                       "--insecure-registry: \"%s\" is not HOST or HOST:PORT; repeat the setting "
                       "for each registry",
                       host);
    if (options->insecure_count == INSECURE_REGISTRIES_MAX)
        settings_error(state, "--insecure-registry: at most %d are allowed",
                       INSECURE_REGISTRIES_MAX);
    options->insecure[options->insecure_count++] = host;
}

void image_options_set_behavior(const struct argp_state *state, struct image_options *options,
                                const char *behavior)
{
    if (behavior_of(behavior) == BEHAVIORS)
        settings_error(state, "--image-pull: \"%s\" is not default, always, once or prefer-cached",
                       behavior);
    options->behavior = behavior;
}

/* Return an absolute path, because processes with other working directories use it. The caller
 * frees the result. */
static char *full_path(const char *file)
{
    char *path = file ? realpath(file, NULL) : NULL;

    return path ? path : mem_string(file ? file : "");
}

int image_options_save(const struct image_options *options, const struct proxy_options *proxy,
                       const char *dir)
{
    scope(text_free) char *auth_file = full_path(options->auth_file);
    Oci__Settings settings = OCI__SETTINGS__INIT;

    if (options->behavior)
        settings.pull_behavior = (Oci__PullBehavior)behavior_of(options->behavior);
    settings.parallel_pulls = options->pulls;
    settings.n_insecure_registries = options->insecure_count;
    settings.insecure_registries = (char **)options->insecure;
    settings.auth_file = auth_file;
    settings.unpacked_limit = (uint64_t)options->limit_gb << 30;
    settings.keep_free_percent = options->free_percent;
    settings.keep_unused_s = (uint64_t)options->keep_s;
    if (options->allowed_paths)
        settings.allowed_paths = (char *)options->allowed_paths;
    if (proxy->url)
        settings.outgoing_proxy = (char *)proxy->url;
    if (proxy->direct)
        settings.no_proxy = (char *)proxy->direct;
    return err_up(image_configure(dir, &settings));
}
