#include "server/system/random_bytes.h"

#include <errno.h>
#include <sys/random.h>

#include "server/base/err.h"

int random_bytes(void *out, size_t len)
{
    return getrandom(out, len, 0) == (ssize_t)len ? 0 : err_new(-EIO);
}
