/*
 * A fault in HTTP/1 requests: which requests it selects, and what their client gets. Pure.
 *
 * A `request` is a string with a request's head, and as much of its body as has arrived.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

enum { HTTP_FAULT_TEXT_SIZE = 128 };

enum http_fault_kind {
    HTTP_FAULT_NONE,
    HTTP_FAULT_ERROR,
    HTTP_FAULT_LOST_RESPONSE,
    HTTP_FAULT_AWS_ERROR,
    HTTP_FAULT_AWS_THROTTLE,
};

/* A plain value. An empty string selects everything. */
struct http_fault {
    enum http_fault_kind kind;
    unsigned status;                    /* Of the two kinds of error. */
    unsigned share_ppm;                 /* The share of the selected requests that it hits. */
    char path[HTTP_FAULT_TEXT_SIZE];    /* A prefix. */
    char service[HTTP_FAULT_TEXT_SIZE]; /* As in a signature's scope, such as "sqs". */
    char operation[HTTP_FAULT_TEXT_SIZE];
};

/* Return whether the fault is in the calls that its target makes, rather than those it receives. */
bool http_fault_is_of_aws(const struct http_fault *fault);

/* Return whether the text starts with the request line of HTTP/1. */
bool http_fault_is_request(const char *text);

/* Return whether enough of a request has arrived for the next two functions. */
bool http_fault_can_decide(const char *request);

bool http_fault_selects(const struct http_fault *fault, const char *request);

/* Append the response, which announces that the connection closes. Not for a lost response. */
void http_fault_write_response(const struct http_fault *fault, const char *request,
                               struct buffer *out);

/* Return the reason phrase of a status that a fault may have, or NULL. */
const char *http_fault_reason(unsigned status);
