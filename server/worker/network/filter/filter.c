#include "server/worker/network/filter/filter.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/model/task/task_network.h"
#include "server/system/clock.h"
#include "server/worker/network/exceptions.h"
#include "server/worker/network/filter/filter_files.h"
#include "server/worker/network/filter/filter_kernel.h"
#include "server/worker/network/filter/filter_listeners.h"
#include "server/worker/network/filter/filter_rules.h"
#include "server/worker/network/map/map_watch.h"
#include "storage/files/file.h"

enum {
    POLL_US = 10000,
};

struct filter_change {
    char *dir, *table;
    int lock_fd;
    Supervise__Ruleset *before; /* NULL if unknown. */
    Supervise__Ruleset *after;
    struct buffer difference; /* nft's commands. */
    size_t inet_len;          /* Length of the commands for the inet table, which come first. */
};

static void peer_free(Network__Peer *peer)
{
    message_free((ProtobufCMessage *)peer);
}
SCOPED(Network__Peer *, peer_free);

/* ---- computing the desired rules */

/* All inputs of a change except the map. */
struct facts {
    const struct worker_net *net;  /* Locked; NULL if the worker has no network. */
    const struct records *records; /* The records of `net`; NULL if they have not been read. */
    Network__Peer *worker;
    struct records read, hosts;
    Supervise__Network **networks;
    uint32_t *addresses;
    struct filter_bridge bridge;
    char mac[MAC_TEXT_BYTES];
};

static void facts_fini(struct facts *facts)
{
    peer_free(facts->worker);
    records_free(facts->read);
    records_free(facts->hosts);
    free(facts->networks);
    free(facts->addresses);
}

static inline void facts_fini_scoped(struct facts *facts)
{
    facts_fini(facts);
}

static int find_bridge(struct facts *facts, struct filter_input *out)
{
    const struct worker_net *net = facts->net;
    int r = net ? kernel_mac(net->name, facts->mac) : -ENODEV;

    if (r < 0)
        return r == -ENODEV ? 0 : err_up(r);
    facts->bridge = (struct filter_bridge){net->name, facts->mac, net->subnet, WORKER_NET_PREFIX};
    if (kernel_avoids_rewriting())
        facts->bridge.mac = NULL;
    out->bridge = &facts->bridge;
    return 0;
}

static int find_networks(const char *dir, struct facts *facts, struct filter_input *out)
{
    const struct records *records = facts->records ? facts->records : &facts->read;
    int r = filter_read_hosts(dir, &facts->hosts);

    if (r == 0 && facts->net && !facts->records)
        r = records_read(facts->net, &facts->read);
    if (r < 0)
        return err_up(r);
    facts->networks = mem_new_array(Supervise__Network *, records->count + facts->hosts.count);
    for (size_t i = 0; i < records->count; i++)
        facts->networks[out->network_count++] = records->list[i];
    for (size_t i = 0; i < facts->hosts.count; i++)
        facts->networks[out->network_count++] = facts->hosts.list[i];
    out->networks = facts->networks;
    return 0;
}

static int compute_rules(const char *dir, const Network__Map *map, struct facts *facts,
                         Supervise__Ruleset **out)
{
    scope(filter_sockets_free) Network__Node *open = filter_read_sockets(dir);
    struct filter_input input = {
        .map = map, .sockets = open->listeners, .socket_count = open->n_listeners};
    int r;

    if (!filter_is_needed(&input)) {
        *out = ruleset_new();
        return 0;
    }
    r = filter_read_worker(dir, &facts->worker);
    if (r == 0)
        r = find_bridge(facts, &input);
    if (r == 0)
        r = find_networks(dir, facts, &input);
    if (r == 0)
        r = kernel_addresses(&facts->addresses, &input.address_count);
    if (r < 0)
        return err_up(r);
    input.own = map_peer(map, facts->worker->worker_id);
    input.addresses = facts->addresses;
    input.serves_balancers = filter_has_listeners(dir);
    input.trusts_further_addresses = exceptions_have(dir, EXCEPTION_FURTHER_ADDRESSES);
    *out = filter_rules(&input);
    return 0;
}

