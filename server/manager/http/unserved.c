/*
 * Refuses an operation that Cais does not implement, by name and in the format that its service's
 * clients read: JSON, or one of the XML formats.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "proto/wire/form.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/http/protocol.h"

enum { WORD_CHARS = 64 };

struct unserved {
    char service[WORD_CHARS + 1]; /* Such as "iam"; empty if unknown. */
    char operation[WORD_CHARS + 1];
};

/* Copy the leading letters, digits and '-', which need no quoting in JSON or XML. */
static void copy_word(struct bytes from, char out[WORD_CHARS + 1])
{
    const char *text = from.base;
    size_t len = 0;

    while (len < from.len && len < WORD_CHARS &&
           (isalnum((unsigned char)text[len]) || text[len] == '-'))
        len++;
    memcpy(out, text, len);
    out[len] = '\0';
}

/* Find the service from X-Amz-Target, or else from the request's signature. */
static void find_service(const struct http_exchange *exchange, const char *target,
                         struct unserved *unserved)
{
    const struct api_definition *api = target ? api_of_target(target) : NULL;
    struct bytes service;

    if (api && !api->operators)
        snprintf(unserved->service, sizeof unserved->service, "%s", api->service);
    else if (protocol_service(exchange, &service))
        copy_word(service, unserved->service);
}

/* Find the operation's name, wherever the request's protocol puts it. */
static void find_operation(const struct http_exchange *exchange, struct unserved *unserved)
{
    const char *target = exchange_header(exchange, "X-Amz-Target");
    const char *uri = exchange_uri(exchange);
    const char *path_end = strchrnul(uri, '?');
    const char *name = exchange->protocol == API_CBOR ? memrchr(uri, '/', (size_t)(path_end - uri))
                       : target                       ? strrchr(target, '.')
                                                      : NULL;
    scope(text_free) char *action =
        protocol_is_form(exchange->protocol) ? form_value(exchange->content, "Action") : NULL;

    if (name)
        copy_word((struct bytes){name + 1, strcspn(name + 1, "?")}, unserved->operation);
    else if (action)
        copy_word(text_bytes(action), unserved->operation);
}

/* Return whether the service is known and is not ECS. */
static bool is_other(const struct unserved *unserved)
{
    return unserved->service[0] && strcmp(unserved->service, "ecs") != 0;
}

/* Return advice on an alternative to the operation, with a leading space, or "". */
static const char *alternative_for(const struct unserved *unserved)
{
    static const struct {
        const char *service, *operation, *advice;
    } rows[] = {
        {"iam", "CreateLoginProfile",
         " Users have access keys, and no passwords: aws iam create-access-key."},
        {"iam", "CreateInstanceProfile", " Workers need no role: omit it."},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].service, unserved->service) == 0 &&
            strcmp(rows[i].operation, unserved->operation) == 0)
            return rows[i].advice;
    return "";
}

static char *error_message(const struct http_exchange *exchange, const struct unserved *unserved)
{
    const char *uri = exchange_uri(exchange);

    if (protocol_is_rest(exchange->protocol) && is_other(unserved))
        return mem_format("Cais does not serve %s: %s %.*s", unserved->service, exchange->method,
                          (int)strcspn(uri, "?"), uri);
    if (!unserved->operation[0] && is_other(unserved))
        return mem_format("Cais does not serve %s.", unserved->service);
    if (!unserved->operation[0])
        return mem_string("The requested operation is not recognized by the service.");
    return mem_format("Cais does not serve %s%s%s.%s", unserved->service,
                      unserved->service[0] ? ":" : "", unserved->operation,
                      alternative_for(unserved));
}

bool is_for_other_service(const struct http_exchange *exchange)
{
    struct unserved unserved = {0};

    find_service(exchange, exchange_header(exchange, "X-Amz-Target"), &unserved);
    return is_other(&unserved);
}

enum MHD_Result answer_unserved(struct http_exchange *exchange)
{
    const char *name = protocol_is_form(exchange->protocol) || exchange->protocol == API_REST_XML
                           ? "InvalidAction"
                           : "UnknownOperationException";
    struct unserved unserved = {0};
    scope(text_free) char *text = NULL;

    find_service(exchange, exchange_header(exchange, "X-Amz-Target"), &unserved);
    find_operation(exchange, &unserved);
    text = error_message(exchange, &unserved);
    /* EC2's error in regions without these features. Terraform's older providers read it as
     * "disabled". */
    if (strstr(unserved.operation, "ClassicLink") ||
        strstr(unserved.operation, "InstanceCreditSpecification"))
        return answer_http(exchange, MHD_HTTP_BAD_REQUEST, "UnsupportedOperation",
                           "The functionality you requested is not available in this region.",
                           NULL);
    return answer_http(exchange, MHD_HTTP_BAD_REQUEST, name, text, NULL);
}
