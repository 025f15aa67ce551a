/*
 * Chaos: random faults, determined by the seed, at even intervals.
 *
 * The menu is shuffled like a deck of cards, so every entry is used before any repeats. A fault
 * lasts from half an interval to two intervals, so two may be active at once, but never in the same
 * zone. Every fault is undone, and nodes that it killed are restarted. If a node dies of a fault
 * that should not kill it, the step fails.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/faults/fault.h"
#include "server/lab/rehearsal/play/play.h"

enum {
    ACTIVE_MAX = 2,
    DRAWS = 20,          /* Attempts per interval while faults are refused. */
    DYING_MS = 5000,     /* A node may still die of a fault this long after the fault ended. */
    FINAL_POLL_MS = 200, /* Interval of the final check that all nodes are running. */
};

#define ALL_ZONES ((1U << LAYOUT_ZONES_MAX) - 1)

/* A fault that was drawn. All zeroes means none. */
struct drawn {
    const struct chaos_entry *entry;
    char *statement;
    char *undo;     /* NULL if there is nothing to undo. */
    unsigned zones; /* One bit for each zone whose nodes it affects. */
    unsigned number;
    unsigned ms; /* Planned duration. */
    int64_t until_ms;
};

struct chaos {
    struct rehearsal *rehearsal;
    const struct scenario_step *step;
    struct rng rng;
    int64_t start_ms;
    /* Earliest start of the next fault, so that a late fault still gets half an interval. */
    int64_t earliest_ms;
    size_t deck[CHAOS_MENU_MAX]; /* Indexes into the menu. */
    size_t deck_count;
    struct drawn active[ACTIVE_MAX];
    bool *was_running; /* By node: whether it was running at the start. */
    int64_t may_die_until_ms[LAYOUT_ZONES_MAX];
    unsigned injected_count;
    uint64_t kinds; /* Bit mask of the kinds that were injected. */
    unsigned kind_count;
};

/* ---- statements */

/* Return a scenario whose second step is this statement, or NULL with an error message in
 * *out_problem. The caller frees either. As the first statement, `latencies` would be parsed as a
 * lab option. */
static struct scenario *parse(const struct chaos *chaos, const char *statement, char **out_problem)
{
    scope(text_free) char *text = mem_format("heal; %s", statement);
    struct scenario *scenario = NULL;

    *out_problem =
        scenario_read(text, &chaos->rehearsal->scenario->layout->options, true, &scenario);
    return scenario;
}

/* Return NULL, or an error message that the caller frees. `output` may be NULL. */
static char *run_statement(struct chaos *chaos, const char *statement, json_t *output)
{
    char *problem;
    scope(scenario_free) struct scenario *scenario = parse(chaos, statement, &problem);

    return scenario ? play_order_quietly(chaos->rehearsal, &scenario->steps[1], output) : problem;
}

/* Return the fault's kind, or NULL for a plain order. Sets *out_problem to NULL or to an error
 * message that the caller frees. */
static const struct fault_kind *kind_of(const struct chaos *chaos, const struct drawn *drawn,
                                        char **out_problem)
{
    scope(scenario_free) struct scenario *scenario = parse(chaos, drawn->statement, out_problem);

    return scenario && scenario->steps[1].kind == SCENARIO_FAULT
               ? fault_kind_named(drawn->entry->kind)
               : NULL;
}

/* ---- drawing */

static void drawn_fini(struct drawn *drawn)
{
    free(drawn->statement);
    free(drawn->undo);
    *drawn = (struct drawn){0};
}

/* Half of the manager faults target the leader. */
static size_t draw_manager(const struct chaos *chaos, struct rng *rng)
{
    const struct layout *layout = chaos->rehearsal->scenario->layout;
    size_t node = rng_below(rng, layout->manager_count);
    json_t *status = rng_below(rng, 2) ? play_status(chaos->rehearsal) : NULL;

    if (reply_text(status, "leader"))
        (void)layout_find(layout, reply_text(status, "leader"), &node);
    json_decref(status);
    return node;
}

/* Return the text of a random target, or NULL if the lab has no such target. The caller frees the
 * result. */
static char *draw_target(const struct chaos *chaos, enum chaos_target_type target_type,
                         struct rng *rng, unsigned *out_zones)
{
    const struct scenario *scenario = chaos->rehearsal->scenario;
    const struct layout *layout = scenario->layout;
    size_t index;

