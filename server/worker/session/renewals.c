#include "server/worker/session/renewals.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/model/task/lease.h"
#include "server/system/log.h"

struct renewal {
    Lease__Claim claim; /* Must be first, because renewals are listed by their claims. */
    uint32_t lease_ms;
    bool is_requested; /* It is in the last request. */
};

struct renewals {
    struct runtime *runtime;
    renewals_refused_fn *refused;
    void *context;
    Lease__Claim **claims;
    size_t count;
    uint64_t due_ms;
    uint64_t sent_ms; /* When the last request was sent, on the runtime's lease clock. */
};

static struct renewal *renewal_at(const struct renewals *renewals, size_t index)
{
    return (struct renewal *)renewals->claims[index];
}

/* Return the task's index, or the count if it is not listed. */
static size_t find(const struct renewals *renewals, const char *task_id)
{
    size_t at = 0;

    while (at < renewals->count && strcmp(renewals->claims[at]->task_id, task_id) != 0)
        at++;
    return at;
}

static void remove_at(struct renewals *renewals, size_t index)
{
    free(renewals->claims[index]->task_id);
    free(renewals->claims[index]);
    renewals->claims[index] = renewals->claims[--renewals->count];
}

struct renewals *renewals_new(struct runtime *runtime, renewals_refused_fn *refused, void *context)
{
    struct renewals *renewals = mem_new(struct renewals);

    *renewals = (struct renewals){.runtime = runtime, .refused = refused, .context = context};
    return renewals;
}

void renewals_free(struct renewals *renewals)
{
    if (!renewals)
        return;
    while (renewals->count > 0)
        remove_at(renewals, 0);
    free(renewals->claims);
    free(renewals);
}

void renewals_add(struct renewals *renewals, const Worker__Assignment *assignment)
{
    struct runtime *runtime = renewals->runtime;
    struct renewal *renewal;

    if (assignment->lease_ms == 0 || find(renewals, assignment->task_id) < renewals->count)
        return;
    renewal = mem_new(struct renewal);
    lease__claim__init(&renewal->claim);
    renewal->claim.task_id = mem_string(assignment->task_id);
    renewal->claim.is_held = runtime->ops->holds_lease(runtime, assignment->task_id);
    renewal->lease_ms = assignment->lease_ms;
    renewals->claims = mem_resize(renewals->claims, renewals->count + 1, sizeof(Lease__Claim *));
    renewals->claims[renewals->count++] = &renewal->claim;
    renewals->due_ms = 0;
}

void renewals_remove(struct renewals *renewals, const char *task_id)
{
    size_t at = find(renewals, task_id);

    if (at < renewals->count)
        remove_at(renewals, at);
}

uint64_t renewals_due_ms(const struct renewals *renewals)
{
    return renewals->count > 0 ? renewals->due_ms : UINT64_MAX;
}

Lease__Claim **renewals_begin(struct renewals *renewals, uint64_t steady_ms, size_t *out_count)
{
    uint32_t shortest_ms = UINT32_MAX;

    for (size_t i = 0; i < renewals->count; i++) {
        renewal_at(renewals, i)->is_requested = true;
        shortest_ms = MIN(shortest_ms, renewal_at(renewals, i)->lease_ms);
    }
    renewals->due_ms = steady_ms + lease_renewal_ms(shortest_ms);
    renewals->sent_ms = renewals->runtime->ops->lease_clock_ms(renewals->runtime);
    *out_count = renewals->count;
    return renewals->claims;
}

/* Return the task's renewal if it is in the last request, or NULL. */
static struct renewal *find_requested(const struct renewals *renewals, const char *task_id)
{
    size_t at = find(renewals, task_id);

    return at < renewals->count && renewal_at(renewals, at)->is_requested ? renewal_at(renewals, at)
                                                                          : NULL;
}

void renewals_finish(struct renewals *renewals, const Lease__RenewResponse *response)
{
    struct runtime *runtime = renewals->runtime;

    for (size_t i = 0; i < response->n_granted; i++) {
        struct renewal *renewal = find_requested(renewals, response->granted[i]);

        if (!renewal)
            continue;
        renewal->claim.is_held = true;
        runtime->ops->extend_lease(runtime, response->granted[i],
                                   lease_end_ms(renewals->sent_ms, renewal->lease_ms));
    }
    for (size_t i = 0; i < response->n_refused; i++) {
        if (!find_requested(renewals, response->refused[i]))
            continue;
        log_info("lease.ended task=%s", response->refused[i]);
        renewals_remove(renewals, response->refused[i]);
        renewals->refused(renewals->context, response->refused[i]);
    }
}
