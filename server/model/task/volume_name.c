#include "server/model/task/volume_name.h"

#include <inttypes.h>
#include <string.h>

#include "proto/limits/names.h"
#include "server/base/mem.h"

#define DIGITS     "0123456789"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-" DIGITS

static bool is_member_name(const char *name)
{
    const char *dash = strrchr(name, '-');

    return !name[strspn(name, NAME_CHARS)] && dash && dash > name && dash[1] &&
           !dash[1 + strspn(dash + 1, DIGITS)];
}

bool volume_name_is_valid(const char *name)
{
    size_t len = strspn(name, NAME_CHARS);

    if (len == 0 || strlen(name) > LIMIT_NAME_CHARS)
        return false;
    return !name[len] || (name[len] == '.' && is_member_name(name + len + 1));
}

char *volume_name_aside(const char *name, uint64_t number)
{
    enum { KEPT_CHARS = LIMIT_NAME_CHARS - sizeof ".superseded-18446744073709551615" };
    const bool has_dot = memchr(name, '.', strnlen(name, KEPT_CHARS)) != NULL;

    return mem_format("%.*s%csuperseded-%" PRIu64, KEPT_CHARS, name, has_dot ? '-' : '.', number);
}

bool volume_name_is_anonymous(const char *name)
{
    const char *mark = strstr(name, VOLUME_ANONYMOUS_MARK);

    return mark && strlen(strrchr(mark, '-') + 1) == VOLUME_ANONYMOUS_DIGITS;
}
