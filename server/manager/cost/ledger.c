/*
 * Sets add up their counts and sums and keep their least and greatest value, so one series holds
 * several figures, and a year of an account is found in three reads of each file:
 *
 *     series     count            sum               min            max
 *     TASKS      task seconds     measured seconds  first second   last second
 *     CPU        reserved         used              0              peak of one task
 *     MEMORY     the same
 *     GPU        reserved         0                 0              0
 *     RECORDED   seconds          0                 first second   last second
 *
 * A series' key is its letter and the account's text.
 */
#include "server/manager/cost/ledger.h"

#include <errno.h>
#include <math.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/limits/names.h"
#include "server/api/operator/cost/range.h"

enum series { TASKS = 't', CPU = 'c', MEMORY = 'm', GPU = 'g', RECORDED = 'r' };

enum { ACCOUNT_BYTES_MOST = 4 * LIMIT_NAME_CHARS, STRETCH_MOST_S = 60 };

/* Stretches are kept for longer than a manager asks for what it has missed. Days are merged early,
 * since a report of a year reads every file of them. */
const struct metric_ladder ledger_ladder = {
    3,
    {{1, 6 * COST_HOUR_S, 16, 0},
     {COST_HOUR_S, (COST_HOURS_KEPT_DAYS + 1) * COST_DAY_S, 16, 2},
     {COST_DAY_S, (COST_KEPT_DAYS + 1) * COST_DAY_S, 4, 6}}};

/* ---- accounts */

/* Only the zone may have any character, so it comes last. */
void ledger_account_print(const struct ledger_account *account, struct buffer *out)
{
    buffer_append_format(out, "%s %s %s %s %s %s", account->cluster,
                         account->is_service ? "service" : "family", account->name,
                         account->launch_type, account->spot ? "spot" : "-", account->zone);
}

bool ledger_account_parse(char *text, struct ledger_account *out)
{
    const char *words[5];

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        words[i] = strsep(&text, " ");
    if (!text)
        return false;
    *out = (struct ledger_account){.cluster = words[0],
                                   .is_service = strcmp(words[1], "service") == 0,
                                   .name = words[2],
                                   .launch_type = words[3],
                                   .spot = strcmp(words[4], "spot") == 0,
                                   .zone = text};
    return true;
}

/* Borrowed until the buffer changes. */
static struct bytes key_of(enum series series, const char *account, struct buffer *room)
{
    buffer_clear(room);
    buffer_append(room, &(char){(char)series}, 1);
    buffer_append_text(room, account);
    return (struct bytes){room->base, room->len};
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

void ledger_accounts(struct metric_store *ledger, uint32_t since_s, struct buffer *out)
{
    metric_store_each(ledger, list_account, &(struct listing_accounts){since_s, out});
}

/* ---- keeping */

/* False: there was no room. */
static bool keep_set(struct metric_store *ledger, enum series series, const char *account,
                     const struct metric_set *set)
{
    scope(buffer_fini) struct buffer key = {0};

    return metric_store_add_once(ledger, key_of(series, account, &key), set) != METRIC_STORE_FULL;
}

static bool keep_entry(struct metric_store *ledger, const Metrics__Ledger *told,
                       const Metrics__LedgerEntry *entry)
{
    const struct {
        enum series series;
        double count, sum, min, max;
    } rows[] = {
        {TASKS, (double)entry->task_ms / 1000, (double)entry->measured_ms / 1000, told->from_s,
         told->to_s},
        {CPU, (double)entry->cpu, (double)entry->used_cpu, 0, entry->peak_cpu},
        {MEMORY, (double)entry->memory, (double)entry->used_memory, 0, entry->peak_memory},
        {GPU, (double)entry->gpu_ms / 1000, 0, 0, 0},
    };
    bool is_kept = true;

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].count > 0 || rows[i].sum > 0)
            is_kept &= keep_set(ledger, rows[i].series, entry->account,
                                &(struct metric_set){.at_s = told->from_s,
                                                     .count = rows[i].count,
                                                     .sum = rows[i].sum,
                                                     .min = rows[i].min,
                                                     .max = rows[i].max});
    return is_kept;
}

static bool is_well_formed(const Metrics__Ledger *told)
{
    for (size_t i = 0; i < told->n_entries; i++)
        if (!told->entries[i]->account || strlen(told->entries[i]->account) > ACCOUNT_BYTES_MOST)
            return false;
    return told->from_s < told->to_s && told->to_s - told->from_s <= STRETCH_MOST_S;
}

int ledger_keep(struct metric_store *ledger, const Metrics__Ledger *told)
{
    const struct metric_set recorded = {.at_s = told->from_s,
                                        .count = told->to_s - told->from_s,
                                        .min = told->from_s,
                                        .max = told->to_s};
    bool is_whole = !told->is_partial;

    if (!is_well_formed(told))
        return err_new(-EPROTO);
    for (size_t i = 0; i < told->n_entries; i++)
        is_whole &= keep_entry(ledger, told, told->entries[i]);
    return is_whole && keep_set(ledger, RECORDED, "", &recorded) ? 0 : err_new(-ENOSPC);
}

/* ---- reading */

void ledger_amounts_add(struct ledger_amounts *sum, const struct ledger_amounts *other)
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

static struct ledger_amounts amounts_of(enum series series, const struct metric_set *set)
{
    switch (series) {
    case TASKS:
        return (struct ledger_amounts){.task_s = set->count,
                                       .measured_s = set->sum,
                                       .first_s = second_of(set->min),
                                       .last_s = second_of(set->max)};
    case CPU:
        return (struct ledger_amounts){.reserved_s[PRICED_VCPU] = set->count / LEDGER_UNITS,
                                       .used_vcpu_s = set->sum / LEDGER_UNITS,
                                       .peak_cpu = set->max};
    case MEMORY:
        return (struct ledger_amounts){.reserved_s[PRICED_GB] = set->count / LEDGER_UNITS,
                                       .used_gb_s = set->sum / LEDGER_UNITS,
                                       .peak_memory = set->max};
    default:
        return (struct ledger_amounts){.reserved_s[PRICED_GPU] = set->count};
    }
}

void ledger_read(struct metric_store *ledger, const char *account, const struct metric_range *range,
                 void (*each)(void *context, uint32_t at_s, const struct ledger_amounts *part),
                 void *context)
{
    static const enum series all[] = {TASKS, CPU, MEMORY, GPU};
    scope(buffer_fini) struct buffer key = {0};

    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        scope(metric_sets_fini) struct metric_sets sets = {0};

        metric_store_read(ledger, key_of(all[i], account, &key), range, &sets);
        for (size_t n = 0; n < sets.count; n++) {
            const struct ledger_amounts part = amounts_of(all[i], &sets.items[n]);

            each(context, sets.items[n].at_s, &part);
        }
    }
}

void ledger_recorded(struct metric_store *ledger, const struct metric_range *range,
                     struct metric_sets *out)
{
    scope(buffer_fini) struct buffer key = {0};

    metric_store_read(ledger, key_of(RECORDED, "", &key), range, out);
}
