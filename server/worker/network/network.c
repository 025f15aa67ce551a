/*
 * A task has a directory in its worker network's directory (network_subnet.h), which is created
 * first and removed last. The process that creates or removes the task's network holds a lock on
 * it, and so do the programs that it runs. So a process that gets the lock knows that nothing
 * started by a killed process is still running. The worker network itself is locked only for what
 * tasks share: ports, rules, and the removal of the bridge.
 */
#include "server/worker/network/network.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/task/capability.h"
#include "server/model/task/container_names.h"
#include "server/model/task/host_access.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/network/exceptions.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/filter/last_address.h"
#include "server/worker/network/names/name_control.h"
#include "server/worker/network/network_bridge.h"
#include "server/worker/network/network_conntrack.h"
#include "server/worker/network/network_endpoint.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_ports.h"
#include "server/worker/network/network_range.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/network/public/ipv6.h"
#include "server/worker/network/public/public.h"
#include "server/worker/network/routes/route_apply.h"
#include "server/worker/network/routes/subnet_agreement.h"
#include "server/worker/network/virtual/virtual_task.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    AGREEMENT_TIMEOUT_MS = 30000,
    AGREEMENT_STEP_MS = 5,
};

/* A task's network that is being created or removed. */
struct work {
    struct worker_net *net;
    char *task_id;
    char *directory;
    int lock_fd; /* Holds the lock on `directory`. */
    int user_space;
    bool short_loopback;
    bool resolves;
};

static void work_fini(struct work *work)
{
    worker_net_free(work->net);
    file_close(work->lock_fd);
    free(work->task_id);
    free(work->directory);
}

static inline void work_fini_scoped(struct work *work)
{
    work_fini(work);
}

/* Takes ownership of `net`. */
static void work_init(struct work *out, struct worker_net *net, const char *task_id)
{
    *out = (struct work){
        .net = net,
        .task_id = mem_string(task_id),
        .directory = mem_format("%s/%s", net->path, task_id),
        .lock_fd = -1,
    };
}

static struct endpoint_owner owner_of(const struct work *work)
{
    return (struct endpoint_owner){
        .net = work->net,
        .task_id = work->task_id,
        .lock_fd = work->lock_fd,
        .user_space = work->user_space,
        .short_loopback = work->short_loopback,
        .resolves = work->resolves,
    };
}

/* ---- removing */

/* If the worker has no task left, remove its rules and bridge. Unless its subnet is reserved, also
 * remove its routes and `net` itself. `net` must be locked. */
static int remove_if_empty(struct worker_net *net, char **out_problem)
{
    scope(records_free) struct records all = {0};
    int r = records_read(net, &all);

    if (r < 0 || all.count + all.bare_count > 0)
        return err_up(r);
    r = records_remove_rules(net, out_problem);
    if (r == 0)
        r = bridge_remove(net);
    if (r != 0 || range_is_held(net))
        return r < 0 ? err_up(r) : r;
    r = route_apply_remove(net);
    if (r == 0)
        r = range_release(net);
    if (r == 0)
        r = worker_net_remove(net);
    return r < 0 ? err_up(r) : r;
}

/* Remove the rules that forward to the task. */
static int unpublish(struct work *work, char **out_problem)
{
    int r = record_remove(work->net, work->task_id);

    if (r == 0)
        r = worker_net_lock(work->net);
    if (r < 0)
        return err_up(r);
    r = record_apply(work->net, work->task_id, out_problem);
    worker_net_unlock(work->net);
    return r < 0 ? err_up(r) : r;
}

/* Delete the conntrack entries of UDP flows to the task, which would ignore the changed rules. */
static int delete_flows(struct work *work, char **out_problem)
{
    Supervise__Network *network;
    int r = record_read_removed(work->net, work->task_id, &network);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = flows_delete_on_unpublish(network, out_problem);
    supervise__network__free_unpacked(network, NULL);
    return r < 0 ? err_up(r) : r;
}

static int remove_directory(struct work *work, char **out_problem)
{
    int r = worker_net_lock(work->net);

    if (r < 0)
        return err_new(r);
    r = tree_remove(work->directory);
    if (r == 0)
        r = remove_if_empty(work->net, out_problem);
    worker_net_unlock(work->net);
    return r < 0 ? err_up(r) : r;
}

/* Remove the network. The directory goes last, so that a failure can be retried. Return 0, -errno,
 * or NETWORK_REFUSED with *out_problem, which the caller frees. */
