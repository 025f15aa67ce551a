#include "server/services/events/api/json/envelope.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/base/endian.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/base/timestamp.h"
#include "server/services/events/api/names.h"

static void print_member(const char *before, const char *text, struct buffer *out)
{
    buffer_append_text(out, before);
    json_print_text(text_or(text, ""), out);
}

char *event_envelope_print(const State__Settings *settings, const struct envelope *envelope)
{
    struct buffer out = {0};

    print_member("{\"version\":\"0\",\"id\":", envelope->id, &out);
    print_member(",\"detail-type\":", envelope->detail_type, &out);
    print_member(",\"source\":", envelope->source, &out);
    print_member(",\"account\":", settings->account, &out);
    buffer_append_text(&out, ",\"time\":\"");
    timestamp_print((int64_t)(envelope->time_ms & INT64_MAX), &out);
    out.len -= strlen(".000Z"); /* Event times have whole seconds. */
    print_member("Z\",\"region\":", settings->region, &out);
    buffer_append_text(&out, ",\"resources\":[");
    for (size_t i = 0; i < envelope->resource_count; i++)
        print_member(i > 0 ? "," : "", envelope->resources[i], &out);
    buffer_append_text(&out, "],\"detail\":");
    buffer_append_text(&out, text_or(envelope->detail, "{}"));
    buffer_append(&out, "}", sizeof "}");
    return (char *)out.base;
}

char *envelope_scheduled(const State__Settings *settings, const char *source_arn, uint64_t at_ms)
{
    scope(text_free) char *unique = mem_format("%s %" PRIu64, source_arn, at_ms);
    char id[EVENT_ID_BYTES], *resource = (char *)(uintptr_t)source_arn;

    event_id_of(unique, id);
    return event_envelope_print(
        settings, &(struct envelope){.id = id,
                                     .detail_type = "Scheduled Event",
                                     .source = source_is_schedule(source_arn) ? "aws.scheduler"
                                                                              : "aws.events",
                                     .time_ms = at_ms,
                                     .resources = &resource,
                                     .resource_count = 1});
}

static uint64_t hash_of(const char *text)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const uint8_t *)text, strlen(text), digest);
    return be64_get(digest);
}

void event_id_of(const char *unique, char out[EVENT_ID_BYTES])
{
    struct rng rng;

    rng_seed(&rng, hash_of(unique));
    rng_uuid(&rng, out);
}

uint64_t event_order_of(const char *resource)
{
    return resource ? hash_of(resource) | 1 : 0;
}
