#include "server/api/iam/documents.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"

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
    enum { DIGITS_MAX = 9 };
    size_t digits = *id == 'v' ? strspn(id + 1, "0123456789") : 0;

    return digits > 0 && digits <= DIGITS_MAX && !id[1 + digits] && id[1] != '0'
               ? (uint32_t)strtoul(id + 1, NULL, 10)
               : 0;
}
