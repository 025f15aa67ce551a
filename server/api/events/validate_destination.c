/* Validates requests about connections and API destinations. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/events/api.h"
#include "server/api/events/names.h"
#include "server/api/events/targets/target.h"
#include "server/api/sns/attributes.h"

enum { PARAMETERS_MAX = 100, PARAMETER_CHARS = 512, RATE_MAX = 100000 };

/* ---- connections */

static void check_http_parameters(struct check *check, const Events__ConnectionHttpParameters *http)
{
    check_count(check, "HeaderParameters", http->n_header_parameters, PARAMETERS_MAX);
    check_count(check, "QueryStringParameters", http->n_query_string_parameters, PARAMETERS_MAX);
    for (size_t i = 0; i < http->n_header_parameters; i++)
        check_http_header(check, http->header_parameters[i]->key,
                          http->header_parameters[i]->value);
    for (size_t i = 0; i < http->n_query_string_parameters; i++) {
        const Events__ConnectionParameter *parameter = http->query_string_parameters[i];

        check_length(check, "QueryStringParameters", parameter->key, PARAMETER_CHARS);
        check_length(check, "QueryStringParameters", parameter->value, PARAMETER_CHARS);
    }
}

static void check_auth(struct check *check, const Events__AuthParameters *auth)
{
    const Events__BasicAuthParameters *basic = auth->basic_auth_parameters;
    const Events__ApiKeyAuthParameters *key = auth->api_key_auth_parameters;

    if (basic && key)
        check_parameter(
            check,
            "A connection can have BasicAuthParameters or ApiKeyAuthParameters, but not both.");
    if (basic) {
        check_length(check, "Username", basic->username, PARAMETER_CHARS);
        check_length(check, "Password", basic->password, PARAMETER_CHARS);
        if (strchr(text_or(basic->username, ""), ':'))
            check_parameter(check, "Username cannot contain a colon.");
    }
    if (key)
        check_http_header(check, text_or(key->api_key_name, "ApiKeyValue"), key->api_key_value);
    if (auth->invocation_http_parameters)
        check_http_parameters(check, auth->invocation_http_parameters);
}

/* Apply checks that the type matches its parameters, because only apply sees the stored values. */
static void check_connection(struct check *check, const char *name, const char *description,
                             const char *type, const Events__AuthParameters *auth)
{
    check_events_name(check, "Name", name);
    check_length(check, "Description", description, EVENTS_DESCRIPTION_CHARS);
    if (text_or(type, NULL) && !text_same(type, "BASIC") && !text_same(type, "API_KEY"))
        check_parameter(check,
                        "Cais does not support the AuthorizationType \"" QUOTED
                        "\": it must be BASIC or API_KEY.",
                        type);
    if (auth)
        check_auth(check, auth);
}

void validate_create_connection(struct check *check, const void *message)
{
    const Events__CreateConnectionRequest *request = message;

    check_connection(check, request->name, request->description, request->authorization_type,
                     request->auth_parameters);
}

void validate_update_connection(struct check *check, const void *message)
{
    const Events__UpdateConnectionRequest *request = message;

    check_connection(check, request->name, request->description, request->authorization_type,
                     request->auth_parameters);
}

/* ---- API destinations */

static void check_endpoint(struct check *check, const char *url)
{
    bool is_plain = strncmp(url, "http:", strlen("http:")) == 0;
    scope(text_free) char *error = strchr(url, '#')
                                       ? mem_string("Endpoint cannot contain a #")
                                       : endpoint_problem(is_plain ? "http" : "https", url);

    if (error)
        check_parameter(
            check, "InvocationEndpoint must be a URL such as https://example.com/hook: %s.", error);
}

static void check_method(struct check *check, const char *method)
{
    static const char *const known[] = {"POST", "GET", "HEAD", "OPTIONS", "PUT", "PATCH", "DELETE"};

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (text_same(method, known[i]))
            return;
    check_parameter(check, "HttpMethod must be POST, GET, HEAD, OPTIONS, PUT, PATCH or DELETE.");
}

/* If `is_new`, the connection, endpoint and method are required. */
static void check_destination(struct check *check, const Events__CreateApiDestinationRequest *spec,
                              bool is_new)
{
    char connection[EVENTS_NAME_CHARS + 1];

    check_events_name(check, "Name", spec->name);
    check_length(check, "Description", spec->description, EVENTS_DESCRIPTION_CHARS);
    check_length(check, "ConnectionArn", spec->connection_arn, EVENTS_ARN_CHARS);
    if ((is_new || spec->connection_arn) &&
        !events_arn_name(spec->connection_arn, "events", "connection", connection))
        check_parameter(check, "ConnectionArn must be an ARN returned by create-connection.");
    if (is_new || spec->invocation_endpoint)
        check_endpoint(check, text_or(spec->invocation_endpoint, ""));
    if (is_new || spec->http_method)
        check_method(check, spec->http_method);
    check_range(check, "InvocationRateLimitPerSecond", spec->has_invocation_rate_limit_per_second,
                spec->invocation_rate_limit_per_second, 1, RATE_MAX);
}

void validate_create_api_destination(struct check *check, const void *message)
{
    check_destination(check, message, true);
}

void validate_update_api_destination(struct check *check, const void *message)
{
    scope(message_free) ProtobufCMessage *spec =
        message_copy_as(&events__create_api_destination_request__descriptor, message);

    check_destination(check, (const Events__CreateApiDestinationRequest *)spec, false);
}
