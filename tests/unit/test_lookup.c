/* Tests CloudTrail's LookupEvents: searching one manager's records, and merging the results of all
 * managers. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudtrail/lookup.h"
#include "server/api/cloudtrail/resource_type.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

static const uint64_t START_MS = 1798000000000;

#define LOOKUP_INIT CLOUDTRAIL__LOOKUP_EVENTS_REQUEST__INIT

/* Return the record of event n, n milliseconds after the start. It is valid until the next call. */
static struct bytes record(unsigned n)
{
    static char line[600];
    char random[EVENT_ID_CHARS + 1], id[EVENT_ID_CHARS + 1];

    snprintf(random, sizeof random, "00000000-0000-4000-8000-%012u", n);
    event_id_generate(START_MS + n, random, id);
    snprintf(line, sizeof line,
             RECORD_HEAD "%s\",\"eventName\":\"%s\",\"eventSource\":\"ecs.amazonaws.com\","
                         "\"readOnly\":false,\"userIdentity\":{\"accessKeyId\":\"KEY%u\","
                         "\"principalId\":\"AROA:bert\",\"userName\":\"ann\"%s},\"resources\":["
                         "{\"type\":\"AWS::ECS::Service\",\"ARN\":"
                         "\"arn:aws:ecs:us-east-1:000000000000:service/default/web%u\"}]}",
             id, n % 2 ? "RunTask" : "StopTask", n,
             n % 3 ? "" : ",\"sessionContext\":{\"sessionIssuer\":{\"userName\":\"deployer\"}}", n);
    return (struct bytes){line, strlen(line)};
}

/* Return the response of a manager that has every step-th event from `first` up to `end`. The
 * caller frees the result. */
static Cloudtrail__LookupEventsResponse *find(const Cloudtrail__LookupEventsRequest *request,
                                              unsigned first, unsigned step, unsigned end)
{
    ProtobufCMessage *response = message_new(&cloudtrail__lookup_events_response__descriptor);
    struct lookup lookup;

    lookup_begin(&lookup, request);
    for (unsigned n = first; n < end; n += step)
        lookup_add_line(&lookup, record(n));
    lookup_end(&lookup, (Cloudtrail__LookupEventsResponse *)response);
    return (Cloudtrail__LookupEventsResponse *)response;
}

/* ---- one manager */

static const struct {
    const char *key, *value;
    size_t found; /* Matches among events 0 to 9. */
} attributes[] = {
    {"EventName", "RunTask", 5},
    {"EventName", "Run", 0},
    {"EventSource", "ecs.amazonaws.com", 10},
    {"ReadOnly", "false", 10},
    {"ReadOnly", "true", 0},
    {"AccessKeyId", "KEY7", 1},
    {"Username", "ann", 6},
    {"Username", "bert", 4},     /* The session name. */
    {"Username", "deployer", 4}, /* The session's role. */
    {"ResourceType", "AWS::ECS::Service", 10},
    {"ResourceName", "web4", 1},
    {"ResourceName", "web", 0},
    {"ResourceName", "default", 10},
    {"ResourceName", "us-east-1", 0},
    {"ResourceName", "arn:aws:ecs:us-east-1:000000000000:service/default/web4", 1},
};

TEST(events_are_found_by_attributes, .rows = ROWS(attributes))
{
    Cloudtrail__LookupAttribute attribute = CLOUDTRAIL__LOOKUP_ATTRIBUTE__INIT, *list = &attribute;
    Cloudtrail__LookupEventsRequest request = LOOKUP_INIT;
    Cloudtrail__LookupEventsResponse *response;

    attribute.attribute_key = (char *)attributes[_i].key;
    attribute.attribute_value = (char *)attributes[_i].value;
    request.n_lookup_attributes = 1;
    request.lookup_attributes = &list;
    response = find(&request, 0, 1, 10);
    ck_assert_uint_eq(response->n_events, attributes[_i].found);
    ck_assert_ptr_null(response->next_token);
    message_free(&response->base);
}

TEST(events_are_found_by_time)
{
    Cloudtrail__LookupEventsRequest request = LOOKUP_INIT;
    Cloudtrail__LookupEventsResponse *response;

    SET(&request, start_time, (int64_t)START_MS + 1000);
    SET(&request, end_time, (int64_t)START_MS + 1000); /* Includes the whole second. */
    response = find(&request, 0, 100, 4000);
    ck_assert_uint_eq(response->n_events, 10);
    ck_assert_int_eq(response->events[0]->event_time, (int64_t)START_MS + 1900);
    ck_assert_int_eq(response->events[9]->event_time, (int64_t)START_MS + 1000);
    message_free(&response->base);
}

