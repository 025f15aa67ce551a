#include "server/manager/impair/blackout.h"

#include <inttypes.h>

#include "proto/base/mem.h"
#include "server/api/fis/machines/injections.h"
#include "server/api/state/tables.h"
#include "server/base/log.h"
#include "server/manager/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/impair/outcomes.h"

/* Between looks and vigils. It also dies this long after it may, so that a leader can still give
 * the zone's workers their orders. */
enum { TICK_MS = 200 };

enum phase { ALIVE, DYING, DEAD };

struct blackout {
    struct blackout_config config;
    uv_timer_t timer;
    enum phase phase;
    uint64_t seq;   /* Of the last injection that it has taken up. */
    uint64_t index; /* The tables showed that one as of this index. */
    uint64_t until_ms;
    uint64_t led_ms; /* When another manager last said that it has a leader. */
    bool was_needed; /* It came back early, since the others had none, and has yet to say so. */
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

struct look {
    struct blackout *blackout;
    struct core_status status;
    bool goes_on; /* Look again, even if the tables stay as they are. */
};

static void report(struct look *look, const Impair__Injection *injection, size_t part,
                   const char *problem)
{
    Impair__Outcome outcome = IMPAIR__OUTCOME__INIT, *outcomes[] = {&outcome};
    Impair__Report body = IMPAIR__REPORT__INIT;

    outcome.injection_seq = injection->seq;
    outcome.part = (uint32_t)part;
    outcome.problem = (char *)problem;
    body.manager = look->status.id;
    body.outcomes = outcomes;
    body.n_outcomes = 1;
    if (look->status.leader)
        outcomes_submit(look->blackout->config.core, &body);
    look->goes_on = true;
}

static void take_up(struct look *look, const Impair__Injection *injection)
{
    struct blackout *blackout = look->blackout;
    uint64_t remaining_ms = injection_remaining_ms(injection, core_loop_wall_ms());

    if (remaining_ms == 0 || blackout->phase != ALIVE || !blackout->config.is_allowed)
        return;
    blackout->phase = DYING;
    blackout->seq = injection->seq;
    blackout->index = look->status.applied_index;
    blackout->until_ms = core_loop_now_ms() + remaining_ms;
    look->goes_on = true;
    log_warning("fault.plays_dead experiment=%s for_ms=%" PRIu64, injection->experiment_id,
                remaining_ms);
}

/* "": none. */
static const char *objection(const struct blackout *blackout, const Impair__Injection *injection)
{
    if (!blackout->config.is_allowed)
        return "it takes no faults: start it with --fault-injection";
    if (injection_remaining_ms(injection, core_loop_wall_ms()) == 0)
        return "by its clock the time was up before it could begin";
    return "";
}

static int look_at(void *context, const Impair__Injection *injection)
{
    struct look *look = context;
    const struct blackout *blackout = look->blackout;

    for (size_t i = 0; i < injection->n_parts; i++) {
        const Impair__Part *part = injection->parts[i];

        if (part->manager != look->status.id || part->progress == IMPAIR__PROGRESS__FAILED)
            continue;
        if (part->progress == IMPAIR__PROGRESS__ORDERED)
            report(look, injection, i, objection(blackout, injection));
        else if (injection->seq >= blackout->seq && blackout->was_needed)
            report(look, injection, i, "it came back early, since the others had no leader");
        else if (injection->seq > blackout->seq && injection_is_cleared(injection))
            take_up(look, injection);
    }
    return 0;
}

/* Returns whether to look again. Once it was needed, all actions that are aimed at it fail before
 * it takes up another. */
static bool look_at_tables(struct blackout *blackout)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct look look = {.blackout = blackout};

    core_status(blackout->config.core, &look.status);
    if (read_stale(blackout->config.env, &txn) < 0 || table_injections(txn, look_at, &look) < 0 ||
        look.goes_on)
        return true;
    blackout->was_needed = false;
    return false;
}

/* ---- dead */

static void come_back(struct blackout *blackout, const char *why)
{
    if (blackout->phase == ALIVE)
        return;
    blackout->phase = ALIVE;
    blackout->config.switched(blackout->config.context, false);
    log_info("fault.comes_back reason=\"%s\"", why);
}

static void keep_vigil(struct blackout *blackout, uint64_t now_ms)
{
    Impair__Vigil vigil = IMPAIR__VIGIL__INIT;

    vigil.injection_seq = blackout->seq;
    vigil.index = blackout->index;
    if (now_ms >= blackout->until_ms) {
        come_back(blackout, "the time is up");
    } else if (now_ms >= blackout->led_ms + BLACKOUT_LEASE_MS) {
        blackout->was_needed = true;
        come_back(blackout, "the others have no leader");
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
        blackout->led_ms = now_ms;
        blackout->config.switched(blackout->config.context, true);
    }
    if (blackout->phase == DEAD)
        keep_vigil(blackout, now_ms);
    if (blackout->phase == ALIVE && !look_at_tables(blackout))
        uv_timer_stop(timer);
}

void blackout_wake(struct blackout *blackout)
{
    if (!uv_is_active((uv_handle_t *)&blackout->timer))
        uv_timer_start(&blackout->timer, tick, TICK_MS, TICK_MS);
}

/* ---- vigils */

static void answer(struct blackout *blackout, uint64_t asker, const Impair__Vigil *asked)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(injection_free) Impair__Injection *injection = NULL;
    Impair__Vigil vigil = IMPAIR__VIGIL__INIT;
    struct core_status status;

    core_status(blackout->config.core, &status);
    vigil.injection_seq = asked->injection_seq;
    vigil.is_answer = true;
    vigil.has_leader = status.leader && status.leader != asker;
    vigil.is_over = status.applied_index >= asked->index &&
                    read_stale(blackout->config.env, &txn) == 0 &&
                    table_injection(txn, asked->injection_seq, &injection) == TABLE_ABSENT;
    send_vigil(blackout, asker, &vigil);
}

void blackout_receive(struct blackout *blackout, const Peer__PeerFrame *frame)
{
    const Impair__Vigil *vigil = frame->vigil;

    if (!vigil->is_answer) {
        if (blackout->phase != DEAD)
            answer(blackout, frame->from, vigil);
    } else if (vigil->injection_seq == blackout->seq) {
        if (vigil->has_leader)
            blackout->led_ms = core_loop_now_ms();
        if (vigil->is_over)
            come_back(blackout, "the action has ended");
    }
}

/* ---- life */

struct blackout *blackout_open(uv_loop_t *loop, const struct blackout_config *config)
{
    struct blackout *blackout = mem_new(struct blackout);

    blackout->config = *config;
    uv_timer_init(loop, &blackout->timer);
    blackout->timer.data = blackout;
    blackout_wake(blackout);
    return blackout;
}

static void closed(uv_handle_t *timer)
{
    free(timer->data);
}

void blackout_close(struct blackout *blackout)
{
    if (!blackout)
        return;
    come_back(blackout, "the manager stops");
    uv_close((uv_handle_t *)&blackout->timer, closed);
}
