#include "server/worker/runtime/held_starts.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/task_override.h"
#include "server/system/clock.h"
#include "server/worker/runtime/api_get.h"

enum {
    FILE_MAX_BYTES = 256 << 10,
    FETCH_TIMEOUT_MS = 30000, /* For all files of a task. */
    FETCHES_MAX = 8,          /* Concurrent fetches. Tasks share the same path to the API. */
};

struct held_starts {
    uv_loop_t *loop;
    struct held_starts_config config;
    struct list tasks;
    unsigned fetches;
};

struct held_task {
    struct list link;
    struct held_starts *owner;
    Worker__Assignment *assignment;
    Ecs__RegisterTaskDefinitionRequest *definition;
    Worker__Secret **secrets; /* Only this task's secrets. */
    size_t count;
    size_t next; /* Index of the first secret that has not been processed. */
    uint64_t deadline_ms;
    uv_timer_t *delay;   /* NULL unless the assignment has a delay. */
    struct api_get *get; /* Fetch of the file at `next` - 1. */
    bool is_waiting;     /* Waiting for a free fetch slot. */
};

/* ---- selecting files */

static bool names_file(const Ecs__RegisterTaskDefinitionRequest *definition, const char *arn)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];
        const char *object = firelens_object(container);

        if (object && strcmp(object, arn) == 0)
            return true;
        for (size_t j = 0; j < container->n_environment_files; j++)
            if (container->environment_files[j]->value &&
                strcmp(container->environment_files[j]->value, arn) == 0)
                return true;
    }
    return false;
}

/* Return whether a secret belongs to this task. A response contains the secrets of all its
 * tasks. */
static bool is_for_task(const Worker__Secret *given, const Worker__Assignment *assignment,
                        const Ecs__RegisterTaskDefinitionRequest *definition)
{
    const char *role = task_execution_role(definition, assignment->overrides);

    return (!*given->execution_role || (role && strcmp(given->execution_role, role) == 0)) &&
           (!*given->link || names_file(definition, given->value_from));
}

static bool needs_fetch(const struct held_starts *held, const Worker__Secret *given)
{
    return *given->link && !environment_file_is_local(held->config.files, given->value_from);
}

/* ---- finishing */

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

static void free_task(struct held_task *task)
{
    list_remove(&task->link);
    if (task->delay)
        uv_close((uv_handle_t *)task->delay, free_handle);
    if (task->get) {
        api_get_cancel(task->get);
        task->owner->fetches--;
    }
    message_free(&task->assignment->base);
    message_free(&task->definition->base);
    for (size_t i = 0; i < task->count; i++) {
        explicit_bzero(task->secrets[i]->value, strlen(task->secrets[i]->value));
        message_free(&task->secrets[i]->base);
    }
    free(task->secrets);
    free(task);
}

static void start(struct held_task *task)
{
    const struct held_starts_config *config = &task->owner->config;
    const struct given_secrets secrets = {task->secrets, task->count};

    config->start(config->runtime, task->assignment, task->definition, &secrets);
    free_task(task);
}

/* ---- fetching files in sequence */

static void fetch_next(struct held_task *task);

/* Resume waiting tasks while fetch slots are free. */
static void resume_waiting(struct held_starts *held)
{
    list_each (link, &held->tasks) {
        struct held_task *task = list_entry(link, struct held_task, link);

        if (task->is_waiting && held->fetches < FETCHES_MAX)
            fetch_next(task);
    }
}

static void on_fetched(void *context, struct bytes body, const char *problem)
{
    struct held_task *task = context;
    struct held_starts *held = task->owner;
    Worker__Secret *file = task->secrets[task->next - 1];

    task->get = NULL;
    held->fetches--;
    if (!problem && body.len > FILE_MAX_BYTES)
        problem = "it is too large: the limit is 256 KiB";
    else if (!problem && body.len && memchr(body.base, '\0', body.len))
        problem = "it is UTF-16 or binary: save it as UTF-8";
    if (problem)
        message_set_text(&file->problem, mem_string(problem));
    message_set_text(&file->link, mem_string(""));
    message_set_text(&file->value, problem ? mem_string("")
                                           : mem_format("%.*s", (int)body.len,
                                                        body.len ? (const char *)body.base : ""));
    fetch_next(task);
    resume_waiting(held);
}

static void fetch_next(struct held_task *task)
{
    struct held_starts *held = task->owner;
    uint64_t now_ms = clock_steady_ms();

    while (task->next < task->count && !needs_fetch(held, task->secrets[task->next]))
        task->next++;
    if (task->next == task->count) {
        start(task);
        return;
    }
    task->is_waiting = held->fetches == FETCHES_MAX;
    if (task->is_waiting)
        return;
    held->fetches++;
    task->get = api_get_start(
        held->loop, &(struct api_get_config){
                        .api = held->config.api,
                        .uri = task->secrets[task->next++]->link,
                        .max_bytes = FILE_MAX_BYTES,
                        .timeout_ms = task->deadline_ms > now_ms ? task->deadline_ms - now_ms : 0,
                        .done = on_fetched,
                        .context = task});
}

/* ---- the delay */

static void on_delay_passed(uv_timer_t *timer)
{
    fetch_next(timer->data);
}

static void delay(struct held_task *task, uint32_t ms)
{
    task->delay = mem_new(uv_timer_t);
    must_succeed(uv_timer_init(task->owner->loop, task->delay));
    task->delay->data = task;
    uv_timer_start(task->delay, on_delay_passed, ms, 0);
}

/* ---- public functions */

struct held_starts *held_starts_open(uv_loop_t *loop, const struct held_starts_config *config)
{
    struct held_starts *held = mem_new(struct held_starts);

    held->loop = loop;
    held->config = *config;
    list_init(&held->tasks);
    return held;
}

bool held_starts_add(struct held_starts *held, const Worker__Assignment *assignment,
                     const Ecs__RegisterTaskDefinitionRequest *definition,
                     const struct given_secrets *secrets)
{
    const uint32_t delay_ms = assignment->aws_start ? assignment->aws_start->after_ms : 0;
    struct held_task *task;
    bool any = delay_ms > 0;

    for (size_t i = 0; i < secrets->count && !any; i++)
        any = is_for_task(secrets->items[i], assignment, definition) &&
              needs_fetch(held, secrets->items[i]);
    if (!any)
        return false;
    task = mem_new(struct held_task);
    task->owner = held;
    task->assignment = (Worker__Assignment *)message_copy(&assignment->base);
    task->definition = (Ecs__RegisterTaskDefinitionRequest *)message_copy(&definition->base);
    task->secrets = mem_new_array(Worker__Secret *, secrets->count);
    for (size_t i = 0; i < secrets->count; i++)
        if (is_for_task(secrets->items[i], assignment, definition))
            task->secrets[task->count++] = (Worker__Secret *)message_copy(&secrets->items[i]->base);
    task->deadline_ms = clock_steady_ms() + delay_ms + FETCH_TIMEOUT_MS;
    list_append(&held->tasks, &task->link);
    if (delay_ms > 0)
        delay(task, delay_ms);
    else
        fetch_next(task);
    return true;
}

bool held_starts_drop(struct held_starts *held, const char *task_id)
{
    list_each (link, &held->tasks) {
        struct held_task *task = list_entry(link, struct held_task, link);

        if (strcmp(task->assignment->task_id, task_id) != 0)
            continue;
        free_task(task);
        resume_waiting(held);
        return true;
    }
    return false;
}

void held_starts_close(struct held_starts *held)
{
    if (!held)
        return;
    list_each (link, &held->tasks)
        free_task(list_entry(link, struct held_task, link));
    free(held);
}