/* ---- changes */

void filter_change_close(struct filter_change *change)
{
    if (!change)
        return;
    file_close(change->lock_fd);
    ruleset_free(change->before);
    ruleset_free(change->after);
    buffer_fini(&change->difference);
    free(change->table);
    free(change->dir);
    free(change);
}

/* Discard the record of what was applied if the size of the kernel's table differs from it. */
static int verify(struct filter_change *change, enum ruleset_family family)
{
    size_t size;
    int r;

    if (!change->before || !ruleset_has_table(change->before, family))
        return 0;
    r = kernel_table_size(change->table, family, &size);
    if (r == 0 && size != ruleset_size(change->before, family))
        ruleset_free(steal(change->before));
    return err_up(r);
}

static int find_difference(struct filter_change *change, bool verifies)
{
    int r = 0;

    change->table = filter_table_name(change->dir);
    change->before = filter_read_applied(change->dir);
    for (enum ruleset_family family = FAMILY_INET; verifies && r == 0 && family <= FAMILY_BRIDGE;
         family++)
        r = verify(change, family);
    if (r < 0)
        return err_up(r);
    ruleset_write_table_change(change->table, FAMILY_INET, change->before, change->after,
                               &change->difference);
    change->inet_len = change->difference.len;
    ruleset_write_table_change(change->table, FAMILY_BRIDGE, change->before, change->after,
                               &change->difference);
    return change->difference.len > 0 ? err_up(filter_invalidate_applied(change->dir)) : 0;
}

/* The saved map is read under the lock, so no change can go back to an older map. Without any map
 * the kernel's rules stay as they are. */
static int change_open(const char *dir, const Network__Map *map, struct facts *facts, bool verifies,
                       struct filter_change **out)
{
    scope(filter_change_close) struct filter_change *change = mem_new(struct filter_change);
    scope(text_free) char *directory = filter_path(dir, "");
    scope(map_free) Network__Map *saved = NULL;
    int r;

    change->dir = mem_string(dir);
    change->lock_fd = -1;
    r = network_lock_directory(directory, &change->lock_fd);
    if (r < 0 && r != -ENOENT)
        return err_new(r);
    if (r == 0 && !map)
        map = saved = map_saved(dir);
    if (r < 0 || !map) {
        *out = NULL;
        return 0;
    }
    r = compute_rules(dir, map, facts, &change->after);
    if (r == 0)
        r = find_difference(change, verifies);
    if (r == 0)
        *out = steal(change);
    return err_up(r);
}

int filter_change_open(const struct worker_net *net, const struct records *records,
                       struct filter_change **out)
{
    scope(facts_fini) struct facts facts = {.net = net, .records = records};
    scope(text_free) char *dir = mem_format("%s/worker", net->path);

    return err_up(change_open(dir, NULL, &facts, false, out));
}

void filter_change_write(const struct filter_change *change, bool replaces, struct buffer *out)
{
    if (!change || (change->difference.len == 0 && change->after->n_chains == 0))
        return;
    if (replaces)
        ruleset_write_change(change->table, NULL, change->after, out);
    else
        buffer_append(out, change->difference.base, change->difference.len);
}

void filter_change_done(struct filter_change *change)
{
    if (change && change->difference.len > 0)
        filter_write_applied(change->dir, change->after);
}

/* A map change does not touch the bridge table, unless ACLs are added or removed. */
static int apply_difference(const struct filter_change *change, char **out_problem)
{
    scope(text_free) char *chain = NULL;

    if (change->inet_len == change->difference.len &&
        ruleset_has_chain(change->after, FILTER_ONGOING))
        chain = mem_format("inet %s " FILTER_ONGOING, change->table);
    return kernel_apply(chain, &change->difference, change->lock_fd, out_problem);
}

