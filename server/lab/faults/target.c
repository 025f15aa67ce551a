#include "server/lab/faults/target.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/short_id.h"

enum { COUNT_MAX = 10000 };

#define DIGITS "0123456789"

/* ---- parsing */

static bool is_node(const char *word)
{
    return *word && strchr("mws", *word) && word[1] && !word[1 + strspn(word + 1, DIGITS)];
}

bool target_is_place(const char *word)
{
    return is_node(word) || text_starts_with(word, "zone:") || strcmp(word, "*") == 0 ||
           strcmp(word, "leader") == 0 || strcmp(word, "old") == 0 || strcmp(word, "random") == 0;
}

static bool is_before_of(const struct words *words)
{
    return words->next + 2 < words->count && strcmp(words->all[words->next + 1], "of") == 0;
}

static void set_place(struct words *words, const struct layout *layout, const char *prefix,
                      const char *name, struct target *out)
{
    bool *members = mem_new_array(bool, layout->node_count);

    snprintf(out->place, sizeof out->place, "%s%s", prefix, name);
    if (*name && layout_select(layout, out->place, members) != 0)
        words_refuse(words, "%s: no such node or zone", name);
    free(members);
}

static enum target_choice read_random(struct words *words)
{
    if (words_accept(words, "worker"))
        return TARGET_RANDOM_WORKER;
    if (words_accept(words, "manager"))
        return TARGET_RANDOM_MANAGER;
    if (!words_accept(words, "zone"))
        words_refuse(words, "random: expected worker, manager or zone after it");
    return TARGET_RANDOM_ZONE;
}

static bool is_at_member(const struct words *words)
{
    return words_peek(words, "member") && words->next + 3 < words->count &&
           strcmp(words->all[words->next + 2], "of") == 0;
}

/* Parse "[member N of] SERVICE". */
static void read_member(struct words *words, struct target_member *out)
{
    const char *name;

    out->number = -1;
    if (is_at_member(words)) {
        words_expect(words, "member");
        out->number = (int)words_number(words, COUNT_MAX);
        words_expect(words, "of");
    }
    name = words_next(words, "a service");
    if (!name_is_valid(name) || (out->number < 0 && target_is_place(name)))
        words_refuse(words, "%s: expected %sa service", name, out->number < 0 ? "leader or " : "");
    snprintf(out->service, sizeof out->service, "%s", name);
}

void target_read_zone_of(struct words *words, struct target *out)
{
    out->choice = words_accept(words, "leader") ? TARGET_ZONE_OF_LEADER : TARGET_ZONE_OF_SERVICE;
    if (out->choice == TARGET_ZONE_OF_SERVICE)
        read_member(words, &out->member);
}

static void read_place(struct words *words, const struct layout *layout, const char *prefix,
                       struct target *out)
{
    if (is_before_of(words) && words_accept(words, "zone")) {
        words_expect(words, "of");
        target_read_zone_of(words, out);
    } else if (words_accept(words, "leader")) {
        out->choice = TARGET_LEADER;
    } else if (words_accept(words, "old")) {
        out->choice = TARGET_OLD;
    } else if (words_accept(words, "random")) {
        out->choice = read_random(words);
    } else {
        const char *name = words_next(words, *prefix ? "a zone" : "a node");

        set_place(words, layout, target_is_place(name) ? "" : prefix, name, out);
    }
}

static void read_count(struct words *words, struct target *out)
{
    const char *text = words_next(words, "a number");
    size_t digits = strspn(text, DIGITS);
    unsigned long count = strcmp(text, "one") == 0 ? 1 : number_prefix(text);

    out->is_percentage = strcmp(text + digits, "%") == 0;
    if (count == 0 || count > (out->is_percentage ? 100 : COUNT_MAX) ||
        (text[digits] && !out->is_percentage && strcmp(text, "one") != 0))
        words_refuse(words, "%s: expected one, a number or a percentage such as 30%%", text);
    out->count = (unsigned)count;
    words_expect(words, "of");
}

