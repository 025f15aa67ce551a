#include "server/api/volumes/users.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/standby/standby.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/member.h"
#include "server/model/task/task_phase.h"
#include "server/model/task/volume.h"

struct search {
    struct txn *txn;
    State__TaskDefinition *definition; /* The last one read, since tasks often share it. */
    struct volume_users *out;
};

/* search->definition is NULL afterwards if the task's definition no longer exists. */
static int load_definition(struct search *search, const State__Task *task)
{
    const State__TaskDefinition *last = search->definition;
    int r;

    if (last && last->revision == task->revision && strcmp(last->family, task->family) == 0)
        return 0;
    task_definition_record_free(steal(search->definition));
    r = table_task_definition(search->txn, task->family, task->revision, &search->definition);
    return r < 0 ? err_up(r) : 0;
}

static bool is_used(const Ecs__RegisterTaskDefinitionRequest *spec, const Ecs__Volume *volume)
{
    return volume_is_shared(volume) && volume_use(spec, volume) != VOLUME_UNUSED;
}

static bool uses_any(const State__TaskDefinition *definition)
{
    for (size_t i = 0; definition && definition->spec && i < definition->spec->n_volumes; i++)
        if (is_used(definition->spec, definition->spec->volumes[i]))
            return true;
    return false;
}

/* Add the task's uses of the volumes in search->definition. */
static int add_uses(struct search *search, const State__Task *task, const State__TaskStatus *status)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = search->definition->spec;
    struct volume_users *users = search->out;
    scope(service_record_free) State__Service *service = NULL;
    scope(text_free) char *member = task_member_name(task);
    int r = task->service_seq ? table_service(search->txn, task->service_seq, &service) : 0;

    if (r < 0)
        return err_up(r);
    for (size_t i = 0; i < spec->n_volumes; i++) {
        if (!is_used(spec, spec->volumes[i]))
            continue;
        users->items = mem_resize(users->items, users->count + 1, sizeof *users->items);
        users->items[users->count++] = (struct volume_user){
            .volume = volume_stored_name(spec, spec->volumes[i], member),
            .is_written = volume_use(spec, spec->volumes[i]) == VOLUME_WRITTEN,
            .limits_size = volume_size_limit(spec->volumes[i]) != 0,
            .is_cache = volume_is_cache(spec->volumes[i]),
            .wants_standby = standby_is_wanted(spec->volumes[i], service),
            .task_seq = task->seq,
            .task_id = mem_string(task->id),
            .service_seq = task->service_seq,
            .service = mem_string(service ? service->name : ""),
            .since_ms = task->created_ms,
            .lease_ms = task->lease_ms,
            .state = status->state,
            .has_started = status->started_ms != 0,
            .is_wanted = task_is_wanted(status),
            .serves = task_serves(status),
        };
    }
    return 0;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct search *search = context;
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = load_definition(search, task);
    if (r == 0 && !uses_any(search->definition))
        return 0;
    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(add_uses(search, task, status));
}

static int compare_users(const void *left, const void *right)
{
    const struct volume_user *a = left, *b = right;
    int order = strcmp(a->volume, b->volume);

    return order != 0 ? order : (a->task_seq > b->task_seq) - (a->task_seq < b->task_seq);
}

static void finish(struct search *search)
{
    task_definition_record_free(search->definition);
    if (search->out->count > 1)
        qsort(search->out->items, search->out->count, sizeof *search->out->items, compare_users);
}

int volume_users_of_worker(struct txn *txn, uint64_t worker_seq, struct volume_users *out)
{
    struct search search = {.txn = txn, .out = out};
    int r = table_tasks_of_worker(txn, worker_seq, 0, each_task, &search);

    finish(&search);
    return err_up(r);
}

int volume_users_of_task(struct txn *txn, const State__Task *task, const State__TaskStatus *status,
                         struct volume_users *out)
{
    struct search search = {.txn = txn, .out = out};
    int r = load_definition(&search, task);

    if (r == 0 && uses_any(search.definition))
        r = add_uses(&search, task, status);
    finish(&search);
    return err_up(r);
}

const struct volume_user *volume_users_find(const struct volume_users *users, const char *volume)
{
    size_t low = 0, high = users->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (strcmp(users->items[middle].volume, volume) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == users->count || strcmp(users->items[low].volume, volume) != 0)
        return NULL;
    return &users->items[low];
}

const struct volume_user *volume_users_next(const struct volume_users *users,
                                            const struct volume_user *user)
{
    const struct volume_user *next = user + 1;

    if (next == users->items + users->count || strcmp(next->volume, user->volume) != 0)
        return NULL;
    return next;
}

void volume_users_fini(struct volume_users *users)
{
    for (size_t i = 0; i < users->count; i++) {
        free(users->items[i].volume);
        free(users->items[i].task_id);
        free(users->items[i].service);
    }
    free(users->items);
    *users = (struct volume_users){0};
}
