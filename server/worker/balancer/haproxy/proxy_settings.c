#include "server/worker/balancer/haproxy/proxy_settings.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/number.h"

const char *setting_text(Elbv2__Attribute *const *attributes, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (attributes[i]->key && attributes[i]->value && strcmp(attributes[i]->key, key) == 0)
            return attributes[i]->value;
    return "";
}

bool setting_is(Elbv2__Attribute *const *attributes, size_t count, const char *key,
                const char *value)
{
    return strcmp(setting_text(attributes, count, key), value) == 0;
}

uint32_t setting_number(Elbv2__Attribute *const *attributes, size_t count, const char *key,
                        uint32_t otherwise)
{
    enum { MAX_DIGITS = 9 };
    const char *text = setting_text(attributes, count, key);
    size_t len = strlen(text);

    if (len == 0 || len > MAX_DIGITS || strspn(text, "0123456789") != len)
        return otherwise;
    return (uint32_t)number_prefix(text);
}
