/*
 * The search of `cais lab explore` against models of applications, and the scenarios that it
 * writes.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/explore/search.h"
#include "tests/unit/cases.h"

static struct layout_options options;
static struct layout *layout;
static struct catalog catalog;
static struct search search;

/* An application in a lab. Runs count from 1. */
static struct model {
    const char *needs[SEQUENCE_MAX]; /* It fails if these faults occur, in this order. */
    unsigned fails_after_seconds;    /* It fails after this time, if not 0. */
    unsigned fails_in_run, void_from_run, interrupted_in_run;
    bool passes_odd_repeats, is_never_touched;
    const char *refused;
    unsigned fails_in_controls; /* So many controls fail first. */
    unsigned strikes_needed;    /* needs[0] must hit so many times in one run. */
    bool stays_broken, is_broken;
    unsigned repeats;
} model;

static bool model_fails(const struct sequence *sequence)
{
    unsigned seconds = sequence->count > 0 ? 0 : sequence->idle_seconds;
    const char *const *needed = model.needs;

    for (size_t i = 0; i < sequence->count; i++) {
        needed += *needed && strcmp(*needed, sequence->items[i].fault->statement) == 0 &&
                  (model.strikes_needed < 2 || sequence->items[i].is_repeated);
        seconds += sequence->items[i].seconds;
    }
    return (*model.needs && !*needed) || search.run_count + 1 == model.fails_in_run ||
           (model.fails_after_seconds > 0 && seconds >= model.fails_after_seconds);
}

static struct trial run_model(void *context, const char *purpose, const struct sequence *sequence)
{
    bool is_lucky =
        model.passes_odd_repeats && strcmp(purpose, "repeat") == 0 && ++model.repeats % 2;
    struct trial trial = {.outcome = TRIAL_PASSED};

    (void)context;
    if (search.run_count + 1 == model.interrupted_in_run)
        return (struct trial){.outcome = TRIAL_INTERRUPTED};
    if (model.void_from_run > 0 && search.run_count + 1 >= model.void_from_run)
        return (struct trial){.outcome = TRIAL_VOID, .reason = mem_string("busy")};
    if (strcmp(purpose, "control") == 0 && model.fails_in_controls > 0) {
        model.fails_in_controls--;
        return (struct trial){.outcome = TRIAL_FAILED, .reason = mem_string("chance")};
    }
    if (model.is_broken || (model_fails(sequence) && !is_lucky)) {
        model.is_broken = model.stays_broken;
        return (struct trial){.outcome = TRIAL_FAILED, .reason = mem_string("lost")};
    }
    for (size_t i = 0; i < sequence->count; i++) {
        trial.has_missed[i] = model.is_never_touched;
        if (model.refused && strcmp(model.refused, sequence->items[i].fault->statement) == 0)
            trial.refusals[i] = mem_string("no");
    }
    return trial;
}

static bool has_time(void *context)
{
    (void)context;
    return search.run_count < 2000;
}

static void set_up(void)
{
    layout_options_default(&options);
    layout = layout_new(&options);
    catalog = (struct catalog){.layout = layout, .only = "kill, pause,outage,deploy,steal-cpu"};
    catalog_add_lab(&catalog);
    catalog_add_service(&catalog, "db", 0, true);
    search =
        (struct search){.catalog = &catalog, .seed = 1, .run = run_model, .has_time = has_time};
}

static void tear_down(void)
{
    free(search.reason);
    catalog_fini(&catalog);
    layout_free(layout);
}

SUITE(.set_up = set_up, .tear_down = tear_down);

/* ---- the search */

static const struct {
    struct model model;
    enum search_verdict verdict;
    unsigned fault_count, repeats_failed;
} searches[] = {
    {{.needs = {NULL}}, SEARCH_NOTHING, 0, 0},
    {{.needs = {"outage zone:b"}}, SEARCH_FOUND, 1, 5},
    {{.needs = {"deploy db", "kill one of db"}}, SEARCH_FOUND, 2, 5},
    {{.needs = {"deploy db", "outage leader", "kill one of db"}}, SEARCH_FOUND, 3, 5},
    {{.needs = {"deploy db"}, .passes_odd_repeats = true}, SEARCH_FOUND, 1, 2},
    {{.needs = {"steal-cpu one of db 50%"}, .fails_in_run = 2}, SEARCH_FOUND, 1, 5},
    {{.needs = {"deploy db"}, .fails_in_controls = 1}, SEARCH_FOUND, 1, 5},
    {{.needs = {"deploy db"}, .fails_in_controls = 2}, SEARCH_BROKEN, 0, 0},
    {{.needs = {"pause one of db"}, .strikes_needed = 2}, SEARCH_FOUND, 1, 5},
    {{.needs = {"outage one of db"}, .strikes_needed = 2, .fails_in_run = 2}, SEARCH_FOUND, 1, 5},
    {{.fails_in_run = 1}, SEARCH_BROKEN, 0, 0},
    {{.fails_after_seconds = 9}, SEARCH_BROKEN, 0, 0},
    {{.fails_in_run = 3}, SEARCH_UNREPEATED, SEQUENCE_MAX, 0},
    {{.void_from_run = 1}, SEARCH_INCONCLUSIVE, 0, 0},
    {{.void_from_run = 3}, SEARCH_INCONCLUSIVE, 0, 0},
    {{.is_never_touched = true}, SEARCH_INCONCLUSIVE, 0, 0},
    {{.interrupted_in_run = 3}, SEARCH_INTERRUPTED, 0, 0},
    {{.fails_in_run = 2, .interrupted_in_run = 3}, SEARCH_INTERRUPTED, SEQUENCE_MAX, 0},
};

