#include "tests/sim/check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/command.pb-c.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/check_internal.h"

/* Causes come before consequences: the first checker to object to a fact names the violation. */
static const struct {
    const struct checker_type *type;
    const char *name;
} rows[] = {
#define ROW(type)                                                                                  \
    {                                                                                              \
        &(type), #type                                                                             \
    }
    ROW(check_agreement),   ROW(check_one_leader), ROW(check_majority),     ROW(check_growth),
    ROW(check_fence),       ROW(check_stopped),    ROW(check_one_place),    ROW(check_capacity),
    ROW(check_taking),      ROW(check_token),      ROW(check_acknowledged), ROW(check_lost_task),
    ROW(check_healthy),     ROW(check_leader),     ROW(check_pending),      ROW(check_spread),
    ROW(check_vanished),    ROW(check_desired),    ROW(check_level),        ROW(check_older),
    ROW(check_raised),      ROW(check_succession), ROW(check_drained),      ROW(check_messages),
    ROW(check_consumed),    ROW(check_published),  ROW(check_scheduled),    ROW(check_alarmed),
    ROW(check_delivered),   ROW(check_controlled), ROW(check_map_copies),   ROW(check_pool),
    ROW(check_experiments), ROW(check_backups),    ROW(check_metrics),      ROW(check_exclusive),
    ROW(check_held),        ROW(check_empty),      ROW(check_one_member),   ROW(check_member_order),
    ROW(check_grace),       ROW(check_flapping),   ROW(check_work),
#undef ROW
};

enum { TYPES = sizeof rows / sizeof *rows };

struct check {
    struct check_config config;
    struct picture picture;
    struct checker *checkers[TYPES];
    /* For each kind of fact, a NULL-terminated list of the checkers that want it. */
    struct checker *wants[FACT_KINDS][TYPES + 1];
    struct check_finding found;
    unsigned undecided;
    uint64_t leads_us;        /* When a manager last became leader. */
    uint64_t reserved_index;  /* The newest entry that may have changed reservations. */
    uint64_t inspected_index; /* Index of the last inspection of workers. */
};

struct check *check_new(const struct check_config *config)
{
    struct check *check = mem_new(struct check);

    check->config = *config;
    picture_init(&check->picture);
    for (size_t i = 0; i < TYPES; i++) {
        struct checker *checker = mem_zeroed(1, rows[i].type->size);

        checker->check = check;
        checker->type = rows[i].type;
        checker->name = rows[i].name;
        if (rows[i].type->init)
            rows[i].type->init(checker);
        check->checkers[i] = checker;
    }
    for (size_t kind = 0; kind < FACT_KINDS; kind++)
        for (size_t i = 0, count = 0; i < TYPES; i++)
            if (rows[i].type->kinds & FACT_BIT(kind))
                check->wants[kind][count++] = check->checkers[i];
    return check;
}

void check_free(struct check *check)
{
    if (!check)
        return;
    for (size_t i = 0; i < TYPES; i++) {
        if (rows[i].type->fini)
            rows[i].type->fini(check->checkers[i]);
        free(check->checkers[i]);
    }
    picture_fini(&check->picture);
    free(check->found.text);
    free(check);
}

/* Return whether a command places tasks or changes a worker's capacity. Commands that only free
 * resources need no inspection. */
static bool may_reserve(uint64_t kind)
{
    return kind == COMMAND__COMMAND__BODY_RUN_TASK || kind == COMMAND__COMMAND__BODY_PLACE_TASKS ||
           kind == COMMAND__COMMAND__BODY_REGISTER_WORKER;
}

static void note(struct check *check, const struct fact *fact)
{
    if (fact->kind == FACT_COMMITTED && may_reserve(fact->entry.kind) &&
        fact->entry.index > check->reserved_index)
        check->reserved_index = fact->entry.index;
    if (fact->kind == FACT_LEADS)
        check->leads_us = fact->at_us;
    if (fact->kind == FACT_SCAN_DONE && fact->at.index > check->inspected_index)
        check->inspected_index = fact->at.index;
}

void check_feed(struct check *check, const struct fact *fact)
{
    must(fact->kind < FACT_KINDS);
    if (fact->at_us > check->picture.now_us)
        check->picture.now_us = fact->at_us;
    for (struct checker **each = check->wants[fact->kind]; *each && !check->found.name; each++)
        (*each)->type->on_fact(*each, fact);
    note(check, fact);
    picture_add(&check->picture, fact);
}

enum check_inspection check_wants(const struct check *check, uint32_t manager)
{
    const struct seen_manager *seen = &check->picture.managers[manager % (FACT_MANAGERS_MAX + 1)];

    return check->reserved_index > check->inspected_index && seen->applied >= check->reserved_index
               ? CHECK_WORKERS
               : CHECK_NOTHING;
}

void check_finish(struct check *check)
{
    for (size_t i = 0; i < TYPES && !check->found.name; i++) {
        const struct checker_type *type = rows[i].type;

        if (type->finish)
            type->finish(check->checkers[i]);
        if (check->found.name && type->finish_name)
            check->found.name = type->finish_name;
    }
}

const struct check_finding *check_found(const struct check *check)
{
    return check->found.name ? &check->found : NULL;
}

unsigned check_undecided(const struct check *check)
{
    return check->undecided;
}

/* ---- for checkers */

const struct check_config *check_configuration(const struct checker *checker)
{
    return &checker->check->config;
}

struct picture *check_picture(const struct checker *checker)
{
    return &checker->check->picture;
}

void check_fail(struct checker *checker, const char *format, ...)
{
    struct check_finding *found = &checker->check->found;
    char text[512];
    va_list args;

    if (found->name)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    found->name = checker->type->name;
    found->checker = checker->name;
    found->text = mem_string(text);
    found->at_us = checker->check->picture.now_us;
}

void check_give_up(struct checker *checker)
{
    checker->check->undecided++;
}

bool check_is_undisturbed(const struct checker *checker, uint64_t since_us)
{
    const struct check *check = checker->check;

    return check->config.controlled_ms > 0 && check->picture.quiet && since_us > check->leads_us &&
           since_us > check->picture.quiet_us + check->config.leader_ms * 1000;
}

bool check_is_older(const struct checker *checker, uint64_t at_us, uint64_t ms)
{
    return check_picture(checker)->now_us - at_us > ms * 1000;
}

bool check_is_quiet_for(const struct checker *checker, uint64_t bound_ms)
{
    const struct picture *picture = check_picture(checker);

    return bound_ms > 0 && picture->quiet && check_is_older(checker, picture->quiet_us, bound_ms);
}

bool check_overdue(const struct checker *checker, uint64_t *since_us, bool wrong, uint64_t bound_ms)
{
    const struct picture *picture = check_picture(checker);

    if (!wrong || !picture->quiet || bound_ms == 0) {
        *since_us = 0;
        return false;
    }
    if (*since_us == 0 || *since_us < picture->quiet_us)
        *since_us = picture->now_us;
    return picture->now_us - *since_us > bound_ms * 1000;
}
