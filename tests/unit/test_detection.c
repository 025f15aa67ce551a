/* Test the pure decisions of failure detection: verdicts on workers and clocks, and the election
 * timeout. */
#include "server/base/rng.h"
#include "server/manager/detection/clock_vote.h"
#include "server/manager/detection/election_timer.h"
#include "server/manager/detection/liveness.h"
#include "tests/unit/cases.h"

enum { START_MS = 100000, FAULT_MS = 110000, END_MS = 700000, STEP_MS = LIVENESS_RAPID_MS };

/* A healthy worker until FAULT_MS, and then what the row describes. */
static const struct row {
    const char *why;
    enum liveness_verdict verdict;
    uint64_t from_ms, to_ms; /* When the verdict comes, after the fault. */
    unsigned loss_percent;   /* Of this manager's probes. */
    uint64_t late_ms, min_ms;
    bool agent_calls, never_answered, witness_reaches, witness_is_mute, is_cautious;
} rows[] = {
    {"a power cut", LIVENESS_UNREACHABLE, 200, 400, .loss_percent = 100},
    {"a lower bound", LIVENESS_UNREACHABLE, 1900, 2100, 100, .min_ms = 2000},
    {"a late leader", LIVENESS_UNREACHABLE, 1200, 1600, 100, .late_ms = 300},
    {"a dead agent", LIVENESS_AGENT_GONE, 14000, 15000, .loss_percent = 0},
    {"a dead agent, and packet loss", LIVENESS_AGENT_GONE, 14000, 15000, .loss_percent = 30},
    {"a cut from the leader", LIVENESS_AGENT_GONE, 14000, 15000, 100, .witness_reaches = true},
    {"a power cut behind a firewall", LIVENESS_TIMED_OUT, 2000, 3000, 100, .never_answered = true},
    {"an older manager", LIVENESS_TIMED_OUT, 2900, 3000, 100, .witness_is_mute = true},
    {"a mass silence", LIVENESS_TIMED_OUT, 2900, 3000, 100, .is_cautious = true},
    {"a new firewall", LIVENESS_ALIVE, 0, END_MS, 100, .agent_calls = true},
};

static void probe(struct liveness *liveness, const struct liveness_rules *rules, uint64_t silent_ms,
                  const struct row *row, struct rng *rng)
{
    bool is_lost = rules->now_ms > FAULT_MS && rng_below(rng, 100) < row->loss_percent;

    if (liveness_needs_witnesses(liveness, rules, silent_ms) && !row->witness_is_mute) {
        liveness_witness_probed(liveness, rules->now_ms, 0);
        if (row->witness_reaches)
            liveness_witness_answered(liveness, rules->now_ms);
    }
    liveness_probed(liveness, rules->now_ms);
    if (!is_lost && !row->never_answered)
        liveness_answered(liveness, rules->now_ms, rules->now_ms);
}

static void check_row(const struct row *row)
{
    struct liveness_rules rules = {.now_ms = START_MS,
                                   .min_ms = row->min_ms ? row->min_ms : 300,
                                   .max_ms = 15000,
                                   .timeout_ms = 3000,
                                   .heartbeat_ms = 1000,
                                   .interval_ms = 100,
                                   .late_ms = row->late_ms,
                                   .witnesses = 1,
                                   .is_cautious = row->is_cautious};
    enum liveness_verdict verdict = LIVENESS_ALIVE;
    struct liveness liveness = {0};
    uint64_t called_ms = START_MS;
    struct rng rng;

    rng_seed(&rng, 1);
    while (rules.now_ms < END_MS && (int)verdict >= LIVENESS_LOSSES) {
        uint64_t now_ms = rules.now_ms += STEP_MS;
        bool is_prompted = liveness_suspect(&liveness, now_ms) || now_ms >= called_ms + 1000;

        if (is_prompted && (now_ms <= FAULT_MS || row->agent_calls)) {
            called_ms = now_ms;
            liveness_agent_called(&liveness, now_ms);
        }
        if (liveness_needs_probe(&liveness, &rules, now_ms - called_ms))
            probe(&liveness, &rules, now_ms - called_ms, row, &rng);
        verdict = liveness_judge(&liveness, &rules, now_ms - called_ms);
    }
    ck_assert_msg(verdict == row->verdict && rules.now_ms >= FAULT_MS + row->from_ms &&
                      rules.now_ms <= FAULT_MS + row->to_ms,
                  "%s: verdict %d after %d ms", row->why, (int)verdict,
                  (int)rules.now_ms - FAULT_MS);
}

