#include "server/worker/volumes/sync/volume_sync.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/session/watch_client.h"
#include "server/worker/volumes/jobs/step.h"
#include "server/worker/volumes/jobs/step_runner.h"
#include "server/worker/volumes/standby/standbys.h"
#include "server/worker/volumes/sync/erasure.h"
#include "server/worker/volumes/sync/listing.h"
#include "server/worker/volumes/sync/local_users.h"
#include "server/worker/volumes/sync/removals.h"

enum {
    POLL_MS = 25,     /* While there are child processes, or steps that wait. */
    MARGIN_MS = 5000, /* Added to the time for which a manager holds a call open. */
    FIRST_RETRY_MS = 100,
    MAX_RETRY_MS = 5000,
    REMOVAL_RETRY_MS = 2000,
};

struct volume_sync {
    struct volume_sync_config config;
    struct watch_client *watch;
    struct step_runner *runner;
    struct standbys *standbys;
    struct trash *trash;
    struct listing listing;
    struct removals removals;
    struct erasure erasure;
    bool is_registered;
    bool is_current; /* The last call of this registration was answered. */

    uint64_t index; /* `index` and `digest` are from the last response. */
    uint32_t digest;
    /* The newest index before which all jobs that had ended have no process left. */
    uint64_t settled_index;
    bool is_held_back; /* An inventory was dated before `index`. */

    /* Without their index. NULL `stored` forces a report, and NULL `sent` means that the pending
     * call has none. */
    Volume__Inventory *stored, *sent;
    bool call_reports;    /* The pending call has something to store, and is not replaced. */
    bool wants_check;     /* The inventory or the results may have changed. */
    uint64_t retry_at_ms; /* When to fetch the orders for blocked removals again, or UINT64_MAX. */
    int logged_error;
    bool logged_truncation;
};

static void forget(Volume__Inventory **inventory)
{
    volume__inventory__free_unpacked(steal(*inventory), NULL);
}

/* ---- requests */

static void log_listing(struct volume_sync *sync, int error)
{
    if (error < 0 && error != sync->logged_error)
        log_error("volume.list_failed dir=\"%s/volumes\" error=\"%s\"", sync->config.dir,
                  strerror(-error));
    if (sync->listing.is_truncated && !sync->logged_truncation)
        log_warning("volume.too_many dir=\"%s/volumes\" limit=%u", sync->config.dir,
                    LIMIT_WORKER_VOLUMES);
    sync->logged_error = error;
    sync->logged_truncation = sync->listing.is_truncated;
}

/* Return NULL if the disk cannot be read. The caller frees the result. */
static Volume__Inventory *take_inventory(struct volume_sync *sync)
{
    const struct listing *listing = &sync->listing;
    Volume__Inventory *inventory;
    int r = listing_read(&sync->listing);

    log_listing(sync, r);
    if (r < 0)
        return NULL;
    inventory = (Volume__Inventory *)message_new(&volume__inventory__descriptor);
    inventory->truncated = listing->is_truncated;
    if (listing->count > 0)
        inventory->directories = mem_new_array(Volume__Directory *, listing->count);
    for (size_t i = 0; i < listing->count; i++) {
        Volume__Directory *entry = (Volume__Directory *)message_new(&volume__directory__descriptor);

        entry->name = mem_string(listing->items[i].name);
        entry->size_bytes = listing->items[i].size_bytes;
        entry->measured = listing->items[i].is_measured;
        inventory->directories[inventory->n_directories++] = entry;
    }
    removals_report(&sync->removals, inventory);
    standbys_describe(sync->standbys, inventory);
    return inventory;
}