    if (target_type == CHAOS_LAB) {
        *out_zones = ALL_ZONES;
        return mem_string("");
    }
    if (target_type == CHAOS_SERVICE || target_type == CHAOS_ONE_TASK) {
        if (chaos->step->service_count == 0)
            return NULL;
        return mem_format(
            "%sservice:%s", target_type == CHAOS_ONE_TASK ? "one of " : "",
            service_bare_name(scenario->services[rng_below(rng, chaos->step->service_count)]));
    }
    if (target_type == CHAOS_ZONE || target_type == CHAOS_ZONE_NAME) {
        index = rng_below(rng, layout->options.zones);
        *out_zones = 1U << index;
        return mem_format("%s%s", target_type == CHAOS_ZONE ? "zone:" : "", layout->zones[index]);
    }
    if (target_type == CHAOS_WORKER && layout->options.workers == 0)
        return NULL;
    index = target_type == CHAOS_MANAGER
                ? draw_manager(chaos, rng)
                : layout->manager_count + rng_below(rng, layout->options.workers);
    *out_zones = 1U << layout->nodes[index].zone;
    return mem_string(layout->nodes[index].name);
}

/* Fills *out, even on failure. Returns NULL, or the reason why this lab cannot inject the fault,
 * which the caller frees. */
static char *draw(const struct chaos *chaos, size_t index, struct rng *rng, struct drawn *out)
{
    const struct chaos_entry *entry = out->entry = &chaos_menu[index];
    scope(text_free) char *target = draw_target(chaos, entry->target_type, rng, &out->zones);
    const struct fault_kind *kind;
    char *problem;

    if (!target)
        return mem_string("it has no possible target");
    out->statement = chaos_menu_statement(entry, target);
    kind = kind_of(chaos, out, &problem);
    if (kind && kind->end)
        out->undo = mem_format("heal %s", out->statement);
    else if (entry->undo)
        out->undo = mem_format("%s %s", entry->undo, target);
    return kind && kind->lacks ? kind->lacks(&chaos->rehearsal->scenario->layout->options)
                               : problem;
}

/* Build the deck. The step fails if a kind that was requested by name is unavailable. */
static void build_deck(struct chaos *chaos)
{
    struct chaos_choice choice = chaos->step->chaos;
    char *problems[CHAOS_MENU_MAX] = {0};
    uint64_t covered = 0;
    struct rng any;

    rng_seed(&any, 1);
    for (size_t i = 0; i < chaos_menu_count; i++) {
        struct drawn drawn = {0};

        if (!chaos_menu_has(choice, i))
            continue;
        problems[i] = draw(chaos, i, &any, &drawn);
        drawn_fini(&drawn);
        if (problems[i])
            continue;
        chaos->deck[chaos->deck_count++] = i;
        covered |= chaos_menu_mask(chaos_menu[i].kind);
    }
    for (size_t i = 0; i < chaos_menu_count; i++) {
        if (problems[i] && !(covered >> i & 1))
            timeline_log(chaos->rehearsal->timeline, choice.mask ? TIMELINE_FAILED : TIMELINE_INFO,
                         chaos->rehearsal->step_index, "%s is skipped: %s", chaos_menu[i].kind,
                         problems[i]);
        covered |= problems[i] ? chaos_menu_mask(chaos_menu[i].kind) : 0;
        free(problems[i]);
    }
}

static void shuffle(struct chaos *chaos)
{
    for (size_t i = chaos->deck_count; i > 1; i--) {
        size_t other = rng_below(&chaos->rng, i), card = chaos->deck[other];

        chaos->deck[other] = chaos->deck[i - 1];
        chaos->deck[i - 1] = card;
    }
}

/* ---- undoing */

/* Return, for each node, whether its process is in this state. The caller frees the result. */
static bool *nodes_in_state(const struct chaos *chaos, const char *state)
{
    static const char *const lists[] = {"managers", "workers"};
    const struct layout *layout = chaos->rehearsal->scenario->layout;
    bool *marks = mem_new_array(bool, layout->node_count);
    json_t *status = play_status(chaos->rehearsal);
    const json_t *one;
    size_t i, node;

    for (size_t list = 0; list < sizeof lists / sizeof *lists; list++) {
        json_array_foreach(json_object_get(status, lists[list]), i, one)
        {
            if (layout_find(layout, reply_text(one, "name"), &node) == 0)
                marks[node] =
                    !layout->nodes[node].spare && strcmp(reply_text(one, "state"), state) == 0;
        }
    }
    json_decref(status);
    return marks;
}

