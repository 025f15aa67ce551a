#include "server/worker/oci/oci_environment.h"

#include <string.h>

#include "server/base/mem.h"

static const char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

void oci_environment_set(json_t *list, const char *variable)
{
    size_t name_len = strcspn(variable, "=") + 1, i = 0;

    while (i < json_array_size(list) &&
           strncmp(json_string_value(json_array_get(list, i)), variable, name_len) != 0)
        i++;
    if (i < json_array_size(list))
        json_array_set_new(list, i, json_string_nocheck(variable));
    else
        json_array_append_new(list, json_string_nocheck(variable));
}

static void set_all(json_t *list, char *const *variables, size_t count)
{
    for (size_t i = 0; i < count; i++)
        oci_environment_set(list, variables[i]);
}

static void set_docker_defaults(json_t *list, const struct oci_config *config)
{
    scope(text_free) char *hostname = mem_format("HOSTNAME=%s", config->hostname);
    scope(text_free) char *home = mem_format("HOME=%s", config->home);

    oci_environment_set(list, path);
    oci_environment_set(list, hostname);
    oci_environment_set(list, home);
    if (config->container->terminal)
        oci_environment_set(list, "TERM=xterm");
}

json_t *oci_environment_new(const struct oci_config *config)
{
    const Supervise__Container *container = config->container;
    json_t *list = json_array();

    set_docker_defaults(list, config);
    set_all(list, container->offered, container->n_offered);
    set_all(list, container->image->environment, container->image->n_environment);
    set_all(list, container->environment, container->n_environment);
    return list;
}
