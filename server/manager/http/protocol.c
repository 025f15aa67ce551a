#include "server/manager/http/protocol.h"

#include <ctype.h>
#include <string.h>

#include "proto/codec/body_limits.h"
#include "proto/codec/json.h"
#include "proto/limits/api.h"
#include "proto/wire/cbor.h"
#include "proto/wire/form.h"
#include "proto/wire/xml.h"
#include "server/base/text.h"

#define FORM_TYPE "application/x-www-form-urlencoded"

/* ---- protocol detection */

bool protocol_has_type(const struct http_exchange *exchange, const char *expected)
{
    const char *type = exchange_header(exchange, MHD_HTTP_HEADER_CONTENT_TYPE);
    size_t len = strlen(expected);

    return type && strncasecmp(type, expected, len) == 0 &&
           (type[len] == '\0' || type[len] == ';' || isblank((unsigned char)type[len]));
}

bool protocol_service(const struct http_exchange *exchange, struct bytes *out)
{
    char error[SIGV4_WHY_CHARS];
    struct sigv4 parts;

    if (sigv4_parse(exchange_authorization(exchange), "", &parts, error) != 0)
        return false;
    *out = parts.service;
    return true;
}

/* This runs for every request, so a substring test avoids parsing the header for most of them. */
bool protocol_is_signed_for(const struct http_exchange *exchange, const char *name)
{
    const char *authorization = exchange_authorization(exchange);
    struct bytes service;

    return authorization && strstr(authorization, name) && protocol_service(exchange, &service) &&
           service.len == strlen(name) && memcmp(service.base, name, service.len) == 0;
}

const struct api_definition *protocol_signed_api(const struct http_exchange *exchange)
{
    for (size_t i = 0; i < api_count; i++)
        if (protocol_is_signed_for(exchange, apis[i]->service))
            return apis[i];
    return NULL;
}

char *protocol_s3_uri(const struct http_exchange *exchange)
{
    const char *host = exchange_header(exchange, MHD_HTTP_HEADER_HOST), *end = NULL;
    const char *uri = exchange_uri(exchange);

    if (exchange->api->config.lab_panel && host && text_ends_with(host, ".amazonaws.com"))
        for (const char *at = host; (at = strstr(at, ".s3.")); at++)
            end = at;
    return end ? mem_format("/%.*s%s", (int)(end - host), host, uri) : mem_string(uri);
}

/* CloudFront is not served, but its clients understand a refusal only in XML. */
static bool is_rest_xml(const struct http_exchange *exchange)
{
    const struct api_definition *api = protocol_signed_api(exchange);

    return api ? api->protocol == API_REST_XML : protocol_is_signed_for(exchange, "cloudfront");
}

enum api_protocol protocol_detect(const struct http_exchange *exchange)
{
    const char *smithy = exchange_header(exchange, "Smithy-Protocol");

    if (smithy && strcasecmp(smithy, "rpc-v2-cbor") == 0)
        return API_CBOR;
    if (exchange_header(exchange, "X-Amz-Target"))
        return API_JSON;
    if (protocol_has_type(exchange, FORM_TYPE) || exchange_is_link(exchange))
        return protocol_is_signed_for(exchange, "ec2") ? API_EC2 : API_QUERY;
    if (strcmp(exchange_uri(exchange), "/") == 0)
        return API_JSON;
    return is_rest_xml(exchange) ? API_REST_XML : API_REST;
}

/* ---- operation lookup */

static const struct operation *operation_in_form(struct bytes form)
{
    scope(text_free) char *action = form_value(form, "Action");
    scope(text_free) char *version = form_value(form, "Version");

    return action && version ? operation_of_form(action, version) : NULL;
}

/* Smithy requires refusing a request that also has X-Amz-Target, since intermediaries might rely on
 * that header. */
static const struct operation *operation_in_path(const struct http_exchange *exchange,
                                                 bool operators)
{
    return exchange_header(exchange, "X-Amz-Target")
               ? NULL
               : operation_of_path(&exchange->api->targets, exchange_uri(exchange), operators);
}

