#include "server/api/events/destinations.h"

#include <string.h>

static bool ends_with_id(const char *arn, const char *id)
{
    return strcmp(strrchr(arn, '/') + 1, id) == 0;
}

int table_connection_by_arn(struct txn *txn, const char *arn, State__EventConnection **out)
{
    scope(event_connection_record_free) State__EventConnection *record = NULL;
    char name[EVENTS_NAME_CHARS + 1];
    int r = events_arn_name(arn, "events", "connection", name)
                ? table_connection(txn, name, &record)
                : TABLE_ABSENT;

    if (r != 0 || !ends_with_id(arn, record->id))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(record);
    return 0;
}

int table_api_destination_by_arn(struct txn *txn, const char *arn, State__ApiDestination **out)
{
    scope(api_destination_record_free) State__ApiDestination *record = NULL;
    char name[EVENTS_NAME_CHARS + 1];
    int r = events_arn_name(arn, "events", "api-destination", name)
                ? table_api_destination(txn, name, &record)
                : TABLE_ABSENT;

    if (r != 0 || !ends_with_id(arn, record->id))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(record);
    return 0;
}