/* A pending call is replaced only if there is something to report. */
static void call_manager(struct volume_sync *sync, bool is_pending)
{
    scope(message_free) ProtobufCMessage *message = message_new(&volume__sync_request__descriptor);
    Volume__SyncRequest *request = (Volume__SyncRequest *)message;

    sync->wants_check = false;
    forget(&sync->sent);
    sync->sent = take_inventory(sync);
    if (sync->sent && sync->stored && message_equals(&sync->sent->base, &sync->stored->base))
        forget(&sync->sent);
    if (sync->sent) {
        request->inventory = (Volume__Inventory *)message_copy(&sync->sent->base);
        request->inventory->index = sync->settled_index;
        sync->is_held_back = sync->settled_index != sync->index;
    }
    step_runner_report(sync->runner, request);
    standbys_report(sync->standbys, request);
    erasure_report(&sync->erasure, request);
    sync->call_reports = request->inventory || request->n_results > 0 || request->n_rounds > 0 ||
                         *request->erased_file_system;
    if (is_pending && !sync->call_reports)
        return;
    request->worker_id = mem_string(sync->config.identity->worker_id);
    request->session = sync->config.identity->session;
    request->index = sync->index;
    request->digest = sync->digest;
    watch_client_call(sync->watch, message, LIMIT_VOLUME_POLL_MS + MARGIN_MS);
}

/* ---- responses */

static void execute(struct volume_sync *sync, const Volume__SyncResponse *response)
{
    bool is_blocked = removals_execute(&sync->removals, response->removals, response->n_removals);

    sync->retry_at_ms = is_blocked ? clock_steady_ms() + REMOVAL_RETRY_MS : UINT64_MAX;
    standbys_execute(sync->standbys, response);
    step_runner_set_orders(sync->runner, response->orders, response->n_orders);
    erasure_execute(&sync->erasure, response);
}

static bool on_result(void *context, struct watch_result *result)
{
    struct volume_sync *sync = context;
    const Volume__SyncResponse *response = (const Volume__SyncResponse *)result->response;

    if (result->is_replaced)
        return false;
    watch_client_wake(sync->watch, 0);
    sync->is_current = response != NULL;
    if (sync->sent) /* A call that failed may have been stored as well. */
        forget(&sync->stored);
    if (!response)
        return false;
    if (response->stored) {
        step_runner_acknowledge(sync->runner);
        standbys_acknowledge(sync->standbys);
        if (sync->sent)
            sync->stored = steal(sync->sent);
    }
    if (response->digest != sync->digest)
        forget(&sync->stored);
    sync->index = response->index;
    sync->digest = response->digest;
    execute(sync, response);
    return true;
}

/* ---- turns */

static void request_report(struct volume_sync *sync)
{
    forget(&sync->stored);
    sync->wants_check = true;
}

static void poll_parts(struct volume_sync *sync, uint64_t now_ms)
{
    bool has_deleted = trash_poll(sync->trash, now_ms);

    if (has_deleted) /* A volume, or a job that has installed one, may have left a state. */
        standbys_refresh(sync->standbys);
    sync->wants_check |= has_deleted;
    sync->wants_check |= step_runner_poll(sync->runner, sync->is_registered && sync->is_current);
    sync->wants_check |= listing_poll(&sync->listing, now_ms);
    sync->wants_check |= erasure_poll(&sync->erasure);
    if (step_runner_is_settled(sync->runner))
        sync->settled_index = sync->index;
    if (now_ms >= sync->retry_at_ms) {
        sync->retry_at_ms = UINT64_MAX;
        request_report(sync); /* It is answered at once, with the orders. */
    }
}

static void schedule_tick(struct volume_sync *sync, uint64_t now_ms)
{
    const uint64_t dues_ms[] = {trash_due_ms(sync->trash), listing_due_ms(&sync->listing),
                                step_runner_is_busy(sync->runner) ? 0 : UINT64_MAX,
                                step_runner_next_round_ms(sync->runner),
                                sync->erasure.chore.pid ? 0 : UINT64_MAX};
    uint64_t due_ms = sync->retry_at_ms;

    for (size_t i = 0; i < sizeof dues_ms / sizeof *dues_ms; i++)
        if (dues_ms[i] < due_ms)
            due_ms = dues_ms[i];
    if (due_ms != UINT64_MAX)
        watch_client_wake(sync->watch, due_ms > now_ms + POLL_MS ? due_ms - now_ms : POLL_MS);
}

