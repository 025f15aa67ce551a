#include "proto/cloudtrail.pb-c.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/operation.h"

#define OPERATION(Name, name)                                                                      \
    &trail_api, "cloudtrail." #Name, &cloudtrail__##name##_request__descriptor,                    \
        &cloudtrail__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(LookupEvents, lookup_events), .render = render_lookup_events,
     .kind = OPERATION_READS_LOCAL},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "InvalidLookupAttributesException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "InvalidTimeRangeException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "InvalidMaxResultsException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, "InvalidNextTokenException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_VALIDATION, "UnsupportedOperationException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalFailure"},
};

const struct api_definition trail_api = {
    .service = "cloudtrail",
    .target = "CloudTrail_20131101.",
    .prefix = "cloudtrail.",
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    .rules = trail_rules,
    .invalid = COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
};
