#include "server/api/elbv2/words.h"

#include <string.h>

bool word_is_among(const char *word, const char *words)
{
    size_t len = word ? strlen(word) : 0;

    for (const char *at = words; len > 0 && *at;) {
        size_t item_len = strcspn(at, " ");

        if (item_len == len && memcmp(at, word, len) == 0)
            return true;
        at += item_len + (at[item_len] == ' ');
    }
    return false;
}

bool text_is_plain(const char *text, size_t max_len)
{
    size_t len = 0;

    while (text[len] >= ' ' && text[len] <= '~' && len <= max_len)
        len++;
    return text[len] == '\0' && len <= max_len;
}

bool protocol_has_tcp(const char *protocol)
{
    return !text_equals(protocol, "UDP");
}

bool protocol_has_udp(const char *protocol)
{
    return word_is_among(protocol, "UDP TCP_UDP");
}
