#include "server/api/iam/key_mark.h"

#include <string.h>

#include "proto/limits/names.h"
#include "server/base/crc32c.h"

enum { MARK_CHARS = 4, BITS = 5 };

/* Compute the characters that an id should end with. */
static void mark_of(const char *id, char out[MARK_CHARS])
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    uint32_t sum = crc32c(0, id, ACCESS_KEY_ID_CHARS - MARK_CHARS);

    for (size_t i = 0; i < MARK_CHARS; i++, sum >>= BITS)
        out[i] = alphabet[sum & ((1 << BITS) - 1)];
}

void key_mark(char *id)
{
    mark_of(id, id + ACCESS_KEY_ID_CHARS - MARK_CHARS);
}

bool key_is_marked(const char *id)
{
    char mark[MARK_CHARS];

    if (strlen(id) != ACCESS_KEY_ID_CHARS || strncmp(id, "AKIA", 4) != 0)
        return false;
    mark_of(id, mark);
    return memcmp(id + ACCESS_KEY_ID_CHARS - MARK_CHARS, mark, MARK_CHARS) == 0;
}
