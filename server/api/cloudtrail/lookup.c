#include "server/api/cloudtrail/lookup.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/base/mem.h"

enum {
    TIME_CHARS = 13, /* Length of an id's time part: eight digits, a dash, four digits. */
    HEAD_CHARS = sizeof RECORD_HEAD - 1,
    ARN_COLONS = 5, /* Number of colons before an ARN's resource part. */
};

/* ---- ids */

void event_id_generate(uint64_t ms, const char *random, char out[EVENT_ID_CHARS + 1])
{
    snprintf(out, EVENT_ID_CHARS + 1, "%08x-%04x-7%s", (unsigned)(ms >> 16 & 0xffffffffu),
             (unsigned)(ms & 0xffffu), random + TIME_CHARS + 2);
}

/* Return whether `text` starts with a lower-case UUID. */
static bool is_id(const char *text)
{
    for (size_t i = 0; i < EVENT_ID_CHARS; i++) {
        bool is_dash = i == 8 || i == 13 || i == 18 || i == 23;

        if (is_dash ? text[i] != '-' : !text[i] || !strchr("0123456789abcdef", text[i]))
            return false;
    }
    return true;
}

bool event_id_is_valid(const char *text)
{
    return text && is_id(text) && text[EVENT_ID_CHARS] == '\0';
}

static const char *id_of(struct bytes line)
{
    const char *text = line.base;

    if (line.len <= HEAD_CHARS + EVENT_ID_CHARS || memcmp(text, RECORD_HEAD, HEAD_CHARS) != 0 ||
        !is_id(text + HEAD_CHARS))
        return NULL;
    return text + HEAD_CHARS;
}

static uint64_t time_of(const char *id)
{
    char digits[TIME_CHARS];

    memcpy(digits, id, 8);
    memcpy(digits + 8, id + 9, 4);
    digits[TIME_CHARS - 1] = '\0';
    return strtoull(digits, NULL, 16);
}

bool record_time(struct bytes line, uint64_t *out_ms)
{
    const char *id = id_of(line);

    if (id)
        *out_ms = time_of(id);
    return id != NULL;
}

/* ---- pages */

static const struct merged_page_format format = {"LookupEvents", EVENT_ID_CHARS,
                                                 .is_descending = true};

void lookup_page_open(struct merged_page *page, const Cloudtrail__LookupEventsRequest *request)
{
    merged_page_open(page, &format, request->next_token, PAGE_SIZE_OR(request, LOOKUP_EVENTS_MAX));
}

bool lookup_token_is_valid(const char *token)
{
    struct merged_page page;

    return merged_page_open(&page, &format, token, 0) && is_id(page.after);
}

/* ---- search criteria */

void lookup_begin(struct lookup *lookup, const Cloudtrail__LookupEventsRequest *request)
{
    *lookup = (struct lookup){
        .request = request,
        .from_ms =
            request->has_start_time && request->start_time > 0 ? (uint64_t)request->start_time : 0,
        .to_ms = UINT64_MAX,
    };
    if (request->has_end_time) /* Records show times in whole seconds. */
        lookup->to_ms = request->end_time > 0 ? (uint64_t)request->end_time / 1000 * 1000 + 999 : 0;
    lookup_page_open(&lookup->page, request);
}

bool lookup_wants(const struct lookup *lookup, uint64_t oldest_ms, uint64_t newest_ms)
{
    const char *oldest_kept = merged_page_bound(&lookup->page);

    return newest_ms >= lookup->from_ms && oldest_ms <= lookup->to_ms &&
           (!lookup->page.has_after || oldest_ms <= time_of(lookup->page.after)) &&
           (!oldest_kept || newest_ms >= time_of(oldest_kept));
}

static bool is_in_range(const struct lookup *lookup, const char *id)
{
    uint64_t ms = time_of(id);

    return ms >= lookup->from_ms && ms <= lookup->to_ms && merged_page_wants(&lookup->page, id);
}

/* Return whether `text` would appear in a record verbatim, without JSON escapes. */
static bool is_plain(const char *text)
{
    for (; *text; text++)
        if (*text < ' ' || *text > '~' || *text == '"' || *text == '\\')
            return false;
    return true;
}

/* Prefilter: check that each value occurs somewhere in the line, which is much cheaper than parsing
 * it. */
static bool may_match(const struct lookup *lookup, struct bytes line)
{
    const Cloudtrail__LookupEventsRequest *request = lookup->request;

    for (size_t i = 0; i < request->n_lookup_attributes; i++) {
        const char *value = request->lookup_attributes[i]->attribute_value;

        if (is_plain(value) && !memmem(line.base, line.len, value, strlen(value)))
            return false;
    }
    return true;
}

/* ---- records */

static char *copy_member(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? mem_string(text) : NULL;
}

static const json_t *issuer_of(const json_t *identity)
{
    return json_object_get(json_object_get(identity, "sessionContext"), "sessionIssuer");
}

/* A session's name follows the role id in principalId. */
static char *user_of(const json_t *identity)
{
    const char *principal = json_string_value(json_object_get(identity, "principalId"));
    const char *session = principal ? strchr(principal, ':') : NULL;

    return issuer_of(identity) && session ? mem_string(session + 1)
                                          : copy_member(identity, "userName");
}

