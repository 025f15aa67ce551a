#include "server/cli/advice.h"

#include <stdarg.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/logs/task_files.h"
#include "server/system/shell_word.h"

#define PROGRAM "cais "

static struct buffer cluster_flags, lab_flags;

void advice_select_cluster(const char *flags)
{
    buffer_clear(&cluster_flags);
    buffer_append_text(&cluster_flags, flags);
}

void advice_select_lab(const char *dir)
{
    scope(text_free) char *usual = task_files_lab_dir();

    buffer_clear(&lab_flags);
    if (!text_equals(usual, dir))
        shell_append_flag(&lab_flags, "dir", dir);
    advice_select_cluster(buffer_text(&lab_flags));
}

/* `words` is a command without "cais ". */
static bool is_one_of(const char *words, const char *const *commands)
{
    for (; *commands; commands++)
        if (text_starts_with(words, *commands) && strchr(" ", words[strlen(*commands)]))
            return true;
    return false;
}

/* Return the flags that the command lacks, or NULL. */
static const struct buffer *flags_for(const char *words)
{
    static const char *const of_cluster[] = {
        "addresses", "audit",    "backup",   "backups", "compose",  "cost",     "doctor",
        "events",    "exec",     "keys",     "logs",    "machines", "managers", "recovery-key",
        "run",       "services", "settings", "status",  "token",    "top",      "version",
        "volumes",   "workers",  "zone",     NULL};
    /* These have a lab of their own, or are advised for another machine. */
    static const char *const of_elsewhere[] = {"lab drive", "lab explore", "lab run", "keys create",
                                               NULL};

    if (strstr(words, " --dir ") || strstr(words, " --endpoint ") || strstr(words, " --config ") ||
        is_one_of(words, of_elsewhere))
        return NULL;
    if (text_starts_with(words, "lab "))
        return &lab_flags;
    return is_one_of(words, of_cluster) ? &cluster_flags : NULL;
}

/* Return how much of the command comes before the added flags. What follows "--", or the service
 * of `compose run` and `exec`, belongs to another program, and a final --worker would take the
 * first added flag as its value. */
static size_t length_before_flags(const char *words)
{
    static const char open_flag[] = " --worker";
    const char *rest = strstr(words, " -- ");

    if (text_starts_with(words, "compose run ") || text_starts_with(words, "compose exec "))
        return (size_t)(strchr(words + strlen("compose "), ' ') - words);
    if (rest)
        return (size_t)(rest - words);
    return strlen(words) - (text_ends_with(words, open_flag) ? strlen(open_flag) : 0);
}

static void append_completed(struct buffer *out, const char *words)
{
    const struct buffer *flags = flags_for(words);
    const size_t len = length_before_flags(words);

    buffer_append(out, words, len);
    if (flags)
        buffer_append(out, flags->base, flags->len);
    buffer_append_text(out, words + len);
}

/* Return the words of the next command that opens a quotation or follows a pipe, or NULL. */
static const char *find_command(const char *text)
{
    for (const char *at = text; (at = strstr(at, PROGRAM)); at++)
        if ((at - text >= 1 && at[-1] == '`') || (at - text >= 2 && text_starts_with(at - 2, "| ")))
            return at + strlen(PROGRAM);
    return NULL;
}

char *advice_complete(const char *text)
{
    scope(buffer_fini) struct buffer out = {0};
    const char *first, *end;

    while ((first = find_command(text)) && (end = strchr(first, '`'))) {
        scope(text_free) char *words = mem_format("%.*s", (int)(end - first), first);

        buffer_append(&out, text, (size_t)(first - text));
        if (text_starts_with(end, "` on "))
            buffer_append_text(&out, words);
        else
            append_completed(&out, words);
        text = end;
    }
    return mem_format("%s%s", buffer_text(&out), text);
}

void advice_print(FILE *to, const char *format, ...)
{
    scope(text_free) char *text = NULL, *completed = NULL;
    va_list args;

    va_start(args, format);
    text = mem_vformat(format, args);
    va_end(args);
    completed = advice_complete(text);
    fputs(completed, to);
}
