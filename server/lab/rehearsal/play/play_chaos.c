/*
 * Chaos: faults drawn by the seed, at even intervals.
 *
 * The entries of the menu are dealt like cards, so each comes before any comes twice. A fault lasts
 * for half an interval up to two, so two may be in force, but never in one zone. Every fault is
 * undone, and nodes that died of it are started again. A node that dies of a fault that should not
 * kill it is a failure.
 */
#include <string.h>

#include "proto/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/faults/fault.h"
#include "server/lab/rehearsal/play/play.h"

enum {
    AT_ONCE = 2,
    DRAWS = 20,         /* For one interval, while faults are refused. */
    DYING_MS = 5000,    /* A node may still die of a fault for so long after its end. */
    LAST_LOOK_MS = 200, /* At the end: the interval of looking whether all nodes run. */
};

#define ALL_ZONES ((1U << LAYOUT_ZONES_MAX) - 1)

/* A fault that was drawn. All zeroes: none. */
struct blow {
    const struct chaos_entry *entry;
    char *statement;
    char *undo;     /* NULL: nothing is to be undone. */
    unsigned zones; /* A bit for each zone whose nodes it concerns. */
    unsigned number;
    unsigned ms; /* How long it is to last. */
    int64_t until_ms;
};

struct chaos {
    struct rehearsal *rehearsal;
    const struct scenario_step *step;
    struct rng rng;
    int64_t began_ms;
    int64_t earliest_ms; /* For the next fault: one that began late still has half an interval. */
    size_t deck[CHAOS_MENU_MAX]; /* Indexes into the menu. */
    size_t deck_count;
    struct blow blows[AT_ONCE];
    bool *ran; /* By node: it ran at the beginning. */
    int64_t excused_until_ms[LAYOUT_ZONES_MAX];
    unsigned dealt;
    uint64_t kinds; /* The bits of the kinds that were dealt. */
    unsigned kind_count;
};

/* ---- statements */

/* Gives a scenario whose second step is this statement; NULL, and gives *out_problem. As the first,
 * `latencies` would be an option of the lab. */
static struct scenario *parse(const struct chaos *chaos, const char *statement, char **out_problem)
{
    scope(text_free) char *text = mem_format("heal; %s", statement);
    struct scenario *scenario = NULL;

    *out_problem =
        scenario_read(text, &chaos->rehearsal->scenario->layout->options, true, &scenario);
    return scenario;
}

/* Returns NULL, or gives why it was not done. `said` may be NULL. */
static char *carry_out(struct chaos *chaos, const char *statement, json_t *said)
{
    char *problem;
    scope(scenario_free) struct scenario *scenario = parse(chaos, statement, &problem);

    return scenario ? play_order_quietly(chaos->rehearsal, &scenario->steps[1], said) : problem;
}

/* The kind of a fault of the ledger; NULL for a plain order. Gives *out_problem, or NULL. */
static const struct fault_kind *kind_of(const struct chaos *chaos, const struct blow *blow,
                                        char **out_problem)
{
    scope(scenario_free) struct scenario *scenario = parse(chaos, blow->statement, out_problem);

    return scenario && scenario->steps[1].kind == SCENARIO_FAULT
               ? fault_kind_named(blow->entry->kind)
               : NULL;
}

/* ---- drawing */

static void blow_fini(struct blow *blow)
{
    free(blow->statement);
    free(blow->undo);
    *blow = (struct blow){0};
}

/* Half of the faults of managers go to the leader. */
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

/* Gives the words of a target; NULL: the lab has none such. */
static char *draw_target(const struct chaos *chaos, enum chaos_aim aim, struct rng *rng,
                         unsigned *out_zones)
{
    const struct scenario *scenario = chaos->rehearsal->scenario;
    const struct layout *layout = scenario->layout;
    size_t index;

    if (aim == CHAOS_LAB) {
        *out_zones = ALL_ZONES;
        return mem_string("");
    }
    if (aim == CHAOS_SERVICE || aim == CHAOS_ONE_TASK) {
        if (chaos->step->service_count == 0)
            return NULL;
        return mem_format("%sservice:%s", aim == CHAOS_ONE_TASK ? "one of " : "",
                          scenario->services[rng_below(rng, chaos->step->service_count)]);
    }
    if (aim == CHAOS_ZONE || aim == CHAOS_ZONE_NAME) {
        index = rng_below(rng, layout->options.zones);
        *out_zones = 1U << index;
        return mem_format("%s%s", aim == CHAOS_ZONE ? "zone:" : "", layout->zones[index]);
    }
    if (aim == CHAOS_WORKER && layout->options.workers == 0)
        return NULL;
    index = aim == CHAOS_MANAGER ? draw_manager(chaos, rng)
                                 : layout->manager_count + rng_below(rng, layout->options.workers);
    *out_zones = 1U << layout->nodes[index].zone;
    return mem_string(layout->nodes[index].name);
}

