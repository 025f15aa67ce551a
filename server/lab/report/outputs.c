#include "server/lab/report/outputs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/lab/rehearsal/playlist.h"
#include "server/lab/report/compare.h"
#include "server/lab/report/kept_logs.h"
#include "server/lab/report/report.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { EARLIER_BYTES_MAX = 256 << 20 };

static const struct {
    const char *flag;
    void (*render)(const json_t *report, struct buffer *out);
} formats[OUTPUT_FORMAT_COUNT] = {
    [OUTPUT_HTML] = {"--report", report_html},
    [OUTPUT_JUNIT] = {"--junit", report_junit},
    [OUTPUT_JSON] = {"--json-file", report_json},
    [OUTPUT_MARKDOWN] = {"--markdown", report_markdown},
};

/* ---- the earlier report */

/* Return NULL and set *out, which the caller frees, or return a static error message. */
static const char *load(const char *path, json_t **out)
{
    scope(file_fclose) FILE *file = fopen(path, "re");
    const char *problem;
    struct stat status;
    json_t *earlier = NULL;

    if (!file)
        return strerror(errno);
    if (fstat(fileno(file), &status) == 0 && status.st_size <= EARLIER_BYTES_MAX)
        earlier = json_loadf(file, 0, NULL);
    problem = compare_problem(earlier);
    if (problem)
        json_decref(earlier);
    else
        *out = earlier;
    return problem;
}

static int read_earlier(struct outputs *outputs)
{
    const char *path = outputs->earlier_path, *problem;
    struct stat status;

    if (path) {
        problem = load(path, &outputs->earlier);
        if (problem)
            cli_failed(outputs->program, "--compare %s: %s", path, problem);
        return problem ? EXIT_USAGE : EXIT_DONE;
    }
    path = outputs->paths[OUTPUT_JSON];
    if (!path || stat(path, &status) < 0 || !S_ISREG(status.st_mode) || status.st_size == 0)
        return EXIT_DONE;
    problem = load(path, &outputs->earlier);
    if (problem)
        fprintf(stderr, "%s: cannot compare with %s, which will be replaced: %s\n",
                outputs->program, path, problem);
    return EXIT_DONE;
}

/* ---- opening */

static bool is_same_file(const struct output *file, const struct stat *other)
{
    struct stat status;

    return file->is_open && file->is_regular && fstat(file->fd, &status) == 0 &&
           status.st_dev == other->st_dev && status.st_ino == other->st_ino;
}

static int open_file(struct outputs *outputs, size_t format)
{
    const char *path = outputs->paths[format];
    struct output *file = &outputs->files[format];
    bool is_new = access(path, F_OK) < 0;
    struct stat status;
    int fd;

    if (playlist_is_scenario(path)) { /* This happens with `--junit *.lab`. */
        cli_failed(outputs->program, "%s %s: that is a scenario file; give a path for the report",
                   formats[format].flag, path);
        return EXIT_USAGE;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0)
        return cli_failed(outputs->program, "%s: %s%s", path, strerror(errno),
                          errno == ENOENT && *path ? "; create its directory first" : "");
    *file = (struct output){true, is_new, fstat(fd, &status) == 0 && S_ISREG(status.st_mode), fd};
    for (size_t i = 0; i < format && file->is_regular; i++)
        if (is_same_file(&outputs->files[i], &status))
            return cli_failed(outputs->program, "%s: %s and %s must use different files", path,
                              formats[i].flag, formats[format].flag);
    return EXIT_DONE;
}

static int truncate_output(const struct output *file)
{
    return file->is_regular && ftruncate(file->fd, 0) < 0 ? -errno : 0;
}

/* ---- logs */

static int stem_length(const char *path)
{
    const char *name = basename(path), *dot = strrchr(name, '.');

    return (int)(dot && dot > name ? (size_t)(dot - path) : strlen(path));
}

/* A link such as /dev/stdout has no place beside it. */
static char *choose_logs_dir(const struct outputs *outputs)
{
    struct stat status;

    for (size_t i = 0; i < OUTPUT_FORMAT_COUNT; i++) {
        const char *path = outputs->paths[i];

        if (path && lstat(path, &status) == 0 && S_ISREG(status.st_mode))
            return mem_format("%.*s-logs", stem_length(path), path);
    }
    return NULL;
}

/* The user may have a directory of that name, so only numbered folders are cleared. */
static void remove_earlier_logs(const char *dir)
{
    scope(directory_close) DIR *scenarios = opendir(dir);

    for (const char *name; (name = directory_read(scenarios, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", dir, name);
        size_t digits = strspn(name, "0123456789");

        if (digits == 0 || name[digits] != '-')
            continue;
        kept_logs_remove(path);
        rmdir(dir);
    }
}

char *outputs_logs_dir(const struct outputs *outputs, size_t index, const char *name)
{
    if (!outputs->logs_dir)
        return NULL;
    return mem_format("%s/%zu-%.*s", outputs->logs_dir, index + 1, stem_length(basename(name)),
                      basename(name));
}

/* ---- the run */

int outputs_open(struct outputs *outputs)
{
    int code = read_earlier(outputs);

    for (size_t i = 0; i < OUTPUT_FORMAT_COUNT && code == EXIT_DONE; i++)
        if (outputs->paths[i])
            code = open_file(outputs, i);
    for (size_t i = 0; i < OUTPUT_FORMAT_COUNT; i++) {
        if (code != EXIT_DONE && outputs->files[i].is_new)
            unlink(outputs->paths[i]);
        else if (code == EXIT_DONE && i != OUTPUT_JSON)
            truncate_output(&outputs->files[i]); /* An error will recur when the file is written. */
    }
    outputs->logs_dir = code == EXIT_DONE ? choose_logs_dir(outputs) : NULL;
    if (outputs->logs_dir)
        remove_earlier_logs(outputs->logs_dir);
    return code;
}

static int write_file(struct output *file, const struct buffer *content)
{
    int r = truncate_output(file);

    if (r == 0)
        r = file_write_all(file->fd, (struct bytes){content->base, content->len});
    file->is_open = false;
    return close(file->fd) < 0 && r == 0 ? -errno : r;
}

int outputs_write(struct outputs *outputs, const json_t *report, bool prints_names)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < OUTPUT_FORMAT_COUNT; i++) {
        scope(buffer_fini) struct buffer content = {0};
        int r;

        if (!outputs->files[i].is_open)
            continue;
        formats[i].render(report, &content);
        fflush(stdout);
        r = write_file(&outputs->files[i], &content);
        if (r < 0)
            code = cli_failed(outputs->program, "%s: could not be written: %s", outputs->paths[i],
                              strerror(-r));
        else if (prints_names)
            printf("%s %s\n", i == OUTPUT_HTML ? "the report is" : "written:", outputs->paths[i]);
    }
    return code;
}

void outputs_close(struct outputs *outputs)
{
    for (size_t i = 0; i < OUTPUT_FORMAT_COUNT; i++)
        if (outputs->files[i].is_open)
            close(outputs->files[i].fd);
    json_decref(outputs->earlier);
    free(outputs->logs_dir);
}