static void tick(void *context)
{
    struct volume_sync *sync = context;
    enum watch_state state = watch_client_state(sync->watch);
    bool may_replace = state == WATCH_PENDING && !sync->call_reports;
    uint64_t now_ms = clock_steady_ms();

    poll_parts(sync, now_ms);
    if ((state == WATCH_DUE || may_replace) && sync->is_held_back &&
        sync->settled_index == sync->index)
        request_report(sync);
    if (state == WATCH_DUE || (may_replace && sync->wants_check))
        call_manager(sync, state == WATCH_PENDING);
    schedule_tick(sync, now_ms);
}

/* Each registration starts afresh, because a cluster that was restored has a lower index. */
void volume_sync_turn(struct volume_sync *sync, bool is_registered)
{
    if (is_registered == sync->is_registered)
        return;
    sync->is_registered = is_registered;
    watch_client_set_registered(sync->watch, is_registered);
    if (!is_registered)
        return;
    sync->is_current = false;
    sync->index = sync->settled_index = sync->digest = 0;
    forget(&sync->stored);
    watch_client_wake(sync->watch, 0);
}

/* ---- lifecycle */

static Supervise__Credentials *read_credentials(void *context)
{
    const struct volume_sync *sync = context;
    Supervise__Credentials *credentials = NULL;

    if (sync->config.store) /* Without them, the other worker refuses the connection. */
        (void)store_get_credentials(sync->config.store, &credentials);
    return credentials;
}

static bool is_in_use(void *context, const char *volume)
{
    return volume_is_used_here(((const struct volume_sync *)context)->config.dir, volume);
}

static void discard(void *context, const char *path)
{
    trash_add(((struct volume_sync *)context)->trash, path);
}

static void on_standby_news(void *context)
{
    struct volume_sync *sync = context;

    sync->wants_check = true;
    watch_client_wake(sync->watch, 0);
}

struct volume_sync *volume_sync_open(uv_loop_t *loop, const struct volume_sync_config *config)
{
    static const char *const step_argv[] = {"cais", STEP_COMMAND, NULL};
    struct volume_sync *sync = mem_new(struct volume_sync);
    const struct watch_client_config watch = {.link = config->link,
                                              .path = "/worker.Dispatcher/SyncVolumes",
                                              .response = &volume__sync_response__descriptor,
                                              .first_retry_ms = FIRST_RETRY_MS,
                                              .max_retry_ms = MAX_RETRY_MS,
                                              .resume = WATCH_REPLACE_CALL,
                                              .on_result = on_result,
                                              .on_wake = tick,
                                              .context = sync};
    const struct standbys_config standbys = {.dir = config->dir,
                                             .address = config->identity->address,
                                             .credentials = read_credentials,
                                             .on_news = on_standby_news,
                                             .context = sync};
    struct step_runner_config runner = {.dir = config->dir,
                                        .address = config->identity->address,
                                        .api = config->api,
                                        .file_systems = config->file_systems,
                                        .path = SPAWN_SELF,
                                        .argv = step_argv,
                                        .credentials = read_credentials,
                                        .is_in_use = is_in_use,
                                        .discard = discard,
                                        .context = sync,
                                        .round_ms = LIMIT_ARCHIVE_ROUND_MS};

    sync->config = *config;
    sync->watch = watch_client_open(loop, &watch);
    runner.standbys = sync->standbys = standbys_open(loop, &standbys);
    sync->runner = step_runner_new(&runner);
    sync->trash = trash_new();
    sync->listing = (struct listing){.dir = config->dir};
    sync->removals = (struct removals){.dir = config->dir, .trash = sync->trash};
    sync->erasure = (struct erasure){.settings = config->file_systems, .dir = config->dir};
    sync->retry_at_ms = UINT64_MAX;
    log_listing(sync, removals_resume(&sync->removals));
    return sync;
}

void volume_sync_close(struct volume_sync *sync)
{
    if (!sync)
        return;
    watch_client_close(sync->watch);
    step_runner_free(sync->runner);
    standbys_close(sync->standbys);
    removals_fini(&sync->removals);
    chore_fini(&sync->erasure.chore);
    trash_free(sync->trash);
    listing_fini(&sync->listing);
    forget(&sync->stored);
    forget(&sync->sent);
    free(sync);
}
