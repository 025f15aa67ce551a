#include "server/worker/volumes/written.h"

#include <fts.h>
#include <stddef.h>
#include <sys/param.h>
#include <sys/stat.h>

uint64_t written_last_ms(const char *path)
{
    FTS *walk = fts_open((char *const[]){(char *)path, NULL},
                         FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_XDEV, NULL);
    uint64_t ms = 0;

    if (!walk)
        return UINT64_MAX;
    for (const FTSENT *entry; (entry = fts_read(walk));) {
        const struct timespec *at = &entry->fts_statp->st_ctim;

        if (entry->fts_info == FTS_NS || entry->fts_info == FTS_ERR || entry->fts_info == FTS_DNR)
            ms = UINT64_MAX; /* It may be new, as may a file whose path is too long. */
        else
            ms = MAX(ms, (uint64_t)at->tv_sec * 1000 + (uint64_t)at->tv_nsec / 1000000);
    }
    fts_close(walk);
    return ms;
}
