/*
 * The bus, for use within apply only: the events waiting for the leader to match them against the
 * rules, and the record that all rules and schedules share.
 *
 * An event is stored only if some rule listens to its kind. It holds copies of the records at that
 * moment rather than JSON, which the leader builds off the core thread. An event that does not fit
 * is dropped and counted.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/apply_internal.h"
#include "server/services/events/api/tables.h"

/* Get the shared record for modification. It is written when the command ends, and is borrowed
 * until then. */
int bus_hold(struct apply *a, State__Bus **out);

/* Update the listener counts for a rule that changes from `kinds_before` to `kinds`. */
int bus_listen(struct apply *a, uint32_t kinds_before, uint32_t kinds);

/* Record an ECS event, copying the arguments. `text` is as in state.BusEvent. Failures are reported
 * by bus_write(). */
void bus_note_task(struct apply *a, const State__Task *task, const State__TaskStatus *status);
void bus_note_instance(struct apply *a, const State__Worker *worker, bool connected);
void bus_note_service(struct apply *a, const State__Service *service, enum state_change_type type,
                      const char *id, const char *text);

enum bus_outcome {
    BUS_FULL = 1,
};

/* Add a copy of a user's event immediately. Return an enum bus_outcome, which the caller must not
 * propagate. */
int bus_put(struct apply *a, const Events__PutEventsEntry *entry, const char *id);

/* Remove the oldest events, from `first` to `last`. Return TABLE_ABSENT if these are not the
 * oldest. */
int bus_remove_oldest(struct apply *a, uint64_t first, uint64_t last);

/* Write the recorded events and the shared record. This is the command's last step. */
int bus_write(struct apply *a);
void held_bus_free(struct held_bus *held); /* Accepts NULL. */
