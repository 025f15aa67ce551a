/*
 * Derives the facts about members and volumes from applied commands: FACT_MEMBER, FACT_CLAIMED and
 * FACT_DISCARDED.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "storage/env/env.h"
#include "tests/sim/fact.h"

struct world;

/* Zero it and set `world`. */
struct stateful_facts {
    struct world *world;
    /* The members' tasks that are not STOPPED, highest number first. */
    struct member_task {
        uint64_t seq;
        struct fact last; /* The last FACT_MEMBER about it. */
    } * tasks;
    size_t count;
};

void stateful_facts_fini(struct stateful_facts *facts);

/* As workload_type.applied. */
void stateful_facts_applied(struct stateful_facts *facts, const Command__Command *command,
                            struct txn *txn);
