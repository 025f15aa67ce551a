#include "server/manager/manager_store.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/scrub.h"
#include "server/manager/start_problem.h"
#include "server/system/directory_lock.h"
#include "server/system/log.h"
#include "storage/files/directory.h"

enum { REAP_INTERVAL_MS = 60000 };

/* The map size if there is no limit. This is address space, not memory: LMDB's file grows only as
 * it is used. */
static const size_t MAP_BYTES = (size_t)64 << 30;

/* A manager and a worker that already share a directory may continue to do so. */
char *manager_store_check_dir(const char *dir, bool may_create)
{
    bool is_worker = directory_has(dir, "db/data.mdb");

    if (directory_has(dir, "state")) {
        if (is_worker)
            log_warning("manager.shares_dir dir=\"%s\" help=\"a worker also has its state here: "
                        "give each its own directory\"",
                        dir);
        return NULL;
    }
    if (is_worker)
        return mem_format("%s is a worker's directory: give this manager another (--dir)", dir);
    if (!may_create)
        return mem_format(
            "%s holds no state: use --bootstrap to create a cluster, or --join to join one", dir);
    return NULL;
}

/* Also removes the remains of a snapshot that was not adopted, or of the state that a snapshot
 * replaced, but only after env_open() has ensured that no other process uses the directory. */
int manager_store_open(struct manager_store *store, const char *dir, size_t map_bytes,
                       struct keyring *keys)
{
    scope(text_free) char *state = mem_format("%s/state", dir);
    int r;

    store->dir = dir;
    store->incoming = mem_format("%s/incoming", dir);
    r = directory_make(state);
    if (r == 0)
        r = env_open_sealed(state, map_bytes ? map_bytes : MAP_BYTES, table_names, TABLE_COUNT,
                            keys, &store->env);
    if (r == 0)
        r = env_remove(store->incoming);
    return err_up(r);
}

static void reap_readers(uv_timer_t *timer)
{
    const struct manager_store *store = timer->data;
    int r = env_reap_readers(store->env);

    if (r < 0)
        log_warning("storage.reap_failed error=\"%s\"", strerror(-r));
}

/* Exit, because responses from a corrupt state may be wrong, and other managers have an intact
 * copy. */
static void on_corruption(void *context, const char *problem)
{
    const struct manager_store *store = context;

    log_error("storage.damaged dir=\"%s\" what=\"%s\" help=\"" START_PROBLEM_ADVICE "\"",
              store->dir, problem);
    _Exit(EXIT_FAILURE);
}

void manager_store_start_maintenance(struct manager_store *store, uv_loop_t *loop)
{
    store->reap.data = store;
    must_succeed(uv_timer_init(loop, &store->reap));
    must_succeed(uv_timer_start(&store->reap, reap_readers, REAP_INTERVAL_MS, REAP_INTERVAL_MS));
    scrub_open(loop, store->env, on_corruption, store, &store->scrub);
}

void manager_store_stop_maintenance(struct manager_store *store)
{
    if (!store->scrub)
        return;
    uv_close((uv_handle_t *)&store->reap, NULL);
    scrub_close(store->scrub);
}

void manager_store_close(struct manager_store *store)
{
    env_free(store->env);
    free(store->incoming);
}
