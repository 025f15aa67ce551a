#include "server/base/bom.h"

#include <string.h>

static bool has_mark(struct bytes text, const char *mark)
{
    return text.len >= strlen(mark) && memcmp(text.base, mark, strlen(mark)) == 0;
}

struct bytes bom_skip(struct bytes text)
{
    const size_t len = strlen(BOM_UTF8);

    if (!has_mark(text, BOM_UTF8))
        return text;
    return (struct bytes){(const char *)text.base + len, text.len - len};
}

size_t bom_length(const char *text)
{
    return strncmp(text, BOM_UTF8, strlen(BOM_UTF8)) == 0 ? strlen(BOM_UTF8) : 0;
}

const char *bom_check(struct bytes text)
{
    bool is_utf16 = has_mark(text, "\xff\xfe") || has_mark(text, "\xfe\xff");

    return is_utf16 ? "the file is UTF-16: save it as UTF-8" : NULL;
}

const char *bom_remove(struct buffer *text)
{
    if (has_mark(buffer_bytes(text), BOM_UTF8))
        buffer_consume(text, strlen(BOM_UTF8));
    return bom_check(buffer_bytes(text));
}