static void read_task(struct words *words, const char *id, struct target *out)
{
    if (!*id || strlen(id) >= sizeof out->task || id[strspn(id, DIGITS "abcdef")])
        words_refuse(words, "task:%s: expected a task ID or ID prefix", id);
    snprintf(out->task, sizeof out->task, "%s", id);
}

static void read_tasks(struct words *words, const struct layout *layout, struct target *out)
{
    const char *name;

    if (is_at_member(words)) {
        read_member(words, &out->member);
        memcpy(out->service, out->member.service, sizeof out->service);
        return;
    }
    if (is_before_of(words))
        read_count(words, out);
    if (out->count > 0 && target_is_at_place(words))
        words_refuse(words, "of %s: expected a service; for one node, use `random worker`",
                     words->all[words->next]);
    name = words_next(words, "a node, zone:ZONE or service");
    if (text_starts_with(name, "task:")) {
        read_task(words, name + strlen("task:"), out);
        return;
    }
    if (text_starts_with(name, "service:"))
        name += strlen("service:"); /* For a service whose name is also a keyword. */
    if (!name_is_valid(name))
        words_refuse(words, "%s: expected a node, zone:ZONE or a service name", name);
    snprintf(out->service, sizeof out->service, "%s", name);
    if (words_accept(words, "in"))
        read_place(words, layout, "zone:", out);
    else if (words_accept(words, "on"))
        read_place(words, layout, "", out);
}

bool target_is_at_place(const struct words *words)
{
    return words->next < words->count && (target_is_place(words->all[words->next]) ||
                                          (words_peek(words, "zone") && is_before_of(words)));
}

void target_read(struct words *words, const struct layout *layout, struct target *out)
{
    *out = (struct target){.place = "*"};
    if (target_is_at_place(words))
        read_place(words, layout, "", out);
    else
        read_tasks(words, layout, out);
}

void target_read_zone(struct words *words, const struct layout *layout, struct target *out)
{
    *out = (struct target){.place = "*"};
    read_place(words, layout, "zone:", out);
}

/* ---- resolving */

/* Return a random running node that fits the choice, or -1. */
static int draw_node(enum target_choice choice, const struct target_context *context)
{
    const struct layout *layout = context->inventory->layout;
    size_t first = choice == TARGET_RANDOM_WORKER ? layout->manager_count : 0;
    size_t end = choice == TARGET_RANDOM_MANAGER ? layout->manager_count : layout->node_count;
    size_t seen = 0;
    int drawn = -1;

    for (size_t i = first; i < end; i++)
        if (context->runs[i] && rng_below(context->rng, ++seen) == 0)
            drawn = (int)i;
    return drawn;
}

/* Return one of these tasks, which must all be in one zone, or NULL with a message in *out_problem
 * that the caller frees. */
static const struct lab_task *locate(const struct target_member *member,
                                     const struct lab_inventory *inventory, char **out_problem)
{
    const struct layout_node *nodes = inventory->layout->nodes;
    const struct lab_task *found = NULL;

    for (size_t i = 0; i < inventory->count; i++) {
        const struct lab_task *task = &inventory->tasks[i];

        if (!task->is_running || strcmp(task->service, member->service) != 0 ||
            (member->number >= 0 && lab_task_member(task) != member->number))
            continue;
        if (found && nodes[found->node].zone != nodes[task->node].zone) {
            *out_problem =
                mem_format("%s runs in several zones; name a zone or a member", member->service);
            return NULL;
        }
        found = task;
    }
    if (!found)
        *out_problem = member->number < 0 ? mem_format("no task of %s runs", member->service)
                                          : mem_format("member %d of %s is not running",
                                                       member->number, member->service);
    return found;
}

