#include "server/cli/unlock.h"

#include <stdlib.h>

#include "proto/base/mem.h"
#include "server/base/disk_secret.h"
#include "server/base/settings.h"
#include "server/cli/cli_command.h"

void unlock_flags(struct unlock *unlock, struct arguments_flag out[UNLOCK_FLAGS])
{
    out[0] = (struct arguments_flag){.name = "disk-key",
                                     .letter = 'k',
                                     .argument = "FILE",
                                     .help = "Read the encryption key or passphrase from this file",
                                     .text = &unlock->file};
    out[1] = (struct arguments_flag){
        .name = "disk-key-command",
        .letter = 'K',
        .argument = "COMMAND",
        .help = "Read the encryption key or passphrase from this command's output",
        .text = &unlock->command};
}

void unlock_parse(int argc, char **argv, const struct arguments *arguments, struct unlock *unlock)
{
    static const struct argp_option settings[] = {
        {.name = "disk-key", .key = 'k', .arg = "FILE"},
        {.name = "disk-key-command", .key = 'K', .arg = "COMMAND"},
        {0}};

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
