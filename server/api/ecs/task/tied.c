#include "server/api/ecs/task/tied.h"

#include <errno.h>

#include "server/api/ecs/instance/shutdown.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/writers.h"
#include "server/api/kit/tables_write.h"
#include "server/api/volumes/apply_pool.h"
#include "server/api/volumes/policy.h"
#include "server/api/volumes/pool.h"
#include "server/api/volumes/standby/standby.h"
#include "server/api/volumes/tables_write.h"
#include "server/model/task/member.h"
#include "server/model/task/target_health.h"
#include "server/model/task/task_phase.h"
#include "server/model/task/volume_name.h"

enum { QUICK_RESTART_MS = 10 * 60 * 1000 }; /* A task that lasted less counts in Slot.restarts. */

const struct record_table member_slot_table = {TABLE_MEMBER_SLOT, &member__slot__descriptor,
                                               .key = {"service_seq", "number"}};

static void slot_free(Member__Slot *slot)
{
    member__slot__free_unpacked(slot, NULL);
}
SCOPED(Member__Slot *, slot_free);

/* The shared volumes of one task. */
struct uses {
    struct mounted mounted; /* With the names that they have on disk. */
    struct loaded *service; /* NULL: a standalone task, or one without volumes. */
    size_t holding;         /* The first so many hold the task. */
    const char *untracked;  /* A written volume that is left out of `mounted`, or NULL. */
    bool is_sole_writer;
};

/* The list stays empty on a Fargate worker of another cluster, which reports its directories as
 * that cluster's. */
static int read_uses(struct apply *a, const State__TaskDefinition *definition,
                     const State__Task *task, const State__Worker *worker, struct uses *out)
{
    const struct service_tags tags = service_tags_of_task(task->n_tags, task->tags);
    struct mounted *mounted = &out->mounted;
    const State__Settings *settings;
    int r;

    out->is_sole_writer = false;
    out->service = NULL;
    out->holding = 0;
    out->untracked = NULL;
    mounted_of(definition, mounted);
    if (mounted->count == 0 || apply_is_before(a, LEVEL_VOLUMES)) {
        mounted->count = 0;
    } else if (worker->cluster_seq != task->cluster_seq) {
        out->untracked = mounted->written_count ? mounted->names[0] : NULL;
        mounted->count = 0;
    }
    if (mounted->count == 0)
        return 0;
    r = apply_settings(a, &settings);
    if (r == 0 && task->service_seq != 0)
        r = load_service(a, task->service_seq, &out->service);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!out->service) {
        out->is_sole_writer = policy_is_sole_standalone(settings, tags);
        out->holding = policy_of_standalone(settings, tags) == VOLUMES_HOLD ? mounted->count : 0;
        return 0;
    }
    out->is_sole_writer = policy_is_sole_writer(settings, out->service->service);
    if (policy_of_tasks(settings, out->service->service, mounted) == VOLUMES_HOLD)
        out->holding = task->member ? mounted->written_count : mounted->count;
    for (size_t i = 0; task->member && i < mounted->written_count; i++) {
        scope(text_free) char *member =
            member_name(out->service->service->name, task->member->number);

        mounted->names[i] = apply_text(a, "%s.%s", mounted->names[i], member);
    }
    return 0;
}

/* Get another worker that has, or may have, the volume's data; or 0. */
static int find_holder(struct apply *a, const Volume__Volume *volume, uint64_t own_seq,
                       uint64_t *out_worker_seq)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &volume_copy_table, key_number(volume->seq));
    const Volume__Copy *copy;

    *out_worker_seq = 0;
    while (*out_worker_seq == 0 && scan_next(&scan, &copy))
        if (copy_is_holder(copy) && copy->worker_seq != own_seq)
            *out_worker_seq = copy->worker_seq;
    return err_up(scan.error);
}

/* ---- checks */

static int check_volume(struct apply *a, const State__Task *task, const State__Worker *worker,
                        const char *name, bool holds, const char **out_refusal)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    uint64_t holder_seq = 0;
    int r = table_volume_by_name(a->txn, task->cluster_seq, name, &volume);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (volume_is_pooled(volume)) {
        if (volume_is_locked(volume) || !pool_is_on_worker(worker))
            *out_refusal = "VOLUME";
        return 0;
    }
    r = table_get(a->txn, &volume_copy_table, key_numbers(volume->seq, task->worker_seq), &copy);
    if (r > 0)
        r = holds ? find_holder(a, volume, task->worker_seq, &holder_seq) : 0;
    if (volume_is_locked(volume) || holder_seq != 0 ||
        (copy && !copy_is_usable(copy) && copy->state != VOLUME__COPY_STATE__COPY_MISSING))
        *out_refusal = "VOLUME";
    return err_up(r);
}

