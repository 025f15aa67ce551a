#include "server/cron/time_zone_file.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define ZONEINFO_DIR "/usr/share/zoneinfo/"

enum { NAME_CHARS = 64, FILE_BYTES = 64 << 10 };

/* Validate the name, because it is user input and becomes a path. */
static bool is_name(const char *name)
{
    static const char others[] = "_+-/";

    if (!isalpha((unsigned char)*name) || strlen(name) > NAME_CHARS)
        return false;
    for (const char *at = name; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr(others, *at))
            return false;
    return true;
}

struct time_zone *time_zone_open(const char *name)
{
    char path[sizeof ZONEINFO_DIR + NAME_CHARS];
    scope(buffer_fini) struct buffer content = {0};
    uint8_t *base;
    size_t len;
    FILE *file;

    if (!name || !*name)
        return time_zone_utc();
    if (!is_name(name))
        return NULL;
    snprintf(path, sizeof path, ZONEINFO_DIR "%s", name);
    file = fopen(path, "re");
    if (!file)
        return NULL;
    base = buffer_extend(&content, FILE_BYTES);
    len = fread(base, 1, FILE_BYTES, file); /* Reads nothing from a directory. */
    fclose(file);
    return time_zone_read((struct bytes){base, len});
}
