#include "server/services/ecr/api/names.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/model/arn/arn.h"

#define LOWER_ALNUM "abcdefghijklmnopqrstuvwxyz0123456789"
#define DIGITS      "0123456789"

/* Return the length of the separator at the start of `text` (. _ __ or any number of hyphens), or
 * 0. */
static size_t separator(const char *text)
{
    if (*text == '.')
        return 1;
    if (*text == '_')
        return text[1] == '_' ? 2 : 1;
    return strspn(text, "-");
}

bool repository_name_is_valid(const char *name)
{
    size_t len = strnlen(name, REPOSITORY_NAME_CHARS + 1);

    if (len < 2 || len > REPOSITORY_NAME_CHARS)
        return false;
    for (;;) {
        size_t word = strspn(name, LOWER_ALNUM);

        if (word == 0)
            return false;
        name += word;
        if (!*name)
            return true;
        word = *name == '/' ? 1 : separator(name);
        if (word == 0)
            return false;
        name += word;
    }
}

bool image_tag_is_valid(const char *tag)
{
    size_t len = strnlen(tag, IMAGE_TAG_CHARS + 1);

    return len > 0 && len <= IMAGE_TAG_CHARS && *tag != '.' && *tag != '-' &&
           strspn(tag, LOWER_ALNUM "ABCDEFGHIJKLMNOPQRSTUVWXYZ_.-") == len;
}

bool image_digest_is_valid(const char *digest)
{
    static const char kind[] = "sha256:";

    return strnlen(digest, IMAGE_DIGEST_CHARS + 1) == IMAGE_DIGEST_CHARS &&
           strncmp(digest, kind, strlen(kind)) == 0 &&
           strspn(digest + strlen(kind), DIGITS "abcdef") == IMAGE_DIGEST_CHARS - strlen(kind);
}

char *repository_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:ecr:%s:%s:repository/%s", settings->region, settings->account, name);
}

const char *repository_of_arn(const char *arn)
{
    static const char kind[] = "repository/";
    const char *resource = arn ? arn_resource_part(arn, "ecr") : NULL;

    if (!resource || strncmp(resource, kind, strlen(kind)) != 0)
        return NULL;
    resource += strlen(kind);
    return repository_name_is_valid(resource) ? resource : NULL;
}

char *registry_host(const State__Settings *settings, const char *configured)
{
    return configured
               ? mem_string(configured)
               : mem_format("%s.dkr.ecr.%s.amazonaws.com", settings->account, settings->region);
}