static int apply_change(struct filter_change *change, char **out_problem)
{
    scope(buffer_fini) struct buffer all = {0};
    scope(text_free) char *refused = NULL;
    int r = change->before ? apply_difference(change, &refused) : FILTER_REFUSED;

    if (r == FILTER_REFUSED) {
        filter_change_write(change, true, &all);
        r = kernel_apply(NULL, &all, change->lock_fd, out_problem);
    }
    if (r == 0)
        filter_change_done(change);
    return r < 0 ? err_up(r) : r;
}

/* Locking the worker network also waits for any nft that a killed process left running. */
int filter_update(const char *dir, const Network__Map *map, bool verifies, char **out_problem)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(facts_fini) struct facts facts = {0};
    scope(filter_change_close) struct filter_change *change = NULL;
    int r = worker_net_find(dir, &net);

    if (r == 0)
        r = worker_net_lock(net);
    if (r < 0 && r != -ENOENT)
        return err_new(r);
    facts.net = r == 0 ? net : NULL;
    r = change_open(dir, map, &facts, verifies, &change);
    if (r == 0 && change && change->difference.len > 0)
        r = apply_change(change, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* A failure means that this kernel has no such tables. */
void filter_remove(const char *dir)
{
    scope(text_free) char *table = filter_table_name(dir);
    scope(ruleset_free) Supervise__Ruleset *nothing = ruleset_new();
    scope(buffer_fini) struct buffer commands = {0};
    scope(text_free) char *ignored = NULL;

    ruleset_write_change(table, NULL, nothing, &commands);
    (void)kernel_apply(NULL, &commands, 0, &ignored);
}

/* ---- new tasks */

/* Return what a new task has to wait for, or NULL. The caller frees the result. */
static char *find_missing(const char *dir, const Network__Peer *worker,
                          const Network__Attachment *attachment)
{
    scope(map_free) Network__Map *map = map_saved(dir);
    const char *id;

    if (!attachment)
        return map && (worker->n_group_ids == 0 || map_peer(map, worker->worker_id))
                   ? NULL
                   : mem_string("its own groups");
    if (!map)
        return mem_string("the task's subnet and groups");
    id = layout_find_missing(map->layout, attachment);
    if (!id && !map_serves(map, attachment))
        return mem_string("the addresses that the task's rules refer to");
    return mem_string(id);
}

static const char *first_custom_id(const Network__Attachment *attachment)
{
    for (size_t i = 0; i < attachment->n_group_ids; i++)
        if (vpc_id_is_user_created(attachment->group_ids[i]))
            return attachment->group_ids[i];
    return vpc_id_is_user_created(attachment->subnet_id) ? attachment->subnet_id : NULL;
}

static int refuse_custom_ids(const Network__Attachment *attachment, char **out_problem)
{
    const char *id = attachment ? first_custom_id(attachment) : NULL;

    if (!id)
        return 0;
    *out_problem = mem_format(
        "%s needs a packet filter, but this worker has none: `cais worker --check` shows why", id);
    return FILTER_REFUSED;
}

int filter_require(const char *dir, char **out_problem)
{
    if (filter_is_on(dir) || filter_is_waived(dir))
        return 0;
    *out_problem = mem_string("this worker has no packet filter to enforce the task's security "
                              "groups: `cais worker --check` shows why");
    return FILTER_REFUSED;
}

int filter_await(const char *dir, const Network__Attachment *attachment, unsigned timeout_ms,
                 char **out_problem)
{
    const uint64_t deadline_ms = clock_steady_ms() + timeout_ms;
    scope(peer_free) Network__Peer *worker = NULL;
    int r = filter_read_worker(dir, &worker);

    if (r < 0)
        return r == -ENOENT ? refuse_custom_ids(attachment, out_problem) : err_up(r);
    for (;;) {
        scope(text_free) char *missing = find_missing(dir, worker, attachment);

        if (!missing)
            return 0;
        if (clock_steady_ms() >= deadline_ms) {
            *out_problem = mem_format("the worker has not received %s from the managers, and does "
                                      "not start a task unfiltered",
                                      missing);
            return FILTER_REFUSED;
        }
        usleep(POLL_US);
    }
}
