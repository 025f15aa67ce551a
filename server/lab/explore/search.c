#include "server/lab/explore/search.h"

#include "server/base/mem.h"

enum {
    BASELINE_SECONDS = 3,
    VOID_ATTEMPTS = 3,
    CONFIRM_ATTEMPTS = 3,
    CONTROL_MAJORITY = 2, /* Of three runs. */
};

/* ---- one run */

/* A fault may be refused at a bad moment, so it is dropped only if that happens twice and it has
 * never been injected. */
static void record_coverage(const struct sequence *sequence, struct trial *trial)
{
    for (size_t i = 0; i < sequence->count; i++) {
        struct catalog_fault *fault = sequence->items[i].fault;

        if (trial->refusals[i] && !fault->refusal && fault->draws > 1 &&
            fault->passes + fault->misses == 0)
            fault->refusal = steal(trial->refusals[i]);
        else if (!trial->refusals[i] && trial->has_missed[i])
            fault->misses++;
        else if (!trial->refusals[i])
            fault->passes++;
    }
}

static bool has_ended(const struct search *search)
{
    return search->is_interrupted || search->is_unrecovered;
}

/* Run a sequence, again if the run is void. Sets *out_reason, after freeing it. */
static enum trial_outcome run_until_valid(struct search *search, const char *purpose,
                                          struct sequence sequence, char **out_reason)
{
    enum trial_outcome outcome = has_ended(search) ? TRIAL_INTERRUPTED : TRIAL_VOID;

    for (unsigned i = 0; i < VOID_ATTEMPTS && outcome == TRIAL_VOID; i++) {
        struct trial trial = search->run(search->context, purpose, &sequence);

        outcome = trial.outcome;
        search->run_count++;
        search->void_count += outcome == TRIAL_VOID;
        search->is_interrupted = outcome == TRIAL_INTERRUPTED;
        if (outcome == TRIAL_PASSED)
            record_coverage(&sequence, &trial);
        free(*out_reason);
        *out_reason = steal(trial.reason);
        trial_fini(&trial);
    }
    return outcome;
}

/* Run the scenario without faults. One failure may be chance, so after it the majority decides.
 * Returns why the scenario fails, which the caller frees, or NULL. */
static char *run_control(struct search *search, unsigned idle_seconds)
{
    scope(text_free) char *reason = NULL;
    unsigned failed = 0, passed = 0;

    do {
        if (run_until_valid(search, "control", (struct sequence){.idle_seconds = idle_seconds},
                            &reason) == TRIAL_FAILED)
            failed++;
        else
            passed++;
    } while (failed > 0 && failed < CONTROL_MAJORITY && passed < CONTROL_MAJORITY);
    if (failed == CONTROL_MAJORITY)
        return steal(reason);
    search->controls_failed += failed;
    return NULL;
}

/* A sequence that fails becomes the finding. If that leaves a shared lab broken, all later runs
 * would fail too, and blame their faults. */
static enum trial_outcome run(struct search *search, const char *purpose, struct sequence sequence)
{
    scope(text_free) char *reason = NULL, *lasting = NULL;
    enum trial_outcome outcome = run_until_valid(search, purpose, sequence, &reason);

    if (outcome == TRIAL_FAILED)
        search->found = sequence;
    if (outcome == TRIAL_FAILED || search->found.count == 0) {
        free(search->reason);
        search->reason = steal(reason);
    }
    if (outcome == TRIAL_FAILED && search->shares_lab && sequence.count > 0)
        lasting = run_control(search, BASELINE_SECONDS);
    search->is_unrecovered |= lasting != NULL;
    return outcome;
}

/* ---- a finding */

/* Try every subset of this size, and return whether one failed. */
static bool shrink_to(struct search *search, size_t size)
{
    for (unsigned mask = 1; mask < 1U << search->found.count; mask++)
        if ((size_t)__builtin_popcount(mask) == size &&
            run(search, "shrink", sequence_subset(&search->found, mask)) == TRIAL_FAILED)
            return true;
    return false;
}