/* *out_last has no task if the member never had one, or that has expired. */
static int read_slot(struct apply *a, const State__Task *task, Member__Slot **out,
                     struct task_pair *out_last)
{
    int r = table_get_or_new(a->txn, &member_slot_table,
                             key_numbers(task->service_seq, task->member->number), out);

    if (r == 0 && (*out)->task_seq != 0)
        r = task_load(a, (*out)->task_seq, out_last);
    return r < 0 ? err_up(r) : 0;
}

/* The tag and the desired count may have changed since the task was planned. */
static int check_member(struct apply *a, const struct placing *placing, const State__Task *task,
                        const char **out_refusal)
{
    scope(slot_free) Member__Slot *slot = NULL;
    struct task_pair last = {0};
    bool is_wanted =
        task->member ? task->member->number < placing->member_count : !placing->has_members;
    int r = is_wanted && task->member ? read_slot(a, task, &slot, &last) : 0;

    if (!is_wanted || (last.status && last.status->state != STATE__TASK_STATE__TASK_STOPPED))
        *out_refusal = "MEMBER";
    return err_up(r);
}

static bool is_gone(const State__TaskStatus *status)
{
    return !status || !task_is_wanted(status);
}

/* Load balancers count only without a health check, because a standby fails theirs. */
static bool is_healthy(const State__TaskStatus *status)
{
    State__HealthState health;

    if (!status || task_phase(status) != TASK_PHASE_RUNNING)
        return false;
    health = status->health == STATE__HEALTH_STATE__HEALTH_NONE ? targets_health(status)
                                                                : status->health;
    return health == STATE__HEALTH_STATE__HEALTH_NONE ||
           health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
}

static int expect_member(struct apply *a, const State__Service *service, uint32_t number,
                         bool (*is_expected)(const State__TaskStatus *status))
{
    State__Member member = STATE__MEMBER__INIT;
    const State__Task task = {.service_seq = service->seq, .member = &member};
    scope(slot_free) Member__Slot *slot = NULL;
    struct task_pair last = {0};
    int r;

    member.number = number;
    r = read_slot(a, &task, &slot, &last);
    if (r < 0 || is_expected(last.status))
        return err_up(r);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "Member %u has changed since this was planned.", number);
}

int tied_check_stop(struct apply *a, const State__Service *service, uint64_t task_seq)
{
    struct task_pair pair = {0};
    int r = task_load(a, task_seq, &pair);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (pair.task->member && pair.task->member->number >= service->desired_count)
        return out_up(expect_member(a, service, pair.task->member->number + 1, is_gone));
    if (!is_healthy(pair.status))
        return 0;
    /* One beyond the count shows that the service was scaled in, and has to stop first. */
    for (uint32_t number = 0; number <= service->desired_count && r == 0; number++)
        r = expect_member(a, service, number,
                          number < service->desired_count ? is_healthy : is_gone);
    return out_up(r);
}

/* Return what the checks need of a task that does not exist yet. It borrows from the arguments. */
static State__Task planned_task(const struct placing *placing, const Command__Placement *placement)
{
    return (State__Task){.cluster_seq = placing->cluster_seq,
                         .worker_seq = placement->worker_seq,
                         .service_seq = placing->service_seq,
                         .member = placement->member,
                         .tags = placing->tags,
                         .n_tags = placing->tag_count};
}

int tied_resumes(struct apply *a, const struct placing *placing,
                 const Command__Placement *placement, const State__Worker *worker, bool *out)
{
    const State__Task task = planned_task(placing, placement);
    struct uses uses;
    int r;

    *out = false;
    if (!worker_only_drains(worker) || task.service_seq == 0)
        return 0;
    r = read_uses(a, placing->definition, &task, worker, &uses);
    for (size_t i = 0; r >= 0 && uses.holding > 0 && i < uses.mounted.count && !*out; i++) {
        scope(volume_record_free) Volume__Volume *volume = NULL;

        r = table_volume_by_name(a->txn, task.cluster_seq, uses.mounted.names[i], &volume);
        *out = volume && volume->resumes;
    }
    return r < 0 ? err_up(r) : 0;
}

