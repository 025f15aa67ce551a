#include "server/manager/components/lifecycle.h"

#include <stdlib.h>

#include "server/api/operator/settings/catalog.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/manager_internal.h"

/* A state that a component has created. */
struct owned {
    struct owned *next;
    const struct component *component;
    void *state;
};

struct components {
    struct manager *manager;
    const struct manager_options *options[COMPONENTS_MAX]; /* Of each; NULL before its start. */
    struct api_settings api;                               /* Has the current state of each. */
    struct owned *owned;                                   /* Newest first. */
};

static bool uses(const struct component *component, const char *setting)
{
    for (const char *const *prefix = component->settings; *prefix; prefix++)
        if (text_starts_with(setting, *prefix))
            return true;
    return false;
}

/* https-only must hold even if notifications, whose links it changes, cannot start. */
char *components_probe(const char *setting, const struct manager_options *options)
{
    if (text_equals(setting, "https-only"))
        return NULL;
    for (size_t i = 0; i < component_count; i++)
        if (component_catalog[i]->probe && uses(component_catalog[i], setting))
            return component_catalog[i]->probe(options);
    return NULL;
}

static bool has_changed(const struct component *component, const struct manager_options *before,
                        const struct manager_options *after)
{
    for (size_t i = 0; before && i < setting_count; i++)
        if (uses(component, setting_catalog[i].name) &&
            !setting_values_equal(before->values[i], after->values[i]))
            return true;
    return !before || (uses(component, "https-only") && before->https_only != after->https_only);
}

static char *start_component(struct components *components, size_t index,
                             const struct manager_options *options)
{
    const struct component *component = component_catalog[index];
    struct manager *manager = components->manager;
    struct component_start start = {.options = options,
                                    .runner = manager->runner,
                                    .self = &manager->startup.self.member,
                                    .file_keys = &manager->file_keys,
                                    .manager = manager,
                                    .api = &components->api,
                                    .state = components->api.states[index]};
    char *error = component->start ? component->start(&start) : NULL;

    if (component->controller)
        runner_add(manager->runner, component->controller());
    if (start.state && start.state != components->api.states[index]) {
        struct owned *owned = mem_new(struct owned);

        *owned = (struct owned){components->owned, component, start.state};
        components->owned = owned;
    }
    components->api.states[index] = start.state;
    return error;
}

char *components_configure(struct components *components, const struct manager_options *options)
{
    bool has_started[COMPONENTS_MAX] = {0};
    char *first_error = NULL;

    components->api.names = options->api_names;
    components->api.registry = options->registry_name;
    for (size_t i = 0; i < component_count; i++) {
        const struct component *component = component_catalog[i];
        bool is_due = component->follows ? has_started[component_index(component->follows)]
                                         : has_changed(component, components->options[i], options);
        scope(text_free) char *error = is_due ? start_component(components, i, options) : NULL;

        has_started[i] = is_due && !error;
        if (!error)
            components->options[i] = options;
        else if (!first_error)
            first_error = steal(error);
    }
    return first_error;
}

const struct api_settings *components_api_settings(const struct components *components)
{
    return &components->api;
}

int components_log_change(const struct components *components, const struct turn *turn,
                          const struct change *change)
{
    int r = 0;

    for (size_t i = 0; i < component_count && r == 0; i++)
        if (component_catalog[i]->log_change)
            r = component_catalog[i]->log_change(components->api.states[i], turn, change);
    return err_up(r);
}

struct components *components_new(struct manager *manager)
{
    struct components *components = mem_new(struct components);

    components->manager = manager;
    return components;
}

void components_free(struct components *components)
{
    while (components && components->owned) {
        struct owned *owned = components->owned;

        components->owned = owned->next;
        owned->component->free(owned->state);
        free(owned);
    }
    free(components);
}
