#include "server/worker/spec/host_policy.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/task/attributes.h"
#include "server/model/task/capability.h"

static const struct {
    const char *noun;
    const char *form; /* Description of a valid item in the setting. */
} kinds[HOST_KINDS] = {
    [HOST_PATH] = {"host path", "an absolute path of at most 100 letters, digits and - _ . /, "
                                "without \"..\", optionally followed by :ro"},
    [HOST_NAMESPACE] = {"host namespace", "network, pid or ipc"},
    [HOST_DEVICE] = {"device", "a path in /dev of at most 100 letters, digits and - _ . /, without "
                               "\"..\""},
    [HOST_CAPABILITY] = {"capability", "a capability such as NET_ADMIN"},
};

/* If `name` equals `allowed` or is a path below it, return the remainder, such as "" or "a/b".
 * Otherwise return NULL. */
static const char *relative_to(const char *allowed, const char *name)
{
    size_t len = strcmp(allowed, "/") == 0 ? 0 : strlen(allowed);

    if (strncmp(name, allowed, len) != 0 || (name[len] && name[len] != '/'))
        return NULL;
    return name + len + (name[len] == '/');
}

/* ---- settings */

static bool is_valid(const struct host_item *item)
{
    scope(text_free) char *attribute = host_access_attribute(item->kind, item->name);
    const char *name = item->name;

    if (item->is_malformed || !attribute_name_is_valid(attribute))
        return false;
    switch (item->kind) {
    case HOST_PATH:
        return *name == '/';
    case HOST_NAMESPACE:
        return !strcmp(name, "network") || !strcmp(name, "pid") || !strcmp(name, "ipc");
    case HOST_DEVICE:
        return relative_to("/dev", name) != NULL;
    default:
        return capability_short_name(name) != NULL;
    }
}

static bool allow(struct host_policy *policy, enum host_kind kind, const char *word)
{
    const char *colon = kind == HOST_PATH ? strrchr(word, ':') : NULL;
    bool read_only = colon && strcmp(colon, ":ro") == 0;
    scope(text_free) char *name =
        read_only ? mem_format("%.*s", (int)(colon - word), word) : mem_string(word);
    const char *capability = kind == HOST_CAPABILITY ? capability_short_name(name) : NULL;
    struct host_item *item = host_items_add(&policy->allowed, kind, capability ? capability : name);

    item->read_only = read_only;
    return is_valid(item);
}

char *host_policy_set(struct host_policy *policy, enum host_kind kind, const char *text)
{
    scope(text_free) char *list = mem_string(text);
    char *rest = list, *word;

    policy->restricts[kind] = strcmp(text, "all") != 0;
    if (!policy->restricts[kind] || strcmp(text, "none") == 0)
        return NULL;
    while ((word = strsep(&rest, ",")))
        if (!allow(policy, kind, word + strspn(word, " ")))
            return mem_format("\"%s\" is not %s; specify a list of these, all, or none", word,
                              kinds[kind].form);
    return NULL;
}

void host_policy_fini(struct host_policy *policy)
{
    host_items_fini(&policy->allowed);
}

/* ---- tasks */

/* Return the outermost item that allows the request, or NULL. Tasks that can write there may have
 * replaced an inner item with a symlink. */
static const struct host_item *find_allowed(const struct host_policy *policy,
                                            const struct host_item *request)
{
    const struct host_item *found = NULL;

    for (size_t i = 0; i < policy->allowed.count && !request->is_malformed; i++) {
        const struct host_item *item = &policy->allowed.items[i];

        if (item->kind == request->kind && relative_to(item->name, request->name) &&
            (request->read_only || !item->read_only) &&
            (!found || strlen(item->name) < strlen(found->name)))
            found = item;
    }
    return found;
}

static void add_volume(const struct host_item *request, const struct host_item *allowed,
                       Supervise__Spec *spec)
{
    Supervise__HostVolume *volume = mem_new(Supervise__HostVolume);

    supervise__host_volume__init(volume);
    volume->volume = mem_string(request->volume);
    volume->allowed = mem_string(allowed->name);
    volume->below = mem_string(relative_to(allowed->name, request->name));
    volume->read_only = request->read_only;
    spec->host_volumes =
        mem_resize(spec->host_volumes, spec->n_host_volumes + 1, sizeof *spec->host_volumes);
    spec->host_volumes[spec->n_host_volumes++] = volume;
}

char *host_policy_apply(const struct host_policy *policy,
                        const Ecs__RegisterTaskDefinitionRequest *definition, Supervise__Spec *spec)
{
    scope(host_items_fini) struct host_items requests = {0};

    host_access_requests(definition, &requests);
    for (size_t i = 0; i < requests.count; i++) {
        const struct host_item *request = &requests.items[i];
        const struct host_item *allowed = find_allowed(policy, request);
        bool is_path = request->kind == HOST_PATH;

        if (!policy->restricts[request->kind])
            continue;
        if (!allowed)
            return mem_format("this worker does not allow (cais worker --%s) %sthe %s %s",
                              host_access_setting(request->kind),
                              is_path && !request->read_only ? "writing to " : "",
                              kinds[request->kind].noun, request->name);
        if (is_path)
            add_volume(request, allowed, spec);
    }
    return NULL;
}