static void restart_node(struct chaos *chaos, size_t node)
{
    const struct layout_node *dead = &chaos->rehearsal->scenario->layout->nodes[node];
    scope(text_free) char *statement = mem_format("start %s", dead->name);
    scope(text_free) char *problem = NULL;

    if (timeline_now_ms() > chaos->may_die_until_ms[dead->zone])
        play_fail(chaos->rehearsal, "%s has exited, although no fault should have killed it",
                  dead->name);
    problem = run_statement(chaos, statement, NULL);
    play_log(chaos->rehearsal, "%s%s%s", statement, problem ? ": " : "", problem ? problem : "");
}

/* Restart the dead nodes in zones that have no active fault. */
static void restart_dead_nodes(struct chaos *chaos)
{
    const struct layout *layout = chaos->rehearsal->scenario->layout;
    bool *is_dead = nodes_in_state(chaos, "dead");
    unsigned busy = 0;

    for (size_t i = 0; i < ACTIVE_MAX; i++)
        busy |= chaos->active[i].zones;
    for (size_t i = 0; i < layout->node_count; i++)
        if (chaos->was_running[i] && is_dead[i] && !(busy >> layout->nodes[i].zone & 1))
            restart_node(chaos, i);
    free(is_dead);
}

/* A refusal is only logged, because some faults end by themselves or with their task. */
static void undo(struct chaos *chaos, struct drawn *drawn)
{
    scope(text_free) char *problem = drawn->undo ? run_statement(chaos, drawn->undo, NULL) : NULL;

    if (drawn->undo)
        play_log(chaos->rehearsal, "fault %u ends: %s", drawn->number,
                 problem ? problem : drawn->undo);
    for (unsigned zone = 0; zone < LAYOUT_ZONES_MAX; zone++)
        if (drawn->entry->kills_nodes && (drawn->zones >> zone & 1))
            chaos->may_die_until_ms[zone] = timeline_now_ms() + DYING_MS;
    drawn_fini(drawn);
    restart_dead_nodes(chaos);
}

static void sleep_until(struct chaos *chaos, int64_t until_ms)
{
    int64_t now_ms = timeline_now_ms();

    if (until_ms > now_ms)
        play_sleep(chaos->rehearsal, (unsigned)(until_ms - now_ms));
}

/* Sleep until `until_ms`, undoing faults as they expire. */
static void advance_to(struct chaos *chaos, int64_t until_ms)
{
    for (;;) {
        struct drawn *next = NULL;

        for (struct drawn *drawn = chaos->active; drawn < chaos->active + ACTIVE_MAX; drawn++)
            if (drawn->entry && drawn->until_ms <= (next ? next->until_ms : until_ms))
                next = drawn;
        sleep_until(chaos, next ? next->until_ms : until_ms);
        if (!next)
            return;
        undo(chaos, next);
    }
}

/* ---- injecting */

static bool are_in_conflict(const struct drawn *a, const struct drawn *b)
{
    return (a->zones & b->zones) || chaos_menu_conflicts(a->entry, b->entry) ||
           strcmp(a->statement, b->statement) == 0;
}

