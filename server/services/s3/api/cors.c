#include "server/services/s3/api/cors.h"

#include <strings.h>

#include "server/base/number.h"
#include "server/base/text.h"

#define RULE    "CORSRule"
#define ORIGIN  "CORSRule/AllowedOrigin"
#define METHOD  "CORSRule/AllowedMethod"
#define HEADER  "CORSRule/AllowedHeader"
#define EXPOSED "CORSRule/ExposeHeader"
#define MAX_AGE "CORSRule/MaxAgeSeconds"

enum { REQUESTED_HEADERS_MAX = 64 };

const struct s3_schema s3_cors_schema =
    S3_SCHEMA("CORSConfiguration", RULE, "CORSRule/ID", ORIGIN, METHOD, HEADER, EXPOSED, MAX_AGE);

static bool is_valid(const struct s3_element *element)
{
    static const char *const methods[] = {"GET", "PUT", "HEAD", "POST", "DELETE", NULL};
    const char *text = element->text;

    if (text_equals(element->path, METHOD))
        return text_in_list(text, methods);
    if (text_equals(element->path, MAX_AGE))
        return number_parse_u32(text, 0, INT32_MAX, &(uint32_t){0});
    return !strpbrk(text, "\r\n") && strchr(text, '*') == strrchr(text, '*');
}

int s3_cors_check(const struct s3_document *document, struct s3_refusal *out_refusal)
{
    for (struct s3_document rule = {0}; s3_document_next(document, RULE, &rule);) {
        if (!s3_document_text(&rule, ORIGIN) || !s3_document_text(&rule, METHOD))
            return s3_malformed(out_refusal);
        for (size_t i = 1; i < rule.count; i++)
            if (!is_valid(&rule.items[i]))
                return s3_refuse(out_refusal, "InvalidRequest", 400,
                                 "\"%.100s\" is not a valid %s.", rule.items[i].text,
                                 rule.items[i].path);
    }
    return s3_document_text(document, RULE) ? 0 : s3_malformed(out_refusal);
}

/* A pattern has at most one wildcard. */
static bool matches(const char *pattern, const char *text)
{
    const char *star = strchr(pattern, '*');

    if (!star)
        return strcasecmp(pattern, text) == 0;
    return strlen(text) + 1 >= strlen(pattern) &&
           strncasecmp(pattern, text, (size_t)(star - pattern)) == 0 &&
           strcasecmp(star + 1, text + strlen(text) - strlen(star + 1)) == 0;
}

/* Return the first of the rule's patterns at this path that matches, or NULL. */
static const char *find_match(const struct s3_document *rule, const char *path, const char *text)
{
    for (struct s3_document pattern = {0}; s3_document_next(rule, path, &pattern);)
        if (matches(pattern.items->text, text))
            return pattern.items->text;
    return NULL;
}

static bool rule_allows(const struct s3_document *rule, const struct s3_cors_request *request)
{
    scope(text_free) char *headers = mem_string(request->headers);
    size_t count = 0;

    for (char *rest = headers, *name; (name = strsep(&rest, ", \t"));)
        if (*name && (++count > REQUESTED_HEADERS_MAX || !find_match(rule, HEADER, name)))
            return false;
    return find_match(rule, ORIGIN, request->origin) && find_match(rule, METHOD, request->method);
}

static void send_headers(const struct s3_document *rule, const struct s3_cors_request *request,
                         s3_header_sink *sink, void *context)
{
    static const struct {
        const char *path, *header;
    } lists[] = {{METHOD, "Access-Control-Allow-Methods"},
                 {EXPOSED, "Access-Control-Expose-Headers"},
                 {MAX_AGE, "Access-Control-Max-Age"}};
    bool is_for_all = text_equals(find_match(rule, ORIGIN, request->origin), "*");

    sink(context, "Access-Control-Allow-Origin", is_for_all ? "*" : request->origin);
    if (!is_for_all)
        sink(context, "Access-Control-Allow-Credentials", "true");
    if (request->headers)
        sink(context, "Access-Control-Allow-Headers", request->headers);
    sink(context, "Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        scope(buffer_fini) struct buffer list = {0};

        for (struct s3_document item = {0}; s3_document_next(rule, lists[i].path, &item);)
            buffer_append_format(&list, "%s%s", list.len ? ", " : "", item.items->text);
        if (list.len > 0)
            sink(context, lists[i].header, buffer_text(&list));
    }
}

bool s3_cors_allows(const char *configuration, const struct s3_cors_request *request,
                    s3_header_sink *sink, void *context)
{
    scope(s3_document_fini) struct s3_document document = {0};

    s3_document_read(configuration, &s3_cors_schema, &document, NULL);
    for (struct s3_document rule = {0}; s3_document_next(&document, RULE, &rule);) {
        if (!rule_allows(&rule, request))
            continue;
        if (sink)
            send_headers(&rule, request, sink, context);
        return true;
    }
    return false;
}
