#include "server/worker/runtime/memory_guard.h"

#include <stdlib.h>
#include <sys/param.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/task/task_definition.h"
#include "server/worker/runtime/eviction.h"
#include "server/worker/runtime/task_dir.h"

#define MIB ((uint64_t)1 << 20)

enum {
    LOW_MIB = 1024,
    STEP_MIB = 1,        /* Smaller changes add up before they count. */
    FILL_MIB_PER_MS = 8, /* The fastest filling that a poll must not miss. */
    PAUSE_MIN_MS = 20,
    PAUSE_MAX_MS = 1000,
    NS_PER_MS = 1000000,
};

struct holder {
    char *task_id;
    uint64_t bytes;
    uint64_t added_bytes; /* Since the previous scan. */
    bool is_evicted;
};

/* The tasks that have shared memory. */
struct holders {
    struct holder *list;
    size_t count;
    uint64_t bytes;
};

struct memory_guard {
    const char *dir;
    const struct cgroup_base *cgroups;
    uv_thread_t thread;
    uv_mutex_t mutex;
    uv_cond_t closing;
    bool is_closed;
    /* The thread's. */
    struct holders holders, previous;
    uint64_t machine_bytes; /* All shared memory of the machine, at the last scan. */
};

bool memory_guard_is_low(uint64_t available_bytes, uint64_t shared_bytes)
{
    return available_bytes < MIN(shared_bytes, LOW_MIB * MIB);
}

/* ---- measuring */

static void holders_fini(struct holders *holders)
{
    for (size_t i = 0; i < holders->count; i++)
        free(holders->list[i].task_id);
    free(holders->list);
    *holders = (struct holders){0};
}

static bool has_changed(uint64_t bytes, uint64_t previous_bytes)
{
    return MAX(bytes, previous_bytes) - MIN(bytes, previous_bytes) >= STEP_MIB * MIB;
}

static void add_task(void *context, const char *task_id)
{
    struct memory_guard *guard = context;
    struct holders *holders = &guard->holders;
    const uint64_t bytes = cgroup_task_shared_bytes(guard->cgroups, task_id);
    struct holder holder = {0};

    if (bytes < STEP_MIB * MIB)
        return;
    for (size_t i = 0; i < guard->previous.count; i++)
        if (text_equals(guard->previous.list[i].task_id, task_id))
            holder = guard->previous.list[i];
    holder.task_id = mem_string(task_id);
    holder.added_bytes = 0;
    if (has_changed(bytes, holder.bytes)) {
        holder.added_bytes = bytes - MIN(bytes, holder.bytes);
        holder.bytes = bytes;
    }
    holders->list = mem_grow(holders->list, holders->count, sizeof holder);
    holders->list[holders->count++] = holder;
    holders->bytes += bytes;
}

static void scan(struct memory_guard *guard)
{
    guard->previous = guard->holders;
    guard->holders = (struct holders){0};
    (void)task_dir_each(guard->dir, add_task, guard);
    holders_fini(&guard->previous);
}

/* ---- evicting */

/* Return the memory that the scheduler has reserved for the task, or 0 if that is unknown. */
static uint64_t reserved_bytes(const char *dir, const char *task_id)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);
    Ecs__RegisterTaskDefinitionRequest sizes = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    const Ecs__TaskOverride *overrides;
    uint32_t cpu, mib = 0;
    Supervise__Spec *spec;

    if (task_dir_read_spec(path, &spec) != 0)
        return 0;
    overrides = spec->assignment ? spec->assignment->overrides : NULL;
    sizes.memory = spec->definition ? spec->definition->memory : NULL;
    if (overrides && overrides->memory)
        sizes.memory = overrides->memory;
    sizes.container_definitions = mem_new_array(Ecs__ContainerDefinition *, spec->n_containers);
    for (size_t i = 0; i < spec->n_containers; i++)
        if (spec->containers[i]->definition)
            sizes.container_definitions[sizes.n_container_definitions++] =
                spec->containers[i]->definition;
    (void)task_definition_needs(&sizes, &cpu, &mib);
    free(sizes.container_definitions);
    supervise__spec__free_unpacked(spec, NULL);
    return mib * MIB;
}

/* A task whose shared memory does not grow, such as a database's buffers, is not the cause. */
static void evict_fastest(struct memory_guard *guard)
{
    struct holder *victim = NULL;

    for (size_t i = 0; i < guard->holders.count; i++) {
        struct holder *holder = &guard->holders.list[i];

        if (!holder->is_evicted && holder->added_bytes > (victim ? victim->added_bytes : 0) &&
            holder->bytes > reserved_bytes(guard->dir, holder->task_id))
            victim = holder;
    }
    if (!victim)
        return;
    victim->is_evicted = true;
    eviction_send(guard->dir, victim->task_id, (struct tree_size){.bytes = victim->bytes},
                  EVICTION_MEMORY_FULL);
}

/* Return the pause until the next check. */
static uint64_t check(struct memory_guard *guard)
{
    const struct machine_memory memory = cgroup_machine_memory(guard->cgroups);

    if (has_changed(memory.shared_bytes, guard->machine_bytes)) {
        guard->machine_bytes = memory.shared_bytes;
        scan(guard);
        if (memory_guard_is_low(memory.available_bytes, guard->holders.bytes))
            evict_fastest(guard);
    }
    return MAX(MIN(memory.available_bytes / MIB / FILL_MIB_PER_MS, PAUSE_MAX_MS), PAUSE_MIN_MS);
}

/* ---- lifecycle */

static void run(void *context)
{
    struct memory_guard *guard = context;
    bool is_closed = false;

    scan(guard); /* What tasks had before the agent started is no growth. */
    while (!is_closed) {
        const uint64_t pause_ms = check(guard);

        uv_mutex_lock(&guard->mutex);
        if (!guard->is_closed)
            (void)uv_cond_timedwait(&guard->closing, &guard->mutex, pause_ms * NS_PER_MS);
        is_closed = guard->is_closed;
        uv_mutex_unlock(&guard->mutex);
    }
    holders_fini(&guard->holders);
}

struct memory_guard *memory_guard_open(const char *dir, const struct cgroup_base *cgroups)
{
    struct memory_guard *guard;

    if (cgroups->dir_count == 0)
        return NULL;
    guard = mem_new(struct memory_guard);
    guard->dir = dir;
    guard->cgroups = cgroups;
    must_succeed(uv_mutex_init(&guard->mutex));
    must_succeed(uv_cond_init(&guard->closing));
    must_succeed(uv_thread_create(&guard->thread, run, guard));
    return guard;
}

void memory_guard_close(struct memory_guard *guard)
{
    if (!guard)
        return;
    uv_mutex_lock(&guard->mutex);
    guard->is_closed = true;
    uv_cond_signal(&guard->closing);
    uv_mutex_unlock(&guard->mutex);
    must_succeed(uv_thread_join(&guard->thread));
    uv_cond_destroy(&guard->closing);
    uv_mutex_destroy(&guard->mutex);
    free(guard);
}
