#include "server/base/number.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

const char *number_scan(const char *text, uint64_t min, uint64_t max, uint64_t *out)
{
    uint64_t value;
    char *end;

    if (!isdigit((unsigned char)*text))
        return NULL;
    errno = 0;
    value = strtoull(text, &end, 10);
    if (errno != 0 || value < min || value > max)
        return NULL;
    *out = value;
    return end;
}

bool number_parse(const char *text, uint64_t min, uint64_t max, uint64_t *out)
{
    uint64_t value;
    const char *end = number_scan(text, min, max, &value);

    if (!end || *end)
        return false;
    *out = value;
    return true;
}

bool number_parse_u32(const char *text, uint32_t min, uint32_t max, uint32_t *out)
{
    uint64_t value;

    if (!number_parse(text, min, max, &value))
        return false;
    *out = (uint32_t)value;
    return true;
}

uint64_t number_prefix(const char *text)
{
    return strtoull(text, NULL, 10);
}
