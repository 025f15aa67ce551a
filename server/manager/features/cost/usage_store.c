/*
 * Sets add up their counts and sums and keep their minimum and maximum, so one series holds several
 * values, and a year of an account takes three reads of each file:
 *
 *     series     count            sum               min            max
 *     TASKS      task seconds     measured seconds  first second   last second
 *     CPU        reserved         used              0              peak of one task
 *     MEMORY     the same
 *     GPU        reserved         0                 0              0
 *     RECORDED   seconds          0                 first second   last second
 *
 * A series' key is its letter followed by the account's string.
 */
#include "server/manager/features/cost/usage_store.h"

#include <errno.h>
#include <math.h>
#include <string.h>

#include "proto/limits/names.h"
#include "server/api/operator/cost/range.h"
#include "server/base/err.h"

enum series { TASKS = 't', CPU = 'c', MEMORY = 'm', GPU = 'g', RECORDED = 'r' };

enum { ACCOUNT_BYTES_MAX = 4 * LIMIT_NAME_CHARS, INTERVAL_MAX_S = 60 };

/* Intervals are kept for longer than a manager's catch-up reaches back. Days are merged early,
 * because a yearly report reads all of their files. */
const struct metric_tiers usage_store_ladder = {
    3,
    {{1, 6 * COST_HOUR_S, 16, 0},
     {COST_HOUR_S, (COST_HOURS_KEPT_DAYS + 1) * COST_DAY_S, 16, 2},
     {COST_DAY_S, (COST_KEPT_DAYS + 1) * COST_DAY_S, 4, 6}}};

/* ---- accounts */

/* Only the zone may contain any character, so it comes last. */
void usage_account_print(const struct usage_account *account, struct buffer *out)
{
    buffer_append_format(out, "%s %s %s %s %s %s", account->cluster,
                         account->is_service ? "service" : "family", account->name,
                         account->launch_type, account->spot ? "spot" : "-", account->zone);
}

bool usage_account_parse(char *text, struct usage_account *out)
{
    const char *fields[5];

    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        fields[i] = strsep(&text, " ");
    if (!text)
        return false;
    *out = (struct usage_account){.cluster = fields[0],
                                  .is_service = strcmp(fields[1], "service") == 0,
                                  .name = fields[2],
                                  .launch_type = fields[3],
                                  .spot = strcmp(fields[4], "spot") == 0,
                                  .zone = text};
    return true;
}

/* The result is valid until the buffer changes. */
static struct bytes key_of(enum series series, const char *account, struct buffer *storage)
{
    buffer_clear(storage);
    buffer_append(storage, &(char){(char)series}, 1);
    buffer_append_text(storage, account);
    return (struct bytes){storage->base, storage->len};
}

struct listing_accounts {
    uint32_t since_s;
    struct buffer *out;
};

static void list_account(void *context, struct bytes key, uint32_t newest_s)
{
    const struct listing_accounts *listing = context;
    const char *text = key.base;

    if (text[0] != TASKS || newest_s < listing->since_s)
        return;
    buffer_append(listing->out, text + 1, key.len - 1);
    buffer_append(listing->out, "", 1);
}

void usage_store_accounts(struct metric_store *store, uint32_t since_s, struct buffer *out)
{
    metric_store_each(store, list_account, &(struct listing_accounts){since_s, out});
}

/* ---- storing */

/* Returns false if the store is full. */
static bool store_set(struct metric_store *store, enum series series, const char *account,
                      const struct metric_set *set)
{
    scope(buffer_fini) struct buffer key = {0};

    return metric_store_add_once(store, key_of(series, account, &key), set) != METRIC_STORE_FULL;
}

static bool store_entry(struct metric_store *store, const Metrics__Ledger *message,
                        const Metrics__LedgerEntry *entry)
{
    const struct {
        enum series series;
        double count, sum, min, max;
    } rows[] = {
        {TASKS, (double)entry->task_ms / 1000, (double)entry->measured_ms / 1000, message->from_s,
         message->to_s},
        {CPU, (double)entry->cpu, (double)entry->used_cpu, 0, entry->peak_cpu},
        {MEMORY, (double)entry->memory, (double)entry->used_memory, 0, entry->peak_memory},
        {GPU, (double)entry->gpu_ms / 1000, 0, 0, 0},
    };
    bool is_stored = true;

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].count > 0 || rows[i].sum > 0)
            is_stored &= store_set(store, rows[i].series, entry->account,
                                   &(struct metric_set){.at_s = message->from_s,
                                                        .count = rows[i].count,
                                                        .sum = rows[i].sum,
                                                        .min = rows[i].min,
                                                        .max = rows[i].max});
    return is_stored;
}

