#include "server/api/ecs/references.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_check_internal.h"
#include "server/model/network/worker_groups.h"

/* These numbers affect what apply does, so changing one requires a new level. */
enum { STEP_RECORDS = 200, KIND_SHIFT = 56 };

/* A record's position in the order of indexing. */
static uint64_t position_of(enum referrer kind, uint64_t seq)
{
    return (uint64_t)kind << KIND_SHIFT | seq;
}

static uint64_t seq_at(uint64_t position)
{
    return position & ((UINT64_C(1) << KIND_SHIFT) - 1);
}

#define ALL_INDEXED position_of(REFERRER_COUNT, 0)

/* ---- a record's references, as a buffer of NUL-terminated names */

#define names_each(name, names)                                                                    \
    for (const char *(name) = (const char *)(names)->base;                                         \
         (name) && (name) < (const char *)(names)->base + (names)->len;                            \
         (name) += strlen(name) + 1)

/* The caller frees the result. An id that is cut here is too long to be that of any resource. */
static char *name_of(struct reference reference)
{
    return mem_format("%c%" PRIu64 "/%.300s", 'a' + reference.relation, reference.cluster_seq,
                      reference.id ? reference.id : "");
}

static bool names_have(const struct buffer *names, const char *wanted)
{
    names_each (name, names)
        if (strcmp(name, wanted) == 0)
            return true;
    return false;
}

static void add(struct buffer *names, struct reference reference)
{
    scope(text_free) char *name = name_of(reference);

    if (!names_have(names, name))
        buffer_append(names, name, strlen(name) + 1);
}

static void add_ids(struct buffer *names, enum relation relation, char *const *ids, size_t count)
{
    for (size_t i = 0; i < count; i++)
        add(names, (struct reference){relation, .id = ids[i]});
}

static int names_of_cluster(struct txn *txn, uint64_t seq, struct buffer *names)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster(txn, seq, &cluster);

    if (r != 0 || cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return r < 0 ? err_up(r) : 0;
    add(names, (struct reference){.relation = CLUSTER_IS_ACTIVE});
    add_ids(names, CLUSTER_HAS_PROVIDER, cluster->capacity_providers,
            cluster->n_capacity_providers);
    return 0;
}

/* A deployment exists as long as it has tasks, so this also covers the tasks of services. */
static int add_deployment(void *names, struct txn *txn, struct bytes key, struct bytes value)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    const uint8_t *seqs = key.base;
    struct vpc_names used;
    int r = key.len == 16
                ? table_service_revision(txn, be64_get(seqs), be64_get(seqs + 8), &revision)
                : err_new(-EUCLEAN);

    (void)value;
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    used = vpc_names_of(revision_network(revision));
    add_ids(names, SERVICE_USES_NETWORK, used.subnets, used.subnet_count);
    add_ids(names, SERVICE_USES_NETWORK, used.groups, used.group_count);
    return WALK_CONTINUE;
}

static int names_of_service(struct txn *txn, uint64_t seq, struct buffer *names)
{
    scope(service_record_free) State__Service *service = NULL;
    const struct key prefix = key_number(seq);
    const Ecs__CreateServiceRequest *spec;
    int r = table_service(txn, seq, &service);

    if (r != 0 || service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return r < 0 ? err_up(r) : 0;
    add(names, (struct reference){SERVICE_IS_IN_CLUSTER, .cluster_seq = service->cluster_seq});
    spec = service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE ? service->spec : NULL;
    for (size_t i = 0; spec && i < spec->n_capacity_provider_strategy; i++)
        add(names, (struct reference){SERVICE_USES_PROVIDER,
                                      spec->capacity_provider_strategy[i]->capacity_provider,
                                      service->cluster_seq});
    return err_up(record_walk(txn, TABLE_DEPLOYMENT, &prefix, prefix.len, add_deployment, names));
}

static int names_of_task(struct txn *txn, uint64_t seq, struct buffer *names)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && status->state == STATE__TASK_STATE__TASK_STOPPED)
        return 0;
    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r != 0 || !task->attachment)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    add_ids(names, TASK_USES_NETWORK, &task->attachment->subnet_id, 1);
    add_ids(names, TASK_USES_NETWORK, task->attachment->group_ids, task->attachment->n_group_ids);
    return 0;
}

static int names_of_worker(struct txn *txn, uint64_t seq, struct buffer *names)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    struct worker_groups groups;
    int r = table_worker(txn, seq, &worker);

    if (r != 0 || worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return r < 0 ? err_up(r) : 0;
    worker_groups_of(worker, &groups);
    for (size_t i = 0; i < groups.count; i++)
        add(names, (struct reference){WORKER_USES_NETWORK, .id = groups.ids[i]});
    if (*worker->zone)
        add(names, (struct reference){WORKER_IS_IN_ZONE, .id = worker->zone});
    return 0;
}

