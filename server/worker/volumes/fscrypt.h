/*
 * Encrypts the contents and names of the files in a directory, with AES-256 in the kernel.
 */
#pragma once

#include <linux/fscrypt.h>
#include <stdint.h>

/* Encrypt an empty directory, or unlock an encrypted one, until its file system is unmounted.
 * Returns 0 or -errno; -EEXIST means that it has another key. */
int fscrypt_unlock(const char *path, const uint8_t key[FSCRYPT_MAX_KEY_SIZE]);
