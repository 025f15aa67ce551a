#include "server/worker/network/network_record.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_endpoint.h"
#include "server/worker/network/network_listeners.h"
#include "server/worker/network/network_rules.h"
#include "server/worker/network/public/ipv6.h"
#include "server/worker/network/public/ipv6_rules.h"
#include "server/worker/network/public/public_record.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

static const char file_name[] = "network", left_name[] = "left";
static const char ruled[] = "ruled", live[] = "live";
static const char peers_name[] = "peers.nft";

/* ---- records */

static int load_record(const struct worker_net *net, const char *task_id, const char *name,
                       Supervise__Network **out)
{
    scope(text_free) char *task_dir = mem_format("%s/%s", net->path, task_id);
    ProtobufCMessage *message;
    int r = message_file_read(task_dir, name, &supervise__network__descriptor, &message);

    if (r != 0)
        return r < 0 ? err_up(r) : RECORD_ABSENT;
    *out = (Supervise__Network *)message;
    return 0;
}

int record_read(const struct worker_net *net, const char *task_id, Supervise__Network **out)
{
    int r = load_record(net, task_id, file_name, out);

    return r < 0 ? err_up(r) : r;
}

int record_read_removed(const struct worker_net *net, const char *task_id, Supervise__Network **out)
{
    int r = load_record(net, task_id, left_name, out);

    return r < 0 ? err_up(r) : r;
}

/* A task without a readable record is treated as being removed. */
static int read_one(const struct worker_net *net, const char *task_id, struct records *out)
{
    Supervise__Network *network = NULL;
    int r = record_read(net, task_id, &network);

    if (r < 0)
        return err_up(r);
    if (r > 0) {
        out->bare = mem_resize(out->bare, out->bare_count + 1, sizeof *out->bare);
        out->bare[out->bare_count++] = mem_string(task_id);
        return 0;
    }
    out->list = mem_resize(out->list, out->count + 1, sizeof *out->list);
    out->list[out->count++] = network;
    return 0;
}

int records_read(const struct worker_net *net, struct records *out)
{
    scope(directory_close) DIR *stream = opendir(net->path);
    int r = stream ? 0 : err_new(-errno);

    *out = (struct records){0};
    for (const char *entry; r == 0 && (entry = directory_read(stream, &r));)
        if (id_is_valid(entry))
            r = read_one(net, entry, out);
    return err_up(r);
}

void records_free(struct records records)
{
    for (size_t i = 0; i < records.count; i++)
        supervise__network__free_unpacked(records.list[i], NULL);
    for (size_t i = 0; i < records.bare_count; i++)
        free(records.bare[i]);
    free(records.list);
    free(records.bare);
}

int record_write(const struct worker_net *net, const Supervise__Network *network)
{
    scope(text_free) char *task_dir = mem_format("%s/%s", net->path, network->task_id);

    return err_up(message_file_write(task_dir, file_name, &network->base));
}

int record_remove(const struct worker_net *net, const char *task_id)
{
    scope(text_free) char *from = mem_format("%s/%s/%s", net->path, task_id, file_name);
    scope(text_free) char *to = mem_format("%s/%s/%s", net->path, task_id, left_name);

    return rename(from, to) < 0 && errno != ENOENT ? err_new(-errno) : 0;
}

/* ---- marks */

static bool has_mark(const struct worker_net *net, const char *task_id, const char *mark)
{
    scope(text_free) char *path = mem_format("%s/%s/%s", net->path, task_id, mark);

    return access(path, F_OK) == 0;
}

static int set_mark(const struct worker_net *net, const char *task_id, const char *mark)
{
    scope(text_free) char *path = mem_format("%s/%s/%s", net->path, task_id, mark);
    scope(file_close) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    /* ENOENT means that the task's directory is gone. */
    return fd < 0 && errno != ENOENT ? err_new(-errno) : 0;
}

static void clear_mark(const struct worker_net *net, const char *task_id, const char *mark)
{
    scope(text_free) char *path = mem_format("%s/%s/%s", net->path, task_id, mark);

    unlink(path);
}

/* Return whether the record yields rules, which it does once the task has an address. */
static bool has_rules(const Supervise__Network *network)
{
    for (size_t i = 0; i < network->n_containers; i++)
        if (network->containers[i]->interface)
            return true;
    return false;
}

static int set_marks(const struct worker_net *net, const struct records *all, const char *mark)
{
    int r = 0;

    for (size_t i = 0; i < all->count && r == 0; i++)
        if (has_rules(all->list[i]))
            r = set_mark(net, all->list[i]->task_id, mark);
    return err_up(r);
}

