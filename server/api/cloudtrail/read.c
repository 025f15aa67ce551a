/* Merges the events that the managers found in their records. */
#include "proto/cloudtrail.pb-c.h"
#include "proto/codec/message.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudtrail/lookup.h"

static const Cloudtrail__LookupEventsResponse *response_of(const struct manager_part *part)
{
    return (const void *)part->response;
}

static void truncate_to(struct merged_page *page, const Cloudtrail__LookupEventsResponse *part)
{
    const char *last = part->n_events > 0 ? part->events[part->n_events - 1]->event_id : NULL;

    if (part->next_token && event_id_is_valid(last))
        merged_page_truncate(page, last);
}

static void add_events(struct merged_page *page, const Cloudtrail__LookupEventsResponse *part)
{
    for (size_t i = 0; part && i < part->n_events; i++) {
        const Cloudtrail__Event *event = part->events[i];

        if (event_id_is_valid(event->event_id) && merged_page_wants(page, event->event_id))
            merged_page_add(page, event->event_id, message_copy(&event->base));
    }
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
    event->cloud_trail_event = mem_format(
        RECORD_HEAD "%s\",\"eventName\":\"" MISSING_MANAGER "\",\"eventType\":\"AwsServiceEvent\","
                    "\"errorMessage\":\"Manager %s does not answer: its latest records may be "
                    "missing.\",\"additionalEventData\":{\"manager\":\"%s\"}}",
        id, manager, manager);
    return event;
}

int render_lookup_events(struct render *render)
{
    Cloudtrail__LookupEventsResponse *response = render->response;
    Cloudtrail__Event *event;
    struct merged_page page;

    lookup_page_open(&page, render->request);
    for (size_t i = 0; i < render->part_count; i++)
        if (render->parts[i].response)
            truncate_to(&page, response_of(&render->parts[i]));
        else
            ADD(response, events, missing_event(render, i));
    for (size_t i = 0; i < render->part_count; i++)
        add_events(&page, response_of(&render->parts[i]));
    while ((event = merged_page_next(&page)))
        ADD(response, events, event);
    response->next_token = merged_page_end(&page);
    return 0;
}