TEST(malformed_records_are_skipped)
{
    static const char *const lines[] = {
        "",
        "{",
        "{}",
        "null",
        RECORD_HEAD,
        RECORD_HEAD "0123",
        RECORD_HEAD "01a2a92c-e164-7988-b6f4-4fde2399d9ac",
        RECORD_HEAD "01a2a92c-e164-7988-b6f4-4fde2399d9ac\",\"eventName",
        RECORD_HEAD "01A2A92C-e164-7988-b6f4-4fde2399d9ac\"}",
    };
    static const char odd[] = RECORD_HEAD "01a2a92c-e164-7988-b6f4-4fde2399d9ac\",\"eventID\":5,"
                                          "\"userIdentity\":[],\"resources\":{\"a\":1}}";
    const Cloudtrail__LookupEventsRequest request = LOOKUP_INIT;
    ProtobufCMessage *response = message_new(&cloudtrail__lookup_events_response__descriptor);
    struct lookup lookup;

    lookup_begin(&lookup, &request);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        lookup_add_line(&lookup, (struct bytes){lines[i], strlen(lines[i])});
    ck_assert_uint_eq(lookup.page.count, 0);
    /* A record whose members have the wrong types is still returned, with the usable parts. */
    lookup_add_line(&lookup, (struct bytes){odd, strlen(odd)});
    ck_assert_uint_eq(lookup.page.count, 1);
    lookup_end(&lookup, (Cloudtrail__LookupEventsResponse *)response);
    message_free(response);
}

/* ---- all managers */

enum { MANAGERS = 3, EVENTS = 400 };

TEST(pages_follow_each_other)
{
    Cloudtrail__LookupEventsRequest request = LOOKUP_INIT;
    unsigned next = EVENTS;
    char *token = NULL;

    SET(&request, max_results, 7);
    do {
        Cloudtrail__LookupEventsResponse response = CLOUDTRAIL__LOOKUP_EVENTS_RESPONSE__INIT;
        struct manager_part parts[MANAGERS + 1] = {[MANAGERS] = {.manager = "m4"}};
        struct render render = {
            .request = &request, .response = &response, .parts = parts, .part_count = MANAGERS + 1};

        request.next_token = token;
        /* The last manager has most of the newest events. */
        parts[0].response = &find(&request, 0, 4, EVENTS)->base;
        parts[1].response = &find(&request, 2, 4, EVENTS)->base;
        parts[2].response = &find(&request, 1, 2, EVENTS)->base;
        ck_assert_int_eq(render_lookup_events(&render), 0);
        ck_assert_uint_ge(response.n_events, 2);
        ck_assert_uint_le(response.n_events, 8);
        ck_assert_str_eq(response.events[0]->event_name, MISSING_MANAGER);
        ck_assert_ptr_nonnull(strstr(response.events[0]->cloud_trail_event, "Manager m4 "));
        message_free(&response.events[0]->base);
        for (size_t i = 1; i < response.n_events; i++) {
            ck_assert_int_eq(response.events[i]->event_time, (int64_t)START_MS + --next);
            message_free(&response.events[i]->base);
        }
        for (size_t i = 0; i < MANAGERS; i++)
            message_free((ProtobufCMessage *)(uintptr_t)parts[i].response);
        free(response.events);
        free(token);
        token = response.next_token;
    } while (token);
    ck_assert_uint_eq(next, 0);
}

static const struct {
    const char *arn, *type;
} types[] = {
    {"arn:aws:ecs:us-east-1:000000000000:task-definition/web:3", "AWS::ECS::TaskDefinition"},
    {"arn:aws:iam::000000000000:role/a/b", "AWS::IAM::Role"},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:db-x", "AWS::SecretsManager::Secret"},
    {"arn:aws:elasticloadbalancing:r:0:targetgroup/a/1",
     "AWS::ElasticLoadBalancingV2::TargetGroup"},
    {"arn:aws:s3:::bucket", ""},
    {"arn:aws:ecs", ""},
    {"web", ""},
};

TEST(resources_have_types, .rows = ROWS(types))
{
    scope(buffer_fini) struct buffer type = {0};

    resource_type_append(types[_i].arn, &type);
    ck_assert_str_eq(buffer_text(&type), types[_i].type);
}
