#include <ctype.h>
#include <string.h>

#include "server/base/text.h"
#include "server/services/s3/api/api.h"

enum {
    BUCKET_MIN = 3,
    BUCKET_MAX = 63,
    KEY_LENGTH_MAX = 1024,
    VERSION_ID_CHARS = 32,
    KEY_HASH_CHARS = 40
};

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

static bool has_safe_segments(const char *key, bool is_prefix)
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

char *s3_key_as_path(const char *key)
{
    char *path = mem_string(key);
    size_t len = 0;

    for (; *key; key++)
        if (*key != '/' && *key != '\\')
            path[len++] = *key;
        else if (len > 0 && path[len - 1] != '/')
            path[len++] = '/';
    path[len] = '\0';
    return path;
}

/* SeaweedFS replaces the backslashes of a key, but not those of a prefix. */
bool s3_key_is_safe(const char *key, bool is_prefix)
{
    scope(text_free) char *path = s3_key_as_path(key);

    return has_safe_segments(key, is_prefix) &&
           (is_prefix || !*key || (*path && has_safe_segments(path, false)));
}

bool s3_path_is_hidden(const char *path)
{
    return text_starts_with(path, S3_UPLOADS_DIRECTORY "/") ||
           strstr(path, "/" S3_UPLOADS_DIRECTORY "/") || strstr(path, S3_VERSIONS_SUFFIX "/");
}

static size_t hex_length(const char *text)
{
    return strspn(text, "0123456789abcdef");
}

/* Return whether SeaweedFS has a version, an upload or its S3 Tables API at this path. */
static bool is_store_data(const char *bucket, const char *path)
{
    static const char version[] = S3_VERSIONS_SUFFIX "/v_", upload[] = S3_UPLOADS_DIRECTORY "/";

    for (const char *at = path; (at = strstr(at, version));) {
        at += strlen(version);
        if (hex_length(at) >= VERSION_ID_CHARS || text_starts_with(at, "null"))
            return true;
    }
    if (text_starts_with(path, upload))
        return hex_length(path + strlen(upload)) >= KEY_HASH_CHARS;
    return text_in_list(bucket, CHOICES("buckets", "namespaces", "tables", "tag")) &&
           text_starts_with(path, "arn:") && strstr(path, ":s3tables:");
}

int s3_check_key(const char *bucket, const char *key, struct s3_refusal *out_refusal)
{
    scope(text_free) char *path = NULL;

    if (key && strlen(key) > KEY_LENGTH_MAX)
        return s3_refuse(out_refusal, "KeyTooLongError", 400, "Your key is too long");
    if (!key || !*key || !s3_key_is_safe(key, false))
        return s3_refuse(out_refusal, "InvalidArgument", 400,
                         "Cais does not accept a key with a control character, or with a segment "
                         "that is empty or only dots: %.200s",
                         key ? key : "it is not UTF-8");
    path = s3_key_as_path(key);
    if (!is_store_data(bucket, path))
        return 0;
    return s3_refuse(out_refusal, "InvalidArgument", 400,
                     "Cais does not accept a key at which SeaweedFS has its own data: %.200s", key);
}

bool s3_id_is_safe(const char *id)
{
    return !strpbrk(id, "/\\") && strcmp(id, ".") != 0 && strcmp(id, "..") != 0;
}
