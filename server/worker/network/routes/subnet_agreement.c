#include "server/worker/network/routes/subnet_agreement.h"

#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/network/network_bridge.h"
#include "server/worker/network/network_range.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/routes/route_apply.h"
#include "server/worker/network/routes/route_plan.h"

static const char awaited[] = "awaited", contested[] = "contested";

/* ---- marker files */

int agreement_admits(const struct worker_net *net)
{
    if (worker_net_has_mark(net, contested))
        return AGREEMENT_CONTESTED;
    return worker_net_has_mark(net, awaited) ? AGREEMENT_PENDING : 0;
}

char *agreement_refusal(const char *dir)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    char first[CIDR_TEXT_BYTES];

    if (worker_net_find(dir, &net) != 0 || !worker_net_has_mark(net, contested))
        return NULL;
    return mem_format("the subnet %s/%d belongs to another worker or contains machines: this "
                      "worker moves to another once its tasks have stopped (cais workers drain)",
                      ipv4_print(net->subnet, first), WORKER_NET_PREFIX);
}

/* `net` must be locked. */
static int set_marks(const struct worker_net *net, int outcome)
{
    int r = worker_net_set_mark(net, awaited, outcome == AGREEMENT_PENDING);

    return err_up(r < 0 ? r : worker_net_set_mark(net, contested, outcome == AGREEMENT_CONTESTED));
}

/* `net` must be locked. */
static int is_empty(const struct worker_net *net, bool *out)
{
    scope(records_free) struct records all = {0};
    int r = records_read(net, &all);

    *out = all.count + all.bare_count == 0;
    return err_up(r);
}

int agreement_begin(struct worker_net *net)
{
    bool has_no_tasks = false;
    int r = worker_net_lock(net);

    if (r < 0)
        return err_new(r);
    r = is_empty(net, &has_no_tasks);
    if (r == 0 && has_no_tasks)
        r = set_marks(net, AGREEMENT_PENDING);
    worker_net_unlock(net);
    return err_up(r);
}

/* ---- moving */

/* Remove everything that contains the subnet or is named after it. */
static int clear(const struct worker_net *net)
{
    scope(text_free) char *problem = NULL;
    int r = records_remove_rules(net, &problem);

    if (r == RECORDS_REFUSED) {
        log_error("network.routes_left error=\"%s\"", problem);
        return err_new(-EIO);
    }
    if (r == 0)
        r = bridge_remove(net);
    if (r == 0)
        r = route_apply_remove(net);
    return err_up(r < 0 ? r : range_release(net));
}

/* Move to another subnet. Does nothing if the locked `net` has tasks or no subnet is free. */
static int move(struct worker_net *net, const struct agreement_input *input,
                const struct subnet_set *avoided)
{
    char before[CIDR_TEXT_BYTES], after[CIDR_TEXT_BYTES];
    bool has_no_tasks;
    int r = is_empty(net, &has_no_tasks), moved;

    if (r < 0 || !has_no_tasks)
        return err_up(r);
    ipv4_print(net->subnet, before);
    r = clear(net);
    if (r < 0)
        return err_up(r);
    moved = worker_net_move(net, input->zone, input->address, avoided);
    if (moved == 0)
        log_info("network.subnet_moved from=%s/%d to=%s/%d", before, WORKER_NET_PREFIX,
                 ipv4_print(net->subnet, after), WORKER_NET_PREFIX);
    r = range_reject(net);
    return err_up(moved < 0 ? moved : r);
}

static void find_taken(const struct agreement_input *input, struct subnet_set *out)
{
    subnets_of_machines(input->map, out);
    for (size_t i = 0; i < input->map->n_peers; i++)
        if (input->map->peers[i] != input->own)
            subnet_set_add(out, input->map->peers[i]->host->subnet);
}

/* Return to the granted subnet. After a reboot, the worker has the subnet that it tried first. */
static int move_back(struct worker_net *net, const struct agreement_input *input, uint32_t granted)
{
    struct subnet_set others;

    for (unsigned i = 0; i < WORKER_SUBNETS; i++)
        others.has[i] = i != worker_subnet_index(granted);
    return err_up(move(net, input, &others));
}

/* `net` must be locked. */
static int resolve_subnet(struct worker_net *net, const struct agreement_input *input)
{
    uint32_t granted = input->own ? input->own->host->subnet : 0;
    struct subnet_set taken;
    int r = 0;

    find_taken(input, &taken);
    if (worker_subnet_is_valid(granted) && granted != net->subnet &&
        !subnet_set_has(&taken, granted) && strcmp(input->own->zone, input->zone) == 0)
        r = move_back(net, input, granted);
    if (r == 0 && subnet_set_has(&taken, net->subnet))
        r = move(net, input, &taken);
    if (r < 0)
        return err_up(r);
    if (subnet_set_has(&taken, net->subnet))
        return AGREEMENT_CONTESTED;
    return granted == net->subnet ? 0 : AGREEMENT_PENDING;
}

int agreement_update(struct worker_net *net, const struct agreement_input *input)
{
    int outcome, r;

    if (!input->map)
        return AGREEMENT_PENDING;
    r = worker_net_lock(net);
    if (r < 0)
        return err_new(r);
    outcome = resolve_subnet(net, input);
    r = outcome < 0 ? outcome : set_marks(net, outcome);
    worker_net_unlock(net);
    return r < 0 ? err_up(r) : outcome;
}
