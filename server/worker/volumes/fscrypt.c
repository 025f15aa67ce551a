#include "server/worker/volumes/fscrypt.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/ioctl.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/file.h"

static int add_key(int dir, const uint8_t *raw, uint8_t out_identifier[FSCRYPT_KEY_IDENTIFIER_SIZE])
{
    struct fscrypt_add_key_arg *key = mem_zeroed(1, sizeof *key + FSCRYPT_MAX_KEY_SIZE);
    int r;

    key->key_spec.type = FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER;
    key->raw_size = FSCRYPT_MAX_KEY_SIZE;
    memcpy(key->raw, raw, FSCRYPT_MAX_KEY_SIZE);
    r = ioctl(dir, FS_IOC_ADD_ENCRYPTION_KEY, key) < 0 ? err_new(-errno) : 0;
    memcpy(out_identifier, key->key_spec.u.identifier, FSCRYPT_KEY_IDENTIFIER_SIZE);
    explicit_bzero(key->raw, FSCRYPT_MAX_KEY_SIZE);
    free(key);
    return r;
}

int fscrypt_unlock(const char *path, const uint8_t key[FSCRYPT_MAX_KEY_SIZE])
{
    struct fscrypt_policy_v2 policy = {.version = FSCRYPT_POLICY_V2,
                                       .contents_encryption_mode = FSCRYPT_MODE_AES_256_XTS,
                                       .filenames_encryption_mode = FSCRYPT_MODE_AES_256_CTS,
                                       .flags = FSCRYPT_POLICY_FLAGS_PAD_32};
    scope(file_close) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = dir < 0 ? err_new(-errno) : add_key(dir, key, policy.master_key_identifier);

    if (r < 0)
        return err_up(r);
    return ioctl(dir, FS_IOC_SET_ENCRYPTION_POLICY, &policy) < 0 ? err_new(-errno) : 0;
}
