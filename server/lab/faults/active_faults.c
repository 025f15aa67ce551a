#include "server/lab/faults/active_faults.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/daemon.h"
#include "server/system/log.h"

enum { MAINTAIN_INTERVAL_MS = 100 };

struct active {
    struct daemon *daemon;
    uv_timer_t timer; /* Runs while there are faults. */
    struct fault *faults[ACTIVE_FAULTS_MAX];
    size_t count;
    size_t starting; /* Faults that have reserved a slot but are not active yet. */
    unsigned last_number;
};

/* Return the newest fault with a lower number, or NULL. Kinds may start and end other faults, so
 * indexes are not stable across their callbacks. */
static struct fault *newest_before(const struct active *active, unsigned number)
{
    struct fault *found = NULL;

    for (size_t i = 0; i < active->count; i++)
        if (active->faults[i]->number < number &&
            (!found || active->faults[i]->number > found->number))
            found = active->faults[i];
    return found;
}

/* ---- ending */

/* Remove a fault from the list and return it for the caller to free, or NULL if it is not
 * active. */
static struct fault *detach(struct active *active, unsigned number)
{
    struct fault *fault = NULL;
    size_t kept = 0;

    for (size_t i = 0; i < active->count; i++) {
        if (active->faults[i]->number == number)
            fault = active->faults[i];
        else
            active->faults[kept++] = active->faults[i];
    }
    active->count = kept;
    if (kept == 0)
        uv_timer_stop(&active->timer);
    return fault;
}

static void undo(struct active *active, struct fault *fault, json_t *output)
{
    fault->output = output;
    if (fault->kind->count)
        fault->kind->count(fault, active->daemon, fault->touched);
    fault->kind->end(fault, active->daemon);
    log_info("lab.fault_ended number=%u kind=%s", fault->number, fault->kind->name);
}

/* Parts, and their parts, have higher numbers than their parent. */
static bool is_part_of(const struct active *active, const struct fault *fault, unsigned parent)
{
    while (fault && fault->parent > parent)
        fault = newest_before(active, fault->parent + 1);
    return fault && fault->parent == parent;
}

static void end_parts(struct active *active, unsigned parent, json_t *output)
{
    const struct fault *fault;

    for (unsigned at = UINT_MAX; (fault = newest_before(active, at));) {
        scope(fault_free) struct fault *part = NULL;

        at = fault->number;
        if (!is_part_of(active, fault, parent))
            continue;
        part = detach(active, at);
        undo(active, part, output);
    }
}

bool active_faults_end(struct active *active, unsigned number, json_t *output)
{
    scope(fault_free) struct fault *fault = detach(active, number);

    if (!fault)
        return false;
    end_parts(active, number, output);
    undo(active, fault, output);
    fault_report(fault, "healed: %s", fault->text);
    if (!fault->parent)
        panel_note_fault(active->daemon->panel, number, NULL);
    return true;
}

static bool begins_with(const char *text, const char *words)
{
    size_t len = strlen(words);

    return len == 0 || (strncmp(text, words, len) == 0 && (!text[len] || text[len] == ' '));
}

size_t active_faults_heal(struct active *active, const char *words, json_t *output)
{
    const struct fault *fault;
    size_t count = 0;

    if (active->count > 0)
        lab_inventory_refresh(&active->daemon->inventory);
    for (unsigned at = UINT_MAX; (fault = newest_before(active, at));) {
        at = fault->number;
        if (!fault->parent && begins_with(fault->text, words))
            count += active_faults_end(active, at, output);
    }
    return count;
}

static bool maintain_one(struct fault *fault, struct daemon *daemon)
{
    if (fault->for_ms && uv_now(&daemon->loop) - fault->began_ms >= fault->for_ms)
        return false;
    return !fault->kind->maintain || fault->kind->maintain(fault, daemon);
}

static void maintain_all(uv_timer_t *timer)
{
    struct active *active = timer->data;
    struct fault *fault;

    lab_inventory_refresh(&active->daemon->inventory);
    for (unsigned at = UINT_MAX; (fault = newest_before(active, at));) {
        at = fault->number;
        if (!maintain_one(fault, active->daemon))
            active_faults_end(active, at, NULL);
    }
}

/* ---- starting */

static char *resolve_targets(struct fault *fault, struct daemon *daemon, const char *old)
{
    bool *runs = mem_new_array(bool, daemon->layout->node_count);
    struct target_context moment = {&daemon->inventory, runs, front_leader(daemon->front), old,
                                    &fault->rng};
    char *problem = NULL;

    for (size_t i = 0; i < daemon->layout->node_count; i++)
        runs[i] = supervisor_state(daemon->supervisor, i) == PROC_RUNNING;
    for (size_t i = 0; i < fault->target_count && !problem; i++)
        problem = target_resolve(&fault->targets[i], &moment);
    free(runs);
    return problem;
}

