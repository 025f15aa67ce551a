/* Merges the events that the managers found in their records. */
#include <string.h>

#include "proto/cloudtrail.pb-c.h"
#include "proto/codec/message.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudtrail/lookup.h"

static const Cloudtrail__LookupEventsResponse *response_of(const struct manager_part *part)
{
    return (const void *)part->response;
}

/* Return the newest event that is older than `before`, or NULL. */
static const Cloudtrail__Event *next_event(const struct render *render, const char *before)
{
    const Cloudtrail__Event *next = NULL;

    for (size_t i = 0; i < render->part_count; i++) {
        const Cloudtrail__LookupEventsResponse *response = response_of(&render->parts[i]);

        for (size_t n = 0; response && n < response->n_events; n++) {
            const Cloudtrail__Event *event = response->events[n];

            if (event_id_is_valid(event->event_id) &&
                (!before || strcmp(event->event_id, before) < 0) &&
                (!next || strcmp(event->event_id, next->event_id) > 0))
                next = event;
        }
    }
    return next;
}

/* Return the newest id at which any manager's response was truncated, or "". Events older than that
 * are not completely known yet. */
static const char *end_of_parts(const struct render *render)
{
    const char *end = "";

    for (size_t i = 0; i < render->part_count; i++) {
        const Cloudtrail__LookupEventsResponse *response = response_of(&render->parts[i]);
        const char *last = response && response->next_token && response->n_events > 0
                               ? response->events[response->n_events - 1]->event_id
                               : NULL;

        if (last && event_id_is_valid(last) && strcmp(last, end) > 0)
            end = last;
    }
    return end;
}

/* Create an event that reports this manager's records as missing. The caller frees the result. */
static Cloudtrail__Event *missing_event(const struct render *render, size_t part)
{
    const char *manager = render->parts[part].manager;
    scope(text_free) char *random = mem_format("00000000-0000-4000-8000-%012zu", part);
    Cloudtrail__Event *event = mem_new(Cloudtrail__Event);
    char id[EVENT_ID_CHARS + 1];

    event_id_generate(render->now_ms, random, id);
    cloudtrail__event__init(event);
    event->event_id = mem_string(id);
    event->event_name = mem_string(MISSING_MANAGER);
    event->event_source = mem_string("cais.amazonaws.com");
    event->read_only = mem_string("true");
    SET(event, event_time, (int64_t)render->now_ms);
    event->cloud_trail_event =
        mem_format(RECORD_HEAD
                   "%s\",\"eventName\":\"" MISSING_MANAGER "\",\"eventType\":\"AwsServiceEvent\","
                   "\"errorMessage\":\"Manager %s does not answer: what it has recorded is missing "
                   "here.\",\"additionalEventData\":{\"manager\":\"%s\"}}",
                   id, manager, manager);
    return event;
}

int render_lookup_events(struct render *render)
{
    const Cloudtrail__LookupEventsRequest *request = render->request;
    Cloudtrail__LookupEventsResponse *response = render->response;
    size_t remaining = request->has_max_results ? (size_t)request->max_results : LOOKUP_EVENTS_MAX;
    const char *end = end_of_parts(render), *last = NULL;
    const Cloudtrail__Event *event;

    for (size_t i = 0; i < render->part_count; i++)
        if (!render->parts[i].response)
            ADD(response, events, missing_event(render, i));
    while ((event = next_event(render, last)) && remaining-- > 0 &&
           strcmp(event->event_id, end) >= 0) {
        last = event->event_id;
        ADD(response, events, (Cloudtrail__Event *)message_copy(&event->base));
    }
    if (last && (event || *end))
        response->next_token = lookup_token(last);
    return 0;
}