static char *resolve_member(struct target *target, const struct lab_inventory *inventory)
{
    bool is_zone = target->choice == TARGET_ZONE_OF_SERVICE;
    char *problem = NULL;
    const struct lab_task *task = locate(&target->member, inventory, &problem);

    if (task && is_zone)
        snprintf(target->place, sizeof target->place, "zone:%s",
                 layout_zone_of(inventory->layout, task->node));
    else if (task)
        snprintf(target->task, sizeof target->task, "%s", task->id);
    return problem;
}

static char *resolve_place(struct target *target, const struct target_context *context)
{
    const struct layout *layout = context->inventory->layout;
    bool of_leader = target->choice == TARGET_LEADER || target->choice == TARGET_ZONE_OF_LEADER;
    int node;

    if (*target->member.service)
        return resolve_member(target, context->inventory);
    if (target->choice == TARGET_NAMED)
        return NULL;
    if (target->choice == TARGET_OLD) {
        snprintf(target->place, sizeof target->place, "%s", context->old);
        return *context->old ? NULL : mem_string("old: there was no earlier `leader` or `random`");
    }
    node = of_leader ? context->leader : draw_node(target->choice, context);
    if (node < 0)
        return mem_string(of_leader ? "there is no leader now" : "no running node can be chosen");
    if (target->choice == TARGET_ZONE_OF_LEADER || target->choice == TARGET_RANDOM_ZONE)
        snprintf(target->place, sizeof target->place, "zone:%s",
                 layout_zone_of(layout, (size_t)node));
    else
        snprintf(target->place, sizeof target->place, "%s", layout->nodes[node].name);
    return NULL;
}

static bool matches(const struct target *target, const struct lab_task *task)
{
    return target->nodes[task->node] && short_id_matches(task->id, target->task) &&
           (!*target->service || strcmp(task->service, target->service) == 0);
}

static size_t count_matching(const struct target *target, const struct lab_inventory *inventory,
                             bool only_running)
{
    size_t count = 0;

    for (size_t i = 0; i < inventory->count; i++)
        count += matches(target, &inventory->tasks[i]) &&
                 (inventory->tasks[i].is_running || !only_running);
    return count;
}

size_t target_wanted(const struct target *target, size_t matching)
{
    return target->is_percentage ? (matching * target->count + 99) / 100 : target->count;
}

static void add_chosen(struct target *target, const char *id)
{
    snprintf(target->chosen[target->chosen_count++], TARGET_ID_SIZE, "%s", id);
}

/* Choose `wanted` of the matching tasks, uniformly at random. Tasks that are starting or stopping
 * are excluded if there are enough others. */
static void choose(struct target *target, const struct lab_inventory *inventory, struct rng *rng,
                   size_t wanted)
{
    bool only_running = count_matching(target, inventory, true) >= wanted;
    size_t left = count_matching(target, inventory, only_running);

    target->chosen = mem_resize(target->chosen, wanted + 1, sizeof *target->chosen);
    target->chosen_count = 0;
    for (size_t i = 0; i < inventory->count; i++) {
        const struct lab_task *task = &inventory->tasks[i];

        if (matches(target, task) && (task->is_running || !only_running) &&
            rng_below(rng, left--) < wanted - target->chosen_count)
            add_chosen(target, task->id);
    }
}

static char *resolve_tasks(struct target *target, const struct target_context *context)
{
    bool anywhere = strcmp(target->place, "*") == 0;
    size_t matching = count_matching(target, context->inventory, false);
    size_t wanted = *target->task ? 1 : target_wanted(target, matching);
    unsigned zone;

    if (*target->task && matching != 1)
        return mem_format("task:%s: %s", target->task,
                          matching ? "several task IDs have this prefix"
                                   : "no such task is running");
    if (matching == 0 && strcmp(context->inventory->layout->options.runtime, "hollow") == 0)
        return mem_format("%s: tasks do not really run in a lab with --runtime hollow",
                          target->service);
    if (matching == 0 && layout_find_zone(context->inventory->layout, target->service, &zone) == 0)
        return mem_format("no task of a service %s is running; for the zone, use zone:%s",
                          target->service, target->service);
    if (matching == 0)
        return mem_format("no task of %s runs%s%s", target->service, anywhere ? "" : " in ",
                          anywhere ? "" : target->place);
    if (wanted > matching)
        return mem_format("only %zu of %s can be chosen, not %zu", matching, target->service,
                          wanted);
    if (wanted > 0)
        choose(target, context->inventory, context->rng, wanted);
    return NULL;
}