static int take_down(struct work *work, char **out_problem)
{
    const struct endpoint_owner owner = owner_of(work);
    int r = unpublish(work, out_problem);

    if (r == 0)
        r = delete_flows(work, out_problem);
    if (r == 0)
        r = public_close(work->net, work->task_id);
    if (r == 0)
        r = endpoints_remove(&owner, out_problem);
    if (r == 0)
        r = remove_directory(work, out_problem);
    return r < 0 ? err_up(r) : r == 0 ? 0 : NETWORK_REFUSED;
}

/* Restore rules that may have been flushed, and remove a worker network without tasks, which a
 * killed process may have left behind. */
static int sweep_net(struct worker_net *net)
{
    scope(text_free) char *problem = NULL;
    int r = worker_net_lock(net);

    if (r < 0)
        return r == -ENOENT ? 0 : err_new(r);
    r = records_apply(net, &problem);
    if (r == 0)
        r = remove_if_empty(net, &problem);
    return r < 0 ? err_up(r) : r;
}

/* A task in the host network has no directory, but may have been the last user of `net`. */
static int leave_host_network(struct worker_net *net, const char *task_id)
{
    if (!range_unpin(net, task_id) || range_is_held(net))
        return 0;
    return sweep_net(net) == 0 ? 0 : err_new(-EIO);
}

/* Returns the same as take_down(). */
static int remove_own(const char *dir, const char *task_id, char **out_problem)
{
    scope(work_fini) struct work work = {.lock_fd = -1};
    struct worker_net *net;
    int r = worker_net_find(dir, &net);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    work_init(&work, net, task_id);
    r = network_lock_directory(work.directory, &work.lock_fd);
    if (r == -ENOENT)
        return err_up(leave_host_network(net, task_id));
    if (r == 0)
        r = take_down(&work, out_problem);
    name_control_notify(dir, task_id, false);
    return r < 0 ? err_up(r) : r;
}

int network_down(const char *dir, const char *task_id)
{
    scope(text_free) char *problem = NULL;
    int r = filter_remove_host(dir, task_id, &problem);

    if (r == 0)
        r = remove_own(dir, task_id, &problem);
    if (r <= 0)
        return err_up(r);
    log_error("network.down_failed task=%s error=\"%s\"", task_id, problem);
    return err_new(-EIO);
}

int network_refresh(const char *dir)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(text_free) char *problem = NULL;
    int r = worker_net_find(dir, &net);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = worker_net_lock(net);
    if (r < 0)
        return r == -ENOENT ? 0 : err_new(r);
    r = records_apply(net, &problem);
    if (r != RECORDS_REFUSED)
        return err_up(r);
    log_error("network.refresh_failed error=\"%s\"", problem);
    return err_new(-EIO);
}

/* ---- sweeping */

struct sweep {
    int result; /* The first error. */
};

static void record_result(struct sweep *sweep, int r)
{
    if (sweep->result == 0 && r != 0)
        sweep->result = r < 0 ? r : -EIO;
}

static bool is_known(const char *dir, const char *task_id)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);

    return access(path, F_OK) == 0;
}

/* Remove the networks of all tasks, or only of those whose directory is gone. */
static void sweep_tasks(struct sweep *sweep, const char *dir, bool removes_all)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(directory_close) DIR *stream = NULL;
    int r = worker_net_find(dir, &net);

    if (r < 0)
        record_result(sweep, r);
    if (r != 0)
        return;
    if (removes_all)
        range_unpin_all(net);
    r = directory_open(net->path, &stream);
    for (const char *entry; (entry = directory_read(stream, &r));)
        if (id_is_valid(entry) && (removes_all || !is_known(dir, entry)))
            record_result(sweep, network_down(dir, entry));
    record_result(sweep, r);
    record_result(sweep, sweep_net(net));
}

static void sweep_orphan(void *context, const char *dir)
{
    sweep_tasks(context, dir, false);
    filter_remove(dir);
}

int network_sweep(const char *dir)
{
    struct sweep sweep = {0};

    sweep_tasks(&sweep, dir, false);
    record_result(&sweep, worker_net_each_orphan(sweep_orphan, &sweep));
    return err_up(sweep.result);
}

int network_leave(const char *dir)
{
    struct sweep sweep = {0};

    sweep_tasks(&sweep, dir, true);
    return err_up(sweep.result);
}

/* ---- the subnet of a running worker */

