#include "server/api/impair/injections.h"

#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"

const struct record_table injection_table = {TABLE_INJECTION, &impair__injection__descriptor,
                                             .key = {"seq"}};

/* Return the first part with this progress. Managers' parts come first. */
static const Impair__Part *first_with(const Impair__Injection *injection, Impair__Progress progress)
{
    for (size_t i = 0; i < injection->n_parts; i++)
        if (injection->parts[i]->progress == progress)
            return injection->parts[i];
    return NULL;
}

static char *format_failure(const Impair__Part *part, const char *problem)
{
    if (*part->task_id)
        return mem_format("Task %s on worker %s: %s.", part->task_id, part->name, problem);
    return mem_format("%s %s: %s.", part->manager ? "Manager" : "Worker", part->name, problem);
}

int injections_cut_power(struct txn *txn, const char *worker_id, bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &injection_table);
    const Impair__Injection *injection;

    *out = false;
    while (scan_next(&scan, &injection)) {
        if (!injection->fault || injection->fault->kind_case != IMPAIR__FAULT__KIND_POWER_LOSS ||
            !injection_may_proceed(injection))
            continue;
        for (size_t i = 0; i < injection->n_parts; i++)
            *out |= strcmp(injection->parts[i]->worker_id, worker_id) == 0;
    }
    return err_up(scan.error);
}

uint64_t injection_remaining_ms(const Impair__Injection *injection, uint64_t now_ms)
{
    uint64_t elapsed_ms = now_ms > injection->began_ms ? now_ms - injection->began_ms : 0;

    return elapsed_ms < injection->duration_ms ? injection->duration_ms - elapsed_ms : 0;
}

bool injection_is_done(const Impair__Injection *injection, uint64_t now_ms, char **out_error)
{
    const Impair__Part *failed = first_with(injection, IMPAIR__PROGRESS__FAILED);
    const Impair__Part *late = first_with(injection, IMPAIR__PROGRESS__ORDERED);

    if (failed)
        *out_error = format_failure(failed, failed->problem);
    else if (late && now_ms >= injection->began_ms + INJECTION_BEGIN_MS)
        *out_error = format_failure(late, "it has not said that the fault has begun");
    return !failed && !late && injection_remaining_ms(injection, now_ms) == 0;
}

bool injection_may_proceed(const Impair__Injection *injection)
{
    const Impair__Part *late = first_with(injection, IMPAIR__PROGRESS__ORDERED);

    return !first_with(injection, IMPAIR__PROGRESS__FAILED) && !(late && late->manager);
}

Impair__Part *injection_part_changed(const Impair__Injection *injection,
                                     const Impair__Report *report, const Impair__Outcome *outcome)
{
    Impair__Part *part =
        outcome->part < injection->n_parts ? injection->parts[outcome->part] : NULL;

    if (!part || part->manager != report->manager ||
        strcmp(part->worker_id, report->worker_id) != 0)
        return NULL;
    return part->progress == IMPAIR__PROGRESS__ORDERED ||
                   (part->progress == IMPAIR__PROGRESS__BEGUN && *outcome->problem)
               ? part
               : NULL;
}
