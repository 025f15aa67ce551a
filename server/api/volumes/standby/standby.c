#include "server/api/volumes/standby/standby.h"

#include "proto/limits/volumes.h"
#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/policy.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/lab_encryption.h"
#include "server/model/task/provider.h"
#include "server/model/task/volume.h"
#include "server/model/task/volume_name.h"

/* A service with a channel is a replicated database, whose members copy their data themselves. */
bool standby_is_wanted(const Ecs__Volume *volume, const State__Service *service)
{
    if (service && (service->channel || service_tags_of(service->spec).volumes == VOLUMES_ANY ||
                    service->spec->scheduling_strategy == ECS__SCHEDULING_STRATEGY__VALUE__DAEMON ||
                    service_is_fargate(service->spec)))
        return false;
    /* A lab's encrypted volume is outside the store, where its copy would be plain. */
    return !volume_is_cache(volume) && !text_ends_with(volume->name, LAB_ENCRYPTED);
}

/* A reader may create the volume before its writer starts, and then keeps it in use. So its own
 * service does not matter. The states of an empty copy would pass for the volume's. */
static int is_lasting_for_reader(struct txn *txn, const State__Task *task,
                                 const Ecs__Volume *volume, bool *out)
{
    scope(volume_record_free) Volume__Volume *record = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = table_volume_by_name(txn, task->cluster_seq, volume->name, &record);

    if (r == 0)
        r = table_get(txn, &volume_copy_table, key_numbers(record->seq, task->worker_seq), &copy);
    *out = copy && !copy->is_cache && !copy->started_empty && standby_is_wanted(volume, NULL);
    return r < 0 ? err_up(r) : 0;
}

int standby_is_lasting(struct txn *txn, const State__Task *task,
                       const Ecs__RegisterTaskDefinitionRequest *definition,
                       const Ecs__Volume *volume, bool *out)
{
    scope(service_record_free) State__Service *service = NULL;
    int r;

    if (volume_use(definition, volume) != VOLUME_WRITTEN)
        return err_up(is_lasting_for_reader(txn, task, volume, out));
    r = task->service_seq ? table_service(txn, task->service_seq, &service) : 0;
    *out = r >= 0 && standby_is_wanted(volume, service);
    return r < 0 ? err_up(r) : 0;
}

bool standby_is_needed(const Volume__Volume *volume, const Volume__Copy *copy,
                       const struct volume_users *users)
{
    bool has_writer = false;

    for (const struct volume_user *user = volume_users_find(users, volume->name); user;
         user = volume_users_next(users, user)) {
        if (user->is_written && user->wants_standby)
            return true;
        has_writer |= user->is_written;
    }
    return !has_writer && !copy->is_cache;
}

bool standby_is_best_left(const struct sites *sites)
{
    const struct site *source = standby_exists(sites->volume)
                                    ? sites_find(sites, sites->volume->standby->source_seq)
                                    : NULL;
    const Volume__Backup *backup = sites->volume->backup_plan ? sites->volume->backup : NULL;

    return source && (!source->is_connected || !copy_is_usable(source->copy)) &&
           !(backup && standby_is_outdated(sites->volume->standby->current_ms, backup->time_ms));
}

/* ---- groups */

struct group_search {
    const Volume__Standby *standby;
    struct seq_set *seqs;
};

