#include "server/model/task/volume_name.h"

#include <string.h>

#include "proto/limits/names.h"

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

bool volume_name_is_anonymous(const char *name)
{
    const char *mark = strstr(name, VOLUME_ANONYMOUS_MARK);

    return mark && strlen(strrchr(mark, '-') + 1) == VOLUME_ANONYMOUS_DIGITS;
}
