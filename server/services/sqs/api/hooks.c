/* Checks that Cais can evaluate the policies of queues (iam/unsupported.h). */
#include "server/api/hooks.h"
#include "server/api/iam/unsupported.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/services/sqs/api/api.h"
#include "server/services/sqs/api/errors.h"
#include "server/services/sqs/api/tables.h"

static Command__Problem *queue_problem_of(Ecs__MapEntry *const *entries, size_t count)
{
    scope(text_free) char *error = policy_attribute_refusal(entries, count);

    return error ? queue_problem(SQS_ATTRIBUTE_VALUE, "Invalid value for the parameter Policy: %s",
                                 error)
                 : NULL;
}

Command__Problem *check_queue_policy(const ProtobufCMessage *request)
{
    const Sqs__CreateQueueRequest *create = (const void *)request;
    const Sqs__SetQueueAttributesRequest *set = (const void *)request;

    return request->descriptor == &sqs__create_queue_request__descriptor
               ? queue_problem_of(create->attributes, create->n_attributes)
               : queue_problem_of(set->attributes, set->n_attributes);
}

static int search_queues(struct txn *txn, const struct policy_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &queue_table);
    const State__Queue *queue;

    while (scan_next(&scan, &queue))
        policy_search_resource(search, "queue", queue->name, queue->policy);
    return err_up(scan.error);
}

const struct hooks sqs_hooks = {
    .search_policies = search_queues,
};