const struct operation *protocol_operation(const struct http_exchange *exchange)
{
    const char *target = exchange_header(exchange, "X-Amz-Target");
    bool operators = !exchange->from_task;

    switch (exchange->protocol) {
    case API_CBOR:
        return operation_in_path(exchange, operators);
    case API_QUERY:
    case API_EC2:
        return operation_in_form(exchange->content);
    case API_REST:
    case API_REST_XML:
        return operation_of_rest(exchange->protocol, exchange->method, exchange_uri(exchange));
    case API_JSON:
        break;
    }
    return target ? operation_of_target(&exchange->api->targets, target, operators) : NULL;
}

size_t protocol_body_max(const struct http_exchange *exchange)
{
    const char *target = exchange_header(exchange, "X-Amz-Target");
    const struct operation *operation =
        target ? operation_of_target(&exchange->api->targets, target, false) : NULL;
    const struct api_definition *api = target ? NULL : protocol_signed_api(exchange);

    if (api)
        return body_limits_of(api->largest_form).bytes;
    return body_limits_of(operation ? operation->request : NULL).bytes;
}

bool protocol_body_fits(const struct http_exchange *exchange)
{
    return exchange->body_seen <= LIMIT_BODY_BYTES ||
           exchange->body_seen <= protocol_body_max(exchange);
}

/* ---- JSON */

static int parse_json(const struct operation *operation, const struct http_request *request,
                      ProtobufCMessage **out, Command__Problem **out_problem)
{
    return json_parse(operation->request, request->body, out, out_problem);
}

static void print_json(const struct http_exchange *exchange, const ProtobufCMessage *response,
                       struct buffer *out)
{
    (void)exchange;
    json_print(response, out);
}

static void refuse_json(const struct http_exchange *exchange, const struct refusal *refusal,
                        struct buffer *out)
{
    (void)exchange;
    buffer_append_text(out, "{\"__type\":");
    json_print_text(refusal->name, out);
    buffer_append_text(out, ",\"message\":");
    json_print_text(refusal->text, out);
    for (size_t i = 0; i < refusal->resource_id_count; i++) {
        buffer_append_text(out, i ? "," : ",\"resourceIds\":[");
        json_print_text(refusal->resource_ids[i], out);
    }
    buffer_append_text(out, refusal->resource_id_count ? "]}" : "}");
}

/* ---- CBOR */

static int parse_cbor(const struct operation *operation, const struct http_request *request,
                      ProtobufCMessage **out, Command__Problem **out_problem)
{
    return cbor_parse(operation->request, request->body, out, out_problem);
}

static void print_cbor(const struct http_exchange *exchange, const ProtobufCMessage *response,
                       struct buffer *out)
{
    (void)exchange;
    cbor_print(response, out);
}

/* The error name includes its namespace, as in the service's model. */
static void refuse_cbor(const struct http_exchange *exchange, const struct refusal *refusal,
                        struct buffer *out)
{
    scope(text_free) char *type =
        exchange->operation
            ? mem_format("com.amazonaws.%s#%s", exchange->operation->api->service, refusal->name)
            : mem_string(refusal->name);

    cbor_print_map(refusal->resource_id_count ? 3 : 2, out);
    cbor_print_text("__type", out);
    cbor_print_text(type, out);
    cbor_print_text("message", out);
    cbor_print_text(refusal->text, out);
    if (refusal->resource_id_count) {
        cbor_print_text("resourceIds", out);
        cbor_print_list(refusal->resource_id_count, out);
    }
    for (size_t i = 0; i < refusal->resource_id_count; i++)
        cbor_print_text(refusal->resource_ids[i], out);
}

/* ---- forms, with XML responses */

static int parse_form(const struct operation *operation, const struct http_request *request,
                      ProtobufCMessage **out, Command__Problem **out_problem)
{
    return form_parse(operation->request, request->body, out, out_problem);
}

