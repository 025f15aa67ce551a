#include <ctype.h>
#include <string.h>

#include "server/api/s3/api.h"

enum { BUCKET_MIN = 3, BUCKET_MAX = 63 };

bool s3_bucket_is_valid(const char *name)
{
    size_t len = strlen(name);

    return len >= BUCKET_MIN && len <= BUCKET_MAX &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") == len &&
           isalnum((unsigned char)name[0]) && isalnum((unsigned char)name[len - 1]) &&
           !strstr(name, "..");
}

/* File-based stores resolve empty, "." and ".." segments to other names. */
static bool is_unsafe_segment(const char *segment, size_t len)
{
    return len == 0 || (len <= 2 && memcmp(segment, "..", len) == 0);
}

bool s3_key_is_safe(const char *key, bool is_prefix)
{
    for (const char *at = key; *at; at++)
        if ((unsigned char)*at < ' ' || *at == '\x7f')
            return false;
    for (;;) {
        size_t len = strcspn(key, "/");
        bool is_last = !key[len];

        if (is_last && (is_prefix || len == 0))
            return true;
        if (is_unsafe_segment(key, len))
            return false;
        if (is_last)
            return true;
        key += len + 1;
    }
}

bool s3_id_is_safe(const char *id)
{
    return !strchr(id, '/') && strcmp(id, ".") != 0 && strcmp(id, "..") != 0;
}

void s3_encode(const char *text, bool slashes, struct buffer *out)
{
    for (; *text; text++) {
        unsigned char c = (unsigned char)*text;

        if (isalnum(c) || strchr("-._~", c) || (slashes && c == '/'))
            buffer_append(out, text, 1);
        else
            buffer_append_format(out, "%%%02X", c);
    }
}
