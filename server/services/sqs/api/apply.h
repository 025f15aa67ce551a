/*
 * Shared by the files that apply ChangeQueue. Requests have already been validated (validate.c).
 */
#pragma once

#include "proto/sqs_state.pb-c.h"
#include "server/services/sqs/api/errors.h"
#include "server/services/sqs/api/store.h"

/* Refuse the command. Takes ownership of `problem`. */
static inline int queue_refuse(struct apply *a, Command__Problem *problem)
{
    problem_free(a->result->problem);
    a->result->problem = problem;
    return APPLY_REFUSED;
}

/* Open the queue that a request names, or refuse the command. */
int apply_open_queue(struct apply *a, const char *url, struct store *out);
/* Write the queue's record after its attributes have changed. */
int apply_modified_queue(struct store *store);

/* The failed entries of a batch. Their strings live until the command ends. */
struct failures {
    Sqs__BatchResultErrorEntry entries[QUEUE_BATCH], *list[QUEUE_BATCH];
    size_t count;
};

/* Takes ownership of `problem`. */
void failures_add(struct apply *a, struct failures *failures, char *id, Command__Problem *problem);

/* Apply one operation's request and set the response. */
typedef int queue_applier(struct apply *a, const void *message);
queue_applier apply_send_message, apply_send_message_batch;              /* send.c */
queue_applier apply_receive_message;                                     /* receive.c */
queue_applier apply_delete_message, apply_delete_message_batch;          /* receipts.c */
queue_applier apply_change_visibility, apply_change_visibility_batch;    /* receipts.c */
queue_applier apply_add_queue_permission, apply_remove_queue_permission; /* permissions.c */
queue_applier apply_start_move_task, apply_cancel_move_task;             /* move_tasks.c */

/* Continue the queue's move task, if one is running, and schedule upkeep for its next messages.
 * Each moved message decrements *steps. */
int move_task_advance(struct store *store, size_t *steps);
/* Mark the running move task, if any, as completed. Changes only the in-memory record. */
void move_task_complete(State__Queue *queue);
