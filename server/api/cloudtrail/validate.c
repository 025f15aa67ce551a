/* Validates AWS CloudTrail requests (cloudtrail.proto). */
#include <string.h>

#include "proto/base/text.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudtrail/lookup.h"
#include "server/api/validate_check.h"

enum { VALUE_CHARS = 2000 };

static void check_attribute(struct check *check, const Cloudtrail__LookupAttribute *attribute)
{
    static const char *const keys[] = {"EventId",     "EventName",    "ReadOnly",
                                       "Username",    "ResourceType", "ResourceName",
                                       "EventSource", "AccessKeyId",  NULL};
    const char *key = attribute->attribute_key, *value = attribute->attribute_value;

    if (!key || !text_in_list(key, keys))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "AttributeKey " QUOTED
                     " must be one of EventId, EventName, ReadOnly, Username, ResourceType, "
                     "ResourceName, EventSource and AccessKeyId.",
                     key ? key : "(none)");
    if (!value || !*value || strlen(value) > VALUE_CHARS)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "AttributeValue must have 1 to %d characters.", VALUE_CHARS);
}

void validate_lookup_events(struct check *check, const void *request)
{
    const Cloudtrail__LookupEventsRequest *lookup = request;
    char position[EVENT_ID_CHARS + 1];

    if (lookup->n_lookup_attributes > LOOKUP_ATTRIBUTES)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "LookupAttributes must have at most %d items.", LOOKUP_ATTRIBUTES);
    for (size_t i = 0; i < lookup->n_lookup_attributes; i++)
        check_attribute(check, lookup->lookup_attributes[i]);
    if (lookup->has_start_time && lookup->has_end_time && lookup->start_time > lookup->end_time)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                     "StartTime must not be after EndTime.");
    if (lookup->has_max_results &&
        (lookup->max_results < 1 || lookup->max_results > LOOKUP_EVENTS_MAX))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                     "MaxResults must be from 1 to %d.", LOOKUP_EVENTS_MAX);
    if (lookup->next_token && !lookup_position(lookup->next_token, position))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                     "NextToken is not a valid LookupEvents token.");
}
