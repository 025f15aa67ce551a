#include "server/api/volumes/sites.h"

#include "server/api/render.h"
#include "server/base/mem.h"

static int read_site(struct txn *txn, struct site *site)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    uint64_t seq = site->copy->worker_seq;
    int r = table_worker(txn, seq, &site->worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    site->is_removed = r != 0 || site->worker->removed_ms != 0;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    site->is_connected =
        usage->connected && site->worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE;
    return err_up(volume_users_of_worker(txn, seq, &site->users));
}

int sites_read(struct txn *txn, const Volume__Volume *volume, struct sites *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &volume_copy_table, key_number(volume->seq));
    Volume__Copy *copy;

    out->volume = volume;
    while (scan_next(&scan, &copy)) {
        out->items = mem_grow(out->items, out->count, sizeof *out->items);
        out->items[out->count] = (struct site){.copy = scan_take(&scan)};
        scan.error = read_site(txn, &out->items[out->count++]);
    }
    return err_up(scan.error);
}

void sites_fini(struct sites *sites)
{
    for (size_t i = 0; i < sites->count; i++) {
        copy_record_free(sites->items[i].copy);
        worker_record_free(sites->items[i].worker);
        volume_users_fini(&sites->items[i].users);
    }
    free(sites->items);
    *sites = (struct sites){0};
}

struct site *sites_find(const struct sites *sites, uint64_t worker_seq)
{
    for (size_t i = 0; i < sites->count; i++)
        if (sites->items[i].copy->worker_seq == worker_seq)
            return &sites->items[i];
    return NULL;
}

const struct site *sites_newest(const struct sites *sites)
{
    const struct site *newest = NULL;

    for (size_t i = 0; i < sites->count; i++) {
        const Volume__Copy *copy = sites->items[i].copy;

        if (copy_is_holder(copy) && (!newest || copy->used_ms > newest->copy->used_ms))
            newest = &sites->items[i];
    }
    return newest;
}

const struct volume_user *site_user(const struct sites *sites, const struct site *site,
                                    const struct volume_user *after)
{
    return after ? volume_users_next(&site->users, after)
                 : volume_users_find(&site->users, sites->volume->name);
}

bool site_may_still_write(const struct sites *sites, const struct site *site)
{
    const struct volume_user *user = NULL;

    if (site->is_connected || site->is_removed || !copy_is_usable(site->copy) ||
        site->worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return false;
    while ((user = site_user(sites, site, user)))
        if (user->is_written && user->lease_ms == 0)
            return true;
    return site->copy->stray_ms != 0 && site->copy->stray_ms >= site->worker->silent_ms;
}

const char *site_name(const struct site *site)
{
    return site->worker ? site->worker->name : "(removed)";
}
