/*
 * Keeps commands out of the log for a while after a similar one was skipped (core_fatal.c).
 *
 * Clients retry an unanswered request, and each retry would crash the managers, so the identical
 * request is refused for a while. Managers retry their own commands with different contents each
 * time, so all commands of that kind are paused, and for longer if it happens again.
 *
 * The settings list the skipped entries and the log still has them, so any leader can do this.
 */
#include <string.h>

#include "proto/codec/outline.h"
#include "proto/codec/problem.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"

enum {
    REFUSED_MS = 10 * 60 * 1000,
    PAUSE_MS = 5000,
    PAUSE_DOUBLES = 4, /* Maximum number of times that the pause doubles. */
};

void core_quarantine_fini(struct core *core)
{
    for (size_t i = 0; i < core->quarantine.count; i++)
        buffer_fini(&core->quarantine.items[i].request);
    core->quarantine.count = 0;
}

/* An entry that is no longer in the log is too old to matter. */
static int add(struct core *core, struct txn *txn, const State__PassedEntry *entry)
{
    struct quarantined *item = &core->quarantine.items[core->quarantine.count];
    struct log_entry logged;
    struct outline outline;
    int r = log_get(txn, entry->index, &logged);

    if (r != 0 || logged.term != entry->term)
        return r < 0 ? err_up(r) : 0;
    outline_read(logged.data, &outline);
    *item = (struct quarantined){
        .index = entry->index, .body = entry->command, .since_ms = entry->time_ms};
    buffer_append(&item->request, outline.request.base, outline.request.len);
    core->quarantine.count++;
    return 0;
}

int core_quarantine_load(struct core *core, struct txn *txn)
{
    State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);

    core_quarantine_fini(core);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    for (size_t i = 0; i < settings->n_passed && i < LIMIT_PASSED_ENTRIES && r == 0; i++)
        r = add(core, txn, settings->passed[i]);
    state__settings__free_unpacked(settings, NULL);
    return err_up(r);
}

/* Checks both directions, because this clock may be far behind the one that dated the entry, and
 * nothing should wait for it to catch up. */
static bool is_within(const struct core *core, const struct quarantined *item, uint64_t ms)
{
    return core->turn.wall_ms < item->since_ms + ms && item->since_ms < core->turn.wall_ms + ms;
}

static bool is_same(const struct buffer *request, const struct bytes *other)
{
    return request->len == other->len &&
           (other->len == 0 || memcmp(request->base, other->base, other->len) == 0);
}

static void refuse(struct proposal *proposal, const struct quarantined *item)
{
    proposal->result = mem_new(Command__CommandResult);
    command__command_result__init(proposal->result);
    proposal->result->problem =
        problem_new(COMMAND__ERROR_CODE__ERROR_CLIENT,
                    "This request crashed the managers that executed it, because of a bug in Cais "
                    "(log entry %llu): it is refused for ten minutes. Change it, or report it.",
                    (unsigned long long)item->index);
}

static bool is_refused(const struct core *core, struct proposal *proposal,
                       const struct outline *outline)
{
    for (size_t i = 0; i < core->quarantine.count; i++) {
        const struct quarantined *item = &core->quarantine.items[i];

        if (item->body != outline->body || !is_within(core, item, REFUSED_MS) ||
            !is_same(&item->request, &outline->request))
            continue;
        refuse(proposal, item);
        return true;
    }
    return false;
}

static bool is_paused(const struct core *core, uint32_t body)
{
    const struct quarantined *newest = NULL;
    unsigned times = 0;

    for (size_t i = 0; i < core->quarantine.count; i++) {
        const struct quarantined *item = &core->quarantine.items[i];

        if (item->body != body || !is_within(core, item, REFUSED_MS))
            continue;
        newest = item;
        times++;
    }
    if (!newest)
        return false;
    times = times - 1 < PAUSE_DOUBLES ? times - 1 : PAUSE_DOUBLES;
    return is_within(core, newest, (uint64_t)PAUSE_MS << times);
}

bool core_quarantines(const struct core *core, struct proposal *proposal)
{
    struct outline outline;

    if (core->quarantine.count == 0)
        return false;
    outline_read((struct bytes){proposal->command.base, proposal->command.len}, &outline);
    /* Target verdicts are submitted as a call, but in batches. To refuse the first verdict would
     * hold back those of all other targets too. */
    if (!proposal->call || outline.body == COMMAND__COMMAND__BODY_REPORT_TARGETS)
        return is_paused(core, outline.body);
    return is_refused(core, proposal, &outline);
}
