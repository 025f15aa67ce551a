/* Log entries that are skipped ("passed over") because applying them crashed a majority of
 * managers. */
#include <errno.h>

#include "proto/codec/outline.h"
#include "proto/limits/consensus.h"
#include "server/api/operator/api.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"

static bool is_passed(const State__Settings *settings, uint64_t index, uint64_t term)
{
    for (size_t i = 0; i < settings->n_passed; i++)
        if (settings->passed[i]->index == index && settings->passed[i]->term == term)
            return true;
    return false;
}

/* Write the settings with `entry` added, dropping the oldest entry if the list is full. */
static int put_passed(struct txn *txn, const State__Settings *current, State__PassedEntry *entry)
{
    State__PassedEntry *kept[LIMIT_PASSED_ENTRIES];
    State__Settings settings = *current;
    size_t skipped = current->n_passed < LIMIT_PASSED_ENTRIES
                         ? 0
                         : current->n_passed - (LIMIT_PASSED_ENTRIES - 1);

    settings.passed = kept;
    settings.n_passed = 0;
    for (size_t i = skipped; i < current->n_passed; i++)
        kept[settings.n_passed++] = current->passed[i];
    kept[settings.n_passed++] = entry;
    return err_up(table_put_settings(txn, &settings));
}

int apply_passed(struct txn *txn, uint64_t index, uint64_t term, struct bytes command)
{
    State__PassedEntry entry = STATE__PASSED_ENTRY__INIT;
    State__Settings *settings = NULL;
    struct outline outline;
    int r = table_settings(txn, &settings);

    if (r != 0) /* The first command creates the settings, and no entry is skipped before that. */
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    outline_read(command, &outline);
    entry.index = index;
    entry.term = term;
    entry.command = outline.body;
    entry.time_ms = outline.time_ms;
    r = put_passed(txn, settings, &entry);
    state__settings__free_unpacked(settings, NULL);
    return err_up(r);
}

/* Managers that crashed at the entry waited for this command before continuing. A manager that did
 * apply the entry has different tables from theirs, and must not continue with them. */
int apply_pass_over(struct apply *a, const void *message)
{
    const Command__PassOver *body = message;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    if (body->index >= a->index)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Only an earlier entry can be skipped.");
    if (!is_passed(settings, body->index, body->term))
        apply_changed(a, CHANGE_DIFFERS, body->index);
    return 0;
}
