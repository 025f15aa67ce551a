#include "server/manager/impair/blackout.h"

#include <inttypes.h>

#include "server/api/impair/injections.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/impair/outcomes.h"
#include "server/system/log.h"

/* Interval between table scans and between Vigil frames. A blackout also starts this long after it
 * is cleared, so that a leader can still send the zone's workers their orders. */
enum { TICK_MS = 200 };

enum phase { ALIVE, DYING, DEAD };

struct blackout {
    struct blackout_config config;
    uv_timer_t timer;
    enum phase phase;
    uint64_t seq;   /* The last injection that was started. */
    uint64_t index; /* The log index at which the tables showed that injection. */
    uint64_t until_ms;
    uint64_t leader_seen_ms; /* When another manager last reported that it has a leader. */
    /* It resumed early because the others had no leader, and has not reported that yet. */
    bool resumed_early;
};

static void send_vigil(struct blackout *blackout, uint64_t to, Impair__Vigil *vigil)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    scope(buffer_fini) struct buffer packed = {0};
    struct core_status status;

    core_status(blackout->config.core, &status);
    frame.from = status.id;
    frame.body_case = PEER__PEER_FRAME__BODY_VIGIL;
    frame.vigil = vigil;
    peer__peer_frame__pack(&frame,
                           buffer_extend(&packed, peer__peer_frame__get_packed_size(&frame)));
    blackout->config.send(blackout->config.context, to, (struct bytes){packed.base, packed.len});
}

/* ---- alive */

struct injection_scan {
    struct blackout *blackout;
    struct core_status status;
    bool needs_rescan; /* Scan again even if the tables do not change. */
};

static void report(struct injection_scan *injection_scan, const Impair__Injection *injection,
                   size_t part, const char *problem)
{
    Impair__Outcome outcome = IMPAIR__OUTCOME__INIT, *outcomes[] = {&outcome};
    Impair__Report body = IMPAIR__REPORT__INIT;

    outcome.injection_seq = injection->seq;
    outcome.part = (uint32_t)part;
    outcome.problem = (char *)problem;
    body.manager = injection_scan->status.id;
    body.outcomes = outcomes;
    body.n_outcomes = 1;
    if (injection_scan->status.leader)
        outcomes_submit(injection_scan->blackout->config.core, &body);
    injection_scan->needs_rescan = true;
}

static void start_blackout(struct injection_scan *injection_scan,
                           const Impair__Injection *injection)
{
    struct blackout *blackout = injection_scan->blackout;
    uint64_t remaining_ms = injection_remaining_ms(injection, core_loop_wall_ms());

    if (remaining_ms == 0 || blackout->phase != ALIVE || !blackout->config.is_allowed)
        return;
    blackout->phase = DYING;
    blackout->seq = injection->seq;
    blackout->index = injection_scan->status.applied_index;
    blackout->until_ms = core_loop_now_ms() + remaining_ms;
    injection_scan->needs_rescan = true;
    log_warning("fault.plays_dead experiment=%s for_ms=%" PRIu64, injection->experiment_id,
                remaining_ms);
}

/* Return the reason for refusing the injection, or "". */
static const char *refusal_reason(const struct blackout *blackout,
                                  const Impair__Injection *injection)
{
    if (!blackout->config.is_allowed)
        return "fault injection is disabled: start it with --fault-injection";
    if (injection_remaining_ms(injection, core_loop_wall_ms()) == 0)
        return "by its clock the duration had expired before it could start";
    return "";
}

static void check_injection(struct injection_scan *injection_scan,
                            const Impair__Injection *injection)
{
    const struct blackout *blackout = injection_scan->blackout;

    for (size_t i = 0; i < injection->n_parts; i++) {
        const Impair__Part *part = injection->parts[i];

        if (part->manager != injection_scan->status.id ||
            part->progress == IMPAIR__PROGRESS__FAILED)
            continue;
        if (part->progress == IMPAIR__PROGRESS__ORDERED)
            report(injection_scan, injection, i, refusal_reason(blackout, injection));
        else if (injection->seq >= blackout->seq && blackout->resumed_early)
            report(injection_scan, injection, i,
                   "it came back early, since the others had no leader");
        else if (injection->seq > blackout->seq && injection_may_proceed(injection))
            start_blackout(injection_scan, injection);
    }
}

