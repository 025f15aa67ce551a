#include "server/setup/config_file.h"

#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/system/settings.h"

static const char temporary_mark[] = " # cais setup removes this line";

struct line {
    char *text;         /* Without its LF. */
    char *parts;        /* A copy of `text` that `name` and `value` point into. */
    char *name, *value; /* NULL if the line is not a setting. */
};

struct config_file {
    struct line *lines;
    size_t count;
};

/* ---- lines */

/* Takes ownership of `text`. */
static void insert(struct config_file *file, size_t index, char *text)
{
    struct line line = {.text = text, .parts = mem_string(text)};

    (void)settings_split(line.parts, &line.name, &line.value);
    file->lines = mem_resize(file->lines, file->count + 1, sizeof line);
    memmove(file->lines + index + 1, file->lines + index, (file->count - index) * sizeof line);
    file->lines[index] = line;
    file->count++;
}

static void drop(struct config_file *file, size_t index)
{
    free(file->lines[index].text);
    free(file->lines[index].parts);
    file->count--;
    memmove(file->lines + index, file->lines + index + 1,
            (file->count - index) * sizeof *file->lines);
}

static bool is_named(const struct line *line, const char *name)
{
    return line->name && strcmp(line->name, name) == 0;
}

/* Return the line with the least quoting that parses back to `value`, or NULL if there is none. The
 * caller frees the result. */
static char *format_line(const char *name, const char *value)
{
    static const char *const quotes[] = {"", "\"", "'"};

    for (size_t i = 0; !strchr(value, '\n') && i < sizeof quotes / sizeof *quotes; i++) {
        scope(text_free) char *text = mem_format("%s = %s%s%s", name, quotes[i], value, quotes[i]);
        scope(text_free) char *parts = mem_string(text);
        char *read_name, *read_value;

        if (!settings_split(parts, &read_name, &read_value) && strcmp(read_value, value) == 0)
            return steal(text);
    }
    return NULL;
}

/* ---- the file */

struct config_file *config_file_new(const char *text)
{
    struct config_file *file = mem_new(struct config_file);

    while (*text) {
        size_t len = strcspn(text, "\n");

        insert(file, file->count, mem_format("%.*s", (int)len, text));
        text += len + (text[len] == '\n');
    }
    return file;
}

void config_file_free(struct config_file *file)
{
    if (!file)
        return;
    while (file->count > 0)
        drop(file, file->count - 1);
    free(file->lines);
    free(file);
}

const char *config_file_get(const struct config_file *file, const char *name)
{
    for (size_t i = file->count; i-- > 0;)
        if (is_named(&file->lines[i], name))
            return file->lines[i].value;
    return NULL;
}

bool config_file_has(const struct config_file *file, const char *name, const char *const *values,
                     size_t count)
{
    for (size_t i = file->count; count > 0 && i-- > 0;)
        if (is_named(&file->lines[i], name) && strcmp(file->lines[i].value, values[--count]) != 0)
            return false;
    return count == 0;
}

void config_file_set(struct config_file *file, const char *name, const char *const *values,
                     size_t count)
{
    size_t place = file->count;

    for (size_t i = file->count; i-- > 0;) {
        if (is_named(&file->lines[i], name)) {
            drop(file, i);
            place = i;
        }
    }
    for (size_t i = 0; i < count; i++) {
        char *text = format_line(name, values[i]);

        if (text)
            insert(file, place++, text);
    }
}

bool config_file_can_hold(const char *value)
{
    scope(text_free) char *text = format_line("name", value);

    return text != NULL;
}

void config_file_add_temporary(struct config_file *file, const char *name, const char *value)
{
    insert(file, file->count, mem_format("%s = %s%s", name, value, temporary_mark));
}

bool config_file_drop_temporary(struct config_file *file)
{
    size_t before = file->count;

    for (size_t i = file->count; i-- > 0;)
        if (strstr(file->lines[i].text, temporary_mark))
            drop(file, i);
    return file->count < before;
}

char *config_file_text(const struct config_file *file)
{
    scope(buffer_fini) struct buffer text = {0};

    for (size_t i = 0; i < file->count; i++)
        buffer_append_format(&text, "%s\n", file->lines[i].text);
    return mem_string(buffer_text(&text));
}
