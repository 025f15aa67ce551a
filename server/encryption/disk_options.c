#include "server/encryption/disk_options.h"

#include "server/system/settings.h"

void disk_options_check(const struct argp_state *state, const struct disk_options *options)
{
    if (options->key && options->command)
        settings_error(state, "--disk-key and --disk-key-command cannot be used together");
    if (options->old_key && options->decrypt)
        settings_error(state, "--old-disk-key and --decipher cannot be used together");
}
