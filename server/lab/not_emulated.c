#include "server/lab/not_emulated.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "storage/files/file.h"

enum { FILE_BYTES_MAX = 4 << 20 };

json_t *not_emulated_load(const char *lab_dir)
{
    scope(text_free) char *path = mem_format("%s/" NOT_EMULATED_FILE, lab_dir), *text = NULL;
    scope(buffer_fini) struct buffer content = {0};
    json_auto_t *seen = json_object(); /* After a restart, moto lists a resource again. */
    json_t *list = json_array();
    char *rest;

    (void)file_read(path, FILE_BYTES_MAX, &content);
    rest = text = mem_string(buffer_text(&content));
    for (const char *line; (line = strsep(&rest, "\n"));) {
        json_auto_t *entry = json_loads(line, 0, NULL);

        if (!reply_text(entry, "service") || !reply_text(entry, "resource") ||
            json_object_get(seen, line))
            continue;
        json_object_set_new(seen, line, json_true());
        json_array_append(list, entry);
    }
    return list;
}

char *not_emulated_summary(const json_t *list)
{
    scope(buffer_fini) struct buffer line = {0};
    const json_t *entry;
    size_t i;

    json_array_foreach(list, i, entry)
    {
        const char *name = reply_text(entry, "name");

        buffer_append_format(&line, "%s%s %s%s%s", i ? ", " : "not emulated, so not tested: ",
                             reply_text(entry, "service"), reply_text(entry, "resource"),
                             name ? " " : "", name ? name : "");
    }
    return line.len > 0 ? mem_string(buffer_text(&line)) : NULL;
}
