#include "server/api/iam/documents.h"

#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"

size_t document_chars(const char *document)
{
    size_t count = 0;

    for (const unsigned char *at = (const unsigned char *)document; *at; at++)
        count += (*at & 0xc0) != 0x80 && !strchr(" \t\r\n", *at);
    return count;
}

char *document_encoded(const char *document)
{
    static const char digits[] = "0123456789ABCDEF";
    char *out = mem_new_array(char, 3 * strlen(document) + 1), *to = out;

    for (const unsigned char *at = (const unsigned char *)document; *at; at++) {
        if (isalnum(*at) || strchr("-._~", *at)) {
            *to++ = (char)*at;
            continue;
        }
        *to++ = '%';
        *to++ = digits[*at >> 4];
        *to++ = digits[*at & 15];
    }
    *to = '\0';
    return out;
}

uint32_t version_number(const char *id)
{
    enum { VERSION_MAX = 999999999 };
    uint32_t number;

    return *id == 'v' && id[1] != '0' && number_parse_u32(id + 1, 1, VERSION_MAX, &number) ? number
                                                                                           : 0;
}
