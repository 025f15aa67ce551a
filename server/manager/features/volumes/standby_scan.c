#include "server/manager/features/volumes/standby_scan.h"

#include "server/api/ecs/instance/shutdown.h"
#include "server/api/render.h"
#include "server/api/volumes/standby/standby.h"

enum {
    /* A group's target is reviewed in one of so many scans, depending on whether all is well. */
    REVIEW_SCANS = 60,
    TROUBLED_REVIEW_SCANS = 5,
    JOB_RETRY_MS = 10000, /* After a move or failover has failed. */
};

/* A volume whose standby copy the worker is, or should be, the source of. */
struct member {
    Volume__Volume *volume;
    const struct volume_user *user; /* Its first, or NULL. */
    bool is_present;
    size_t parent; /* The members of a group form a tree, whose root is its own parent. */
};

struct survey {
    struct txn *txn;
    uint64_t wall_ms, scan_count;
    struct volume_commands *commands;
};

/* One worker's part of the scan. */
struct source {
    const struct survey *survey;
    State__Worker *worker;
    bool is_connected, takes_snapshots;
    struct volume_users users;
    struct member *members;
    size_t count;
};

static void source_fini_scoped(struct source *source)
{
    for (size_t i = 0; i < source->count; i++)
        volume_record_free(source->members[i].volume);
    free(source->members);
    volume_users_fini(&source->users);
    worker_record_free(source->worker);
}

static bool has_job_but_backup(const Volume__Volume *volume)
{
    return volume->job && volume->job->kind != VOLUME__JOB_KIND__JOB_BACKUP;
}

/* ---- commands */

static Volume__PlaceStandby *placement_new(uint64_t source_seq)
{
    Volume__PlaceStandby *command = (void *)message_new(&volume__place_standby__descriptor);

    command->source_seq = source_seq;
    return command;
}

static int read_cluster_name(const struct source *source, char **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster(source->survey->txn, source->worker->cluster_seq, &cluster);

    if (r == 0)
        *out = mem_string(cluster->name);
    return r < 0 ? err_up(r) : 0;
}

static int add_move(const struct source *source, const Volume__Volume *volume)
{
    Operator__MoveVolumeRequest *request =
        (void *)message_new(&operator__move_volume_request__descriptor);
    int r = read_cluster_name(source, &request->cluster);

    request->name = mem_string(volume->name);
    SET(request, to_standby, true);
    volume_commands_add(source->survey->commands, &request->base);
    return err_up(r);
}

static int add_failover(const struct source *source, const Volume__Volume *volume)
{
    Operator__RestoreVolumeRequest *request =
        (void *)message_new(&operator__restore_volume_request__descriptor);
    int r = read_cluster_name(source, &request->cluster);

    request->name = mem_string(volume->name);
    SET(request, automatic, true);
    volume_commands_add(source->survey->commands, &request->base);
    return err_up(r);
}

/* ---- members */

/* Of several copies, the one that was used last gets the standby copy, and then keeps it. */
static int is_to_be_source(const struct source *source, const Volume__Volume *volume, bool *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(source->survey->txn, &volume_copy_table, key_number(volume->seq));
    uint64_t newest_ms = 0, newest_seq = 0;
    const Volume__Copy *copy;

    while (scan_next(&scan, &copy)) {
        if (!copy_is_holder(copy))
            continue;
        if (volume->standby && volume->standby->source_seq == copy->worker_seq) {
            newest_seq = copy->worker_seq;
            break;
        }
        if (newest_seq == 0 || copy->used_ms > newest_ms) {
            newest_seq = copy->worker_seq;
            newest_ms = copy->used_ms;
        }
    }
    *out = newest_seq == source->worker->seq;
    return err_up(scan.error);
}

