/*
 * apply_world.h with a service that shifts traffic, and the scheduler's steps.
 */
#pragma once

#include "tests/unit/apply_world.h"

static uint64_t service;

static inline uint64_t primary(void)
{
    State__Service *record = service_of(service);
    uint64_t seq = record->primary_deployment_seq;

    state__service__free_unpacked(record, NULL);
    return seq;
}

static inline uint64_t shifting(void)
{
    State__Service *record = service_of(service);
    uint64_t seq = record->shifting_deployment_seq;

    state__service__free_unpacked(record, NULL);
    return seq;
}

static inline State__ServiceDeployment *record_of(uint64_t seq)
{
    State__ServiceDeployment *record;

    ck_assert_int_eq(table_service_deployment(w.txn, service, seq, &record), 0);
    return record;
}

static inline void note(Command__ShiftStep *step, uint64_t completed)
{
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;

    body.service_seq = service;
    body.completed_deployment_seq = completed;
    body.shift = step;
    APPLY(NOTE_SERVICE, note_service, &body);
    ck_assert_done();
}

/* Step to `stage` from the current one. Test traffic goes to the new revision from the test traffic
 * stage on. */
static inline void step_to(State__ShiftStage stage, uint32_t production, bool back,
                           Command__ShiftEnd end)
{
    Command__ShiftStep step = COMMAND__SHIFT_STEP__INIT;
    State__ServiceDeployment *record = record_of(shifting());

    step.from_step = record->shift->step;
    step.stage = stage;
    step.production = production;
    step.test = !back && stage >= STATE__SHIFT_STAGE__SHIFT_TEST_TRAFFIC_SHIFT ? 1000 : production;
    step.back = back;
    step.end = end;
    state__service_deployment__free_unpacked(record, NULL);
    note(&step, 0);
}

#define GO(stage, production)   step_to(STATE__SHIFT_STAGE__SHIFT_##stage, production, false, 0)
#define BACK(stage, production) step_to(STATE__SHIFT_STAGE__SHIFT_##stage, production, true, 0)
#define END(how)                step_to(0, 0, false, COMMAND__SHIFT_END__SHIFT_END_##how)
