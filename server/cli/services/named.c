#include "server/cli/services/named.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/suggest.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"

enum { TIMEOUT_MS = 20000 };

/* Return the service with the nearest name (borrowed), or NULL. */
static const json_t *find_nearest(const json_t *services, const char *name)
{
    size_t count = json_array_size(services), at = 0;
    const char **names = mem_new_array(const char *, count + 1), *nearest;

    for (size_t i = 0; i < count; i++)
        names[i] = reply_text(json_array_get(services, i), "name");
    nearest = suggest_nearest(name, names, count);
    while (at < count && names[at] != nearest)
        at++;
    free(names);
    return json_array_get(services, at);
}

int named_is_missing(const struct named_service *named)
{
    json_auto_t *all = services_read(NULL, named->contact, NULL, NULL, 0);
    const json_t *nearest = find_nearest(all, named->name);
    const char *cluster = reply_text(nearest, "cluster");

    if (!cluster)
        return cli_failed(named->program, "there is no service %s; `cais services` lists them",
                          named->name);
    if (text_equals(cluster, named->cluster))
        return cli_failed(named->program, "there is no service %s; did you mean %s?", named->name,
                          reply_text(nearest, "name"));
    return cli_failed(named->program,
                      "there is no service %s in cluster %s; did you mean `%s --cluster %s`?",
                      named->name, named->cluster, reply_text(nearest, "name"), cluster);
}

json_t *named_read(const struct named_service *named)
{
    json_auto_t *found =
        services_read(named->program, named->contact, named->cluster, &named->name, 1);

    if (found && json_array_size(found) == 0)
        named_is_missing(named);
    return json_incref(json_array_get(found, 0));
}

json_t *named_request(const struct named_service *named, const char *target, json_t *request)
{
    return contact_request(named->program, named->contact, target, request, TIMEOUT_MS);
}

char *named_arguments(const struct named_service *named)
{
    const char *flags = contact_flags_text(named->contact);

    if (text_equals(named->cluster, "default"))
        return mem_format("%s%s", named->name, flags);
    return mem_format("%s --cluster %s%s", named->name, named->cluster, flags);
}