int network_hold(const char *dir, const char *zone, const char *address, int *out_fd)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    int r = worker_net_create(dir, zone, address, &net);

    if (r == WORKER_NET_NONE_FREE)
        return err_new(-EADDRNOTAVAIL);
    return err_up(r < 0 ? r : range_hold(net, out_fd));
}

int network_release(const char *dir, int fd)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    int r;

    file_close(fd);
    r = worker_net_find(dir, &net);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    return err_up(sweep_net(net));
}

/* ---- creating */

static void copy_names(const struct network_request *request, Supervise__Network *network)
{
    Ecs__ContainerDefinition *const *containers = request->containers;

    for (size_t i = 0; i < request->container_count && !*network->search_domain; i++)
        if (containers[i]->n_dns_search_domains > 0)
            message_set_text(&network->search_domain,
                             mem_string(containers[i]->dns_search_domains[0]));
    if (request->mode == ECS__NETWORK_MODE__VALUE__awsvpc)
        network->n_container_names =
            container_names_of(containers, request->container_count, &network->container_names);
}

static bool is_unprivileged(const struct network_request *request)
{
    for (size_t i = 0; i < request->container_count; i++)
        if (capability_is_granted(request->containers[i], "CAP_SYS_ADMIN"))
            return false;
    return !exceptions_have(request->dir, EXCEPTION_NFS);
}

static Supervise__Network *network_new(const struct network_request *request)
{
    Supervise__Network *network = mem_new(Supervise__Network);

    supervise__network__init(network);
    network->task_id = mem_string(request->task_id);
    network->mode = request->mode;
    network->virtual_address = request->virtual_address;
    network->is_of_service = request->is_of_service;
    network->calls_machine = host_gateway_is_used(request->containers, request->container_count);
    network->is_unprivileged = is_unprivileged(request);
    copy_names(request, network);
    if (request->cluster)
        network->cluster = mem_string(request->cluster);
    if (request->member_name)
        network->member_name = mem_string(request->member_name);
    if (request->attachment)
        network->attachment = (Network__Attachment *)message_copy(&request->attachment->base);
    return network;
}

/* Choose the path of each container's namespace. */
static void set_paths(const struct work *work, const struct network_request *request,
                      Supervise__Network *network)
{
    bool shared = network->mode == ECS__NETWORK_MODE__VALUE__awsvpc;

    for (size_t i = 0; i < network->n_containers; i++) {
        Supervise__ContainerNetwork *container = network->containers[i];

        if (!request->containers[i]->disable_networking)
            message_set_text(&container->namespace_path,
                             endpoint_path(work->net, work->task_id,
                                           shared ? ENDPOINT_OF_TASK : container->name));
    }
}

/* Create the task's directory, choose its ports and write its record. work->net must be locked. */
static int begin_locked(struct work *work, const struct network_request *request,
                        Supervise__Network *network, char **out_problem)
{
    scope(records_free) struct records others = {0};
    scope(public_records_free) struct public_records lent = {0};
    int r = records_read(work->net, &others);

    if (r == 0 && request->mode == ECS__NETWORK_MODE__VALUE__bridge)
        r = public_records_read(work->net, &lent);
    if (r == 0)
        r = last_address_restore(work->net);
    if (r == 0 && mkdir(work->directory, 0700) < 0)
        r = err_new(-errno);
    /* Cannot block, because the directory is new. */
    if (r == 0)
        r = network_lock_directory(work->directory, &work->lock_fd);
    if (r < 0)
        return err_up(r);
    if (network_ports_bind(request, others.list, others.count, &lent, network, out_problem) != 0)
        return NETWORK_REFUSED;
    set_paths(work, request, network);
    if (request->mode != ECS__NETWORK_MODE__VALUE__none)
        r = public_reclaim_ports(work->net, request, network, out_problem);
    if (r == 0 && request->mode == ECS__NETWORK_MODE__VALUE__awsvpc)
        r = public_choose(work->net, request, &others, network);
    if (r == 0)
        r = record_write(work->net, network);
    return r < 0 ? err_up(r) : r;
}

/* In awsvpc mode, give the task's address to all containers with a network, and bind their ports to
 * it. */
static void share_address(Supervise__Network *network)
{
    for (size_t i = 0; i < network->n_containers; i++) {
        Supervise__ContainerNetwork *container = network->containers[i];

        if (!*container->namespace_path)
            continue;
        container->interface = (State__NetworkInterface *)message_copy(&network->interface->base);
        for (size_t j = 0; j < container->n_bindings; j++)
            message_set_text(&container->bindings[j]->address,
                             mem_string(network->interface->address));
    }
}

