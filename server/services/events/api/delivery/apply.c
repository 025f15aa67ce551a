/* InvokeTargets: applies the leader's commands that route events and finish invocations. */
#include <string.h>

#include "server/base/rng.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/delivery/backlog_write.h"
#include "server/services/events/api/delivery/send.h"
#include "server/services/events/api/delivery/timer_write.h"
#include "server/services/events/api/targets/rights.h"
#include "server/services/events/api/targets/target.h"

enum {
    RETRY_FIRST_MS = 1000,
    RETRY_DOUBLINGS = 9, /* With this cap, 185 attempts take about a day. */
    LOST_REPORTED_MAX = 10,
    ERROR_BYTES = 1024,
};

/* ---- RouteEvents */

static int route_event(struct apply *a, const Command__MatchedEvent *matched)
{
    for (size_t i = 0; i < matched->n_rules; i++) {
        scope(event_rule_record_free) State__EventRule *rule = NULL;
        int r = table_get(a->txn, &event_rule_table, key_text(matched->rules[i]), &rule);

        if (r == 0)
            r = backlog_add_for_rule(a, rule, matched->event, matched->order);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

static int route_events(struct apply *a, const Command__RouteEvents *body)
{
    int r = bus_remove_oldest(a, body->first, body->last);

    for (size_t i = 0; i < body->n_events && r == 0; i++)
        r = route_event(a, body->events[i]);
    return r < 0 ? err_up(r) : 0;
}

/* ---- EndInvocations */

/* State for the attempts in one command. Attempts for the same target are usually adjacent. */
struct attempt_batch {
    struct apply *a;
    State__Bus *bus;
    State__TargetBacklog *backlog; /* The last attempt's backlog; NULL if its target is gone. */
    bool dead_letter_checked; /* Whether that target's access to its dead letter queue was checked.
                               */
    const char *refusal;      /* Why access is denied, or NULL. */
    Command__LostInvocations *lost;
};

static void report_lost(struct attempt_batch *attempt_batch, const State__Invocation *invocation,
                        const char *dead_letter)
{
    Command__LostInvocation *lost;

    if (attempt_batch->lost->n_lost == LOST_REPORTED_MAX)
        return;
    lost = (Command__LostInvocation *)message_new(&command__lost_invocation__descriptor);
    text_set(&lost->source_arn, attempt_batch->backlog->source_arn);
    text_set(&lost->target_arn, attempt_batch->backlog->target->arn);
    text_set(&lost->error, invocation->error);
    text_set(&lost->dead_letter, dead_letter);
    lost->attempts = invocation->attempts;
    ADD(attempt_batch->lost, lost, lost);
}

/* Check access to the dead letter queue. Apply does this rather than the leader, because the target
 * may change while an attempt is in flight. A rule sends as the service, so only the queue's policy
 * decides. */
static int check_dead_letter_access(struct attempt_batch *attempt_batch)
{
    const State__TargetBacklog *backlog = attempt_batch->backlog;
    struct target_rights rights = {.txn = attempt_batch->a->txn, .backlog = backlog};
    scope(text_free) char *error = NULL;
    int r;

    attempt_batch->dead_letter_checked = true;
    attempt_batch->refusal = target_dead_letter_arn(backlog->target) ? NULL : "none";
    if (attempt_batch->refusal || !source_is_schedule(backlog->source_arn))
        return 0;
    r = apply_settings(attempt_batch->a, &rights.settings);
    if (r >= 0)
        r = target_rights_read(&rights);
    if (r >= 0)
        r = target_dead_letter_refusal(&rights, &error);
    if (error)
        attempt_batch->refusal = apply_text(attempt_batch->a, "%s", error);
    target_rights_fini(&rights);
    return err_up(r);
}

/* Give up on an invocation. A rule's dead letter is the event, and a schedule's is its input. */
static int give_up(struct attempt_batch *attempt_batch, const State__Invocation *invocation,
                   const Command__Attempt *attempt, const char *exhausted)
{
    State__TargetBacklog *backlog = attempt_batch->backlog;
    bool is_input = attempt->has_input && source_is_schedule(backlog->source_arn);
    int r = attempt_batch->dead_letter_checked ? 0 : check_dead_letter_access(attempt_batch);
    const char *error = attempt_batch->refusal;

    if (r == 0 && !error)
        r = invocation_dead_letter(attempt_batch->a, backlog, invocation,
                                   is_input ? attempt->input : invocation->event, exhausted,
                                   &error);
    if (r < 0)
        return err_up(r);
    attempt_batch->bus->given_up++;
    report_lost(attempt_batch, invocation, text_or(error, "sent"));
    return err_up(backlog_remove(attempt_batch->a, backlog, invocation));
}

/* Return the retry delay, which doubles with each attempt. Jitter keeps invocations that failed
 * together from all retrying together. */
static uint64_t backoff_ms(const struct apply *a, const State__Invocation *invocation)
{
    uint32_t doublings = invocation->attempts - 1;
    uint64_t full_ms = (uint64_t)RETRY_FIRST_MS
                       << (doublings < RETRY_DOUBLINGS ? doublings : RETRY_DOUBLINGS);
    struct rng rng;

    rng_seed(&rng, a->now_ms ^ invocation->seq);
    return full_ms - rng_below(&rng, full_ms / 4);
}

static int handle_failure(struct attempt_batch *attempt_batch, State__Invocation *invocation,
                          const Command__Attempt *attempt, const struct verdict *verdict)
{
    const Events__Target *target = attempt_batch->backlog->target;
    uint64_t now_ms = attempt_batch->a->now_ms, wait_ms;
    uint64_t end_ms = invocation->created_ms + target_retry_age_ms(target);

    invocation->attempts++;
    text_set(&invocation->error_code, verdict->error_code);
    text_set(&invocation->error, verdict->error);
    text_cut(invocation->error, ERROR_BYTES);
    if (verdict->outcome != COMMAND__ATTEMPT_OUTCOME__ATTEMPT_FAILED)
        return err_up(give_up(attempt_batch, invocation, attempt, NULL));
    if (invocation->attempts > target_retry_attempts(target))
        return err_up(give_up(attempt_batch, invocation, attempt, "MaximumRetryAttempts"));
    if (now_ms >= end_ms)
        return err_up(give_up(attempt_batch, invocation, attempt, "MaximumEventAgeInSeconds"));
    wait_ms = backoff_ms(attempt_batch->a, invocation);
    if (wait_ms < attempt->retry_after_ms)
        wait_ms = attempt->retry_after_ms;
    invocation->retry_ms = wait_ms < end_ms - now_ms ? now_ms + wait_ms : end_ms;
    attempt_batch->bus->retried++;
    return err_up(table_put_at(attempt_batch->a->txn, &invocation_table,
                               key_numbers(attempt->target_seq, invocation->seq), invocation));
}

/* Find an attempt's invocation. Apply sends only a target's oldest invocation, so that none
 * overtakes one that found the target full. */
static int find_invocation(struct txn *txn, const Command__Attempt *attempt,
                           State__Invocation **out)
{
    int r = attempt->outcome == COMMAND__ATTEMPT_OUTCOME__ATTEMPT_SEND
                ? backlog_oldest(txn, attempt->target_seq, out)
                : table_get(txn, &invocation_table, key_numbers(attempt->target_seq, attempt->seq),
                            out);

    if (r < 0)
        return err_up(r);
    return *out && (*out)->seq == attempt->seq && (*out)->attempts == attempt->attempts
               ? 0
               : TABLE_ABSENT;
}

static int end_attempt(struct attempt_batch *attempt_batch, const Command__Attempt *attempt)
{
    struct verdict verdict = {attempt->outcome, attempt->error_code, attempt->error};
    scope(invocation_record_free) State__Invocation *invocation = NULL;
    int r = find_invocation(attempt_batch->a->txn, attempt, &invocation);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (attempt->outcome == COMMAND__ATTEMPT_OUTCOME__ATTEMPT_EXPIRED) {
        if (!*invocation->error)
            text_set(&invocation->error, "The event has waited too long for its turn.");
        return err_up(give_up(attempt_batch, invocation, attempt, "MaximumEventAgeInSeconds"));
    }
    if (attempt->outcome == COMMAND__ATTEMPT_OUTCOME__ATTEMPT_SEND)
        r = invocation_send(attempt_batch->a, attempt_batch->backlog, invocation,
                            attempt->has_input ? attempt->input : invocation->event, &verdict);
    if (r < 0)
        return err_up(r);
    if (verdict.outcome != COMMAND__ATTEMPT_OUTCOME__ATTEMPT_DELIVERED)
        return err_up(handle_failure(attempt_batch, invocation, attempt, &verdict));
    attempt_batch->bus->delivered++;
    return err_up(backlog_remove(attempt_batch->a, attempt_batch->backlog, invocation));
}

static int flush_backlog(struct attempt_batch *attempt_batch)
{
    scope(target_backlog_record_free) State__TargetBacklog *backlog = steal(attempt_batch->backlog);

    return backlog ? err_up(backlog_store(attempt_batch->a, backlog)) : 0;
}

static int switch_backlog(struct attempt_batch *attempt_batch, uint64_t target_seq)
{
    int r;

    if (attempt_batch->backlog && attempt_batch->backlog->target_seq == target_seq)
        return 0;
    attempt_batch->dead_letter_checked = false;
    r = flush_backlog(attempt_batch);
    if (r == 0)
        r = table_get(attempt_batch->a->txn, &target_backlog_table, key_number(target_seq),
                      &attempt_batch->backlog);
    return r < 0 ? err_up(r) : 0;
}

static int end_invocations(struct apply *a, const Command__EndInvocations *body)
{
    scope(message_free) ProtobufCMessage *lost =
        message_new(&command__lost_invocations__descriptor);
    struct attempt_batch attempt_batch = {.a = a, .lost = (Command__LostInvocations *)lost};
    int r = bus_hold(a, &attempt_batch.bus);

    for (size_t i = 0; i < body->n_attempts && r == 0; i++) {
        const Command__Attempt *attempt = body->attempts[i];

        r = switch_backlog(&attempt_batch, attempt->target_seq);
        if (r == 0 && attempt_batch.backlog)
            r = end_attempt(&attempt_batch, attempt);
    }
    if (r == 0)
        r = flush_backlog(&attempt_batch);
    target_backlog_record_free(attempt_batch.backlog);
    apply_answer(a, lost);
    return err_up(r);
}

int apply_invoke_targets(struct apply *a, const void *message)
{
    const Command__InvokeTargets *body = message;

    switch (body->request_case) {
    case COMMAND__INVOKE_TARGETS__REQUEST_ROUTE_EVENTS:
        return err_up(route_events(a, body->route_events));
    case COMMAND__INVOKE_TARGETS__REQUEST_RUN_TIMERS:
        return err_up(apply_run_timers(a, body->run_timers));
    case COMMAND__INVOKE_TARGETS__REQUEST_END_INVOCATIONS:
        return err_up(end_invocations(a, body->end_invocations));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The change has no known body.");
    }
}