/* Return whether the fault was injected. If so, takes ownership of the contents of `fault`. */
static bool inject(struct chaos *chaos, struct drawn *drawn)
{
    struct drawn *slot = &chaos->active[drawn->number % ACTIVE_MAX];
    uint64_t kind = chaos_menu_mask(drawn->entry->kind);
    json_t *output = json_array();
    scope(text_free) char *problem = NULL;

    for (struct drawn *other = chaos->active; other < chaos->active + ACTIVE_MAX; other++)
        if (other->entry && (other == slot || are_in_conflict(other, drawn)))
            undo(chaos, other);
    problem = run_statement(chaos, drawn->statement, output);
    if (problem && strstr(problem, drawn->statement))
        play_log(chaos->rehearsal, "not now: %s", problem);
    else if (problem)
        play_log(chaos->rehearsal, "not now: %s: %s", drawn->statement, problem);
    else
        play_log(chaos->rehearsal, "fault %u of %u: %s", drawn->number, chaos->step->count,
                 drawn->statement);
    for (size_t i = 0; i < json_array_size(output); i++)
        play_log(chaos->rehearsal, "  %s", json_string_value(json_array_get(output, i)));
    json_decref(output);
    if (problem)
        return false;
    *slot = *drawn;
    slot->until_ms = timeline_now_ms() + drawn->ms;
    chaos->injected_count++;
    chaos->kind_count += !(chaos->kinds & kind);
    chaos->kinds |= kind;
    return true;
}

/* Each fault has its own random generator, so that a refusal does not change later faults. */
static void inject_next(struct chaos *chaos, unsigned index)
{
    unsigned interval_ms = chaos->step->ms / chaos->step->count, ms;
    int64_t at_ms = chaos->start_ms + (int64_t)index * interval_ms;
    struct rng rng;

    if (index % chaos->deck_count == 0)
        shuffle(chaos);
    rng_seed(&rng, rng_next(&chaos->rng));
    ms = interval_ms / 2 + (unsigned)rng_below(&rng, interval_ms * 3 / 2);
    advance_to(chaos, at_ms > chaos->earliest_ms ? at_ms : chaos->earliest_ms);
    for (unsigned i = 0; i < DRAWS && !chaos->rehearsal->interrupted; i++) {
        size_t card = i == 0 ? index % chaos->deck_count : rng_below(&rng, chaos->deck_count);
        struct drawn drawn = {.number = index + 1, .ms = ms};
        scope(text_free) char *problem = draw(chaos, chaos->deck[card], &rng, &drawn);

        if (!problem && inject(chaos, &drawn))
            break;
        drawn_fini(&drawn);
    }
    chaos->earliest_ms = timeline_now_ms() + interval_ms / 2;
}

/* Return the name of a node that was running at the start but is not now, or NULL. */
static const char *find_missing(const struct chaos *chaos)
{
    const struct layout *layout = chaos->rehearsal->scenario->layout;
    bool *is_running = nodes_in_state(chaos, "running");
    const char *missing = NULL;

    for (size_t i = 0; i < layout->node_count && !missing; i++)
        if (chaos->was_running[i] && !is_running[i])
            missing = layout->nodes[i].name;
    free(is_running);
    return missing;
}

static void finish_chaos(struct chaos *chaos)
{
    int64_t until_ms = timeline_now_ms() + DYING_MS;
    const char *missing;

    do {
        play_sleep(chaos->rehearsal, FINAL_POLL_MS);
        restart_dead_nodes(chaos);
        missing = find_missing(chaos);
    } while (missing && timeline_now_ms() < until_ms && !chaos->rehearsal->interrupted);
    if (missing)
        play_fail(chaos->rehearsal, "%s is not running again", missing);
    if (chaos->injected_count < chaos->step->count)
        play_fail(chaos->rehearsal, "only %u of %u faults could be injected", chaos->injected_count,
                  chaos->step->count);
    else
        play_log(chaos->rehearsal, "%u faults of %u kinds are over", chaos->injected_count,
                 chaos->kind_count);
}

void play_chaos(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct chaos chaos = {.rehearsal = rehearsal, .step = step};
    int64_t end_ms;

    rng_seed(&chaos.rng, rng_next(&rehearsal->rng));
    build_deck(&chaos);
    chaos.was_running = nodes_in_state(&chaos, "running");
    chaos.start_ms = timeline_now_ms();
    end_ms = chaos.start_ms + step->ms;
    for (unsigned i = 0; i < step->count && chaos.deck_count > 0 && !rehearsal->interrupted; i++)
        inject_next(&chaos, i);
    if (chaos.injected_count > 0)
        advance_to(&chaos, end_ms > chaos.earliest_ms ? end_ms : chaos.earliest_ms);
    for (struct drawn *drawn = chaos.active; drawn < chaos.active + ACTIVE_MAX; drawn++)
        if (drawn->entry)
            undo(&chaos, drawn);
    finish_chaos(&chaos);
    free(chaos.was_running);
}