int tied_check(struct apply *a, const struct placing *placing, const Command__Placement *placement,
               const State__Worker *worker, const char **out_refusal)
{
    const State__Task task = planned_task(placing, placement);
    struct uses uses;
    int r = check_member(a, placing, &task, out_refusal);

    if (r < 0 || *out_refusal)
        return err_up(r);
    r = read_uses(a, placing->definition, &task, worker, &uses);
    for (size_t i = 0; i < uses.mounted.count && r == 0 && !*out_refusal; i++)
        r = check_volume(a, &task, worker, uses.mounted.names[i], i < uses.holding, out_refusal);
    if (r == 0 && !*out_refusal && uses.is_sole_writer)
        r = writers_check_placement(a, uses.service, &task, &uses.mounted, out_refusal);
    return err_up(r);
}

/* ---- claims */

static int report_empty(struct apply *a, struct loaded *service, const State__Task *task,
                        const char *name, uint64_t holder_seq, bool is_certain)
{
    const State__Worker *worker, *holder;
    int r = read_worker(a, task->worker_seq, &worker);

    if (r == 0)
        r = read_worker(a, holder_seq, &holder);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(service_add_event(
        a, service, "",
        apply_text(a,
                   "(service %.64s) (task %s) %s on an empty volume %.128s on worker %.64s, "
                   "although worker %.64s has a copy. To wait for the data instead, set the tag "
                   "cais:volumes=hold.",
                   service->service->name, task->id, is_certain ? "starts" : "may start", name,
                   worker->name, holder->name)));
}

/* Return TABLE_ABSENT for a standalone task. */
static int read_policy(struct apply *a, const State__Task *task, struct loaded **out_service,
                       enum service_volumes *out)
{
    const State__Settings *settings;
    int r = task->service_seq ? load_service(a, task->service_seq, out_service) : TABLE_ABSENT;

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r == 0)
        *out = policy_of_service(settings, (*out_service)->service);
    return out_up(r);
}

static int report_untracked(struct apply *a, const State__Task *task, const char *name)
{
    enum service_volumes policy;
    struct loaded *service;
    int r = read_policy(a, task, &service, &policy);

    if (r != 0 || policy == VOLUMES_ANY)
        return r < 0 ? err_up(r) : 0;
    return err_up(service_add_event(
        a, service, "",
        apply_text(a,
                   "(service %.64s) (task %s) may start on an empty volume %.128s, because Fargate "
                   "does not track this cluster's volumes. To keep the data, run the service on "
                   "the cluster's own workers.",
                   service->service->name, task->id, name)));
}

static int claim_pool(struct apply *a, const struct uses *uses, const State__Task *task,
                      const Volume__Volume *volume, bool writes)
{
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = pool_attach(a, volume, task->worker_seq, &copy);

    if (r < 0)
        return err_up(r);
    copy->writes_without_lease |= writes && task->lease_ms == 0;
    text_set(&copy->service, uses->service ? uses->service->service->name : "");
    return err_up(volume_copy_put(a, copy));
}

/* Record that the task uses a volume on its worker. A task that is not new only fills a gap. */
static int claim(struct apply *a, const struct uses *uses, const State__Task *task, size_t index,
                 bool is_new)
{
    const char *name = uses->mounted.names[index];
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    const bool writes = index < uses->mounted.written_count;
    uint64_t holder_seq = 0;
    int r;

    if (!volume_name_is_valid(name)) /* It is too long, and the worker fails the task. */
        return 0;
    r = volume_get_or_add(a, task->cluster_seq, name, &volume);
    if (r == 0 && volume_is_pooled(volume))
        return err_up(claim_pool(a, uses, task, volume, writes));
    if (r == 0)
        r = table_get_or_new(a->txn, &volume_copy_table, key_numbers(volume->seq, task->worker_seq),
                             &copy);
    if (r != 0 || (copy->volume_seq != 0 && !is_new))
        return err_up(r);
    /* The task of an earlier claim may never have started, while another worker got the data. */
    if (is_new && copy->state == VOLUME__COPY_STATE__COPY_CLAIMED && !copy->started_empty) {
        r = find_holder(a, volume, task->worker_seq, &holder_seq);
        copy->started_empty = holder_seq != 0;
    }
    if (r == 0 && holder_seq != 0 && uses->service)
        r = report_empty(a, uses->service, task, name, holder_seq, copy->volume_seq == 0);
    if (!apply_is_before(a, LEVEL_STANDBYS) && (writes || (is_new && copy->volume_seq == 0)))
        copy->writes = writes ? VOLUME__WRITES__WRITES_SOME : VOLUME__WRITES__WRITES_NONE;
    if (copy->volume_seq == 0) {
        copy->volume_seq = volume->seq;
        copy->worker_seq = task->worker_seq;
        copy->created_ms = a->now_ms;
    }
    if (copy->state == VOLUME__COPY_STATE__COPY_CLAIMED) /* It is no longer known to be empty. */
        copy->measured_ms = 0;
    if (index < uses->mounted.written_count && !apply_is_before(a, LEVEL_STANDBYS))
        copy->is_cache = !standby_is_wanted(uses->mounted.volumes[index],
                                            uses->service ? uses->service->service : NULL);
    if (copy_records_use(copy, writes)) {
        copy->used_ms = a->now_ms;
        text_set(&copy->service, uses->service ? uses->service->service->name : "");
    }
    return err_up(r < 0 ? r : volume_copy_put(a, copy));
}