static int add_if_in_group(void *context, struct txn *txn, uint64_t volume_seq)
{
    const struct group_search *search = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_get(txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0 && volume->standby && volume->standby->group == search->standby->group &&
        volume->standby->source_seq == search->standby->source_seq)
        seq_set_add(search->seqs, volume_seq);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

int standby_group_read(struct txn *txn, const Volume__Volume *volume, struct seq_set *out)
{
    struct group_search search = {volume->standby, out};

    return err_up(
        table_volumes_of_worker(txn, volume->standby->source_seq, add_if_in_group, &search));
}

/* ---- drains */

bool standby_follows_drain(const Volume__Volume *volume)
{
    const Volume__Standby *standby = volume->standby;

    return standby && standby->target_seq != 0 && !*standby->problem && !*standby->obstacle;
}

struct drain_search {
    const State__Worker *worker;
    uint64_t now_ms;
    bool has_moves;
};

/* What keeps a volume from moving may be from before the drain, as when its target has just
 * restarted. A review clears an obstacle, and the next round a problem. */
static bool may_soon_follow(const struct drain_search *search, const Volume__Standby *standby)
{
    enum { REVIEW_MS = 3000 };
    const uint64_t delay_ms = REVIEW_MS + (*standby->problem ? 2 * LIMIT_STANDBY_ROUND_MS : 0);

    return standby->target_seq != 0 && search->now_ms < search->worker->draining_ms + delay_ms;
}

/* A move that has failed is tried again, but nothing waits for that. */
static int find_move(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct drain_search *search = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    const Volume__Job *last;
    int r = table_get(txn, &volume_table, key_number(volume_seq), &volume);

    if (r != 0 || !volume->standby || volume->standby->source_seq != search->worker->seq)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    last = volume->last_job;
    if (volume->job && volume->job->from_state)
        search->has_moves = true;
    else if (!(last && last->from_state && *last->problem &&
               last->ended_ms >= search->worker->draining_ms))
        search->has_moves =
            standby_follows_drain(volume) || may_soon_follow(search, volume->standby);
    return search->has_moves ? WALK_STOP : WALK_CONTINUE;
}

int standby_moves_remain(struct txn *txn, const State__Worker *worker, uint64_t now_ms, bool *out)
{
    struct drain_search search = {.worker = worker, .now_ms = now_ms};
    int r = table_volumes_of_worker(txn, worker->seq, find_move, &search);

    *out = search.has_moves;
    return err_up(r);
}

/* ---- automatic failover */

struct consent {
    uint64_t delay_ms; /* The longest that a service has asked for. 0: none has asked. */
    bool is_refused;
};

/* A held task on a lost worker stays live until its lease has expired, so a volume without live
 * writers has none, unless one had no lease. The tasks of other services are given up while they
 * may still run, which is harmless if they only read. */
static int add_service_consent(struct txn *txn, uint64_t service_seq, struct consent *consent)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    enum service_volumes volumes;
    struct mounted mounted;
    int r = table_service(txn, service_seq, &service);

    if (r != 0 || (r = table_service_definition(txn, service, &definition)) < 0)
        return r > 0 ? 0 : err_up(r);
    mounted_of(definition, &mounted);
    volumes = service_tags_of(service->spec).volumes;
    if (policy_failover_ms(service) > consent->delay_ms)
        consent->delay_ms = policy_failover_ms(service);
    if (!definition || mounted.written_count > 0)
        consent->is_refused |= volumes == VOLUMES_PREFER || volumes == VOLUMES_ANY;
    return 0;
}

static bool has_live_writer(const struct sites *sites)
{
    for (size_t i = 0; i < sites->count; i++)
        for (const struct volume_user *user = NULL;
             (user = site_user(sites, &sites->items[i], user));)
            if (user->is_written)
                return true;
    return false;
}

/* A copy that was behind before its source was lost would cost far more than was asked for. */
static bool was_current(const Volume__Volume *volume, const State__Worker *source)
{
    return volume->standby->current_ms + STANDBY_CURRENT_MS >= source->silent_ms;
}

static int add_volume_consent(struct txn *txn, uint64_t volume_seq, struct consent *consent)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(sites_fini) struct sites sites = {0};
    scope(job_ties_fini) struct job_ties ties = {0};
    const struct site *source;
    int r = table_get(txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = sites_read(txn, volume, &sites);
    if (r == 0)
        r = job_ties_read(txn, &sites, &ties);
    for (size_t i = 0; i < ties.services.count && r == 0; i++)
        r = add_service_consent(txn, ties.services.items[i], consent);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    source = sites_find(&sites, volume->standby->source_seq);
    consent->is_refused |= has_live_writer(&sites) || !source || !source->worker ||
                           site_may_still_write(&sites, source) || source->worker->silent_ms == 0 ||
                           !was_current(volume, source->worker);
    if (text_ends_with(volume->name, VOLUME_ANCHOR_SUFFIX)) /* Host paths would stay behind. */
        consent->is_refused |= *volume->standby->obstacle != '\0';
    return 0;
}

