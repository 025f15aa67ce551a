/* Strings and digests within messages. */
#include <stdlib.h>
#include <string.h>

#include "server/api/state/apply_internal.h"
#include "server/base/mem.h"

void text_set(char **field, const char *text)
{
    if (*field != (const char *)protobuf_c_empty_string)
        free(*field);
    /* Always allocate: freeing a proto2 message would also free protobuf's static empty string. */
    *field = mem_string(text ? text : "");
}

void text_cut(char *text, size_t max_len)
{
    if (!text || strnlen(text, max_len + 1) <= max_len)
        return;
    while (max_len > 0 && ((unsigned char)text[max_len] & 0xc0) == 0x80)
        max_len--;
    text[max_len] = '\0';
}

bool digest_equal(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}
