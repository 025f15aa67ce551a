#include "server/manager/features/volumes/older_agents.h"

#include <errno.h>
#include <string.h>

#include "proto/level/agent_version.h"
#include "proto/limits/volumes.h"
#include "server/api/render.h"
#include "server/api/volumes/inventory.h"
#include "server/api/volumes/users.h"
#include "server/model/task/volume_name.h"

struct search {
    uint64_t done_seq;
    struct volume_reports *reports;
};

/* It is truncated and has no index, so it changes no existing record. */
static Volume__Inventory *inventory_of(const struct volume_users *users)
{
    Volume__Inventory *inventory = (void *)message_new(&volume__inventory__descriptor);

    inventory->truncated = true;
    for (size_t i = 0; i < users->count && inventory->n_directories < LIMIT_WORKER_VOLUMES; i++) {
        const char *name = users->items[i].volume;
        Volume__Directory *directory;

        if (!volume_name_is_valid(name) || (i > 0 && strcmp(name, users->items[i - 1].volume) == 0))
            continue;
        directory = (Volume__Directory *)message_new(&volume__directory__descriptor);
        directory->name = mem_string(name);
        ADD(inventory, directories, directory);
    }
    return inventory;
}

static int add_report(struct txn *txn, const State__Worker *worker, struct volume_reports *reports)
{
    scope(volume_users_fini) struct volume_users users = {0};
    scope(copy_edits_fini) struct copy_edits edits = {0};
    scope(message_free) ProtobufCMessage *message = message_new(&volume__report__descriptor);
    Volume__Report *report = (Volume__Report *)message;
    int r = volume_users_of_worker(txn, worker->seq, &users);

    if (r < 0 || users.count == 0)
        return err_up(r);
    report->worker_id = mem_string(worker->id);
    report->session = worker->session;
    report->inventory = inventory_of(&users);
    r = inventory_compare(txn, worker, report->inventory, 0, &edits);
    if (r == 0 && edits.count > 0)
        reports->items[reports->count++] = (Volume__Report *)steal(message);
    return err_up(r);
}

static int check_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0 && !agent_is_stateful(worker->version) && worker->removed_ms == 0)
        r = add_report(txn, worker, search->reports);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (search->reports->count == 0) /* A report may get lost, so its worker is checked again. */
        search->done_seq = seq;
    return search->reports->count < VOLUME_SCAN_COMMANDS ? WALK_CONTINUE : WALK_STOP;
}

int older_agents_scan(struct txn *txn, uint64_t *done_seq, struct volume_reports *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    struct search search = {*done_seq, out};
    int r = table_settings(txn, &settings);

    if (r != 0 || settings->level < LEVEL_VOLUMES)
        return r < 0 ? err_up(r) : 0;
    r = table_all_workers(txn, *done_seq, check_worker, &search);
    *done_seq = search.done_seq;
    return err_up(r);
}