/* Append the XML namespace of the API's responses. */
static void print_namespace(const struct http_exchange *exchange, struct buffer *out)
{
    const struct api_definition *api = exchange->operation ? exchange->operation->api : NULL;

    if (api)
        buffer_append_format(out, " xmlns=\"https://%s.amazonaws.com/doc/%s/\"", api->service,
                             api->version);
    buffer_append_text(out, ">");
}

static void print_query(const struct http_exchange *exchange, const ProtobufCMessage *response,
                        struct buffer *out)
{
    const char *name = exchange->operation->name + strlen(exchange->operation->api->prefix);

    buffer_append_format(out, "<%sResponse", name);
    print_namespace(exchange, out);
    /* Clients need this element even if it is empty. */
    buffer_append_format(out, "<%sResult>", name);
    xml_print(response, XML_QUERY, out);
    buffer_append_format(out, "</%sResult>", name);
    buffer_append_format(
        out, "<ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata></%sResponse>\n",
        exchange->id, name);
}

static void refuse_query(const struct http_exchange *exchange, const struct refusal *refusal,
                         struct buffer *out)
{
    buffer_append_text(out, "<ErrorResponse");
    print_namespace(exchange, out);
    buffer_append_format(out, "<Error><Type>%s</Type><Code>%s</Code><Message>",
                         refusal_is_server_error(refusal) ? "Receiver" : "Sender",
                         operation_query_error(exchange->operation, refusal->name));
    xml_print_text(refusal->text, out);
    buffer_append_format(out, "</Message></Error><RequestId>%s</RequestId></ErrorResponse>\n",
                         exchange->id);
}

/* ---- EC2's dialect */

static void print_ec2(const struct http_exchange *exchange, const ProtobufCMessage *response,
                      struct buffer *out)
{
    const char *name = exchange->operation->name + strlen(exchange->operation->api->prefix);

    buffer_append_format(out, "<%sResponse", name);
    print_namespace(exchange, out);
    buffer_append_format(out, "<requestId>%s</requestId>", exchange->id);
    xml_print(response, XML_EC2, out);
    buffer_append_format(out, "</%sResponse>\n", name);
}

static void refuse_ec2(const struct http_exchange *exchange, const struct refusal *refusal,
                       struct buffer *out)
{
    buffer_append_format(out, "<Response><Errors><Error><Code>%s</Code><Message>", refusal->name);
    xml_print_text(refusal->text, out);
    buffer_append_format(out, "</Message></Error></Errors><RequestID>%s</RequestID></Response>\n",
                         exchange->id);
}

/* ---- REST-JSON: responses are JSON, and the error name is also in a header (reply.c) */

static int parse_rest(const struct operation *operation, const struct http_request *request,
                      ProtobufCMessage **out, Command__Problem **out_problem)
{
    return rest_parse(operation->request, operation->rest, request, out, out_problem);
}

/* ---- REST-XML: errors are as in the Query protocol */

static int parse_rest_xml(const struct operation *operation, const struct http_request *request,
                          ProtobufCMessage **out, Command__Problem **out_problem)
{
    return rest_parse_xml(operation->request, operation->rest, request, out, out_problem);
}

static void print_rest_xml(const struct http_exchange *exchange, const ProtobufCMessage *response,
                           struct buffer *out)
{
    const char *name = operation_action(exchange->operation);

    buffer_append_format(out, "<%sResponse", name);
    print_namespace(exchange, out);
    xml_print(response, XML_REST, out);
    buffer_append_format(out, "</%sResponse>\n", name);
}

const struct protocol protocols[] = {
    [API_JSON] = {"application/x-amz-json-1.1", parse_json, print_json, refuse_json},
    [API_CBOR] = {"application/cbor", parse_cbor, print_cbor, refuse_cbor},
    [API_QUERY] = {"text/xml", parse_form, print_query, refuse_query},
    [API_REST] = {"application/json", parse_rest, print_json, refuse_json},
    [API_REST_XML] = {"text/xml", parse_rest_xml, print_rest_xml, refuse_query},
    [API_EC2] = {"text/xml", parse_form, print_ec2, refuse_ec2},
};