TEST(the_verdict_follows_the_evidence)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        check_row(&rows[i]);
}

TEST(only_a_whole_zone_is_a_mass_silence_that_probes_can_prove)
{
    static const struct {
        const char *why;
        enum silence_extent extent;
        struct silence silence;
    } extents[] = {
        {"one machine of three", SILENCE_OF_MACHINES, {1, 3, 3, false, false}},
        {"two machines in two zones", SILENCE_OF_MACHINES, {2, 9, 3, false, true}},
        {"the only machine", SILENCE_WIDESPREAD, {1, 1, 1, false, false}},
        {"a zone", SILENCE_OF_ZONE, {3, 9, 3, false, false}},
        {"a zone with its manager", SILENCE_OF_ZONE, {1, 3, 1, true, false}},
        {"a zone, and a manager elsewhere", SILENCE_WIDESPREAD, {1, 3, 1, true, true}},
        {"a rack", SILENCE_OF_PART_OF_ZONE, {3, 30, 10, false, false}},
        {"a zone with most workers", SILENCE_WIDESPREAD, {5, 9, 5, false, false}},
        {"a zone too large to probe rapidly", SILENCE_WIDESPREAD, {33, 99, 33, false, false}},
    };

    for (size_t i = 0; i < sizeof extents / sizeof *extents; i++)
        ck_assert_msg(liveness_silence_extent(&extents[i].silence) == extents[i].extent, "%s",
                      extents[i].why);
}

TEST(the_right_time_is_that_of_a_majority)
{
    static const struct {
        const char *why;
        struct clock_vote vote;
        int64_t origin_ms; /* 0: there is no majority. */
    } votes[] = {
        {"one clock", {{7000}, 1, 0}, 0},
        {"two that differ", {{7000, 60000}, 2, 0}, 0},
        {"two of three", {{60000, 7000, 8000}, 3, 0}, 8000},
        {"two of three, which are ahead", {{60000, 7000, 61000}, 3, 0}, 60000},
        {"three that differ", {{-60000, 7000, 60000}, 3, 0}, 0},
        {"a tie", {{7000, 7000, 60000, 60000}, 4, 0}, 0},
        {"two, and an older manager", {{7000, 7000}, 2, 1}, 7000},
        {"two of five, with two older managers", {{60000, 7000, 7000}, 3, 2}, 0},
    };

    for (size_t i = 0; i < sizeof votes / sizeof *votes; i++) {
        struct clock_vote vote = votes[i].vote;
        int64_t origin_ms = 0;

        ck_assert_msg(clock_vote_decide(&vote, &origin_ms) == (votes[i].origin_ms != 0) &&
                          origin_ms == votes[i].origin_ms,
                      "%s", votes[i].why);
    }
    ck_assert(clock_is_odd(clock_origin_ms(UINT64_MAX, 1), clock_origin_ms(1, START_MS)));
}

/* Send heartbeats for a minute, and return the resulting timeout. */
static uint64_t timeout_after(struct election_timer *timer, uint64_t *now_ms, uint64_t gap_ms)
{
    for (uint64_t ms = 0; ms < 60000; ms += gap_ms)
        election_timer_heartbeat(timer, *now_ms += gap_ms, gap_ms, 0);
    return election_timer_timeout_ms(timer, *now_ms);
}

TEST(the_election_timeout_follows_jitter_within_its_bounds)
{
    struct election_timer timer = {.min_ms = 140, .max_ms = 3000, .heartbeat_ms = 50};
    uint64_t now_ms = START_MS;

    ck_assert_uint_eq(timeout_after(&timer, &now_ms, 51), 140);
    ck_assert_uint_gt(timeout_after(&timer, &now_ms, 100), 1000);
    ck_assert_uint_eq(timeout_after(&timer, &now_ms, 900), 3000);
    ck_assert_uint_eq(timeout_after(&timer, &now_ms, 51), 140);
    ck_assert_uint_eq(timeout_after(&timer, &now_ms, 60000), 140); /* An outage is no jitter. */
    election_timer_round_trip(&timer, now_ms, 80);
    ck_assert_uint_eq(election_timer_advice_ms(&timer, now_ms), 370);
}
