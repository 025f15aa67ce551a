#include "server/manager/services/audit/audit_lookup.h"

#include <errno.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/codec/message.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudtrail/lookup.h"
#include "server/api/operation.h"

static bool wants_span(void *context, uint64_t oldest_ms, uint64_t newest_ms)
{
    return lookup_wants(context, oldest_ms, newest_ms);
}

static void on_line(void *context, struct bytes line)
{
    lookup_add_line(context, line);
}

static void answer(struct audit_trail *trail, const Cloudtrail__LookupEventsRequest *request,
                   struct buffer *out)
{
    Cloudtrail__LookupEventsResponse *response = (Cloudtrail__LookupEventsResponse *)message_new(
        &cloudtrail__lookup_events_response__descriptor);
    struct lookup lookup;
    const struct audit_reader reader = {
        .wants_span = wants_span, .on_line = on_line, .context = &lookup};

    lookup_begin(&lookup, request);
    audit_trail_read(trail, &reader);
    lookup_end(&lookup, response);
    peer_query_pack(&response->base, out);
    message_free(&response->base);
}

int audit_lookup(void *context, const struct peer_query *query, struct buffer *out)
{
    const struct operation *operation = &trail_api.operations[0];
    scope(message_free) ProtobufCMessage *request = NULL;
    int r;

    if (strcmp(query->action, operation->name) != 0)
        return -ENOSYS;
    if (!context)
        return err_new(-ENOENT);
    r = peer_query_unpack(query, operation, &request);
    if (r == 0)
        answer(context, (const void *)request, out);
    return err_up(r);
}
