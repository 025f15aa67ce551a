#include "server/services/sns/api/names.h"

#include <string.h>

#include "server/api/text.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"

#define NAME_CHARS ALPHANUMERIC "-_"
#define ID_CHARS   "0123456789abcdef-"

bool topic_name_is_valid(const char *name)
{
    size_t len = strnlen(name, TOPIC_NAME_CHARS + 1);

    return len > 0 && len <= TOPIC_NAME_CHARS && strspn(name, NAME_CHARS) == len;
}

char *topic_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:sns:%s:%s:%s", settings->region, settings->account, name);
}

char *subscription_arn(const State__Settings *settings, const State__Subscription *record)
{
    return mem_format("arn:aws:sns:%s:%s:%s:%s", settings->region, settings->account, record->topic,
                      record->id);
}

bool topic_reference_parse(const char *arn, struct topic_reference *out)
{
    const char *name = arn ? arn_resource_part(arn, "sns") : NULL, *id;
    size_t len;

    if (!name)
        return false;
    len = strcspn(name, ":");
    id = name[len] ? name + len + 1 : "";
    if (len == 0 || len > TOPIC_NAME_CHARS || strspn(name, NAME_CHARS) != len)
        return false;
    if (name[len] &&
        (strlen(id) != SUBSCRIPTION_ID_CHARS || strspn(id, ID_CHARS) != SUBSCRIPTION_ID_CHARS))
        return false;
    memcpy(out->topic, name, len);
    out->topic[len] = '\0';
    memcpy(out->subscription, id, strlen(id) + 1);
    return true;
}