/* Return whether to scan again. After an early resume, all actions that target this manager fail
 * before it starts another. */
static bool scan_tables(struct blackout *blackout)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(scan_fini) struct scan scan = {0};
    struct injection_scan injection_scan = {.blackout = blackout};
    Impair__Injection *injection;

    core_status(blackout->config.core, &injection_scan.status);
    if (read_stale(blackout->config.env, &txn) < 0)
        return true;
    scan = scan_all(txn, &injection_table);
    while (scan_next(&scan, &injection))
        check_injection(&injection_scan, injection);
    if (scan.error < 0 || injection_scan.needs_rescan)
        return true;
    blackout->resumed_early = false;
    return false;
}

/* ---- dead */

static void end_blackout(struct blackout *blackout, const char *reason)
{
    if (blackout->phase == ALIVE)
        return;
    blackout->phase = ALIVE;
    blackout->config.on_switch(blackout->config.context, false);
    log_info("fault.comes_back reason=\"%s\"", reason);
}

static void tick_dead(struct blackout *blackout, uint64_t now_ms)
{
    Impair__Vigil vigil = IMPAIR__VIGIL__INIT;

    vigil.injection_seq = blackout->seq;
    vigil.index = blackout->index;
    if (now_ms >= blackout->until_ms) {
        end_blackout(blackout, "the time is up");
    } else if (now_ms >= blackout->leader_seen_ms + BLACKOUT_LEASE_MS) {
        blackout->resumed_early = true;
        end_blackout(blackout, "the others have no leader");
    } else {
        send_vigil(blackout, 0, &vigil);
    }
}

static void tick(uv_timer_t *timer)
{
    struct blackout *blackout = timer->data;
    uint64_t now_ms = core_loop_now_ms();

    if (blackout->phase == DYING) {
        blackout->phase = DEAD;
        blackout->leader_seen_ms = now_ms;
        blackout->config.on_switch(blackout->config.context, true);
    }
    if (blackout->phase == DEAD)
        tick_dead(blackout, now_ms);
    if (blackout->phase == ALIVE && !scan_tables(blackout))
        uv_timer_stop(timer);
}

void blackout_wake(struct blackout *blackout)
{
    if (!uv_is_active((uv_handle_t *)&blackout->timer))
        uv_timer_start(&blackout->timer, tick, TICK_MS, TICK_MS);
}

/* ---- Vigil frames */

static void answer(struct blackout *blackout, uint64_t sender, const Impair__Vigil *request)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(injection_free) Impair__Injection *injection = NULL;
    Impair__Vigil vigil = IMPAIR__VIGIL__INIT;
    struct core_status status;

    core_status(blackout->config.core, &status);
    vigil.injection_seq = request->injection_seq;
    vigil.is_answer = true;
    vigil.has_leader = status.leader && status.leader != sender;
    vigil.is_over =
        status.applied_index >= request->index && read_stale(blackout->config.env, &txn) == 0 &&
        table_get(txn, &injection_table, key_number(request->injection_seq), &injection) ==
            TABLE_ABSENT;
    send_vigil(blackout, sender, &vigil);
}

void blackout_receive(struct blackout *blackout, const Peer__PeerFrame *frame)
{
    const Impair__Vigil *vigil = frame->vigil;

    if (!vigil->is_answer) {
        if (blackout->phase != DEAD)
            answer(blackout, frame->from, vigil);
    } else if (vigil->injection_seq == blackout->seq) {
        if (vigil->has_leader)
            blackout->leader_seen_ms = core_loop_now_ms();
        if (vigil->is_over)
            end_blackout(blackout, "the action has ended");
    }
}

/* ---- lifecycle */

struct blackout *blackout_open(uv_loop_t *loop, const struct blackout_config *config)
{
    struct blackout *blackout = mem_new(struct blackout);

    blackout->config = *config;
    uv_timer_init(loop, &blackout->timer);
    blackout->timer.data = blackout;
    blackout_wake(blackout);
    return blackout;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void blackout_close(struct blackout *blackout)
{
    if (!blackout)
        return;
    end_blackout(blackout, "the manager stops");
    uv_close((uv_handle_t *)&blackout->timer, on_closed);
}
