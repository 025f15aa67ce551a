#include "server/worker/network/network_endpoint.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/network/network_bridge.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_record.h"
#include "storage/files/directory.h"

static const char dir_name[] = "namespaces";

char *endpoint_path(const struct worker_net *net, const char *task_id, const char *name)
{
    return mem_format("%s/%s/%s/%s", net->path, task_id, dir_name, name);
}

/* Return the lease's name. It includes the endpoint's name, because a task may have several
 * addresses. The caller frees the result. */
static char *lease_id(const struct endpoint_owner *owner, const char *name)
{
    return mem_format("%s.%s", owner->task_id, name);
}

static int create_directory(const struct endpoint_owner *owner)
{
    scope(text_free) char *path =
        mem_format("%s/%s/%s", owner->net->path, owner->task_id, dir_name);

    return mkdir(path, 0700) < 0 && errno != EEXIST ? err_new(-errno) : 0;
}

struct netns_setup {
    bool short_loopback;
    uint32_t dns_server;
    char **out_problem;
};

static int set_up_netns(void *context)
{
    const struct netns_setup *netns_setup = context;
    int r = netns_setup->short_loopback ? netns_shorten_loopback() : 0;

    if (r == 0)
        r = record_apply_netns(netns_setup->short_loopback, netns_setup->dns_server,
                               netns_setup->out_problem);
    return r < 0 ? err_up(r) : r;
}

int endpoint_create(const struct endpoint_owner *owner, const char *name,
                    State__NetworkInterface **out_interface, char **out_problem)
{
    scope(text_free) char *netns_path = endpoint_path(owner->net, owner->task_id, name);
    scope(text_free) char *lease = lease_id(owner, name);
    uint32_t dns_server = owner->resolves ? worker_net_bridge_address(owner->net->subnet) : 0;
    struct netns_setup netns_setup = {owner->short_loopback, dns_server, out_problem};
    int r = create_directory(owner);

    if (r == 0)
        r = netns_create(netns_path, owner->user_space);
    if (r == 0)
        r = netns_run(netns_path, set_up_netns, &netns_setup);
    if (r == 0 && out_interface)
        r = bridge_join(owner->net, lease, netns_path, owner->lock_fd, out_interface, out_problem);
    return r < 0 ? err_up(r) : r == 0 ? 0 : ENDPOINT_REFUSED;
}

static int leave(const struct endpoint_owner *owner, const char *netns_path, const char *lease,
                 char **out_problem)
{
    int r = netns_remove(netns_path);

    if (r == 0)
        r = bridge_leave(owner->net, lease, owner->lock_fd, out_problem);
    return r < 0 ? err_up(r) : r == 0 ? 0 : ENDPOINT_REFUSED;
}

static int remove_one(const struct endpoint_owner *owner, const char *name, char **out_problem)
{
    scope(text_free) char *netns_path = endpoint_path(owner->net, owner->task_id, name);
    scope(text_free) char *lease = lease_id(owner, name);
    int r = leave(owner, netns_path, lease, out_problem);

    return r < 0 ? err_up(r) : r;
}

int endpoints_remove(const struct endpoint_owner *owner, char **out_problem)
{
    scope(text_free) char *path =
        mem_format("%s/%s/%s", owner->net->path, owner->task_id, dir_name);
    scope(directory_close) DIR *stream = NULL;
    int r = directory_open(path, &stream);

    for (const char *entry; r == 0 && (entry = directory_read(stream, &r));)
        if (*entry != '.')
            r = remove_one(owner, entry, out_problem);
    return r < 0 ? err_up(r) : r;
}