static int flush_stale_neighbours(const struct worker_net *net, const Supervise__Network *network)
{
    int r = network->interface ? bridge_flush_neighbours(net, network->interface) : 0;

    for (size_t i = 0; i < network->n_containers && !network->interface && r == 0; i++)
        if (network->containers[i]->interface)
            r = bridge_flush_neighbours(net, network->containers[i]->interface);
    return err_up(r);
}

static int publish(struct work *work, Supervise__Network *network, char **out_problem)
{
    int r = filter_find_ports(network);

    last_address_save(work->net, network);
    if (r == 0)
        r = record_write(work->net, network);
    if (r == 0)
        r = worker_net_lock(work->net);
    if (r < 0)
        return err_up(r);
    r = record_apply(work->net, work->task_id, out_problem);
    worker_net_unlock(work->net);
    if (r == 0)
        r = flush_stale_neighbours(work->net, network);
    if (r == 0)
        r = flows_delete_on_publish(network, out_problem);
    if (r == 0)
        r = public_open(work->net, work->task_id);
    return r < 0 ? err_up(r) : r;
}

static int create_shared_endpoint(const struct endpoint_owner *owner, Supervise__Network *network,
                                  char **out_problem)
{
    scope(text_free) char *space = endpoint_path(owner->net, owner->task_id, ENDPOINT_OF_TASK);
    int r = endpoint_create(owner, ENDPOINT_OF_TASK, &network->interface, out_problem);

    if (r == 0 && network->attachment && network->attachment->ipv6 && ipv6_is_enabled())
        r = ipv6_configure_task(space, network->interface);
    if (r == 0)
        r = public_fill_interface(owner->net, owner->task_id, network->interface);
    if (r == 0)
        share_address(network);
    return r < 0 ? err_up(r) : r;
}

static int create_container_endpoints(const struct endpoint_owner *owner,
                                      Supervise__Network *network, char **out_problem)
{
    bool bridged = network->mode == ECS__NETWORK_MODE__VALUE__bridge;
    int r = 0;

    for (size_t i = 0; i < network->n_containers && r == 0; i++) {
        Supervise__ContainerNetwork *container = network->containers[i];

        if (*container->namespace_path)
            r = endpoint_create(owner, container->name, bridged ? &container->interface : NULL,
                                out_problem);
    }
    return r < 0 ? err_up(r) : r;
}

