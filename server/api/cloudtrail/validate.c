/* Validates AWS CloudTrail requests (cloudtrail.proto). */
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudtrail/lookup.h"

enum { VALUE_CHARS = 2000 };

static void check_times(struct check *check, const void *request)
{
    const Cloudtrail__LookupEventsRequest *lookup = request;

    if (lookup->has_start_time && lookup->has_end_time && lookup->start_time > lookup->end_time)
        check_parameter(check, "StartTime must not be after EndTime.");
}

#define KEYS                                                                                       \
    "EventId, EventName, ReadOnly, Username, ResourceType, ResourceName, EventSource and "         \
    "AccessKeyId."

static const struct field_rule attribute_rules[] = {
    {"attribute_key", .present = true, .error = "AttributeKey (none) must be one of " KEYS},
    {"attribute_key", .error = "AttributeKey {value} must be one of " KEYS,
     .choices = CHOICES("EventId", "EventName", "ReadOnly", "Username", "ResourceType",
                        "ResourceName", "EventSource", "AccessKeyId")},
    {"attribute_value", .required = true, .max = VALUE_CHARS,
     .error = "AttributeValue must have 1 to {max} characters."},
    {0},
};

const struct field_rule trail_rules[] = {
    {"lookup_attributes", .max = LOOKUP_ATTRIBUTES, .rules = attribute_rules,
     .error = "LookupAttributes must have at most {max} items."},
    {.check = check_times},
    {"max_results", .min = 1, .max = LOOKUP_EVENTS_MAX,
     .code = COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
     .error = "MaxResults must be from 1 to {max}."},
    {"next_token", .valid = lookup_token_is_valid,
     .code = COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
     .error = "NextToken is not a valid LookupEvents token."},
    {0},
};