static const struct {
    int (*names_of)(struct txn *txn, uint64_t seq, struct buffer *names);
    enum table table;
    enum relation last_relation;
} referrers[REFERRER_COUNT] = {
    {names_of_cluster, TABLE_CLUSTER, CLUSTER_HAS_PROVIDER},
    {names_of_service, TABLE_SERVICE, SERVICE_USES_NETWORK},
    {names_of_task, TABLE_TASK, TASK_USES_NETWORK},
    {names_of_worker, TABLE_WORKER, WORKER_IS_IN_ZONE},
};

/* Visit the records of one kind that come after a position. */
static int walk_records(struct txn *txn, uint64_t after, table_each_seq each, void *context)
{
    enum referrer kind = after >> KIND_SHIFT;

    if (kind == REFERRER_TASK)
        return err_up(table_tasks_of_service(txn, 0, seq_at(after), each, context));
    return err_up(record_walk_seqs(txn, referrers[kind].table, &(struct key){0}, seq_at(after),
                                   each, context));
}

/* ---- the table */

static const struct key progress_key = {.len = 1};

/* Get the position up to which records are indexed: 0 below LEVEL_REFERENCES. */
static int read_progress(struct txn *txn, uint64_t *out)
{
    int r = record_get_seq(txn, TABLE_REFERENCE, &progress_key, out);

    if (r != 0)
        *out = 0;
    return r < 0 ? err_up(r) : 0;
}

/* The entry with the name "" lists the record's other entries. */
static struct key entry_key(const char *name, uint64_t position)
{
    struct key key = {0}, number = key_number(position);

    key_add(&key, name, strnlen(name, KEY_BYTES_MAX - number.len - 1) + 1);
    key_add(&key, number.at, number.len);
    return key;
}

/* Get the names that a record has, and those that are stored for it. */
static int read_names(struct txn *txn, uint64_t position, struct buffer *names,
                      struct buffer *stored)
{
    const struct key key = entry_key("", position);
    struct bytes value;
    int r = txn_peek(txn, TABLE_REFERENCE, key_bytes(&key), &value);

    if (r == 0 && (value.len == 0 || ((const char *)value.base)[value.len - 1]))
        return err_new(-EUCLEAN);
    if (r == 0)
        buffer_append(stored, value.base, value.len);
    return err_up(r < 0 ? r
                        : referrers[position >> KIND_SHIFT].names_of(txn, seq_at(position), names));
}

static bool names_equal(const struct buffer *one, const struct buffer *other)
{
    return one->len == other->len &&
           (one->len == 0 || memcmp(one->base, other->base, one->len) == 0);
}

static int set_entries(struct txn *txn, uint64_t position, const struct buffer *names,
                       bool is_present)
{
    struct key key = entry_key("", position);
    int r;

    if (names->len == 0)
        return 0;
    r = is_present ? txn_put(txn, TABLE_REFERENCE, key_bytes(&key),
                             (struct bytes){names->base, names->len})
                   : record_drop(txn, TABLE_REFERENCE, &key);
    names_each (name, names) {
        key = entry_key(name, position);
        if (r == 0)
            r = (is_present ? record_mark : record_drop)(txn, TABLE_REFERENCE, &key);
    }
    return err_up(r);
}

static int index_record(struct txn *txn, uint64_t position)
{
    scope(buffer_fini) struct buffer names = {0}, stored = {0};
    int r = read_names(txn, position, &names, &stored);

    if (r < 0 || names_equal(&names, &stored))
        return err_up(r);
    r = set_entries(txn, position, &stored, false);
    return err_up(r < 0 ? r : set_entries(txn, position, &names, true));
}

int references_update(struct txn *txn, enum referrer kind, uint64_t seq)
{
    uint64_t progress, position = position_of(kind, seq);
    int r = read_progress(txn, &progress);

    return err_up(r < 0 || position > progress ? r : index_record(txn, position));
}

int references_follow_services(struct apply *a)
{
    uint64_t last = 0;
    int r = 0;

    for (size_t i = 0; i < a->changes.count && r == 0; i++) {
        const struct change *change = &a->changes.items[i];

        if (change->kind != CHANGE_SERVICE || change->seq == last)
            continue;
        last = change->seq;
        r = references_update(a->txn, REFERRER_SERVICE, last);
    }
    return err_up(r);
}

/* ---- searching */

struct search {
    bool wants_all;
    enum referrer kind;
    const char *name;
    uint64_t seq;
    size_t count;
};

static int add_match(void *context, struct txn *txn, uint64_t position)
{
    struct search *search = context;

    (void)txn;
    search->seq = seq_at(position);
    search->count++;
    return search->wants_all ? WALK_CONTINUE : WALK_STOP;
}

static int match_record(void *context, struct txn *txn, uint64_t seq)
{
    struct search *search = context;
    scope(buffer_fini) struct buffer names = {0};
    int r = referrers[search->kind].names_of(txn, seq, &names);

    return r == 0 && names_have(&names, search->name) ? add_match(search, txn, seq) : err_up(r);
}

