/*
 * A task's query, from when it is read until it is answered.
 */
#pragma once

#include "proto/network.pb-c.h"
#include "server/worker/network/names/dns_query.h"

struct name_request {
    struct dns_query query;
    bool is_tcp;
    const char *task_id;
    const char *vpc_id;        /* The VPC of the task; NULL if it is in none. */
    const char *cluster;       /* The cluster of the task; "" if that is unknown. */
    const char *search_domain; /* The task's first; NULL if it has none. */
    /* The task's; NULL unless it resolves container names (server/model/task/container_names.h). */
    const Network__Attachment *attachment;
    uint64_t client_id; /* The same for all requests from one network namespace. */
    /* Bytes of a cached answer that were read for this request. The task is charged for them. */
    size_t read_bytes;

    /* Completes and frees the request. Borrows `answer`. */
    void (*answer)(struct name_request *request, struct bytes answer);

    /* Set by the code that holds the request for later. Called when the client has gone, to drop
     * the request. */
    void (*cancel)(void *work);
    void *work;
};

static inline void name_request_fail(struct name_request *request, enum dns_code code)
{
    scope(buffer_fini) struct buffer answer = {0};

    dns_query_fail(&request->query, code, &answer);
    request->answer(request, (struct bytes){answer.base, answer.len});
}
