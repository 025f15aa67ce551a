#include "server/consensus/core/fatal_note.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/scope.h"
#include "server/manager/crash_handler.h"
#include "server/manager/quarantine.h"
#include "server/manager/restart.h"
#include "server/system/clock.h"
#include "server/system/log.h"

enum {
    PAGE_BYTES = 4096,
    WATCHDOG_MS = 400,   /* Interval at which the watchdog checks the current entry. */
    LOOP_MS = 2000,      /* CPU time after which an entry counts as an infinite loop. */
    MESSAGE_BYTES = 512, /* Maximum length of the line before the backtrace. */
};

/* Layout of DIR/applying. */
struct page {
    uint64_t magic;
    uint64_t program; /* The executable that crashed at last_index (see find_program()). */
    uint64_t last_index, last_term, last_crashes;
    _Atomic uint64_t index, term; /* The entry being applied now. */
    uint64_t quarantine_program;  /* The executable that wrote `quarantine`. */
    struct quarantine_table quarantine;
};

_Static_assert(sizeof(struct page) <= PAGE_BYTES, "the file has one page");

static const uint64_t MAGIC = UINT64_C(0x6361697361707031);

struct fatal_note {
    struct page *page;
    uint64_t program;
    size_t text_len;
    char text[MESSAGE_BYTES]; /* The log line that announces the restart. */
    pthread_t applier, watcher;
    sem_t stop;
    crash_hook *previous_hook;
};

/* For the signal handler, which gets no context. */
static struct fatal_note *the_note;

/* ---- crashes */

static void record_crash(struct fatal_note *note)
{
    struct page *page = note->page;

    if (page->last_index != page->index || page->last_term != page->term ||
        page->program != note->program)
        page->last_crashes = 0;
    page->program = note->program;
    page->last_index = page->index;
    page->last_term = page->term;
    page->last_crashes++;
}

static bool on_crash(void)
{
    struct fatal_note *note = the_note;

    if (!note || note->page->index == 0)
        return false;
    record_crash(note);
    log_write_preformatted(note->text, note->text_len);
    return true;
}

void fatal_note_failed(struct fatal_note *note, int r)
{
    static const int not_ours[] = {-EIO, -ENOSPC, -ENOPKG, -ENOMEM, -EROFS, -EDQUOT};

    if (!note || note->page->index == 0)
        return;
    for (size_t i = 0; i < sizeof not_ours / sizeof *not_ours; i++)
        if (r == not_ours[i])
            return;
    record_crash(note);
    restart_now();
}

/* ---- the entry */

int fatal_note_applying(struct fatal_note *note, uint64_t index, uint64_t term)
{
    struct page *page = note->page;

    if (index == 0 && page->last_index != 0 && page->index >= page->last_index)
        page->last_index = page->last_crashes = 0; /* That entry has now been applied. */
    atomic_store_explicit(&page->term, term, memory_order_relaxed);
    atomic_store_explicit(&page->index, index, memory_order_relaxed);
    return 0;
}

static bool wait_for_stop(struct fatal_note *note)
{
    const struct timespec due = clock_deadline(WATCHDOG_MS);

    return sem_clockwait(&note->stop, CLOCK_MONOTONIC, &due) == 0;
}

/* Watchdog thread: aborts an entry that uses more than LOOP_MS of the applying thread's CPU time,
 * like a failed check. */
static void *watch(void *context)
{
    struct fatal_note *note = context;
    uint64_t seen = 0, since_ms = 0;
    clockid_t clock;

    if (pthread_getcpuclockid(note->applier, &clock) != 0)
        return NULL;
    do {
        uint64_t index = atomic_load_explicit(&note->page->index, memory_order_relaxed);

        if (index != seen || index == 0) {
            seen = index;
            since_ms = clock_read_ms(clock);
        } else if (clock_read_ms(clock) >= since_ms + LOOP_MS) {
            pthread_kill(note->applier, SIGABRT);
            return NULL;
        }
    } while (!wait_for_stop(note));
    return NULL;
}

/* ---- opening */

static int map_page(struct fatal_note *note, const char *dir)
{
    scope(text_free) char *path = mem_format("%s/applying", dir);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    void *page;
    int r;

    if (fd < 0)
        return err_new(-errno);
    /* Accessing a page without disk blocks can raise SIGBUS. */
    r = -posix_fallocate(fd, 0, PAGE_BYTES);
    page = r == 0 ? mmap(NULL, PAGE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0) : MAP_FAILED;
    if (r == 0 && page == MAP_FAILED)
        r = -errno;
    close(fd);
    if (r < 0)
        return err_new(r);
    note->page = page;
    return 0;
}

/* Identify the executable by its file, so that an upgrade under the same name counts as
 * different. */
static int find_program(struct fatal_note *note)
{
    struct stat status;

    if (stat("/proc/self/exe", &status) < 0)
        return err_new(-errno);
    note->program = (uint64_t)status.st_ino ^ (uint64_t)status.st_size << 20 ^
                    (uint64_t)status.st_mtim.tv_sec << 32 ^ (uint64_t)status.st_mtim.tv_nsec;
    return 0;
}

static void read_last_crash(struct fatal_note *note, struct fatal_entry *out)
{
    struct page *page = note->page;

    if (page->magic != MAGIC)
        *page = (struct page){.magic = MAGIC};
    if (page->program == note->program)
        *out =
            (struct fatal_entry){page->last_index, page->last_term, (unsigned)page->last_crashes};
    page->index = 0;
}

/* Another executable may have the bug fixed, so it starts with an empty quarantine. */
static void open_quarantine(struct fatal_note *note)
{
    struct page *page = note->page;

    if (page->quarantine_program != note->program)
        memset(&page->quarantine, 0, sizeof page->quarantine);
    page->quarantine_program = note->program;
    quarantine_open(&page->quarantine);
}

static int open_note(struct fatal_note *note, const char *dir, struct fatal_entry *out_last)
{
    int r = map_page(note, dir);

    if (r == 0)
        r = find_program(note);
    if (r == 0)
        r = restart_prepare();
    if (r < 0)
        return err_up(r);
    note->text_len = log_preformat(note->text, sizeof note->text,
                                   "manager.begins_again dir=\"%s\" help=\"a bug in Cais crashed "
                                   "it while it applied a log entry; the backtrace follows\"",
                                   dir);
    read_last_crash(note, out_last);
    crash_handler_prepare_thread();
    must_succeed(sem_init(&note->stop, 0, 0));
    note->applier = pthread_self();
    return err_new(-pthread_create(&note->watcher, NULL, watch, note));
}

int fatal_note_open(const char *dir, struct fatal_entry *out_last, struct fatal_note **out)
{
    struct fatal_note *note = mem_new(struct fatal_note);
    int r;

    must(!the_note);
    r = open_note(note, dir, out_last);
    if (r < 0) {
        if (note->page)
            munmap(note->page, PAGE_BYTES);
        free(note);
        return err_up(r);
    }
    the_note = note;
    open_quarantine(note);
    note->previous_hook = crash_handler_set_hook(on_crash);
    *out = note;
    return 0;
}

void fatal_note_close(struct fatal_note *note)
{
    if (!note)
        return;
    crash_handler_set_hook(note->previous_hook);
    quarantine_close();
    the_note = NULL;
    must_succeed(sem_post(&note->stop));
    must_succeed(pthread_join(note->watcher, NULL));
    sem_destroy(&note->stop);
    munmap(note->page, PAGE_BYTES);
    free(note);
}
