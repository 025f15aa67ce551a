/*
 * The key of a manager's audit trail and stored images. Unlike the directory's key, which encrypts
 * it, it never changes, so these files are not rewritten with a new disk key.
 */
#pragma once

#include "storage/env/seal.h"

struct file_keys {
    /* NULL if nothing was ever encrypted, or if the key cannot be read. */
    struct keyring *keyring;
    /* Files must be encrypted. Without a keyring, none can be written. */
    bool encrypts;
};