static int add_member(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct source *source = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    bool is_source = false, is_present;
    int r = table_get(txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = table_get(txn, &volume_copy_table, key_numbers(volume_seq, source->worker->seq), &copy);
    if (r == 0)
        r = is_to_be_source(source, volume, &is_source);
    if (r != 0 || !is_source)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    is_present = source->is_connected && copy->state == VOLUME__COPY_STATE__COPY_PRESENT;
    if (is_present && volume->standby && !standby_is_needed(volume, copy, &source->users)) {
        Volume__PlaceStandby *command = placement_new(0);

        ADD(command, volume_seqs, volume_seq);
        volume_commands_add(source->survey->commands, &command->base);
    } else if (volume->standby || (is_present && source->takes_snapshots &&
                                   standby_is_needed(volume, copy, &source->users))) {
        const struct volume_user *user = volume_users_find(&source->users, volume->name);

        source->members = mem_grow(source->members, source->count, sizeof *source->members);
        source->members[source->count] =
            (struct member){steal(volume), user, is_present, source->count};
        source->count++;
    }
    return WALK_CONTINUE;
}

/* ---- groups */

static size_t root_of(const struct source *source, size_t index)
{
    while (source->members[index].parent != index)
        index = source->members[index].parent;
    return index;
}

static bool share_a_task(const struct volume_users *users, const struct volume_user *left,
                         const struct volume_user *right)
{
    while (left && right && left->task_seq != right->task_seq)
        if (left->task_seq < right->task_seq)
            left = volume_users_next(users, left);
        else
            right = volume_users_next(users, right);
    return left && right;
}

static bool have_same_group(const Volume__Volume *a, const Volume__Volume *b)
{
    return a->standby && b->standby && a->standby->group == b->standby->group;
}

/* A volume that no task uses now, as between two deployments, stays in its group. */
static bool belong_together(const struct source *source, const struct member *a,
                            const struct member *b)
{
    return a->user && b->user ? share_a_task(&source->users, a->user, b->user)
                              : have_same_group(a->volume, b->volume);
}

static void form_groups(struct source *source)
{
    for (size_t i = 1; i < source->count; i++)
        for (size_t j = 0; j < i; j++)
            if (belong_together(source, &source->members[i], &source->members[j]))
                source->members[root_of(source, i)].parent = root_of(source, j);
    for (size_t i = 0; i < source->count; i++)
        source->members[i].parent = root_of(source, i);
}

/* What is true of a group's members. */
struct group {
    const Volume__Volume *first;
    const Volume__Volume *copied;     /* One that has a standby copy, or NULL. */
    const Volume__Volume *backing_up; /* One that has a backup in progress, or NULL. */
    bool is_present, is_stored, is_busy, follows_drain;
};

static bool has_just_failed(const struct source *source, const Volume__Volume *volume)
{
    const Volume__Job *last = volume->last_job;

    return last && last->from_state && *last->problem &&
           source->survey->wall_ms < last->ended_ms + JOB_RETRY_MS;
}

static struct group summarize(const struct source *source, size_t root)
{
    struct group group = {.first = source->members[root].volume,
                          .is_present = true,
                          .is_stored = true,
                          .follows_drain = true};

    for (size_t i = 0; i < source->count; i++) {
        const Volume__Volume *volume = source->members[i].volume;
        const bool is_member = source->members[i].parent == root;

        group.is_stored &= is_member == have_same_group(volume, group.first) &&
                           (!is_member || volume->standby->source_seq == source->worker->seq);
        if (!is_member)
            continue;
        group.is_present &= source->members[i].is_present;
        group.is_busy |= has_job_but_backup(volume) || has_just_failed(source, volume);
        group.follows_drain &= standby_follows_drain(volume) && standby_exists(volume);
        if (standby_exists(volume))
            group.copied = volume;
        if (volume->job)
            group.backing_up = volume;
    }
    return group;
}

/* ---- decisions */

static void add_placement(const struct source *source, size_t root, bool is_new_group)
{
    Volume__PlaceStandby *command = placement_new(source->worker->seq);

    command->is_new_group = is_new_group;
    for (size_t i = 0; i < source->count; i++)
        if (source->members[i].parent == root)
            ADD(command, volume_seqs, source->members[i].volume->seq);
    volume_commands_add(source->survey->commands, &command->base);
}

static int fail_over_if_due(const struct source *source, const Volume__Volume *volume)
{
    uint64_t delay_ms;
    int r = standby_failover_delay(source->survey->txn, volume, &delay_ms);

    if (r < 0 || delay_ms == UINT64_MAX ||
        source->survey->wall_ms < source->worker->silent_ms + delay_ms)
        return err_up(r);
    return err_up(add_failover(source, volume));
}

/* Reviews leave half of the commands to what is more urgent. */
static bool is_review_due(const struct survey *survey, const struct group *group)
{
    const uint64_t scans = group->follows_drain ? REVIEW_SCANS : TROUBLED_REVIEW_SCANS;

    return (group->first->seq + survey->scan_count) % scans == 0 &&
           survey->commands->count < VOLUME_SCAN_COMMANDS / 2;
}

/* A drain waits for a backup, but a machine that shuts down cannot. */
static int decide(const struct source *source, size_t root)
{
    const struct survey *survey = source->survey;
    const struct group group = summarize(source, root);
    const bool is_drained = source->worker->status == STATE__WORKER_STATUS__WORKER_DRAINING;

    if (group.is_busy)
        return 0;
    if (!source->is_connected)
        return group.copied ? err_up(fail_over_if_due(source, group.copied)) : 0;
    if (!group.is_present)
        return 0;
    if (!group.is_stored || is_drained || is_review_due(survey, &group))
        add_placement(source, root, !group.is_stored);
    if (!group.is_stored || !is_drained || !group.follows_drain)
        return 0;
    if (!group.backing_up)
        return err_up(add_move(source, group.first));
    if (worker_is_shutting_down(source->worker))
        volume_commands_advance(survey->commands, group.backing_up,
                                "it was cancelled, because its worker shuts down");
    return 0;
}

static int scan_worker(const struct survey *survey, uint64_t worker_seq)
{
    scope(source_fini) struct source source = {.survey = survey};
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    scope(store_record_free) Volume__Store *store = NULL;
    int r = table_worker(survey->txn, worker_seq, &source.worker);

    if (r == 0)
        r = table_worker_usage(survey->txn, worker_seq, &usage);
    if (r != 0 ||
        (r = table_get(survey->txn, &volume_store_table, key_number(worker_seq), &store)) < 0)
        return r < 0 ? err_up(r) : 0;
    source.is_connected =
        usage->connected && source.worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE;
    source.takes_snapshots = store && !*store->problem;
    r = volume_users_of_worker(survey->txn, worker_seq, &source.users);
    if (r == 0)
        r = table_volumes_of_worker(survey->txn, worker_seq, add_member, &source);
    form_groups(&source);
    for (size_t i = 0; i < source.count && r == 0; i++)
        if (source.members[i].parent == i)
            r = decide(&source, i);
    return err_up(r);
}

int standby_scan(struct txn *txn, uint64_t wall_ms, uint64_t scan_count,
                 struct volume_commands *out)
{
    const struct survey survey = {txn, wall_ms, scan_count, out};
    uint64_t worker_seq = 0;
    int r = 0;

    while (r == 0 && (r = table_next_worker_with_copies(txn, worker_seq, &worker_seq)) == 0)
        r = scan_worker(&survey, worker_seq);
    return r < 0 ? err_up(r) : 0;
}