char *target_resolve(struct target *target, const struct target_context *context)
{
    const struct layout *layout = context->inventory->layout;
    char *problem = resolve_place(target, context);

    if (problem)
        return problem;
    target->nodes = mem_new_array(bool, layout->node_count);
    if (layout_select(layout, target->place, target->nodes) != 0)
        return mem_format("%s: no such node or zone", target->place);
    return target_is_of_tasks(target) && !target->is_loose ? resolve_tasks(target, context) : NULL;
}

void target_fini(struct target *target)
{
    free(target->nodes);
    free(target->chosen);
}

/* ---- changing the chosen tasks */

void target_choose_again(struct target *target, const struct lab_inventory *inventory,
                         struct rng *rng)
{
    if (target->count > 0)
        choose(target, inventory, rng,
               target_wanted(target, count_matching(target, inventory, false)));
}

void target_narrow(struct target *target, const struct target *other)
{
    if (!other->chosen)
        return;
    target->chosen = mem_resize(target->chosen, other->chosen_count + 1, sizeof *target->chosen);
    target->chosen_count = 0;
    for (size_t i = 0; i < other->chosen_count; i++)
        add_chosen(target, other->chosen[i]);
}

void target_pin(struct target *target, const struct lab_inventory *inventory)
{
    if (target->chosen)
        return;
    target->chosen = mem_zeroed(inventory->count + 1, sizeof *target->chosen);
    for (size_t i = 0; i < inventory->count; i++)
        if (matches(target, &inventory->tasks[i]))
            add_chosen(target, inventory->tasks[i].id);
}

bool target_drop(struct target *target, const struct lab_task *task)
{
    for (size_t i = 0; i < target->chosen_count; i++) {
        if (strcmp(target->chosen[i], task->id) != 0)
            continue;
        memmove(target->chosen[i], target->chosen[--target->chosen_count], TARGET_ID_SIZE);
        return true;
    }
    return false;
}

/* ---- queries */

bool target_is_of_tasks(const struct target *target)
{
    return *target->service || *target->task;
}

bool target_has_task(const struct target *target, const struct lab_task *task)
{
    for (size_t i = 0; i < target->chosen_count; i++)
        if (strcmp(target->chosen[i], task->id) == 0)
            return true;
    return !target->chosen && matches(target, task);
}

bool target_has_node(const struct target *target, const struct lab_inventory *inventory,
                     size_t node)
{
    if (!target_is_of_tasks(target))
        return target->nodes[node];
    for (size_t i = 0; i < inventory->count; i++)
        if (inventory->tasks[i].node == node && target_has_task(target, &inventory->tasks[i]))
            return true;
    return false;
}

bool *target_machines(const struct target *target, const struct lab_inventory *inventory)
{
    bool *marks = mem_new_array(bool, inventory->layout->node_count);

    for (size_t i = 0; i < inventory->layout->node_count; i++)
        marks[i] = target_has_node(target, inventory, i);
    return marks;
}

char *target_words(const struct target *target)
{
    bool anywhere = strcmp(target->place, "*") == 0;

    if (*target->task)
        return mem_format("task:%s", target->task);
    if (!*target->service)
        return mem_string(target->place);
    return mem_format("service:%s%s%s", target->service, anywhere ? "" : " on ",
                      anywhere ? "" : target->place);
}