static void read_resources(const json_t *record, Cloudtrail__Event *event)
{
    const json_t *resources = json_object_get(record, "resources");

    for (size_t i = 0; i < json_array_size(resources); i++) {
        const json_t *item = json_array_get(resources, i);
        Cloudtrail__Resource *resource = mem_new(Cloudtrail__Resource);

        cloudtrail__resource__init(resource);
        resource->resource_type = copy_member(item, "type");
        resource->resource_name = copy_member(item, "ARN");
        ADD(event, resources, resource);
    }
}

static Cloudtrail__Event *read_event(const char *id, const json_t *record, struct bytes line)
{
    const json_t *identity = json_object_get(record, "userIdentity");
    Cloudtrail__Event *event = mem_new(Cloudtrail__Event);

    cloudtrail__event__init(event);
    event->event_id = mem_format("%.*s", EVENT_ID_CHARS, id);
    event->event_name = copy_member(record, "eventName");
    event->event_source = copy_member(record, "eventSource");
    event->read_only =
        mem_string(json_is_true(json_object_get(record, "readOnly")) ? "true" : "false");
    event->access_key_id = copy_member(identity, "accessKeyId");
    event->username = user_of(identity);
    SET(event, event_time, (int64_t)time_of(id));
    read_resources(record, event);
    event->cloud_trail_event = strndup(line.base, line.len);
    mem_must_have(event->cloud_trail_event);
    return event;
}

/* ---- matching attributes */

static bool is_same(const char *text, const char *value)
{
    return text && strcmp(text, value) == 0;
}

static bool is_delimiter(char c)
{
    return c == ':' || c == '/' || c == '\0';
}

/* Return whether a name can end here. A secret's ARN has a random suffix after its name. */
static bool ends_name(const char *arn, const char *rest)
{
    return is_delimiter(*rest) ||
           (*rest == '-' && strlen(rest) == strlen("-XXXXXX") && strstr(arn, ":secretsmanager:"));
}

/* A resource matches by its full ARN, or by whole components of the part after the account. A
 * parameter's name may start with the slash before such a component. */
static bool names_resource(const char *arn, const char *value)
{
    const char *at = arn;
    size_t len = strlen(value);

    if (!arn || strcmp(arn, value) == 0)
        return arn != NULL;
    for (int i = 0; at && i < ARN_COLONS; i++)
        at = strchr(at, ':') ? strchr(at, ':') + 1 : NULL;
    for (; at && (at = strstr(at, value)); at++)
        if ((is_delimiter(at[-1]) || *at == '/') && ends_name(arn, at + len))
            return true;
    return false;
}

static bool has_resource(const Cloudtrail__Event *event, const char *value, bool by_type)
{
    for (size_t i = 0; i < event->n_resources; i++) {
        const Cloudtrail__Resource *resource = event->resources[i];

        if (by_type ? is_same(resource->resource_type, value)
                    : names_resource(resource->resource_name, value))
            return true;
    }
    return false;
}

/* Match the session name, as AWS does, or the role name. */
static bool is_user(const Cloudtrail__Event *event, const json_t *record, const char *value)
{
    const json_t *issuer = issuer_of(json_object_get(record, "userIdentity"));
    const char *role = json_string_value(json_object_get(issuer, "userName"));

    return is_same(event->username, value) || is_same(role, value);
}

static bool has_attribute(const Cloudtrail__Event *event, const json_t *record,
                          const Cloudtrail__LookupAttribute *attribute)
{
    const char *key = attribute->attribute_key, *value = attribute->attribute_value;

    if (strcmp(key, "Username") == 0)
        return is_user(event, record, value);
    if (strcmp(key, "ResourceName") == 0 || strcmp(key, "ResourceType") == 0)
        return has_resource(event, value, strcmp(key, "ResourceType") == 0);
    return is_same(strcmp(key, "EventId") == 0       ? event->event_id
                   : strcmp(key, "EventName") == 0   ? event->event_name
                   : strcmp(key, "ReadOnly") == 0    ? event->read_only
                   : strcmp(key, "EventSource") == 0 ? event->event_source
                                                     : event->access_key_id,
                   value);
}

static bool matches_attributes(const struct lookup *lookup, const Cloudtrail__Event *event,
                               const json_t *record)
{
    const Cloudtrail__LookupEventsRequest *request = lookup->request;

    for (size_t i = 0; i < request->n_lookup_attributes; i++)
        if (!has_attribute(event, record, request->lookup_attributes[i]))
            return false;
    return true;
}

/* ---- results */

void lookup_add_line(struct lookup *lookup, struct bytes line)
{
    const char *id = id_of(line);
    Cloudtrail__Event *event;
    json_t *record;

    if (!id || !is_in_range(lookup, id) || !may_match(lookup, line))
        return;
    record = json_loadb(line.base, line.len, 0, NULL);
    if (!record)
        return; /* Corrupt, or truncated by a power failure. */
    event = read_event(id, record, line);
    if (matches_attributes(lookup, event, record))
        merged_page_add(&lookup->page, id, event);
    else
        message_free(&event->base);
    json_decref(record);
}

void lookup_end(struct lookup *lookup, Cloudtrail__LookupEventsResponse *response)
{
    Cloudtrail__Event *event;
    size_t bytes = 0;

    while (bytes < LOOKUP_BYTES && (event = merged_page_next(&lookup->page))) {
        bytes += strlen(event->cloud_trail_event);
        ADD(response, events, event);
    }
    response->next_token = merged_page_end(&lookup->page);
}