static int run_search(struct txn *txn, struct reference reference, struct search *search)
{
    scope(text_free) char *name = name_of(reference);
    struct key prefix = entry_key(name, 0);
    uint64_t progress;
    int r = read_progress(txn, &progress);

    if (r < 0)
        return err_up(r);
    prefix.len -= sizeof(uint64_t);
    if (progress == ALL_INDEXED)
        return err_up(record_walk_seqs(txn, TABLE_REFERENCE, &prefix, 0, add_match, search));
    search->name = name;
    while (reference.relation > referrers[search->kind].last_relation)
        search->kind++;
    return err_up(walk_records(txn, position_of(search->kind, 0), match_record, search));
}

int references_first(struct txn *txn, struct reference reference, uint64_t *out)
{
    struct search search = {0};
    int r = run_search(txn, reference, &search);

    *out = search.seq;
    return err_up(r);
}

int references_count(struct txn *txn, struct reference reference, size_t *out)
{
    struct search search = {.wants_all = true};
    int r = run_search(txn, reference, &search);

    *out = search.count;
    return err_up(r);
}

static int copy_name(void *out, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)txn, (void)value;
    *(char **)out = mem_format("%.*s", (int)key.len, (const char *)key.base);
    return WALK_STOP;
}

int references_each_id(struct txn *txn, enum relation relation,
                       void (*each)(void *context, const char *id), void *context)
{
    scope(text_free) char *prefix = name_of((struct reference){.relation = relation});
    uint64_t progress;
    int r = read_progress(txn, &progress);

    if (r == 0 && progress != ALL_INDEXED)
        return TABLE_ABSENT;
    for (struct key from = key_text(prefix); r == 0;) {
        scope(text_free) char *name = NULL;

        r = record_walk(txn, TABLE_REFERENCE, &from, strlen(prefix), copy_name, &name);
        if (!name)
            break;
        each(context, name + strlen(prefix));
        from = entry_key(name, ALL_INDEXED); /* After the last entry with this name. */
    }
    return err_up(r);
}

/* ---- building */

struct step {
    uint64_t progress;
    uint64_t positions[STEP_RECORDS];
    size_t count;
};

static int add_to_step(void *context, struct txn *txn, uint64_t seq)
{
    struct step *step = context;

    (void)txn;
    step->progress = position_of(step->progress >> KIND_SHIFT, seq);
    step->positions[step->count++] = step->progress;
    return step->count == STEP_RECORDS;
}

/* Get the next records after step->progress, of any kind. */
static int step_next(struct txn *txn, struct step *step)
{
    int r = 0;

    for (step->count = 0; r == 0 && step->count < STEP_RECORDS && step->progress < ALL_INDEXED;) {
        r = walk_records(txn, step->progress, add_to_step, step);
        if (step->count < STEP_RECORDS)
            step->progress = position_of((step->progress >> KIND_SHIFT) + 1, 0);
    }
    return err_up(r);
}

int references_build(struct apply *a, const struct state_timer *timer)
{
    struct step step = {0};
    int r = read_progress(a->txn, &step.progress);

    if (r == 0 && timer)
        r = state_timer_set(a->txn, timer, false);
    if (r == 0)
        r = step_next(a->txn, &step);
    for (size_t i = 0; i < step.count && r == 0; i++)
        r = index_record(a->txn, step.positions[i]);
    if (r == 0 && step.progress < ALL_INDEXED)
        r = state_timer_continue(a, TIMER_REFERENCES, 0);
    return err_up(r < 0 ? r
                        : record_put_seq(a->txn, TABLE_REFERENCE, &progress_key, step.progress));
}

/* ---- consistency check */

static int check_record(struct tables_check *check, uint64_t position)
{
    scope(buffer_fini) struct buffer names = {0}, stored = {0};
    int r = read_names(check->txn, position, &names, &stored);

    if (r == 0 && !names_equal(&names, &stored))
        return check_differs(check, "reference: %016" PRIx64 " differs from its record", position);
    check->keys[TABLE_REFERENCE] += names.len > 0;
    names_each (name, &names) {
        const struct key key = entry_key(name, position);

        if (r == 0)
            r = check_key(check, TABLE_REFERENCE, &key, 0);
    }
    return out_up(r);
}

int check_references(struct tables_check *check)
{
    struct step step = {0};
    uint64_t progress;
    int r = read_progress(check->txn, &progress);

    check->keys[TABLE_REFERENCE] += progress > 0;
    check->keys[TABLE_QUEUE_TIMER] += progress > 0 && progress < ALL_INDEXED;
    while (r == 0 && step.progress < MIN(progress, ALL_INDEXED)) {
        r = step_next(check->txn, &step);
        for (size_t i = 0; i < step.count && step.positions[i] <= progress && r == 0; i++)
            r = check_record(check, step.positions[i]);
    }
    return out_up(r);
}
