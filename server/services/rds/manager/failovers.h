/*
 * The controller that runs the elections of replicated PostgreSQL instances (election.h). It runs
 * after each command, so a report or a lost worker is acted on at once.
 */
#pragma once

#include "server/manager/controllers/controller.h"
#include "server/services/rds/api/tables.h"

struct controller *failovers_new(void);

/* Get the instance's next AdvanceReplication. *out stays NULL if there is none; the caller frees
 * it. */
int db_plan_election(struct txn *txn, const Database__Instance *instance, uint64_t now_ms,
                     ProtobufCMessage **out);