static int create_endpoints(struct work *work, Supervise__Network *network, char **out_problem)
{
    const struct endpoint_owner owner = owner_of(work);
    int r = network->mode == ECS__NETWORK_MODE__VALUE__awsvpc
                ? create_shared_endpoint(&owner, network, out_problem)
                : create_container_endpoints(&owner, network, out_problem);

    if (r == 0 && network->mode != ECS__NETWORK_MODE__VALUE__none)
        r = publish(work, network, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* A failure does not stop tasks that may have no use for virtual addresses. The agent retries it
 * for them, and logs it. */
static int translate_virtual(const struct work *work, const char *dir,
                             const Supervise__Network *network, char **out_problem)
{
    scope(text_free) char *problem = virtual_task_open(dir, work->net, network);

    if (!problem || !network->virtual_address)
        return 0;
    *out_problem = mem_format("cannot translate virtual addresses: %s", problem);
    return NETWORK_REFUSED;
}

static int begin_and_create(struct work *work, const struct network_request *request,
                            Supervise__Network *network, char **out_problem)
{
    int r = begin_locked(work, request, network, out_problem);

    worker_net_unlock(work->net);
    if (r == 0)
        r = create_endpoints(work, network, out_problem);
    if (r == 0)
        r = translate_virtual(work, request->dir, network, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* Like worker_net_create(), but waits until the managers have granted the subnet. Return
 * WORKER_NET_TAKEN if they do not. */
static int create_granted_net(const struct network_request *request, struct worker_net **out)
{
    uint64_t until_ms = clock_steady_ms() + AGREEMENT_TIMEOUT_MS;

    for (;;) {
        scope(worker_net_free) struct worker_net *net = NULL;
        int r = worker_net_create(request->dir, request->zone, request->address, &net);

        if (r != 0)
            return r < 0 ? err_up(r) : r;
        r = agreement_admits(net);
        if (r == 0)
            *out = steal(net);
        if (r != AGREEMENT_PENDING || clock_steady_ms() >= until_ms)
            return r == 0 ? 0 : WORKER_NET_TAKEN;
        worker_net_unlock(net);
        usleep(AGREEMENT_STEP_MS * 1000);
    }
}

static int acquire_net(const struct network_request *request, struct worker_net **out,
                       char **out_problem)
{
    struct in_addr address;
    int r;

    if (request->mode == ECS__NETWORK_MODE__VALUE__bridge &&
        inet_pton(AF_INET, request->address, &address) != 1) {
        *out_problem = mem_format("the worker's address %s is not IPv4, which bridge networks need",
                                  request->address);
        return NETWORK_REFUSED;
    }
    r = create_granted_net(request, out);
    if (r == WORKER_NET_TAKEN) {
        *out_problem = agreement_refusal(request->dir);
        if (!*out_problem)
            *out_problem = mem_string("the managers have not granted the worker its subnet yet");
        return NETWORK_REFUSED;
    }
    if (r != WORKER_NET_NONE_FREE)
        return err_up(r);
    *out_problem = mem_string("no subnet of 10.64.0.0/10 is free on this machine: all are used by "
                              "routes (`ip route`) or other workers (/run/cais)");
    return NETWORK_REFUSED;
}

/* Create a network other than the host's. First removes whatever a killed process may have left of
 * the task's network. */
static int create_own(const struct network_request *request, Supervise__Network *network,
                      char **out_problem)
{
    scope(work_fini) struct work work = {.lock_fd = -1};
    scope(text_free) char *ignored = NULL;
    scope(file_close) int name_server = name_control_hold(request->dir);
    struct worker_net *net;
    int r = network_down(request->dir, request->task_id);

    if (r == 0)
        r = acquire_net(request, &net, out_problem);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    work_init(&work, net, request->task_id);
    work.user_space = request->user_space;
    work.short_loopback = netns_is_beyond_loopback(request->address);
    work.resolves = name_server >= 0 && network->mode != ECS__NETWORK_MODE__VALUE__none;
    network->resolves = work.resolves;
    r = begin_and_create(&work, request, network, out_problem);
    if (r == 0 && work.resolves)
        name_control_notify(request->dir, request->task_id, true);
    if (r != 0 && work.lock_fd >= 0) /* Otherwise the directory belongs to another caller. */
        take_down(&work, &ignored);
    return r < 0 ? err_up(r) : r == 0 ? 0 : NETWORK_REFUSED;
}

/* Nothing is created for a task in the host network, but its ports may be on loan to other tasks'
 * public addresses, and it needs the worker's routes. */
static int use_host_network(const struct network_request *request, Supervise__Network *network,
                            char **out_problem)
{
    scope(text_free) char *task_path = task_dir_path(".", request->task_id);
    scope(worker_net_free) struct worker_net *net = NULL;
    int r;

    if (network_ports_bind(request, NULL, 0, NULL, network, out_problem) != 0)
        return NETWORK_REFUSED;
    r = worker_net_find(request->dir, &net);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = worker_net_lock(net);
    if (r < 0)
        return r == -ENOENT ? 0 : err_new(r);
    r = public_reclaim_ports(net, request, network, out_problem);
    if (r == 0)
        r = range_pin(net, request->task_id, task_path);
    return r < 0 ? err_up(r) : r == 0 ? 0 : NETWORK_REFUSED;
}

static int await_filter(const struct network_request *request, char **out_problem)
{
    int r = filter_await(request->dir, request->attachment, FILTER_WAIT_MS, out_problem);

    return r != 0 || request->may_lack_filter ? r : filter_require(request->dir, out_problem);
}

int network_up(const struct network_request *request, Supervise__Network **out, char **out_problem)
{
    Supervise__Network *network = network_new(request);
    bool is_host = request->mode == ECS__NETWORK_MODE__VALUE__host;
    int r =
        request->mode == ECS__NETWORK_MODE__VALUE__none ? 0 : await_filter(request, out_problem);

    if (r == 0 && is_host)
        r = use_host_network(request, network, out_problem);
    else if (r == 0)
        r = create_own(request, network, out_problem);
    if (r == 0 && is_host)
        r = filter_add_host(request->dir, network, out_problem);
    if (r == 0)
        *out = network;
    else
        supervise__network__free_unpacked(network, NULL);
    return r < 0 ? err_up(r) : r == 0 ? 0 : NETWORK_REFUSED;
}
