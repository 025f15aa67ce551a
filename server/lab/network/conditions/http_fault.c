#include "server/lab/network/conditions/http_fault.h"

#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"

#define HEAD_END   "\r\n\r\n"
#define REQUEST_ID "00000000-0000-4000-8000-000000000000"

enum { CBOR_MAP_OF_TWO = 0xa2, CBOR_TEXT_WITH_LENGTH = 0x78 };

/* ---- requests */

bool http_fault_is_of_aws(const struct http_fault *fault)
{
    return fault->kind == HTTP_FAULT_AWS_ERROR || fault->kind == HTTP_FAULT_AWS_THROTTLE;
}

bool http_fault_is_request(const char *text)
{
    const char *space = text + strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");

    return space > text && *space == ' ' &&
           text_starts_with(space + 1 + strcspn(space + 1, " \r\n"), " HTTP/1.");
}

/* Return whether the head contains the text, in any case. */
static bool head_has(const char *request, const char *text)
{
    const char *found = strcasestr(request, text), *end = strstr(request, HEAD_END);

    return found && (!end || found < end);
}

static bool is_form(const char *request)
{
    return head_has(request, "\nContent-Type: application/x-www-form-urlencoded");
}

/* AWS's query protocol names the operation in the body. */
bool http_fault_can_decide(const char *request)
{
    const char *end = strstr(request, HEAD_END);

    return end && (end[strlen(HEAD_END)] || !is_form(request) || !head_has(request, "AWS4-") ||
                   !head_has(request, "\nContent-Length:") ||
                   head_has(request, "\nContent-Length: 0") || head_has(request, "\nExpect:"));
}

/* The signature is in a header, or in a presigned URL. An empty `service` means any. */
static bool is_signed_for(const char *request, const char *service)
{
    scope(text_free) char *plain = mem_format("%s%s/aws4_request", *service ? "/" : "", service);
    scope(text_free) char *escaped =
        mem_format("%s%s%%2Faws4_request", *service ? "%2F" : "", service);

    return head_has(request, plain) || head_has(request, escaped);
}

static bool has_word_after(const char *text, const char *prefix, const char *word)
{
    const char *at = text ? strstr(text, prefix) : NULL;

    return at && strcspn(at += strlen(prefix), "& \r") == strlen(word) &&
           strncasecmp(at, word, strlen(word)) == 0;
}

static bool has_operation(const char *request, const char *operation)
{
    if (head_has(request, "\nX-Amz-Target:"))
        return has_word_after(strcasestr(request, "\nX-Amz-Target:"), ".", operation);
    return has_word_after(request, "/operation/", operation) ||
           has_word_after(request, HEAD_END "Action=", operation) ||
           has_word_after(request, "?Action=", operation) ||
           has_word_after(request, "&Action=", operation);
}

bool http_fault_selects(const struct http_fault *fault, const char *request)
{
    if (!http_fault_is_of_aws(fault))
        return text_starts_with(strchr(request, ' ') + 1, fault->path);
    return is_signed_for(request, fault->service) &&
           (!*fault->operation || has_operation(request, fault->operation));
}

/* ---- AWS's errors, from the "Common Errors" of each protocol's API references */

enum aws_protocol { AWS_JSON, AWS_CBOR, AWS_REST_JSON, AWS_QUERY, AWS_EC2, AWS_S3 };

static const struct {
    unsigned throttled_status;
    const char *throttled, *message, *internal, *unavailable;
} aws_errors[] = {
    [AWS_JSON] = {400, "ThrottlingException", "Rate exceeded", "InternalFailure",
                  "ServiceUnavailable"},
    [AWS_CBOR] = {400, "ThrottlingException", "Rate exceeded", "InternalFailure",
                  "ServiceUnavailable"},
    [AWS_REST_JSON] = {429, "ThrottlingException", "Rate exceeded", "InternalFailure",
                       "ServiceUnavailable"},
    [AWS_QUERY] = {400, "Throttling", "Rate exceeded", "InternalFailure", "ServiceUnavailable"},
    [AWS_EC2] = {503, "RequestLimitExceeded", "Request limit exceeded.", "InternalError",
                 "Unavailable"},
    [AWS_S3] = {503, "SlowDown", "Please reduce your request rate.", "InternalError",
                "ServiceUnavailable"},
};

struct aws_error {
    enum aws_protocol protocol;
    unsigned status;
    const char *code, *message;
};

/* The XML of Route 53 and CloudFront has the errors of the query protocol. */
static enum aws_protocol protocol_of(const char *request)
{
    if (head_has(request, "\nX-Amz-Target:"))
        return AWS_JSON;
    if (head_has(request, "\nSmithy-Protocol: rpc-v2-cbor"))
        return AWS_CBOR;
    if (is_signed_for(request, "s3"))
        return AWS_S3;
    if (is_signed_for(request, "ec2"))
        return AWS_EC2;
    return is_form(request) || head_has(request, "Action=") || is_signed_for(request, "route53") ||
                   is_signed_for(request, "cloudfront")
               ? AWS_QUERY
               : AWS_REST_JSON;
}

