#include "server/lab/containers.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/system/spawn.h"

static char *rest_of(const char *line, int at)
{
    return mem_format("%.*s", (int)strcspn(line + at, "\n"), line + at);
}

/* Find the first line that starts with BAD, as in "BAD limits what is missing", and the message of
 * the `filter` line unless its grade is "ok". */
static char *first_bad(FILE *lines, char **out_unfiltered)
{
    char *found = NULL, *line = NULL;
    size_t size = 0;

    /* Read to the end, so that the writer gets no SIGPIPE. */
    while (getline(&line, &size, lines) > 0) {
        char grade[8], subject[16];
        int at = 0;

        if (sscanf(line, "%7s %15s %n", grade, subject, &at) != 2)
            continue;
        if (!found && strcmp(grade, "BAD") == 0)
            found = rest_of(line, at);
        if (!*out_unfiltered && strcmp(subject, "filter") == 0 && strcmp(grade, "ok") != 0)
            *out_unfiltered = rest_of(line, at);
    }
    free(line);
    return found;
}

static int spawn_check(const char *dir, int out, pid_t *out_pid)
{
    const char *const argv[] = {"cais",  "worker", "--check", "--runtime",
                                "mixed", "--dir",  dir,       NULL};
    const struct spawn_fd output = {out, STDOUT_FILENO};

    return spawn_start(
        &(struct spawn){.path = SPAWN_SELF, .argv = argv, .fds = &output, .fd_count = 1}, out_pid);
}

char *containers_missing(const char *dir, char **out_unfiltered)
{
    int ends[2], error = pipe2(ends, O_CLOEXEC) < 0 ? errno : 0, status = -1;
    char *missing;
    FILE *lines;
    pid_t pid;

    if (error)
        return mem_string(strerror(error));
    error = -spawn_check(dir, ends[1], &pid);
    close(ends[1]);
    lines = fdopen(ends[0], "r");
    missing = first_bad(lines, out_unfiltered);
    fclose(lines);
    if (!error)
        status = spawn_wait(pid);
    if (!missing && status != 0)
        missing =
            mem_string(error ? strerror(error) : "the worker's check failed without a message");
    return missing;
}