/* Fills *out, on failure too. Returns NULL, or gives why this lab cannot do it. */
static char *draw(const struct chaos *chaos, size_t index, struct rng *rng, struct blow *out)
{
    const struct chaos_entry *entry = out->entry = &chaos_menu[index];
    scope(text_free) char *target = draw_target(chaos, entry->aim, rng, &out->zones);
    const struct fault_kind *kind;
    char *problem;

    if (!target)
        return mem_string("it would have no target");
    out->statement = chaos_menu_statement(entry, target);
    kind = kind_of(chaos, out, &problem);
    if (kind && kind->end)
        out->undo = mem_format("heal %s", out->statement);
    else if (entry->undo)
        out->undo = mem_format("%s %s", entry->undo, target);
    return kind && kind->lacks ? kind->lacks(&chaos->rehearsal->scenario->layout->options)
                               : problem;
}

/* A kind that was asked for by name and cannot be done is a failure. */
static void make_deck(struct chaos *chaos)
{
    struct chaos_choice choice = chaos->step->chaos;
    char *problems[CHAOS_MENU_MAX] = {0};
    uint64_t covered = 0;
    struct rng any;

    rng_seed(&any, 1);
    for (size_t i = 0; i < chaos_menu_count; i++) {
        struct blow blow = {0};

        if (!chaos_menu_has(choice, i))
            continue;
        problems[i] = draw(chaos, i, &any, &blow);
        blow_fini(&blow);
        if (problems[i])
            continue;
        chaos->deck[chaos->deck_count++] = i;
        covered |= chaos_menu_named(chaos_menu[i].kind);
    }
    for (size_t i = 0; i < chaos_menu_count; i++) {
        if (problems[i] && !(covered >> i & 1))
            account_tell(chaos->rehearsal->account, choice.named ? ACCOUNT_FAILED : ACCOUNT_SAID,
                         chaos->rehearsal->at, "%s is left out: %s", chaos_menu[i].kind,
                         problems[i]);
        covered |= problems[i] ? chaos_menu_named(chaos_menu[i].kind) : 0;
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

/* Gives marks by node: whether its process is in this state. */
static bool *nodes_that_are(const struct chaos *chaos, const char *state)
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

static void revive(struct chaos *chaos, size_t node)
{
    const struct layout_node *dead = &chaos->rehearsal->scenario->layout->nodes[node];
    scope(text_free) char *statement = mem_format("start %s", dead->name);
    scope(text_free) char *problem = NULL;

    if (account_now_ms() > chaos->excused_until_ms[dead->zone])
        play_fail(chaos->rehearsal, "%s has ended, though no fault was to end it", dead->name);
    problem = carry_out(chaos, statement, NULL);
    play_say(chaos->rehearsal, "%s%s%s", statement, problem ? ": " : "", problem ? problem : "");
}

/* Start the dead nodes of the zones in which no fault is in force. */
static void revive_all(struct chaos *chaos)
{
    const struct layout *layout = chaos->rehearsal->scenario->layout;
    bool *is_dead = nodes_that_are(chaos, "dead");
    unsigned busy = 0;

    for (size_t i = 0; i < AT_ONCE; i++)
        busy |= chaos->blows[i].zones;
    for (size_t i = 0; i < layout->node_count; i++)
        if (chaos->ran[i] && is_dead[i] && !(busy >> layout->nodes[i].zone & 1))
            revive(chaos, i);
    free(is_dead);
}

/* A refusal is only told: some faults end by themselves, or with their task. */
static void undo(struct chaos *chaos, struct blow *blow)
{
    scope(text_free) char *problem = blow->undo ? carry_out(chaos, blow->undo, NULL) : NULL;

    if (blow->undo)
        play_say(chaos->rehearsal, "fault %u ends: %s", blow->number,
                 problem ? problem : blow->undo);
    for (unsigned zone = 0; zone < LAYOUT_ZONES_MAX; zone++)
        if (blow->entry->ends_nodes && (blow->zones >> zone & 1))
            chaos->excused_until_ms[zone] = account_now_ms() + DYING_MS;
    blow_fini(blow);
    revive_all(chaos);
}

static void rest_until(struct chaos *chaos, int64_t until_ms)
{
    int64_t now_ms = account_now_ms();

    if (until_ms > now_ms)
        play_rest(chaos->rehearsal, (unsigned)(until_ms - now_ms));
}

/* Let time pass, and undo the faults whose time is over. */
static void pass(struct chaos *chaos, int64_t until_ms)
{
    for (;;) {
        struct blow *next = NULL;

        for (struct blow *blow = chaos->blows; blow < chaos->blows + AT_ONCE; blow++)
            if (blow->entry && blow->until_ms <= (next ? next->until_ms : until_ms))
                next = blow;
        rest_until(chaos, next ? next->until_ms : until_ms);
        if (!next)
            return;
        undo(chaos, next);
    }
}

/* ---- dealing */

static bool are_at_odds(const struct blow *a, const struct blow *b)
{
    return (a->zones & b->zones) || chaos_menu_clash(a->entry, b->entry) ||
           strcmp(a->statement, b->statement) == 0;
}

/* Returns whether the fault has begun. Takes the blow then. */
static bool strike(struct chaos *chaos, struct blow *blow)
{
    struct blow *place = &chaos->blows[blow->number % AT_ONCE];
    uint64_t kind = chaos_menu_named(blow->entry->kind);
    json_t *said = json_array();
    scope(text_free) char *problem = NULL;

    for (struct blow *other = chaos->blows; other < chaos->blows + AT_ONCE; other++)
        if (other->entry && (other == place || are_at_odds(other, blow)))
            undo(chaos, other);
    problem = carry_out(chaos, blow->statement, said);
    if (problem && strstr(problem, blow->statement))
        play_say(chaos->rehearsal, "not now: %s", problem);
    else if (problem)
        play_say(chaos->rehearsal, "not now: %s: %s", blow->statement, problem);
    else
        play_say(chaos->rehearsal, "fault %u of %u: %s", blow->number, chaos->step->count,
                 blow->statement);
    for (size_t i = 0; i < json_array_size(said); i++)
        play_say(chaos->rehearsal, "  %s", json_string_value(json_array_get(said, i)));
    json_decref(said);
    if (problem)
        return false;
    *place = *blow;
    place->until_ms = account_now_ms() + blow->ms;
    chaos->dealt++;
    chaos->kind_count += !(chaos->kinds & kind);
    chaos->kinds |= kind;
    return true;
}

/* Each fault has random numbers of its own, so that a refusal changes none of the later ones. */
static void deal(struct chaos *chaos, unsigned index)
{
    unsigned interval_ms = chaos->step->ms / chaos->step->count, ms;
    int64_t at_ms = chaos->began_ms + (int64_t)index * interval_ms;
    struct rng rng;

    if (index % chaos->deck_count == 0)
        shuffle(chaos);
    rng_seed(&rng, rng_next(&chaos->rng));
    ms = interval_ms / 2 + (unsigned)rng_below(&rng, interval_ms * 3 / 2);
    pass(chaos, at_ms > chaos->earliest_ms ? at_ms : chaos->earliest_ms);
    for (unsigned i = 0; i < DRAWS && !chaos->rehearsal->interrupted; i++) {
        size_t card = i == 0 ? index % chaos->deck_count : rng_below(&rng, chaos->deck_count);
        struct blow blow = {.number = index + 1, .ms = ms};
        scope(text_free) char *problem = draw(chaos, chaos->deck[card], &rng, &blow);

        if (!problem && strike(chaos, &blow))
            break;
        blow_fini(&blow);
    }
    chaos->earliest_ms = account_now_ms() + interval_ms / 2;
}

/* The name of a node that ran at the beginning and does not now; NULL: none. */
static const char *find_missing(const struct chaos *chaos)
{
    const struct layout *layout = chaos->rehearsal->scenario->layout;
    bool *runs = nodes_that_are(chaos, "running");
    const char *missing = NULL;

    for (size_t i = 0; i < layout->node_count && !missing; i++)
        if (chaos->ran[i] && !runs[i])
            missing = layout->nodes[i].name;
    free(runs);
    return missing;
}

static void conclude(struct chaos *chaos)
{
    int64_t until_ms = account_now_ms() + DYING_MS;
    const char *missing;

    do {
        play_rest(chaos->rehearsal, LAST_LOOK_MS);
        revive_all(chaos);
        missing = find_missing(chaos);
    } while (missing && account_now_ms() < until_ms && !chaos->rehearsal->interrupted);
    if (missing)
        play_fail(chaos->rehearsal, "%s does not run again", missing);
    if (chaos->dealt < chaos->step->count)
        play_fail(chaos->rehearsal, "only %u of %u faults could be done", chaos->dealt,
                  chaos->step->count);
    else
        play_say(chaos->rehearsal, "%u faults of %u kinds are over", chaos->dealt,
                 chaos->kind_count);
}

void play_chaos(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct chaos chaos = {.rehearsal = rehearsal, .step = step};
    int64_t end_ms;

    rng_seed(&chaos.rng, rng_next(&rehearsal->rng));
    make_deck(&chaos);
    chaos.ran = nodes_that_are(&chaos, "running");
    chaos.began_ms = account_now_ms();
    end_ms = chaos.began_ms + step->ms;
    for (unsigned i = 0; i < step->count && chaos.deck_count > 0 && !rehearsal->interrupted; i++)
        deal(&chaos, i);
    if (chaos.dealt > 0)
        pass(&chaos, end_ms > chaos.earliest_ms ? end_ms : chaos.earliest_ms);
    for (struct blow *blow = chaos.blows; blow < chaos.blows + AT_ONCE; blow++)
        if (blow->entry)
            undo(&chaos, blow);
    conclude(&chaos);
    free(chaos.ran);
}