static struct aws_error aws_error_of(const struct http_fault *fault, const char *request)
{
    enum aws_protocol protocol = protocol_of(request);

    if (fault->kind == HTTP_FAULT_AWS_THROTTLE)
        return (struct aws_error){protocol, aws_errors[protocol].throttled_status,
                                  aws_errors[protocol].throttled, aws_errors[protocol].message};
    if (fault->status == 500)
        return (struct aws_error){protocol, 500, aws_errors[protocol].internal,
                                  "We encountered an internal error. Please try again."};
    return (struct aws_error){protocol, 503, aws_errors[protocol].unavailable,
                              "Service is unable to handle request."};
}

static void write_cbor(const struct aws_error *error, struct buffer *out)
{
    const char *const texts[] = {"__type", error->code, "message", error->message};

    buffer_append_format(out, "%c", CBOR_MAP_OF_TWO);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        buffer_append_format(out, "%c%c%s", CBOR_TEXT_WITH_LENGTH, (int)strlen(texts[i]), texts[i]);
}

/* Return the content type. */
static const char *write_aws_body(const struct aws_error *error, struct buffer *out)
{
    scope(text_free) char *xml =
        mem_format("<Code>%s</Code><Message>%s</Message>", error->code, error->message);

    switch (error->protocol) {
    case AWS_CBOR:
        write_cbor(error, out);
        return "application/cbor";
    case AWS_QUERY:
        buffer_append_format(out,
                             "<ErrorResponse><Error><Type>%s</Type>%s</Error>"
                             "<RequestId>" REQUEST_ID "</RequestId></ErrorResponse>",
                             error->status < 500 ? "Sender" : "Receiver", xml);
        return "text/xml";
    case AWS_EC2:
        buffer_append_format(out,
                             "<Response><Errors><Error>%s</Error></Errors>"
                             "<RequestID>" REQUEST_ID "</RequestID></Response>",
                             xml);
        return "text/xml";
    case AWS_S3:
        buffer_append_format(out, "<Error>%s<RequestId>" REQUEST_ID "</RequestId></Error>", xml);
        return "application/xml";
    default:
        buffer_append_format(out, "{\"__type\":\"%s\",\"message\":\"%s\"}", error->code,
                             error->message);
        return error->protocol == AWS_JSON ? "application/x-amz-json-1.1" : "application/json";
    }
}

/* ---- responses */

const char *http_fault_reason(unsigned status)
{
    static const struct {
        unsigned status;
        const char *reason;
    } rows[] = {
        {400, "Bad Request"},         {401, "Unauthorized"},          {403, "Forbidden"},
        {404, "Not Found"},           {408, "Request Timeout"},       {409, "Conflict"},
        {429, "Too Many Requests"},   {500, "Internal Server Error"}, {502, "Bad Gateway"},
        {503, "Service Unavailable"}, {504, "Gateway Timeout"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].status == status)
            return rows[i].reason;
    return status >= 400 && status < 600 ? "Error" : NULL;
}

static void write_head(unsigned status, const char *type, size_t len, struct buffer *out)
{
    buffer_append_format(
        out, "HTTP/1.1 %u %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nConnection: close\r\n",
        status, http_fault_reason(status), type, len);
}

static void write_aws_error(struct aws_error error, struct buffer *head, struct buffer *body)
{
    const char *type = write_aws_body(&error, body);

    write_head(error.status, type, body->len, head);
    buffer_append_format(head, "%s: " REQUEST_ID "\r\n",
                         error.protocol == AWS_S3 ? "x-amz-request-id" : "x-amzn-RequestId");
    if (error.protocol == AWS_REST_JSON)
        buffer_append_format(head, "x-amzn-ErrorType: %s\r\n", error.code);
    if (error.protocol == AWS_CBOR)
        buffer_append_text(head, "Smithy-Protocol: rpc-v2-cbor\r\n");
}

void http_fault_write_response(const struct http_fault *fault, const char *request,
                               struct buffer *out)
{
    scope(buffer_fini) struct buffer body = {0};

    if (http_fault_is_of_aws(fault)) {
        write_aws_error(aws_error_of(fault, request), out, &body);
    } else {
        buffer_append_format(&body, "%u %s\n", fault->status, http_fault_reason(fault->status));
        write_head(fault->status, "text/plain", body.len, out);
    }
    buffer_append_text(out, "\r\n");
    if (!text_starts_with(request, "HEAD "))
        buffer_append(out, body.base, body.len);
}
