/*
 * A faster leak check at the exit of each process, under AddressSanitizer.
 *
 * LeakSanitizer searches all global data for pointers. Here that is over 10 MB, most of it the
 * sanitizers' own tables, and the search takes longer than most tests. A page that was never
 * written cannot point to the heap, so it is given only what the written pages hold.
 */
#include <fcntl.h>
#include <link.h>
#include <sanitizer/lsan_interface.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Bits of an entry in /proc/PID/pagemap. */
#define PAGE_IN_MEMORY_OR_SWAP (UINT64_C(3) << 62)
#define PAGE_OF_FILE           (UINT64_C(1) << 61)

enum { PAGE_MAX = 1 << 16 };

/* Written at the start, in a page of its own. If that page does not show as written at the end, the
 * data has been moved to a file (footprint.h) or pagemap is unreadable, and all pages are searched.
 */
static volatile char marker[2 * PAGE_MAX] = {1};

struct roots {
    int pagemap; /* Negative if all pages are to be searched. */
    uintptr_t *words;
    size_t count, capacity;
};

const char *__lsan_default_options(void) /* NOLINT(bugprone-reserved-identifier) */
{
    return "use_globals=0";
}

static bool read_pagemap(int pagemap, uintptr_t page, uint64_t *entries, size_t count)
{
    size_t len = count * sizeof *entries;

    return pread(pagemap, entries, len, (off_t)(page * sizeof *entries)) == (ssize_t)len;
}

static bool is_written(uint64_t entry)
{
    return (entry & PAGE_IN_MEMORY_OR_SWAP) && !(entry & PAGE_OF_FILE);
}

static int open_pagemap(void)
{
    int pagemap = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    uintptr_t page = (uintptr_t)&marker[PAGE_MAX] / (uintptr_t)getpagesize();
    uint64_t entry;

    if (read_pagemap(pagemap, page, &entry, 1) && is_written(entry))
        return pagemap;
    close(pagemap);
    return -1;
}

static void add_words(struct roots *roots, uintptr_t from, uintptr_t to)
{
    for (; from + sizeof from <= to; from += sizeof from) {
        uintptr_t word = *(const uintptr_t *)from;

        if (word <= UINT32_MAX) /* The sanitizer's heap is far above. */
            continue;
        if (roots->count == roots->capacity) {
            roots->capacity = roots->capacity ? 2 * roots->capacity : 1 << 16;
            roots->words = reallocarray(roots->words, roots->capacity, sizeof word);
            if (!roots->words)
                abort();
        }
        roots->words[roots->count++] = word;
    }
}

static void add_written_pages(struct roots *roots, uintptr_t from, uintptr_t to)
{
    uintptr_t size = (uintptr_t)getpagesize(), first = from / size, count = to / size - first + 1;
    uint64_t entries[count];
    bool is_known = read_pagemap(roots->pagemap, first, entries, count);

    for (uintptr_t i = 0; i < count; i++) {
        uintptr_t start = (first + i) * size, end = start + size;

        if (!is_known || is_written(entries[i]))
            add_words(roots, start < from ? from : start, end > to ? to : end);
    }
}

/* The start of a writable segment may be read-only after relocation, and then has no pointers to
 * the heap. */
static uintptr_t end_of_relro(const struct dl_phdr_info *module, const ElfW(Phdr) * segment)
{
    for (int i = 0; i < module->dlpi_phnum; i++) {
        const ElfW(Phdr) *relro = &module->dlpi_phdr[i];

        if (relro->p_type == PT_GNU_RELRO && relro->p_vaddr == segment->p_vaddr)
            return relro->p_vaddr + relro->p_memsz;
    }
    return segment->p_vaddr;
}

static int add_module(struct dl_phdr_info *module, size_t size, void *roots)
{
    (void)size;
    for (int i = 0; i < module->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &module->dlpi_phdr[i];
        uintptr_t start = module->dlpi_addr + end_of_relro(module, segment);
        uintptr_t end = module->dlpi_addr + segment->p_vaddr + segment->p_memsz;

        if (segment->p_type == PT_LOAD && (segment->p_flags & PF_W) && start < end)
            add_written_pages(roots, start & ~(sizeof start - 1), end);
    }
    return 0;
}

/* A stale pointer in the unused stack, where the checker's frames will be, would hide a leak. */
__attribute__((noinline)) static void clear_stack(void)
{
    volatile uintptr_t words[2048];

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        words[i] = 0;
}

__attribute__((noinline)) static void declare_roots(void)
{
    struct roots roots = {.pagemap = open_pagemap()};

    dl_iterate_phdr(add_module, &roots);
    close(roots.pagemap);
    __lsan_ignore_object(roots.words); /* What an ignored object points to is reachable. */
}

/* Runs after the program's other exit handlers. It skips the destructors, in which the sanitizer
 * would unregister each global variable. */
static void check_and_exit(int status, void *unused)
{
    (void)unused;
    fflush(NULL);
    declare_roots();
    clear_stack();
    __lsan_do_leak_check();
    _exit(status);
}

__attribute__((constructor)) static void check_at_exit(void)
{
    marker[PAGE_MAX] = 1;
    on_exit(check_and_exit, NULL);
}
