#include "server/worker/supervisor/footprint.h"

#include <fcntl.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "storage/files/file.h"

/* Page-aligned. */
struct range {
    uintptr_t from, to;
};

struct footprint {
    struct range *ranges; /* Pages that may be dropped. */
    size_t count;
    uintptr_t page;
    int memfd; /* The memfd with the pages that the linker wrote. */
    long (*syscall_fn)(long number, ...);
};

/* Add a range, merging it with the last one if they touch. A library's segments are adjacent. */
static void add(struct footprint *footprint, struct range range)
{
    struct range *last = footprint->count ? &footprint->ranges[footprint->count - 1] : NULL;

    if (last && last->to == range.from) {
        last->to = range.to;
        return;
    }
    footprint->ranges = mem_resize(footprint->ranges, footprint->count + 1, sizeof range);
    footprint->ranges[footprint->count++] = range;
}

/* Replace a range with a mapping of the file that has the same content and address. Returns false
 * if nothing changed. Uses raw system calls, because a sanitizer's wrappers object to gaps between
 * objects, and may write to what was just copied. */
static bool remap_to_file(int file, struct range range, int protection)
{
    size_t len = range.to > range.from ? range.to - range.from : 0;
    off_t at = lseek(file, 0, SEEK_END);

    return len > 0 && at >= 0 && syscall(SYS_write, file, range.from, len) == (long)len &&
           syscall(SYS_mmap, range.from, len, protection, MAP_PRIVATE | MAP_FIXED, file, at) ==
               (long)range.from;
}

static int scan_object(struct dl_phdr_info *object, size_t size, void *context)
{
    struct footprint *footprint = context;
    struct range relro = {0}, data = {0};
    uintptr_t page = footprint->page;

    (void)size;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t from = object->dlpi_addr + segment->p_vaddr, to = from + segment->p_memsz;

        if (segment->p_type == PT_LOAD && !(segment->p_flags & PF_W))
            add(footprint, (struct range){from & -page, (to + page - 1) & -page});
        else if (segment->p_type == PT_LOAD)
            data = (struct range){from & -page, (from + segment->p_filesz + page - 1) & -page};
        else if (segment->p_type == PT_GNU_RELRO) /* A partial last page is not protected. */
            relro = (struct range){from & -page, to & -page};
    }
    if (remap_to_file(footprint->memfd, relro, PROT_READ))
        add(footprint, relro);
    if (data.from < relro.to)
        data.from = relro.to;
    remap_to_file(footprint->memfd, data, PROT_READ | PROT_WRITE);
    return 0;
}

struct footprint *footprint_new(void)
{
    struct footprint *footprint = mem_new(struct footprint);

    footprint->page = (uintptr_t)sysconf(_SC_PAGESIZE);
    footprint->syscall_fn = syscall;
    footprint->memfd = memfd_create("linked", MFD_CLOEXEC);
    dl_iterate_phdr(scan_object, footprint);
    return footprint;
}

void footprint_free(struct footprint *footprint)
{
    if (!footprint)
        return;
    file_close(footprint->memfd);
    free(footprint->ranges);
    free(footprint);
}

/* Each function called here faults the 64 KiB around it back into memory, and so does the PLT. So
 * all calls go through one pointer to syscall(). */
int footprint_poll(const struct footprint *footprint, struct pollfd *fds, size_t count,
                   int timeout_ms)
{
    struct timespec timeout = {.tv_sec = timeout_ms / 1000,
                               .tv_nsec = timeout_ms % 1000 * 1000000L};

    for (size_t i = 0; i < footprint->count; i++) {
        const struct range *range = &footprint->ranges[i];

        footprint->syscall_fn(SYS_madvise, range->from, range->to - range->from, MADV_DONTNEED);
    }
    return (int)footprint->syscall_fn(SYS_ppoll, fds, count, timeout_ms < 0 ? NULL : &timeout, NULL,
                                      0);
}