int standby_failover_delay(struct txn *txn, const Volume__Volume *volume, uint64_t *out_ms)
{
    scope(worker_record_free) State__Worker *source = NULL;
    scope(seq_set_fini) struct seq_set group = {0};
    struct consent consent = {0};
    int r = standby_exists(volume) ? table_worker(txn, volume->standby->source_seq, &source)
                                   : TABLE_ABSENT;

    *out_ms = source && source->removed_ms != 0 ? 0 : UINT64_MAX;
    if (r != 0 || *out_ms == 0)
        return r < 0 ? err_up(r) : 0;
    r = standby_group_read(txn, volume, &group);
    for (size_t i = 0; i < group.count && r == 0; i++)
        r = add_volume_consent(txn, group.items[i], &consent);
    if (r == 0 && consent.delay_ms != 0 && !consent.is_refused)
        *out_ms = consent.delay_ms;
    return err_up(r);
}

/* ---- health */

struct verdict {
    enum standby_health health;
    char *problem;
};

/* The volume has no Standby. A new one gets it within a second of its worker's report. */
static int check_absence(struct txn *txn, const Volume__Volume *volume, uint64_t now_ms,
                         struct verdict *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(sites_fini) struct sites sites = {0};
    scope(store_record_free) Volume__Store *store = NULL;
    const struct site *site;
    int r = table_settings(txn, &settings);

    if (r != 0 || settings_are_before(settings, LEVEL_STANDBYS) || volume_is_pooled(volume))
        return r < 0 ? err_up(r) : 0;
    r = sites_read(txn, volume, &sites);
    site = r == 0 ? sites_newest(&sites) : NULL;
    if (!site || !site->is_connected || site->copy->state != VOLUME__COPY_STATE__COPY_PRESENT ||
        !standby_is_needed(volume, site->copy, &site->users))
        return err_up(r);
    r = table_get(txn, &volume_store_table, key_number(site->worker->seq), &store);
    if (store && *store->problem)
        out->problem =
            mem_format("%s cannot take snapshots: %s", site->worker->name, store->problem);
    else if (!store && now_ms > site->copy->created_ms + STANDBY_CURRENT_MS)
        out->problem =
            mem_format("the agent of %s takes no snapshots: upgrade it", site_name(site));
    out->health = out->problem ? STANDBY_NONE : STANDBY_STARTING;
    return r < 0 ? err_up(r) : 0;
}

static int check_target(struct txn *txn, const Volume__Standby *standby, uint64_t now_ms,
                        struct verdict *out)
{
    scope(worker_record_free) State__Worker *target = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, standby->target_seq, &target);

    if (r == 0)
        r = table_worker_usage(txn, standby->target_seq, &usage);
    if (r < 0)
        return err_up(r);
    if (target && (!usage || !usage->connected))
        out->problem = mem_format("%s, which keeps it, is not connected", target->name);
    else if (*standby->problem)
        out->problem = mem_string(standby->problem);
    else if (standby->current_ms != 0 && now_ms > standby->current_ms + STANDBY_CURRENT_MS)
        out->problem = mem_string("copying is slower than writing, or its worker is not connected");
    if (standby->current_ms == 0)
        out->health = out->problem ? STANDBY_NONE : STANDBY_STARTING;
    else
        out->health = out->problem ? STANDBY_BEHIND : STANDBY_CURRENT;
    return 0;
}

int standby_check(struct txn *txn, const Volume__Volume *volume, uint64_t now_ms,
                  enum standby_health *out, char **out_problem)
{
    struct verdict verdict = {.health = STANDBY_NOT_NEEDED};
    int r = volume->standby ? check_target(txn, volume->standby, now_ms, &verdict)
                            : check_absence(txn, volume, now_ms, &verdict);

    if (r < 0)
        return err_up(r);
    *out = verdict.health;
    *out_problem = verdict.problem;
    return 0;
}