/* Return NULL, or a message that says why the fault cannot start, which the caller frees. */
static char *prepare(struct active *active, struct fault *fault, const char *old)
{
    const struct fault_kind *kind = fault->kind;
    scope(text_free) char *lack =
        kind->lacks ? kind->lacks(&active->daemon->layout->options) : NULL;

    if (lack)
        return mem_format("%s: %s", kind->name, lack);
    if (kind->end && active->count + active->starting >= ACTIVE_FAULTS_MAX)
        return mem_format("there are already %d faults; heal some", ACTIVE_FAULTS_MAX);
    return resolve_targets(fault, active->daemon, old);
}

static char *begin(struct active *active, struct fault *fault, json_t *output)
{
    char *problem;

    fault->number = ++active->last_number;
    fault->began_ms = uv_now(&active->daemon->loop);
    fault->output = output;
    active->starting++;
    problem = fault->kind->begin(fault, active->daemon);
    active->starting--;
    fault->output = NULL;
    if (problem || !fault->kind->end)
        end_parts(active, fault->number, NULL);
    return problem;
}

/* Takes ownership of a fault that has started. */
static void add_active(struct active *active, struct fault *fault)
{
    if (!fault->kind->end) {
        fault_free(fault);
        return;
    }
    if (active->count == 0)
        uv_timer_start(&active->timer, maintain_all, MAINTAIN_INTERVAL_MS, MAINTAIN_INTERVAL_MS);
    active->faults[active->count++] = fault;
    if (!fault->parent)
        panel_note_fault(active->daemon->panel, fault->number, fault->text);
}

/* Return the parsed fault, or NULL with a message in *out_problem. The caller frees either. */
static struct fault *read_statement(const char *statement, const struct layout *layout,
                                    char **out_problem)
{
    scope(text_free) char *text = mem_string(statement);
    struct words words = {0};
    struct fault *fault;

    words_split(&words, text);
    fault = words.problem ? NULL : fault_read(&words, layout);
    *out_problem = words.problem;
    words_fini(&words);
    return fault;
}

char *active_faults_inject(struct active *active, const struct fault_request *request,
                           json_t *output, char out_chosen[TARGET_PLACE_SIZE])
{
    char *problem;
    scope(fault_free) struct fault *fault =
        read_statement(request->statement, active->daemon->layout, &problem);

    if (!fault)
        return problem;
    fault->touched = json_incref(active->daemon->fault_log.touched);
    rng_seed(&fault->rng, request->seed);
    lab_inventory_refresh(&active->daemon->inventory);
    problem = prepare(active, fault, request->old);
    if (!problem)
        problem = begin(active, fault, output);
    if (problem)
        return problem;
    for (size_t i = 0; i < fault->target_count; i++)
        if (fault->targets[i].choice != TARGET_NAMED)
            snprintf(out_chosen, TARGET_PLACE_SIZE, "%s", fault->targets[i].place);
    add_active(active, steal(fault));
    return NULL;
}

char *active_faults_add_part(struct active *active, struct fault *parent, const char *statement)
{
    char *problem;
    scope(fault_free) struct fault *part =
        read_statement(statement, active->daemon->layout, &problem);

    if (!part)
        return problem;
    part->parent = parent->number;
    part->touched = json_incref(parent->touched);
    rng_seed(&part->rng, rng_next(&parent->rng));
    problem = prepare(active, part, "");
    if (problem)
        return problem;
    if (part->target_count > 0)
        target_narrow(&part->targets[0], &parent->targets[0]);
    problem = begin(active, part, parent->output);
    if (!problem)
        add_active(active, steal(part));
    return problem;
}

/* ---- the list */

struct active *active_faults_new(struct daemon *daemon)
{
    struct active *active = mem_new(struct active);

    active->daemon = daemon;
    uv_timer_init(&daemon->loop, &active->timer);
    active->timer.data = active;
    return active;
}

static void closed(uv_handle_t *timer)
{
    free(timer->data);
}

void active_faults_close(struct active *active)
{
    must(active->count == 0);
    uv_close((uv_handle_t *)&active->timer, closed);
}

struct fault *active_faults_at(const struct active *active, size_t index)
{
    return index < active->count ? active->faults[index] : NULL;
}

void active_faults_describe(const struct active *active, json_t *out)
{
    for (size_t i = 0; i < active->count; i++) {
        const struct fault *fault = active->faults[i];
        json_t *one = json_pack("{s:s, s:i, s:s}", "kind", fault->kind->name, "number",
                                (int)fault->number, "statement", fault->text);

        if (fault->parent)
            json_object_set_new(one, "part_of", json_integer(fault->parent));
        json_array_append_new(out, one);
    }
}
