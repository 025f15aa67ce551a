#include "server/services/route53/api/names.h"

#include <ctype.h>

#include "proto/limits/route53.h"
#include "server/base/mem.h"
#include "server/base/text.h"

#define ESCAPED_STAR "\\052"

enum { LABEL_CHARS = 63 };

char *domain_canonical(const char *name)
{
    char *copy = text_starts_with(name, ESCAPED_STAR)
                     ? mem_format("*%s", name + strlen(ESCAPED_STAR))
                     : mem_string(name);

    for (char *c = copy; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    if (text_ends_with(copy, "."))
        copy[strlen(copy) - 1] = '\0';
    return copy;
}

char *domain_for_response(const char *canonical)
{
    return *canonical == '*' ? mem_format(ESCAPED_STAR "%s.", canonical + 1)
                             : mem_format("%s.", canonical);
}

char *domain_reversed(const char *canonical)
{
    size_t end = strlen(canonical) + 1;
    char *reversed = mem_zeroed(end + 1, 1);

    for (const char *label = canonical; label; label = domain_parent(label)) {
        size_t len = strcspn(label, ".");

        end -= len + 1;
        memcpy(reversed + end, label, len);
        reversed[end + len] = '.';
    }
    return reversed;
}

bool domain_is_valid(const char *canonical)
{
    const char *label = text_starts_with(canonical, "*.") ? domain_parent(canonical) : canonical;

    for (; label; label = domain_parent(label)) {
        size_t len = strspn(label, "abcdefghijklmnopqrstuvwxyz0123456789-_");

        if (len == 0 || len > LABEL_CHARS || (label[len] && label[len] != '.'))
            return false;
    }
    return strlen(canonical) <= LIMIT_DOMAIN_CHARS;
}

const char *domain_parent(const char *name)
{
    const char *dot = strchr(name, '.');

    return dot ? dot + 1 : NULL;
}

char *hosted_name_server(const char *zone_name, unsigned index)
{
    return mem_format("ns-%u.%s", index + 1, zone_name);
}

const char *hosted_bare_id(const char *id, const char *prefix)
{
    return text_starts_with(id, prefix) ? id + strlen(prefix) : id;
}
