/* Whatever an audit trail's files contain, a search must terminate, with or without events. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudtrail/lookup.h"
#include "server/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void search(struct bytes line, const char *key, const char *value)
{
    ProtobufCMessage *response = message_new(&cloudtrail__lookup_events_response__descriptor);
    Cloudtrail__LookupEventsRequest request = CLOUDTRAIL__LOOKUP_EVENTS_REQUEST__INIT;
    Cloudtrail__LookupAttribute attribute = CLOUDTRAIL__LOOKUP_ATTRIBUTE__INIT, *list = &attribute;
    struct lookup lookup;

    attribute.attribute_key = (char *)(uintptr_t)key;
    attribute.attribute_value = (char *)(uintptr_t)value;
    request.n_lookup_attributes = *key != '\0';
    request.lookup_attributes = &list;
    lookup_begin(&lookup, &request);
    lookup_add_line(&lookup, line);
    lookup_add_line(&lookup, line);
    lookup_end(&lookup, (Cloudtrail__LookupEventsResponse *)response);
    must(protobuf_c_message_get_packed_size(response) <= 8 * line.len + 4096);
    message_free(response);
}

/* Also try the input after a valid record prefix, without which few inputs get far. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char head[] = RECORD_HEAD "01a2a92c-e164-7988-b6f4-4fde2399d9ac\",";
    scope(buffer_fini) struct buffer line = {0};

    search((struct bytes){data, size}, "", "");
    buffer_append_text(&line, head);
    buffer_append(&line, data, size);
    search((struct bytes){line.base, line.len}, "", "");
    search((struct bytes){line.base, line.len}, "Username", "a");
    search((struct bytes){line.base, line.len}, "ResourceName", "a");
    return 0;
}
