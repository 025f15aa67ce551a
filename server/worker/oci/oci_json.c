#include "server/worker/oci/oci_json.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "storage/files/file.h"

/* These match the "soft" and "hard" members. They cannot match inside a string, where the quote
 * would be escaped. */
static const char *const in_memory[] = {"soft\":9223372036854775807", "hard\":9223372036854775807"};
static const char *const in_file[] = {"soft\":18446744073709551615", "hard\":18446744073709551615"};

/* Return `text` with each `from` replaced by `to`. The caller frees the result. */
static char *replace(const char *text, const char *from, const char *to)
{
    scope(buffer_fini) struct buffer out = {0};

    for (const char *at; (at = strstr(text, from)); text = at + strlen(from)) {
        buffer_append(&out, text, (size_t)(at - text));
        buffer_append_text(&out, to);
    }
    buffer_append_text(&out, text);
    return mem_string(buffer_text(&out));
}

static char *translate(const char *text, const char *const from[2], const char *const to[2])
{
    scope(text_free) char *half = replace(text, from[0], to[0]);

    return replace(half, from[1], to[1]);
}

int oci_json_write(const json_t *json, int fd)
{
    scope(text_free) char *plain = json_dumps(json, JSON_COMPACT);
    scope(text_free) char *text = plain ? translate(plain, in_memory, in_file) : NULL;

    if (!text)
        return -EINVAL;
    return dprintf(fd, "%s", text) < 0 ? -errno : 0;
}

int oci_json_save(const json_t *json, const char *path)
{
    scope(file_close) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);

    return fd < 0 ? -errno : oci_json_write(json, fd);
}

json_t *oci_json_read(const char *path)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *plain = NULL;

    if (file_read(path, SIZE_MAX, &text) < 0)
        return NULL;
    plain = translate(buffer_text(&text), in_file, in_memory);
    return plain ? json_loads(plain, 0, NULL) : NULL;
}
