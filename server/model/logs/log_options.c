#include "server/model/logs/log_options.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/number.h"

enum {
    FILE_BYTES = 10 << 20,
    FILES = 3,
    FILES_MAX = 100,
    FILE_BYTES_MIN = 32 << 10, /* Lower bound when the size is derived from max-buffer-size. */
    DIGITS_MAX = 9,
};

/* Parse a number and return what follows it, or NULL if it is missing, 0 or too long. */
static const char *parse_number(const char *text, uint64_t *out)
{
    size_t digits = strspn(text, "0123456789");

    *out = digits <= DIGITS_MAX ? number_prefix(text) : 0;
    return *out > 0 ? text + digits : NULL;
}

/* "10m", "10MB", "500k", "1048576" */
static int parse_size(const char *text, uint64_t *out)
{
    static const char units[] = "kmg";
    uint64_t size;
    const char *rest = parse_number(text, &size);
    const char *unit = rest && *rest ? strchr(units, tolower((unsigned char)*rest)) : NULL;

    if (unit) {
        size <<= 10 * (unit - units + 1);
        rest++;
    }
    if (!rest || (*rest && strcasecmp(rest, "b") != 0))
        return LOG_OPTIONS_SIZE;
    *out = size;
    return 0;
}

static int parse_count(const char *text, uint32_t *out)
{
    uint64_t count;
    const char *rest = parse_number(text, &count);

    if (!rest || *rest || count > FILES_MAX)
        return LOG_OPTIONS_COUNT;
    *out = (uint32_t)count;
    return 0;
}

/* Lines for awslogs are buffered in the files. The newest file may be almost empty, so the others
 * must hold the requested size. Invalid values are ignored, because they used to be accepted. */
static void bound_by_buffer(const char *text, struct log_bounds *out)
{
    uint64_t size;

    if (parse_size(text, &size) == 0)
        out->max_bytes = size / (FILES - 1) > FILE_BYTES_MIN ? size / (FILES - 1) : FILE_BYTES_MIN;
}

int log_options_bounds(const Ecs__LogConfiguration *logging, struct log_bounds *out)
{
    bool is_awslogs = logging && logging->has_log_driver &&
                      logging->log_driver == ECS__LOG_DRIVER__VALUE__awslogs;
    int result = 0;

    *out = (struct log_bounds){.max_bytes = FILE_BYTES, .max_files = FILES};
    for (size_t i = 0; logging && i < logging->n_options; i++) {
        const char *key = logging->options[i]->key ? logging->options[i]->key : "";
        const char *value = logging->options[i]->value ? logging->options[i]->value : "";
        int r = strcmp(key, "max-size") == 0   ? parse_size(value, &out->max_bytes)
                : strcmp(key, "max-file") == 0 ? parse_count(value, &out->max_files)
                                               : 0;

        if (r != 0)
            result = r;
        if (is_awslogs && strcmp(key, "max-buffer-size") == 0)
            bound_by_buffer(value, out);
        if (is_awslogs && strcmp(key, "mode") == 0)
            out->blocking = strcmp(value, "blocking") == 0;
    }
    /* The agent holds back an unfinished event. With small files, that could block the container
     * before it writes the event's end. */
    if (out->blocking && out->max_bytes < FILE_BYTES)
        out->max_bytes = FILE_BYTES;
    return result;
}
