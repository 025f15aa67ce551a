#include "server/lab/rehearsal/playlist.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/bom.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/lab/rehearsal/definition.h"
#include "storage/files/file.h"

enum { DESCRIPTION_BYTES_MAX = 1000 };

static bool refuse(const struct playlist *playlist, const char *path, const char *message)
{
    cli_failed(playlist->program, "%s: %s", path, message);
    return false;
}

/* ---- files */

/* Return NULL, or an error message. */
static const char *read_text(const char *path, struct buffer *out)
{
    int r = file_read(path, SCENARIO_BYTES_MAX, out);
    const char *error = r < 0 ? strerror(-r) : bom_remove(out);

    return !error && strlen(buffer_text(out)) < out->len ? "not a UTF-8 text file" : error;
}

/* Return the leading comment lines joined into one, or NULL if there are none. The caller frees the
 * result. */
static char *read_description(const char *text)
{
    scope(buffer_fini) struct buffer description = {0};

    while (*text == '#' && description.len < DESCRIPTION_BYTES_MAX) {
        size_t len;

        text += strspn(text, "# \t");
        len = strcspn(text, "\r\n");
        if (len == 0)
            break;
        buffer_append_format(&description, "%s%.*s", description.len > 0 ? " " : "", (int)len,
                             text);
        text += len;
        text += *text == '\r';
        text += *text == '\n';
    }
    return description.len > 0 ? mem_string(buffer_text(&description)) : NULL;
}

static bool contains(const struct playlist *playlist, const struct stat *file)
{
    for (size_t i = 0; i < playlist->count; i++)
        if (playlist->entries[i].device == file->st_dev &&
            playlist->entries[i].inode == file->st_ino)
            return true;
    return false;
}

static bool add_text(struct playlist *playlist, const char *path, const struct stat *file,
                     const char *text)
{
    scope(scenario_free) struct scenario *scenario = NULL;
    scope(text_free) char *problem = NULL;

    problem = scenario_read(text, playlist->options, playlist->lab_is_running, &scenario);
    if (!problem && !playlist->lab_is_running)
        problem = scenario_check_services(scenario);
    if (!problem)
        problem = definition_read_all(scenario, path);
    if (problem)
        return refuse(playlist, path, problem);
    playlist->entries[playlist->count++] =
        (struct playlist_entry){mem_string(path), mem_string(text), read_description(text),
                                steal(scenario),  file->st_dev,     file->st_ino};
    return true;
}

static bool add_file(struct playlist *playlist, const char *path)
{
    scope(buffer_fini) struct buffer text = {0};
    struct stat file;
    const char *error;

    if (stat(path, &file) < 0)
        return refuse(playlist, path, strerror(errno));
    if (contains(playlist, &file))
        return true;
    if (playlist->count == PLAYLIST_MAX) {
        cli_failed(playlist->program, "%s: a run must have at most %d scenarios", path,
                   PLAYLIST_MAX);
        return false;
    }
    error = read_text(path, &text);
    if (error)
        return refuse(playlist, path, error);
    return add_text(playlist, path, &file, buffer_text(&text));
}

/* ---- directories */

bool playlist_is_scenario(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot && strcmp(dot, ".lab") == 0;
}

/* Skips hidden files, because editors use them as lock files. */
static int is_wanted(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && entry->d_type != DT_DIR &&
           playlist_is_scenario(entry->d_name);
}

static bool add_directory(struct playlist *playlist, const char *dir)
{
    struct dirent **names;
    int count = scandir(dir, &names, is_wanted, versionsort);
    size_t len = strlen(dir);
    bool ok = true;

    if (count < 0)
        return refuse(playlist, dir, strerror(errno));
    while (len > 0 && dir[len - 1] == '/')
        len--;
    for (int i = 0; i < count; i++) {
        scope(text_free) char *path = mem_format("%.*s/%s", (int)len, dir, names[i]->d_name);

        ok &= add_file(playlist, path);
        free(names[i]);
    }
    free(names);
    playlist->has_directory = true;
    return count > 0 ? ok : refuse(playlist, dir, "contains no scenario files (*.lab)");
}

/* ---- the list */

bool playlist_add(struct playlist *playlist, const char *path)
{
    struct stat status;

    if (stat(path, &status) == 0 && S_ISDIR(status.st_mode))
        return add_directory(playlist, path);
    return add_file(playlist, path);
}

void playlist_fini(struct playlist *playlist)
{
    for (size_t i = 0; i < playlist->count; i++) {
        free(playlist->entries[i].file);
        free(playlist->entries[i].text);
        free(playlist->entries[i].description);
        scenario_free(playlist->entries[i].scenario);
    }
}
