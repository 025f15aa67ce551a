#include "server/cli/unlock.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/system/disk_secret.h"
#include "server/system/settings.h"

void unlock_flags(struct unlock *unlock, struct flag out[UNLOCK_FLAGS])
{
    out[0] =
        (struct flag){"disk-key", "FILE", "Read the encryption key or passphrase from this file",
                      FLAG_AT(&unlock->file), .letter = 'k'};
    out[1] = (struct flag){"disk-key-command", "COMMAND",
                           "Read the encryption key or passphrase from this command's output",
                           FLAG_AT(&unlock->command), .letter = 'K'};
}

void unlock_parse(int argc, char **argv, const struct arguments *arguments, struct unlock *unlock)
{
    struct flag settings[UNLOCK_FLAGS + 1] = {0};

    unlock_flags(unlock, settings);
    if (settings_arguments(settings, SETTINGS_FILE, argc, argv, &argc, &unlock->arguments) < 0)
        exit(EXIT_USAGE);
    arguments_parse(argc, unlock->arguments, arguments);
}

bool unlock_read(const char *program, const struct unlock *unlock, struct buffer *out)
{
    scope(text_free) char *problem = NULL;

    if (!unlock->file && !unlock->command)
        return true;
    problem = disk_secret_read(unlock->file, unlock->command, out);
    if (problem)
        cli_failed(program, "%s", problem);
    return !problem;
}

void unlock_fini(struct unlock *unlock)
{
    settings_free(unlock->arguments);
}