static void clear_marks(const struct worker_net *net, const struct records *all)
{
    for (size_t i = 0; i < all->bare_count; i++) {
        clear_mark(net, all->bare[i], live);
        clear_mark(net, all->bare[i], ruled);
    }
}

/* ---- addresses that tasks must not reach */

static const char apis_name[] = "apis";

/* The caller frees *out, which is NULL if no addresses have been set yet. */
static int read_apis(const char *dir, Supervise__Apis **out)
{
    ProtobufCMessage *message = NULL;
    int r = message_file_read(dir, apis_name, &supervise__apis__descriptor, &message);

    *out = (Supervise__Apis *)message;
    return r < 0 ? err_up(r) : 0;
}

static bool has_addresses(const Supervise__Apis *apis, char *const *addresses, size_t count)
{
    bool same = apis && apis->n_addresses == count;

    for (size_t i = 0; same && i < count; i++)
        same = !strcmp(apis->addresses[i], addresses[i]);
    return same;
}

int network_block_addresses(const char *dir, char *const *addresses, size_t count)
{
    Supervise__Apis apis = SUPERVISE__APIS__INIT, *before;
    int r = read_apis(dir, &before);
    bool same = r == 0 && has_addresses(before, addresses, count);

    if (before)
        supervise__apis__free_unpacked(before, NULL);
    if (r < 0 || same)
        return r < 0 ? err_up(r) : NETWORK_SAME;
    apis.addresses = (char **)addresses;
    apis.n_addresses = count;
    return err_up(message_file_write(dir, apis_name, &apis.base));
}

/* ---- rules */

static int run_nft(int held_fd, const struct buffer *rules, char **out_problem)
{
    int r = nft_apply(rules, held_fd, out_problem);

    return r == NFT_REFUSED ? RECORDS_REFUSED : err_up(r);
}

static bool has_ipv6(const struct records *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->list[i]->interface && *all->list[i]->interface->ipv6_address)
            return true;
    return false;
}

static int write_publics(const struct worker_net *net, const struct records *all,
                         struct buffer *out)
{
    int r = 0;

    for (size_t i = 0; i < all->count && r == 0; i++) {
        const State__NetworkInterface *interface = all->list[i]->interface;
        scope(public_free) Supervise__Public *public = NULL;

        if (interface && *interface->public_address)
            r = public_read(net, all->list[i]->task_id, &public);
        if (public)
            rules_write_public(net, public, interface->address, out);
    }
    return err_up(r);
}

static int write_sets(const struct worker_net *net, const struct records *all, struct buffer *out)
{
    scope(text_free) char *dns_server = network_local_dns_server();
    scope(text_free) char *dir = mem_format("%s/worker", net->path);
    scope(buffer_fini) struct buffer listeners = {0};
    Supervise__Apis *apis;
    int r = read_apis(dir, &apis);

    if (r < 0)
        return err_up(r);
    rules_write_sets(net, all->list, all->count, out);
    network_listeners_read(&listeners);
    rules_write_listeners(net, buffer_text(&listeners), out);
    if (dns_server)
        rules_write_dns_server(net, dns_server, out);
    if (has_ipv6(all)) {
        ipv6_rules_write_sets(net, apis, buffer_text(&listeners), out);
        ipv6_rules_write_tasks(net, all->list, all->count, out);
    }
    if (apis) {
        rules_write_blocked(net, apis, out);
        supervise__apis__free_unpacked(apis, NULL);
    }
    return err_up(write_publics(net, all, out));
}

