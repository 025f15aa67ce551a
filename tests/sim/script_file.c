#include "tests/sim/script_file.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/script.h"

enum { CONTEXT = 3, LINES_MAX = 4000, CPU_SECONDS_MAX = 120, DIR_CHARS = 40 };

static const char separator[] = "----\n";

struct script_file {
    const char *path;
    struct buffer file;
    const char *script;   /* NUL-terminated. */
    const char *expected; /* The text after the separator. */
};

bool script_file_is_path(const char *path)
{
    size_t len = strlen(path);

    return len > 4 && !strcmp(path + len - 4, ".sim");
}

/* ---- files */

static bool read_script_file(struct script_file *test)
{
    FILE *file = fopen(test->path, "re");
    char part[4096];
    char *at;
    size_t len;

    if (!file) {
        printf("%s: %s\n", test->path, strerror(errno));
        return false;
    }
    while ((len = fread(part, 1, sizeof part, file)) > 0)
        buffer_append(&test->file, part, len);
    fclose(file);
    test->script = buffer_text(&test->file);
    if (strncmp(test->script, "# ", 2) != 0) {
        printf("%s: the first line is a comment that says what the script tests\n", test->path);
        return false;
    }
    at = strstr((char *)test->file.base, separator);
    test->expected = at ? at + strlen(separator) : "";
    if (at)
        *at = '\0';
    return true;
}

static bool write_script_file(const struct script_file *test, const char *lines)
{
    FILE *file = fopen(test->path, "we");
    bool ok;

    if (!file)
        return false;
    ok = fprintf(file, "%s%s%s", test->script, separator, lines) >= 0;
    return fclose(file) == 0 && ok;
}

/* ---- differences */

struct lines {
    const char *at[LINES_MAX];
    size_t count;
};

static void split(const char *text, struct lines *out)
{
    out->count = 0;
    while (*text && out->count < LINES_MAX) {
        out->at[out->count++] = text;
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
}

static bool is_same(const char *a, const char *b)
{
    size_t len = strcspn(a, "\n");

    return len == strcspn(b, "\n") && !strncmp(a, b, len);
}

static void print_lines(char mark, const struct lines *lines, size_t from, size_t to)
{
    for (size_t i = from; i < to && i < lines->count; i++)
        printf("%c%.*s\n", mark, (int)strcspn(lines->at[i], "\n"), lines->at[i]);
}

/* Print the range from the first differing line to the last, with some context. */
static void print_difference(const char *expected, const char *actual)
{
    static struct lines old, new;
    size_t first = 0, old_end, new_end;

    split(expected, &old);
    split(actual, &new);
    while (first < old.count && first < new.count &&is_same(old.at[first], new.at[first]))
        first++;
    old_end = old.count;
    new_end = new.count;
    while (old_end > first && new_end > first && is_same(old.at[old_end - 1], new.at[new_end - 1]))
        old_end--, new_end--;
    print_lines(' ', &old, first > CONTEXT ? first - CONTEXT : 0, first);
    print_lines('-', &old, first, old_end);
    print_lines('+', &new, first, new_end);
    print_lines(' ', &old, old_end, old_end + CONTEXT);
}

/* ---- one script */

static bool check_transcript(struct script_file *test, const struct script_file_options *options,
                             const char *lines, const char *failure)
{
    if (*failure) {
        printf("%s%s: %s\n", lines, test->path, failure);
        return false;
    }
    if (options->print) {
        printf("%s", lines);
        return true;
    }
    if (!strcmp(test->expected, lines))
        return true;
    if (options->rewrite && write_script_file(test, lines)) {
        printf("%s: rewritten\n", test->path);
        return true;
    }
    print_difference(test->expected, lines);
    printf("%s: the transcript differs\n", test->path);
    return false;
}

static void dir_of(int pid, char out[DIR_CHARS])
{
    snprintf(out, DIR_CHARS, "/dev/shm/cais-script-%d", pid);
}

static bool run_script_file(const char *path, const struct script_file_options *options)
{
    struct script_file test = {.path = path};
    struct buffer lines = {0};
    char failure[SCRIPT_FAILURE_CHARS], dir[DIR_CHARS];
    bool ok = false;

    if (read_script_file(&test)) {
        dir_of(getpid(), dir);
        script_run(test.script, dir, &lines, failure);
        ok = check_transcript(&test, options, buffer_text(&lines), failure);
    }
    buffer_fini(&lines);
    buffer_fini(&test.file);
    return ok;
}

static int remove_entry(const char *path, const struct stat *stat, int type, struct FTW *ftw)
{
    (void)stat, (void)type, (void)ftw;
    return remove(path);
}

/* Report a child that was killed, and remove the state that it left behind. */
static void report_crash(const char *path, int pid, int number)
{
    char dir[DIR_CHARS];

    dir_of(pid, dir);
    nftw(dir, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
    printf("%s: ended by signal %d\n", path, number);
}

/* Run the script in a child process, so that a crash or an endless loop counts as a failure. */
static bool run_in_child(const char *path, const struct script_file_options *options)
{
    int status = 0;
    int pid;

    fflush(stdout);
    pid = fork();
    must(pid >= 0);
    if (pid == 0) {
        bool ok;

        setrlimit(RLIMIT_CPU, &(struct rlimit){CPU_SECONDS_MAX, CPU_SECONDS_MAX});
        ok = run_script_file(path, options);
        fflush(stdout);
        _exit(ok ? 0 : 1);
    }
    while (waitpid(pid, &status, 0) < 0)
        must(errno == EINTR);
    if (WIFSIGNALED(status))
        report_crash(path, pid, WTERMSIG(status));
    return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

unsigned script_files_run(const char *const *paths, unsigned count,
                          const struct script_file_options *options)
{
    unsigned failed = 0;

    for (unsigned i = 0; i < count; i++)
        failed += !run_in_child(paths[i], options);
    printf("%u scripts passed, %u failed\n", count - failed, failed);
    return failed;
}