static bool is_well_formed(const Metrics__Ledger *message)
{
    for (size_t i = 0; i < message->n_entries; i++)
        if (!message->entries[i]->account ||
            strlen(message->entries[i]->account) > ACCOUNT_BYTES_MAX)
            return false;
    return message->from_s < message->to_s && message->to_s - message->from_s <= INTERVAL_MAX_S;
}

int usage_store_add(struct metric_store *store, const Metrics__Ledger *message)
{
    const struct metric_set recorded = {.at_s = message->from_s,
                                        .count = message->to_s - message->from_s,
                                        .min = message->from_s,
                                        .max = message->to_s};
    bool is_complete = !message->is_partial;

    if (!is_well_formed(message))
        return err_new(-EPROTO);
    for (size_t i = 0; i < message->n_entries; i++)
        is_complete &= store_entry(store, message, message->entries[i]);
    return is_complete && store_set(store, RECORDED, "", &recorded) ? 0 : err_new(-ENOSPC);
}

/* ---- reading */

void usage_amounts_add(struct usage_amounts *sum, const struct usage_amounts *other)
{
    sum->task_s += other->task_s;
    sum->measured_s += other->measured_s;
    for (size_t i = 0; i < PRICED_COUNT; i++)
        sum->reserved_s[i] += other->reserved_s[i];
    sum->used_vcpu_s += other->used_vcpu_s;
    sum->used_gb_s += other->used_gb_s;
    sum->peak_cpu = other->peak_cpu > sum->peak_cpu ? other->peak_cpu : sum->peak_cpu;
    sum->peak_memory =
        other->peak_memory > sum->peak_memory ? other->peak_memory : sum->peak_memory;
    if (other->last_s == 0)
        return;
    if (sum->last_s == 0 || other->first_s < sum->first_s)
        sum->first_s = other->first_s;
    sum->last_s = other->last_s > sum->last_s ? other->last_s : sum->last_s;
}

static uint32_t second_of(double value)
{
    return (uint32_t)fmin(fmax(value, 0), UINT32_MAX);
}

static struct usage_amounts amounts_of(enum series series, const struct metric_set *set)
{
    switch (series) {
    case TASKS:
        return (struct usage_amounts){.task_s = set->count,
                                      .measured_s = set->sum,
                                      .first_s = second_of(set->min),
                                      .last_s = second_of(set->max)};
    case CPU:
        return (struct usage_amounts){.reserved_s[PRICED_VCPU] = set->count / USAGE_STORE_UNITS,
                                      .used_vcpu_s = set->sum / USAGE_STORE_UNITS,
                                      .peak_cpu = set->max};
    case MEMORY:
        return (struct usage_amounts){.reserved_s[PRICED_GB] = set->count / USAGE_STORE_UNITS,
                                      .used_gb_s = set->sum / USAGE_STORE_UNITS,
                                      .peak_memory = set->max};
    default:
        return (struct usage_amounts){.reserved_s[PRICED_GPU] = set->count};
    }
}

void usage_store_read(struct metric_store *store, const char *account,
                      const struct metric_range *range,
                      void (*each)(void *context, uint32_t at_s, const struct usage_amounts *part),
                      void *context)
{
    static const enum series all[] = {TASKS, CPU, MEMORY, GPU};
    scope(buffer_fini) struct buffer key = {0};

    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        scope(metric_sets_fini) struct metric_sets sets = {0};

        metric_store_read(store, key_of(all[i], account, &key), range, &sets);
        for (size_t n = 0; n < sets.count; n++) {
            const struct usage_amounts part = amounts_of(all[i], &sets.items[n]);

            each(context, sets.items[n].at_s, &part);
        }
    }
}

void usage_store_recorded(struct metric_store *store, const struct metric_range *range,
                          struct metric_sets *out)
{
    scope(buffer_fini) struct buffer key = {0};

    metric_store_read(store, key_of(RECORDED, "", &key), range, out);
}
