#include "server/migrations/state/migrations.h"

#include <errno.h>
#include <sys/param.h>

#include "server/api/ecs/tables.h"
#include "server/api/state/tables_write.h"
#include "server/base/endian.h"
#include "server/migrations/state/default_group.h"
#include "server/migrations/state/lacking_rights.h"
#include "server/migrations/state/steps.h"
#include "server/migrations/state/unverified_mail.h"
#include "server/migrations/state/volume_writers.h"

enum { RECORDS_PER_COMMAND = 100 };

/* A step either runs within RaiseLevel, if a quota bounds its work, or converts the records of a
 * table that is keyed by seq, in later commands. Timers store the index of a step, so only append.
 */
static const struct step {
    enum level_change level;
    int (*run)(struct apply *a);
    bool runs_on_bootstrap;
    const struct record_table *table;
    int (*convert)(struct apply *a, const void *record);
} steps[] = {
    {LEVEL_NETWORK_MAP, .run = start_network_map, .runs_on_bootstrap = true},

    {LEVEL_ALARM_PARENTS, .run = index_composite_alarms},
    {LEVEL_COMPACT_TASKS, .run = task_migration_begin},
    {LEVEL_REFERENCES, .run = index_references, .runs_on_bootstrap = true},

    {LEVEL_DEFAULT_GROUP, .run = keep_listeners_open},
    {LEVEL_DEFAULT_GROUP, .run = keep_ports_and_mounts_open},
    {LEVEL_ENCRYPTION, .run = keep_repositories_encryption},
    {LEVEL_UNMARKED_RECORDS, .run = store_open_default_group},
    {LEVEL_UNMARKED_RECORDS, .run = unmark_load_balancers},
    {LEVEL_UNMARKED_RECORDS, .run = unmark_certificates},
    {LEVEL_UNMARKED_RECORDS, .run = tag_classless_db_instances},
    {LEVEL_UNMARKED_RECORDS, .table = &ecs_service_table, .convert = migrate_service},
    {LEVEL_UNMARKED_RECORDS, .table = &cluster_table, .convert = migrate_cluster},
    {LEVEL_VERIFIED_TLS, .run = keep_unverified_mail},
    {LEVEL_TASK_ENCRYPTION, .run = encrypt_tasks_when_ready},
    {LEVEL_CLOSED_TO_OUTSIDERS, .run = keep_dns_for_namespaces},
    {LEVEL_CLOSED_TO_OUTSIDERS, .run = keep_dns_for_balancers},
    {LEVEL_CLOSED_TO_OUTSIDERS, .run = keep_http_for_receivers},
    {LEVEL_CLOSED_TO_OUTSIDERS, .table = &ecs_service_table, .convert = keep_http_for_service},
    {LEVEL_ONE_WRITER, .run = keep_volumes_writers},
    {LEVEL_TASK_RIGHTS, .run = keep_task_roles_unchecked},
};

enum { STEP_COUNT = sizeof steps / sizeof *steps };

int migrations_bootstrap(struct apply *a, uint32_t level)
{
    int r = 0;

    for (size_t i = 0; i < STEP_COUNT && r == 0; i++)
        if (steps[i].runs_on_bootstrap && steps[i].level <= level)
            r = steps[i].run(a);
    return err_up(r);
}

/* The position is in a timer, so any leader continues. */
static int continue_after(struct apply *a, size_t step_index, uint64_t seq)
{
    const struct state_timer timer = {MAX(a->now_ms, 1), TIMER_MIGRATION, step_index, seq};

    return err_up(state_timer_set(a->txn, &timer, true));
}

int apply_raise_level(struct apply *a, const void *message)
{
    const Command__RaiseLevel *body = message;
    const State__Settings *current;
    State__Settings raised;
    int r = apply_settings(a, &current);

    if (r < 0)
        return err_up(r);
    if (!a->settings)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The level cannot be raised before the cluster is bootstrapped.");
    if (body->level <= current->level)
        return 0;
    apply_changed(a, CHANGE_LEVEL, body->level);
    for (size_t i = 0; i < STEP_COUNT && r == 0; i++)
        if (current->level < steps[i].level && steps[i].level <= body->level)
            r = steps[i].run ? steps[i].run(a) : continue_after(a, i, 0);
    raised = *current; /* The rest of this command is still applied at the old level. */
    raised.level = body->level;
    return err_up(r < 0 ? r : table_put_settings(a->txn, &raised));
}

int migration_resume(struct apply *a, const struct state_timer *timer)
{
    const struct step *step = timer->owner < STEP_COUNT ? &steps[timer->owner] : NULL;
    scope(scan_fini) struct scan scan = {0};
    const void *record;

    if (!step || !step->table)
        return err_new(-EUCLEAN);
    scan = scan_all(a->txn, step->table);
    scan.key = key_number(timer->seq);
    scan.error = state_timer_set(a->txn, timer, false);
    for (size_t count = 1; scan_next(&scan, &record); count++) {
        scan.error = step->convert(a, record);
        if (scan.error == 0 && count == RECORDS_PER_COMMAND)
            return err_up(continue_after(a, timer->owner, be64_get(scan.key.at)));
    }
    return err_up(scan.error);
}
