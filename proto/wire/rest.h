/*
 * Parses requests in AWS's REST-JSON protocol, where method and path select the operation, and the
 * request's members are in the path, the query, headers and a JSON body. A template defines where
 * each member is. It looks like such a request, with the members' JSON names in braces:
 *
 *   PUT /schedules/{Name}?groupName={GroupName}
 *   X-Trace: {TraceId}
 *
 * A label such as {Name} matches one path segment, and {Name+} the rest of the path. A repeated
 * query parameter is a list. Values in paths, queries and headers are strings, as in forms
 * (proto/wire/form.h). If the template's path ends with a slash, requests may omit that.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/command.pb-c.h"
#include "server/base/bytes.h"

struct http_request {
    const char *method;
    const char *uri; /* Path and query, still encoded. */
    struct bytes body;
    /* Return a header's value with this 0-based index, or NULL if there are no more. Names are
     * case-insensitive. */
    const char *(*header)(const void *context, const char *name, size_t index);
    const void *context;
};

/* Whether a request with this method and path matches the template. */
bool rest_matches(const char *template, const char *method, const char *uri);

/* Parse a request that matches the template, like json_parse(). A query parameter that is not in
 * the template is refused by name. */
int rest_parse(const ProtobufCMessageDescriptor *type, const char *template,
               const struct http_request *request, ProtobufCMessage **out,
               Command__Problem **out_problem);
/* Like rest_parse(), for REST-XML, which differs only in its body. */
int rest_parse_xml(const ProtobufCMessageDescriptor *type, const char *template,
                   const struct http_request *request, ProtobufCMessage **out,
                   Command__Problem **out_problem);