/* Tasks work without rules_write_precedence(), so it is omitted if nft refuses it. */
static int replace_tables(const struct worker_net *net, const struct records *all,
                          const struct buffer *sets, char **out_problem)
{
    scope(buffer_fini) struct buffer rules = {0};
    scope(text_free) char *refused = NULL;
    size_t needed_len;
    int r;

    rules_write_table(net, &rules);
    if (has_ipv6(all))
        ipv6_rules_write_table(net, &rules);
    buffer_append(&rules, sets->base, sets->len);
    if (worker_net_has_mark(net, peers_name))
        buffer_append_format(&rules, "include \"%s/%s\"\n", net->path, peers_name);
    needed_len = rules.len;
    rules_write_precedence(net, &rules);
    r = run_nft(net->lock_fd, &rules, &refused);
    if (r != RECORDS_REFUSED)
        return err_up(r);
    rules.len = needed_len;
    r = run_nft(net->lock_fd, &rules, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* Replace the content of the tables' sets. That is much faster than replacing their chains, for
 * which the kernel waits until no packet is in them. If it fails, a table does not exist yet or was
 * flushed, and everything is written. The filter's change goes into the same transaction. */
static int replace_rules(const struct worker_net *net, const struct records *all, bool only_adds,
                         char **out_problem)
{
    scope(buffer_fini) struct buffer sets = {0};
    scope(text_free) char *no_table = NULL;
    scope(filter_change_close) struct filter_change *filter = NULL;
    size_t sets_len;
    int r;

    if (!only_adds)
        rules_write_flush(net, &sets);
    r = write_sets(net, all, &sets);
    if (r == 0)
        r = filter_change_open(net, all, &filter);
    if (r < 0)
        return err_up(r);
    sets_len = sets.len;
    filter_change_write(filter, false, &sets);
    r = run_nft(net->lock_fd, &sets, &no_table);
    if (r == RECORDS_REFUSED) {
        sets.len = sets_len;
        filter_change_write(filter, true, &sets);
        r = replace_tables(net, all, &sets, out_problem);
    }
    if (r == 0)
        filter_change_done(filter);
    return r < 0 ? err_up(r) : r;
}

static bool has_rules_to_remove(const struct worker_net *net, const struct records *all)
{
    for (size_t i = 0; i < all->bare_count; i++)
        if (has_mark(net, all->bare[i], ruled))
            return true;
    return false;
}

/* The kernel makes nft wait about 10 ms when it removes any element. A starting task avoids that,
 * unless another task ends at the same time. */
static int apply(const struct worker_net *net, bool is_start, char **out_problem)
{
    scope(records_free) struct records all = {0};
    int r = records_read(net, &all);

    if (r == 0)
        r = set_marks(net, &all, ruled);
    if (r == 0)
        r = replace_rules(net, &all, is_start && !has_rules_to_remove(net, &all), out_problem);
    if (r == 0) /* Only now: without the rules, tasks could reach the host over IPv6. */
        r = ipv6_set_enabled(net, has_ipv6(&all));
    if (r == 0)
        r = set_marks(net, &all, live);
    if (r == 0)
        clear_marks(net, &all);
    return r < 0 ? err_up(r) : r;
}

int records_apply(const struct worker_net *net, char **out_problem)
{
    int r = apply(net, false, out_problem);

    return r < 0 ? err_up(r) : r;
}

int record_apply(const struct worker_net *net, const char *task_id, char **out_problem)
{
    bool exists = has_mark(net, task_id, file_name);
    int r;

    if (exists ? has_mark(net, task_id, live) : !has_mark(net, task_id, ruled))
        return 0;
    r = apply(net, exists, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* The peer sets may be large, so they are not among those that every task start replaces. */
int records_apply_peers(const struct worker_net *net, const struct buffer *commands,
                        char **out_problem)
{
    scope(records_free) struct records all = {0};
    scope(buffer_fini) struct buffer sets = {0};
    scope(text_free) char *no_table = NULL;
    int r = worker_net_write(net, peers_name, (struct bytes){commands->base, commands->len});

    if (r == 0)
        r = run_nft(net->lock_fd, commands, &no_table);
    if (r != RECORDS_REFUSED)
        return err_up(r);
    r = records_read(net, &all);
    if (r < 0 || all.count == 0)
        return err_up(r);
    r = set_marks(net, &all, ruled);
    if (r == 0)
        r = write_sets(net, &all, &sets);
    if (r == 0)
        r = replace_tables(net, &all, &sets, out_problem);
    return r < 0 ? err_up(r) : r;
}

int records_run(const struct worker_net *net, const struct buffer *commands, char **out_problem)
{
    int r = run_nft(net->lock_fd, commands, out_problem);

    return r < 0 ? err_up(r) : r;
}

int records_remove_rules(const struct worker_net *net, char **out_problem)
{
    scope(buffer_fini) struct buffer rules = {0};
    int r;

    rules_write_removal(net, &rules);
    if (ipv6_is_supported())
        ipv6_rules_write_removal(net, &rules);
    r = run_nft(net->lock_fd, &rules, out_problem);
    return r < 0 ? err_up(r) : r;
}

int record_apply_netns(bool short_loopback, uint32_t dns_server, char **out_problem)
{
    scope(buffer_fini) struct buffer rules = {0};
    int r;

    rules_write_netns(short_loopback, &rules);
    if (dns_server)
        rules_write_netns_dns(dns_server, &rules);
    /* No lock is passed on: if this process is killed, the namespace goes with it. */
    r = run_nft(0, &rules, out_problem);
    return r < 0 ? err_up(r) : r;
}