TEST(a_search_finds_the_fewest_faults_and_claims_no_more, .rows = ROWS(searches))
{
    model = searches[_i].model;
    ck_assert_int_eq(search_run(&search), searches[_i].verdict);
    ck_assert_uint_eq(search.found.count, searches[_i].fault_count);
    ck_assert_uint_eq(search.repeats_failed, searches[_i].repeats_failed);
    for (size_t i = 0; model.needs[i]; i++)
        if (search.found.count > 0)
            ck_assert_str_eq(search.found.items[i].fault->statement, model.needs[i]);
    if (searches[_i].verdict == SEARCH_FOUND)
        ck_assert_int_eq(search.found.items[0].is_repeated, model.strikes_needed > 0);
    if (model.interrupted_in_run > 0)
        ck_assert_uint_eq(search.run_count, model.interrupted_in_run);
    else
        ck_assert_int_eq(search.reason == NULL, searches[_i].verdict == SEARCH_NOTHING);
}

TEST(a_fault_that_is_refused_twice_is_neither_covered_nor_drawn_again)
{
    model.refused = catalog.faults[0].statement;
    ck_assert_int_eq(search_run(&search), SEARCH_NOTHING);
    ck_assert_str_eq(catalog.faults[0].refusal, "no");
    ck_assert_uint_eq(catalog.faults[0].draws, 2);
    ck_assert_uint_eq(catalog.faults[0].passes, 0);
}

TEST(lasting_damage_in_a_shared_lab_is_not_blamed_on_later_runs, .rows = 2)
{
    model = (struct model){.needs = {"outage zone:b"}, .stays_broken = _i};
    search.shares_lab = true;
    ck_assert_int_eq(search_run(&search), _i ? SEARCH_UNRECOVERED : SEARCH_FOUND);
    ck_assert_uint_eq(search.found.count, _i ? SEQUENCE_MAX : 1);
}

TEST(a_fault_that_showed_nothing_is_drawn_before_those_that_were_survived)
{
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t i = 0; i < catalog.count; i++)
        catalog.faults[i].draws = catalog.faults[i].passes = 1;
    catalog.faults[2].passes = 0;
    ck_assert_ptr_eq(sequence_draw(&catalog, &rng).items[0].fault, &catalog.faults[2]);
}

TEST(every_fault_is_drawn_before_any_is_drawn_again)
{
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t drawn = 0; drawn < catalog.count;) {
        const struct sequence sequence = sequence_draw(&catalog, &rng);

        for (size_t i = 0; i < sequence.count; i++, drawn++)
            sequence.items[i].fault->passes++;
    }
    for (size_t i = 0; i < catalog.count; i++)
        ck_assert_uint_ge(catalog.faults[i].draws, 1);
}

/* ---- scenarios */

static struct scenario *parse(const char *text)
{
    struct scenario *scenario = NULL;
    char *problem = scenario_read(text, &options, false, &scenario);

    ck_assert_msg(!problem, "%s: %s", text, problem);
    return scenario;
}

static const char *const names[] = {"web", "leader", "w1",   "all",   "balancer",
                                    "one", "3d",     "zone", "member"};

TEST(every_fault_is_a_valid_statement_whatever_the_service_is_called, .rows = ROWS(names))
{
    struct catalog all = {.layout = layout};

    catalog_add_lab(&all);
    catalog_add_service(&all, names[_i], 0, false);
    catalog_add_service(&all, names[_i], 2, false);
    for (size_t i = 0; i < all.count; i++) {
        scope(scenario_free) struct scenario *scenario = parse(all.faults[i].statement);

        ck_assert_int_eq(scenario->steps[0].kind, SCENARIO_FAULT);
    }
    catalog_fini(&all);
}

static const struct {
    const char *text, *before, *after;
} insertions[] = {
    {"service db count 1\nload db 5/s # why\nwait 3s\nexpect leader", "load db 5/s", "wait 3s"},
    {"service db count 1\r\nload db 5/s\r\n\r\nexpect leader\r\n", "load db 5/s", "expect leader"},
    {"service db count 1\rload db 5/s # why\rexpect leader\r", "load db 5/s", "expect leader"},
    {"service db count 1; load db command a 'b;c'; load db off", "load db command a 'b;c'",
     "load db off"},
    {"zones 3; service db count 1; wait until db stable; kill m1", "wait until db stable",
     "kill m1"},
    {"service db count 1; expect leader; load db 5/s; scale db 1; expect leader", "load db 5/s",
     "scale db 1"},
    {"store db; expect db kept its writes", "store db", "expect db kept its writes"},
};

TEST(faults_are_inserted_once_the_load_runs, .rows = ROWS(insertions))
{
    scope(text_free) char *source = mem_string(insertions[_i].text);
    scope(scenario_free) struct scenario *original = parse(source);
    scope(scenario_free) struct scenario *written = NULL;
    scope(buffer_fini) struct buffer text = {0};
    const struct playlist_entry entry = {.text = source, .scenario = original};
    struct trial_subject subject = {.entry = &entry, .point = trial_default_point(original)};
    const char *const expected[] = {
        insertions[_i].before, "wait 1s", "outage zone:a", "wait 5s", "heal", "wait 1s",
        insertions[_i].after};

    trial_write(&subject,
                &(struct sequence){.items = {{.fault = catalog.faults, .seconds = 5}}, .count = 1},
                &text);
    written = parse(buffer_text(&text));
    ck_assert_uint_eq(written->step_count, original->step_count + 5);
    for (size_t i = 0; i < (size_t)ROWS(expected); i++)
        ck_assert_str_eq(written->steps[subject.point - 1 + i].text, expected[i]);
    buffer_fini(&subject.recovery);
}
