#include "server/migrations/worker/worker_directory.h"

#include <errno.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/task_override.h"
#include "server/worker/images/image_store.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/network_record.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/spec/secrets.h"

/* ---- images: before 0.4.0 they had no grants, and tasks had no registry identity */

/* Return the registry identity that the container would get today. The caller frees it. */
static char *identity_of(const Supervise__Spec *spec, const Supervise__Container *container)
{
    const Ecs__RepositoryCredentials *credentials = container->definition->repository_credentials;
    const char *role = task_execution_role(spec->definition,
                                           spec->assignment ? spec->assignment->overrides : NULL);

    if (*container->registry_identity)
        return mem_string(container->registry_identity);
    if (credentials && credentials->credentials_parameter)
        return mem_format("secret %s", credentials->credentials_parameter);
    if (*container->registry_username)
        return mem_format("role %s", role ? role : "");
    return image_family_identity(spec->definition);
}

static void grant_image(const char *dir, const Supervise__Spec *spec,
                        const Supervise__Container *container)
{
    scope(text_free) char *identity = identity_of(spec, container);
    const struct image_request request = {
        .reference = container->definition->image,
        .username = *container->registry_username ? container->registry_username : NULL,
        .identity = identity,
    };

    (void)image_admit(dir, &request, container->image); /* Else the next task queries the source. */
}

/* An image's `uses` would not do: they also name the tasks that are about to be refused. */
static void grant_images_of_task(void *dir, const char *task_id)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);
    Supervise__Prepared *prepared;
    Supervise__Spec *spec;

    if (task_dir_read_prepared(path, &prepared) != 0)
        return;
    if (task_dir_read_spec(path, &spec) == 0) {
        for (size_t i = 0; spec->definition && i < prepared->n_containers; i++) {
            const Supervise__Container *container = prepared->containers[i];

            if (container->image && container->definition && container->definition->image)
                grant_image(dir, spec, container);
        }
        supervise__spec__free_unpacked(spec, NULL);
    }
    supervise__prepared__free_unpacked(prepared, NULL);
}

/* ---- network records: those of 0.1.0 do not name their bridge ports, which the filter needs */

static bool lacks_ports(const Supervise__Network *network)
{
    for (size_t i = 0; i < network->n_containers; i++)
        if (network->containers[i]->interface && !*network->containers[i]->port)
            return true;
    return false;
}

static int add_ports(const struct worker_net *net, Supervise__Network *network)
{
    int r = filter_find_ports(network);

    if (r == 0)
        r = record_write(net, network);
    if (r == -ENOENT || r == -EINVAL || r == -ENODATA)
        return 0; /* The task's namespace is gone, so it has no port to filter. */
    return err_up(r);
}

static int upgrade_network_records(const char *dir)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(records_free) struct records records = {0};
    int r = worker_net_find(dir, &net);

    if (r == 0)
        r = worker_net_lock(net);
    if (r == WORKER_NET_ABSENT || r == -ENOENT)
        return 0;
    if (r == 0)
        r = records_read(net, &records);
    for (size_t i = 0; r == 0 && i < records.count; i++)
        if (lacks_ports(records.list[i]))
            r = add_ports(net, records.list[i]);
    return err_up(r);
}

int worker_directory_upgrade(const char *dir)
{
    int r = task_dir_each(dir, grant_images_of_task, (char *)dir);

    return err_up(r < 0 ? r : upgrade_network_records(dir));
}