static int fill_slot(struct apply *a, const State__Task *task)
{
    scope(slot_free) Member__Slot *slot = NULL;
    struct task_pair last = {0};
    bool is_restart;
    int r = read_slot(a, task, &slot, &last);

    if (r < 0)
        return err_up(r);
    is_restart = last.task && slot->deployment_seq == task->deployment_seq &&
                 a->now_ms < last.task->created_ms + QUICK_RESTART_MS;
    slot->service_seq = task->service_seq;
    slot->number = task->member->number;
    slot->task_seq = task->seq;
    slot->deployment_seq = task->deployment_seq;
    slot->restarts = is_restart ? slot->restarts + 1 : 0;
    apply_changed(a, CHANGE_SERVICE, task->service_seq);
    return err_up(table_put(a->txn, &member_slot_table, slot));
}

int tied_place(struct apply *a, const struct placing *placing, const State__Task *task,
               const State__Worker *worker)
{
    struct uses uses;
    int r = read_uses(a, placing->definition, task, worker, &uses);

    for (size_t i = 0; i < uses.mounted.count && r == 0; i++)
        r = claim(a, &uses, task, i, true);
    if (r == 0 && uses.untracked)
        r = report_untracked(a, task, uses.untracked);
    return err_up(r == 0 && task->member ? fill_slot(a, task) : r);
}

/* ---- tasks that are lost */

static int is_being_restored(struct apply *a, const State__Task *task, const struct uses *uses,
                             bool *out)
{
    int r = 0;

    for (size_t i = 0; i < uses->mounted.written_count && i < uses->mounted.count && r >= 0; i++) {
        scope(volume_record_free) Volume__Volume *volume = NULL;

        r = table_volume_by_name(a->txn, task->cluster_seq, uses->mounted.names[i], &volume);
        *out |= volume && volume_is_locked(volume) &&
                volume->job->kind == VOLUME__JOB_KIND__JOB_RESTORE;
    }
    return r < 0 ? err_up(r) : 0;
}

/* A worker that is lost right after the upgrade may not have reported its volumes. */
static int claim_held(struct apply *a, const State__Task *task, const State__Worker *worker,
                      bool *out_is_held, bool *out_is_restored)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct uses uses;
    int r = table_task_definition(a->txn, task->family, task->revision, &definition);

    if (r < 0)
        return err_up(r);
    r = read_uses(a, definition, task, worker, &uses);
    for (size_t i = 0; i < uses.holding && r == 0; i++) {
        bool is_pooled = false;

        r = table_volume_is_pooled(a->txn, task->cluster_seq, uses.mounted.names[i], &is_pooled);
        if (r == 0 && !is_pooled)
            r = claim(a, &uses, task, i, false);
        *out_is_held |= !is_pooled;
    }
    return err_up(r < 0 ? r : is_being_restored(a, task, &uses, out_is_restored));
}

/* A held task that is to stop can be given up, since its successor runs on the same worker. A
 * member needs more: an operator who has declared the worker or the volume gone. */
int tied_lose(struct apply *a, const struct task_pair *pair, const State__Worker *worker,
              bool *out_stays)
{
    const State__Task *task = pair->task;
    State__TaskStatus after = *pair->status;
    bool is_held = false, is_restored = false;
    enum service_volumes policy;
    struct loaded *service;
    int r = read_policy(a, task, &service, &policy);

    *out_stays = false;
    if (r != 0 || (!task->member && policy != VOLUMES_HOLD))
        return r < 0 ? err_up(r) : 0;
    r = claim_held(a, task, worker, &is_held, &is_restored);
    if (task_is_wanted(pair->status))
        *out_stays = is_held || task->member;
    else
        *out_stays =
            task->member && !is_restored && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE;
    if (r < 0 || !*out_stays || task_is_silent(&after))
        return err_up(r);
    return err_up(task_mark_silent(a, pair, &after));
}
