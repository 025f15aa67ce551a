/*
 * Derives facts about the queues of queue_user.h from commands and their results.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "storage/env/env.h"
#include "tests/sim/fact.h"

enum { QUEUE_FACTS_QUEUES = 4 };

/* Return the queue's name, a static string. `queue` is a set of FACT_QUEUE_ bits. */
const char *queue_facts_name(uint64_t queue);

struct queue_listener {
    void (*report)(void *context, const struct fact *fact);
    void *context;
    uint32_t node;
};

/* Report the facts of an applied ChangeQueue or AdvanceQueues. txn shows the tables after the
 * command. */
void queue_facts_applied(const struct queue_listener *to, const Command__Command *command,
                         const Command__CommandResult *result, struct txn *txn);

/* Return the message id in a SendMessage response. */
struct fact_id queue_facts_sent_id(const Command__CommandResult *result);
