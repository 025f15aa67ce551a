#include "server/model/task/archive_mark.h"

#include <string.h>

#include "proto/limits/volumes.h"
#include "server/base/number.h"

#define DIGITS      "0123456789"
#define MAX_TIME_MS UINT64_C(253402300799999) /* The end of the year 9999. */

/* Return what follows the number and its space, or NULL. */
static const char *scan_word(const char *text, uint64_t *out)
{
    text = text ? number_scan(text, 1, MAX_TIME_MS, out) : NULL;
    return text && *text == ' ' ? text + 1 : text;
}

bool archive_mark_parse(const char *text, struct archive_mark *out)
{
    struct archive_mark mark = {0};

    if (!text || strlen(text) > LIMIT_ARCHIVE_MARK_CHARS || text[strspn(text, DIGITS " ")] ||
        !scan_word(scan_word(scan_word(text, &mark.time_ms), &mark.since_ms), &mark.batch))
        return false;
    *out = mark;
    return true;
}

bool archive_name_is_valid(const char *name)
{
    size_t len = strspn(name, DIGITS "-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");

    return len > 0 && len <= LIMIT_ARCHIVE_NAME_CHARS && !name[len];
}
