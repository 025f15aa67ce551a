#include "server/api/fis/tables.h"

#include <errno.h>
#include <stdio.h>

#include "proto/codec/message.h"
#include "server/api/fis/tables_write.h"
#include "server/api/operation.h"
#include "storage/record.h"

const struct record_table experiment_template_table = {
    TABLE_EXPERIMENT_TEMPLATE, &experiment__template__descriptor, .key = {0}};
const struct record_table experiment_table = {TABLE_EXPERIMENT, &experiment__experiment__descriptor,
                                              .key = {0}};

static int get(struct txn *txn, enum table table, const char *id, void *out)
{
    struct key key = {0};
    int r;

    key_add_text(&key, id);
    r = record_get(txn, table, &key, record_type(table), out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int put(struct txn *txn, enum table table, const char *id, const ProtobufCMessage *record)
{
    struct key key = {0};

    key_add_text(&key, id);
    return err_up(record_put(txn, table, &key, record));
}

static int get_of_experiment(struct txn *txn, enum table table, const char *id, void *out)
{
    return fis_id_is_valid(id, EXPERIMENT_PREFIX) ? get(txn, table, id, out) : TABLE_ABSENT;
}

int table_template(struct txn *txn, const char *id, Experiment__Template **out)
{
    return fis_id_is_valid(id, TEMPLATE_PREFIX) ? get(txn, TABLE_EXPERIMENT_TEMPLATE, id, out)
                                                : TABLE_ABSENT;
}

int table_put_template(struct txn *txn, const Experiment__Template *record)
{
    return err_up(put(txn, TABLE_EXPERIMENT_TEMPLATE, record->shown->id, &record->base));
}

int table_experiment(struct txn *txn, const char *id, Experiment__Experiment **out)
{
    return get_of_experiment(txn, TABLE_EXPERIMENT, id, out);
}

int table_put_experiment(struct txn *txn, const Experiment__Experiment *record)
{
    return err_up(put(txn, TABLE_EXPERIMENT, record->shown->id, &record->base));
}

int table_experiment_targets(struct txn *txn, const char *id, Experiment__Targets **out)
{
    return get_of_experiment(txn, TABLE_EXPERIMENT_TARGETS, id, out);
}

int table_put_experiment_targets(struct txn *txn, const char *id, const Experiment__Targets *record)
{
    return err_up(put(txn, TABLE_EXPERIMENT_TARGETS, id, &record->base));
}

int table_experiment_run(struct txn *txn, const char *id, Experiment__Run **out)
{
    return get_of_experiment(txn, TABLE_EXPERIMENT_RUN, id, out);
}

int table_put_experiment_run(struct txn *txn, const Experiment__Run *record)
{
    return err_up(put(txn, TABLE_EXPERIMENT_RUN, record->id, &record->base));
}

int table_del_experiment(struct txn *txn, const char *id)
{
    static const enum table tables[] = {TABLE_EXPERIMENT, TABLE_EXPERIMENT_TARGETS,
                                        TABLE_EXPERIMENT_RUN};

    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        scope(message_free) ProtobufCMessage *record = NULL;
        int r = get_of_experiment(txn, tables[i], id, &record);

        if (r == 0)
            r = table_del_named(txn, tables[i], id);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

int table_safety_lever(struct txn *txn, Fis__SafetyLeverState **out)
{
    int r = get(txn, TABLE_SAFETY_LEVER, LEVER_ID, out);

    if (r <= 0)
        return err_up(r);
    *out = (Fis__SafetyLeverState *)message_new(&fis__safety_lever_state__descriptor);
    (*out)->status = mem_string(LEVER_DISENGAGED);
    (*out)->reason = mem_string("It has never been engaged.");
    return 0;
}

int table_put_safety_lever(struct txn *txn, const Fis__SafetyLeverState *record)
{
    return err_up(put(txn, TABLE_SAFETY_LEVER, LEVER_ID, &record->base));
}

static int add_running(void *context, const char *id, const void *record)
{
    const Experiment__Run *run = record;
    struct running *running = context;

    if (run->has_ended)
        return WALK_CONTINUE;
    if (running->count == FIS_RUNNING)
        return err_new(-EUCLEAN);
    snprintf(running->ids[running->count++], sizeof *running->ids, "%s", id);
    return WALK_CONTINUE;
}

int table_running_experiments(struct txn *txn, struct running *out)
{
    out->count = 0;
    return err_up(table_named(txn, TABLE_EXPERIMENT_RUN, "", "", add_running, out));
}

int table_fis_tagged(struct txn *txn, const char *arn, struct fis_tagged *out)
{
    int r = table_template(txn, fis_id_from_arn(arn, "experiment-template"), &out->template);

    if (r > 0)
        r = table_experiment(txn, fis_id_from_arn(arn, "experiment"), &out->experiment);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    out->tags = out->template ? &out->template->shown->tags : &out->experiment->shown->tags;
    out->count = out->template ? &out->template->shown->n_tags : &out->experiment->shown->n_tags;
    return 0;
}

void fis_tagged_fini(struct fis_tagged *tagged)
{
    template_record_free(tagged->template);
    experiment_record_free(tagged->experiment);
}
