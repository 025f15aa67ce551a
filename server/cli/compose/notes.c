#include "server/cli/compose/notes.h"

#include <stdio.h>
#include <string.h>

#include "server/cli/advice.h"

/* Return whether the message has not been printed yet. From now on it counts as printed. */
static bool claim(struct project *project, const char *message)
{
    const bool is_new = !json_object_get(project->printed, message);

    set_add(project->printed, message);
    return is_new;
}

void notes_print_warnings(struct project *project)
{
    json_t *groups = pool_pack(project, "{}");

    foreach_member (warning, project->warnings)
        if (claim(project, warning.key))
            set_add(ensure_object(groups, json_string_value(warning.value)), warning.key);
    foreach_member (group, groups) {
        const size_t suffix_len = strlen(": ") + strlen(group.key);
        size_t index = 0;

        foreach_member (message, group.value)
            if (index++ == 0 || strlen(message.key) < suffix_len)
                advice_print(stderr, "warning: %s\n", message.key);
            else
                fprintf(stderr, "   also: %.*s\n", (int)(strlen(message.key) - suffix_len),
                        message.key);
    }
    if (json_object_size(groups) > 0)
        fputc('\n', stderr);
}

void notes_print(struct project *project)
{
    foreach_member (note, project->notes)
        if (claim(project, note.key))
            advice_print(stderr, "note: %s\n", note.key);
}

void notes_print_count(const struct project *project)
{
    const size_t count = json_object_size(project->notes) - json_object_size(project->warnings);

    if (count > 0)
        fprintf(stderr, "note: %zu harmless %s not shown; `up --notes` shows all\n", count,
                count == 1 ? "note is" : "notes are");
}
