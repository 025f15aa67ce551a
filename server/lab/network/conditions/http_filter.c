#include "server/lab/network/conditions/http_filter.h"

#include <string.h>

#include "server/net/response_parser.h"

enum { HELD_BYTES_MAX = 64 << 10 };

/* A response such as 100 Continue, without which the server would never get the body. */
static bool is_interim(struct bytes response)
{
    return response_is_interim(response_status(response)) &&
           memmem(response.base, response.len, "\r\n\r\n", 4) ==
               (const char *)response.base + response.len - 4;
}

static enum relay_action inspect_response(struct http_filter *filter, struct bytes response)
{
    if (filter->state == HTTP_FILTER_LOSING)
        return is_interim(response) ? RELAY_FORWARD : RELAY_RESET;
    if (filter->state == HTTP_FILTER_PASSING)
        filter->state = HTTP_FILTER_IDLE;
    return RELAY_FORWARD;
}

static enum relay_action decide(struct http_filter *filter, const struct http_filter_call *call,
                                const char *request)
{
    const struct http_fault *fault;
    struct buffer response = {0};
    unsigned key = conditions_draw_http_fault(call->conditions, call->caller, call->callee, request,
                                              call->rng, &fault);

    if (!key)
        return RELAY_FORWARD;
    call->count(call->owner, key);
    if (fault->kind == HTTP_FAULT_LOST_RESPONSE) {
        filter->state = HTTP_FILTER_LOSING;
        return RELAY_FORWARD;
    }
    http_fault_write_response(fault, request, &response);
    buffer_fini(&filter->bytes);
    filter->bytes = response;
    return RELAY_RESPOND;
}

static enum relay_action inspect_request(struct http_filter *filter,
                                         const struct http_filter_call *call, struct bytes *bytes)
{
    enum relay_action action = RELAY_FORWARD;
    const char *request;

    buffer_append(&filter->bytes, bytes->base, bytes->len);
    request = buffer_text(&filter->bytes);
    filter->state = HTTP_FILTER_PASSING;
    if (!http_fault_is_request(request))
        return RELAY_FORWARD;
    if (http_fault_can_decide(request)) {
        action = decide(filter, call, request);
    } else if (filter->bytes.len < HELD_BYTES_MAX && strlen(request) == filter->bytes.len &&
               !strstr(request, "\n\n")) {
        filter->state = HTTP_FILTER_HOLDING;
    }
    *bytes =
        filter->state == HTTP_FILTER_HOLDING ? (struct bytes){0} : buffer_bytes(&filter->bytes);
    return action;
}

enum relay_action http_filter_inspect(struct http_filter *filter,
                                      const struct http_filter_call *call, int direction,
                                      struct bytes *bytes)
{
    if (filter->state != HTTP_FILTER_HOLDING)
        buffer_clear(&filter->bytes);
    if (direction == RELAY_BACK)
        return inspect_response(filter, *bytes);
    if (filter->state == HTTP_FILTER_IDLE &&
        !conditions_have_http_fault(call->conditions, call->caller, call->callee))
        filter->state = HTTP_FILTER_PASSING;
    if (filter->state == HTTP_FILTER_PASSING || filter->state == HTTP_FILTER_LOSING)
        return RELAY_FORWARD;
    return inspect_request(filter, call, bytes);
}

void http_filter_fini(struct http_filter *filter)
{
    buffer_fini(&filter->bytes);
}
