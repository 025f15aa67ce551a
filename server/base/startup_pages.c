#include "server/base/startup_pages.h"

#include <link.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/must.h"

enum { STARTUP_MS = 5000 };

/* A segment that is not writable equals its file, so nothing is lost. */
static int release_object(struct dl_phdr_info *object, size_t size, void *context)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);

    (void)size, (void)context;
    for (size_t i = object->dlpi_phnum; i-- > 0;) { /* The first segment has these headers. */
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t start = object->dlpi_addr + segment->p_vaddr;
        uintptr_t from = (start + page - 1) & -page, to = (start + segment->p_filesz) & -page;

        if (segment->p_type == PT_LOAD && !(segment->p_flags & PF_W) && from < to)
            syscall(SYS_madvise, from, to - from, MADV_DONTNEED);
    }
    return 0;
}

static void on_timer(uv_timer_t *timer)
{
    (void)timer;
    dl_iterate_phdr(release_object, NULL);
}

void startup_pages_release_later(uv_loop_t *loop, uv_timer_t *timer)
{
    must_succeed(uv_timer_init(loop, timer));
    must_succeed(uv_timer_start(timer, on_timer, STARTUP_MS, 0));
}