/* Any fault may have failed by its timing, so try each alone with several strikes. */
static bool shrink_by_repeating(struct search *search)
{
    for (size_t i = 0; i < search->found.count; i++) {
        struct sequence single = sequence_subset(&search->found, 1U << i);

        if (single.items[0].is_repeated || single.items[0].fault->effect == CATALOG_DEGRADES)
            continue;
        single.items[0].is_repeated = true;
        if (run(search, "shrink", single) == TRIAL_FAILED)
            return true;
    }
    return false;
}

static bool confirm(struct search *search)
{
    for (unsigned i = 0; i < CONFIRM_ATTEMPTS; i++)
        if (run(search, "confirm", search->found) == TRIAL_FAILED)
            return true;
    return false;
}

/* Returns false if the failure did not occur again. One fault is usually enough, so the single
 * faults run even before that is known. They run again after each success, which gives a failure
 * that depends on timing another chance. */
static bool shrink(struct search *search)
{
    if (!shrink_to(search, 1) && !shrink_by_repeating(search) && !confirm(search))
        return false;
    for (size_t size = 2; size < search->found.count;)
        size = shrink_to(search, size) ? 1 : size + 1;
    return true;
}

/* The strikes stay unless one is enough twice in a row, so that the finding fails reliably. */
static void drop_strikes(struct search *search)
{
    for (size_t i = 0; i < search->found.count; i++) {
        const struct sequence repeated = search->found;
        struct sequence once = repeated;

        once.items[i].is_repeated = false;
        if (repeated.items[i].is_repeated && run(search, "shrink", once) == TRIAL_FAILED &&
            run(search, "confirm", once) == TRIAL_PASSED)
            search->found = repeated;
    }
}

/* The control waits instead of injecting, so that faults are not blamed for what time does. */
static enum search_verdict repeat(struct search *search)
{
    char *reason = run_control(search, sequence_subset(&search->found, 0).idle_seconds);

    if (reason) {
        free(search->reason);
        search->reason = reason;
        search->found = (struct sequence){0};
        return SEARCH_BROKEN;
    }
    drop_strikes(search);
    for (unsigned i = 0; i < SEARCH_REPEATS; i++) {
        enum trial_outcome outcome = run(search, "repeat", search->found);

        search->repeat_count += outcome == TRIAL_PASSED || outcome == TRIAL_FAILED;
        search->repeats_failed += outcome == TRIAL_FAILED;
    }
    return SEARCH_FOUND;
}

/* ---- the search */

static enum search_verdict judge_coverage(struct search *search)
{
    for (size_t i = 0; i < search->catalog->count; i++)
        if (search->catalog->faults[i].passes > 0)
            return SEARCH_NOTHING;
    search->reason = mem_string("no fault touched the application");
    return SEARCH_INCONCLUSIVE;
}

static enum search_verdict explore(struct search *search)
{
    enum trial_outcome outcome =
        run(search, "baseline", (struct sequence){.idle_seconds = BASELINE_SECONDS});
    struct rng rng;

    if (outcome != TRIAL_PASSED)
        return outcome == TRIAL_FAILED ? SEARCH_BROKEN : SEARCH_INCONCLUSIVE;
    rng_seed(&rng, search->seed);
    do {
        struct sequence sequence = sequence_draw(search->catalog, &rng);

        if (sequence.count == 0)
            break;
        outcome = run(search, "search", sequence);
        if (outcome == TRIAL_FAILED && shrink(search))
            return repeat(search);
    } while (outcome != TRIAL_VOID && !has_ended(search) && search->has_time(search->context));
    if (search->found.count > 0)
        return SEARCH_UNREPEATED;
    return outcome == TRIAL_PASSED ? judge_coverage(search) : SEARCH_INCONCLUSIVE;
}

enum search_verdict search_run(struct search *search)
{
    enum search_verdict verdict = explore(search);

    if (search->is_interrupted)
        return SEARCH_INTERRUPTED;
    return search->is_unrecovered ? SEARCH_UNRECOVERED : verdict;
}
