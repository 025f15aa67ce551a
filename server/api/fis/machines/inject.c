#include "server/api/fis/machines/inject.h"

#include "server/api/fis/machines/injections.h"
#include "server/api/state/apply_internal.h"
#include "storage/record.h"

enum { SEQ_SHIFT = 8 }; /* A command starts fewer than 256 actions. */

static int put(struct txn *txn, const Impair__Injection *injection)
{
    struct key key;

    key_seq(&key, injection->seq);
    return err_up(record_put(txn, TABLE_INJECTION, &key, &injection->base));
}

static int bump_seq(void *context, const Impair__Injection *other)
{
    Impair__Injection *injection = context;

    if (injection->seq <= other->seq)
        injection->seq = other->seq + 1;
    return 0;
}

/* The seq is derived from the Raft log index, so machines never confuse a new injection with a past
 * one. */
int injection_add(struct apply *a, Impair__Injection *injection)
{
    int r;

    injection->seq = a->index << SEQ_SHIFT;
    injection->began_ms = a->now_ms;
    r = table_injections(a->txn, bump_seq, injection);
    return err_up(r < 0 ? r : put(a->txn, injection));
}

int injection_end(struct apply *a, uint64_t seq)
{
    scope(injection_free) Impair__Injection *injection = NULL;
    struct key key;
    int r = table_injection(a->txn, seq, &injection);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    key_seq(&key, seq);
    return err_up(record_drop(a->txn, TABLE_INJECTION, &key));
}

/* ---- reports */

static void build_report(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_REPORT_IMPAIRMENT;
    out->report_impairment = (Impair__Report *)message_copy(request);
}

const struct operation report_impairment_operation = {.name = "ReportImpairment",
                                                      .request = &impair__report__descriptor,
                                                      .kind = OPERATION_CHANGES,
                                                      .build = build_report};

static int record_outcome(struct apply *a, const Impair__Report *report,
                          const Impair__Outcome *outcome)
{
    scope(injection_free) Impair__Injection *injection = NULL;
    int r = table_injection(a->txn, outcome->injection_seq, &injection);
    Impair__Part *part = r == 0 ? injection_part_changed(injection, report, outcome) : NULL;

    if (!part)
        return r < 0 ? err_up(r) : 0;
    part->progress = *outcome->problem ? IMPAIR__PROGRESS__FAILED : IMPAIR__PROGRESS__BEGUN;
    text_set(&part->problem, outcome->problem);
    text_cut(part->problem, TEXT_REASON_BYTES);
    return err_up(put(a->txn, injection));
}

int apply_report_impairment(struct apply *a, const void *message)
{
    const Impair__Report *report = message;
    int r = 0;

    for (size_t i = 0; i < report->n_outcomes && r == 0; i++)
        r = record_outcome(a, report, report->outcomes[i]);
    return err_up(r);
}
