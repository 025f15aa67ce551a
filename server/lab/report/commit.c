#include "server/lab/report/commit.h"

#include <libgen.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/system/program.h"

#undef basename /* Files that are compiled together with this one need that of string.h. */

enum { GIT_TIMEOUT_MS = 5000, DIGITS_MIN = 7, DIGITS_MAX = 64 };

/* Return the commit id in `text`, or NULL if it is not one. The caller frees the result. */
static char *parse_commit_id(const char *text)
{
    size_t len = text ? strspn(text, "0123456789abcdef") : 0;

    if (len < DIGITS_MIN || len > DIGITS_MAX || (text[len] && text[len] != '\n'))
        return NULL;
    return mem_format("%.*s", (int)len, text);
}

static bool run_git(const char *const *argv, struct buffer *out)
{
    const struct program git = {.argv = argv, .timeout_ms = GIT_TIMEOUT_MS, .is_foreign = true};
    scope(text_free) char *problem = NULL;

    return program_run(&git, out, &problem) == 0;
}

char *commit_find(const char *file, bool *out_is_modified)
{
    static const char *const variables[] = {"GITHUB_SHA", "CI_COMMIT_SHA", "GIT_COMMIT"};
    scope(text_free) char *path = mem_string(file);
    const char *dir = dirname(path);
    const char *const head[] = {"git", "-C", dir, "rev-parse", "--verify", "HEAD", NULL};
    const char *const status[] = {"git",    "-C",          dir,    "--no-optional-locks",
                                  "status", "--porcelain", "-uno", NULL};
    scope(buffer_fini) struct buffer id = {0}, changes = {0};

    *out_is_modified = false;
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++) {
        char *commit = parse_commit_id(getenv(variables[i]));

        if (commit)
            return commit;
    }
    if (!run_git(head, &id))
        return NULL;
    *out_is_modified = run_git(status, &changes) && changes.len > 0;
    return parse_commit_id(buffer_text(&id));
}
