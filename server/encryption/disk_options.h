/*
 * The encryption-at-rest flags that `cais manager` and `cais worker` share.
 */
#pragma once

#include <argp.h>
#include <stdbool.h>

#include "server/system/flags.h"

struct disk_options {
    const char *key;     /* The file that holds the operator's key. */
    const char *command; /* Or a command that prints it. With neither, the node has its own key. */
    const char *old_key; /* The file that holds the operator's previous key. */
    bool decrypt;
    bool is_set_up; /* Not a flag: the node's settings are in a file of `cais setup`. */
};

/* Flag table rows for a program whose options struct has these in its field `disk`. */
/* clang-format off */
#define DISK_FLAGS(options)                                                                        \
    {"disk-key", "FILE",                                                                           \
     "encrypt DIR with the key or passphrase in this file, which every later start needs [a key that the node generates]", FLAG_FIELD(options, disk.key)},                             \
    {"disk-key-command", "COMMAND", "like --disk-key, with the key that this command prints",                     \
     FLAG_FIELD(options, disk.command)},                                                           \
    {"old-disk-key", "FILE", "the previous --disk-key, in order to change it",                 \
     FLAG_FIELD(options, disk.old_key)},                                                           \
    {"decipher", NULL,                                                                             \
     "decrypt DIR, until a start without this flag",           \
     FLAG_FIELD(options, disk.decrypt)}
/* clang-format on */

/* Exit through settings_error() if conflicting flags were given. */
void disk_options_check(const struct argp_state *state, const struct disk_options *options);

static inline bool disk_options_have_key(const struct disk_options *options)
{
    return options->key || options->command;
}
