#include "server/setup/zone_warning.h"

#include <stdio.h>

#include "proto/base/text.h"
#include "proto/task/task_network.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/setup/defaults.h"

enum { REQUEST_TIMEOUT_MS = 10000 };

/* The caller frees the result, which may be NULL or an error's body. */
static json_t *fetch(const char *dir, const char *action)
{
    json_auto_t *request = json_object();
    struct client_response response = {0};

    (void)client_operator(dir, action, request, REQUEST_TIMEOUT_MS, &response);
    return response.body;
}

static bool is_new_zone(const char *dir, const char *zone)
{
    json_auto_t *listed = fetch(dir, "ListWorkers");
    const json_t *workers = json_object_get(listed, "workers");
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(workers); i++)
        count += text_equals(reply_text(json_array_get(workers, i), "zone"), zone);
    return count == 1;
}

/* The id of a subnet that a user has created does not show its zone, so it may be this one. */
static bool excludes_zone(const json_t *subnets, const char *zone)
{
    for (size_t i = 0; i < json_array_size(subnets); i++) {
        const char *subnet = json_string_value(json_array_get(subnets, i));

        if (!subnet || subnet_is_aws_id(subnet) || vpc_id_is_user_created(subnet) ||
            subnet_is_of_zone(subnet, zone))
            return false;
    }
    return json_array_size(subnets) > 0;
}

void zone_warning_print(const char *zone)
{
    scope(config_file_free) struct config_file *manager = setup_local_manager();
    const char *dir = config_file_get(manager, "dir");
    json_auto_t *described = dir && is_new_zone(dir, zone) ? fetch(dir, "DescribeReadiness") : NULL;
    const json_t *service;
    size_t i;

    json_array_foreach(json_object_get(described, "services"), i, service)
    {
        if (!excludes_zone(json_object_get(service, "subnets"), zone))
            continue;
        fprintf(stderr,
                "Warning: the zone %s is new. Services without a subnet there, such as %s, will "
                "not run on this\nworker. If it replaces another, give it that one's zone: cais "
                "setup worker --force --zone ZONE\n",
                zone, reply_text(service, "name"));
        return;
    }
}
