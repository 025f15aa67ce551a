/*
 * Disk, clock and file descriptor faults. Each is a defect (server/lab/disks_clocks/hardware.h).
 */
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/lab/daemon.h"
#include "server/lab/disks_clocks/defect_files.h"
#include "server/lab/faults/kinds/kinds.h"

enum {
    SYNC_MS = 100,
    SYNC_MAX_MS = 10 * 60 * 1000,
    JUMP_MS = 2000,
    JUMP_MIN_MS = 100,
    JUMP_MAX_MS = 60 * 60 * 1000,
    DRIFT_MS = 100,
    DRIFT_MAX_MS = 60 * 60 * 1000,
    DAY_MS = 24 * 60 * 60 * 1000,
    OFFSET_MAX_DAYS = 3650,
};

static struct defect *read_defect(struct fault *fault, struct words *words,
                                  const struct layout *layout)
{
    fault_read_target(fault, words, layout);
    return fault->own;
}

/* Parse an optional duration above 0. */
static unsigned read_time_or(unsigned default_ms, struct words *words, unsigned max_ms)
{
    unsigned ms;

    if (words->next == words->count || words_peek(words, "for"))
        return default_ms;
    ms = words_time(words, max_ms);
    if (ms == 0)
        words_refuse(words, "%s: expected a time above 0", words->text);
    return ms;
}

/* Unlike other durations, an offset may be days or years. */
static int64_t read_offset_ms(struct words *words)
{
    static const struct {
        const char *unit;
        int64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"min", 60000}, {"h", 3600000}, {"d", DAY_MS}};
    const char *text = words_next(words, "an offset, such as 30s, 5min, 1h or 100d");
    uint64_t value;
    const char *unit = number_scan(text, 1, INT64_MAX, &value);

    for (size_t i = 0; unit && i < sizeof units / sizeof *units; i++)
        if (strcmp(unit, units[i].unit) == 0 &&
            (int64_t)value <= (int64_t)OFFSET_MAX_DAYS * DAY_MS / units[i].ms)
            return (int64_t)value * units[i].ms;
    words_refuse(words, "%s: expected a time such as 30s, 5min, 1h or 100d, from 1ms to %dd", text,
                 OFFSET_MAX_DAYS);
    return 0;
}

static void read_slow_disk(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct defect *defect = read_defect(fault, words, layout);

    defect->sync_ms = read_time_or(SYNC_MS, words, SYNC_MAX_MS);
}

static void read_full_disk(struct fault *fault, struct words *words, const struct layout *layout)
{
    read_defect(fault, words, layout)->is_full = true;
}

static void read_dead_disk(struct fault *fault, struct words *words, const struct layout *layout)
{
    read_defect(fault, words, layout)->is_dead = true;
}

static void read_ahead(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct defect *defect = read_defect(fault, words, layout);

    defect->clock_ms = read_offset_ms(words);
}

static void read_behind(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct defect *defect = read_defect(fault, words, layout);

    defect->clock_ms = -read_offset_ms(words);
}

static void read_jump(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct defect *defect = read_defect(fault, words, layout);

    defect->clock_ms = read_offset_ms(words);
    defect->jump_ms = words_accept(words, "every") ? words_time(words, JUMP_MAX_MS) : JUMP_MS;
    if (defect->jump_ms < JUMP_MIN_MS)
        words_refuse(words, "every: expected at least %dms", JUMP_MIN_MS);
}

static void read_drift(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct defect *defect = read_defect(fault, words, layout);

    defect->drift_ms = read_time_or(DRIFT_MS, words, DRIFT_MAX_MS);
}

static void read_descriptors(struct fault *fault, struct words *words, const struct layout *layout)
{
    read_defect(fault, words, layout)->lacks_descriptors = true;
}

static char *begin_defect(struct fault *fault, struct daemon *daemon)
{
    return hardware_break(daemon->hardware, fault, fault->own);
}

static void end_defect(struct fault *fault, struct daemon *daemon)
{
    hardware_repair(daemon->hardware, fault, fault->own);
}

static void count_defect(const struct fault *fault, struct daemon *daemon, json_t *tally)
{
    hardware_count(daemon->hardware, fault->own, tally);
}

char *fault_library_limitations(const struct layout_options *options)
{
    if (strcmp(options->runtime, "hollow") == 0)
        return NULL;
    return mem_string(options->preload_tasks
                          ? "statically linked programs and Go programs"
                          : "tasks, unless the lab is started with --preload-tasks");
}

static char *disk_limitations(const struct layout_options *options)
{
    scope(text_free) char *missed = fault_library_limitations(options);

    return missed && options->disks ? mem_format("outside shared volumes, %s", missed)
                                    : steal(missed);
}

static char *clock_limitations(const struct layout_options *options)
{
    if (!options->preload_tasks || strcmp(options->runtime, "hollow") == 0)
        return fault_library_limitations(options);
    return mem_string(geteuid() == 0
                          ? "the first 0.1 s of statically linked programs and Go programs"
                          : "statically linked programs and Go programs, without root");
}

#define BY_LIBRARY_OR_VDSO                                                                         \
    .preloads = true, .check_dir = defect_files_check_dir, .limitations = clock_limitations
#define BY_LIBRARY_OR_DISK                                                                         \
    .preloads = true, .check_dir = defect_files_check_dir, .limitations = disk_limitations
#define BY_LIBRARY                                                                                 \
    .preloads = true, .check_dir = defect_files_check_dir, .limitations = fault_library_limitations
#define DEFECT                                                                                     \
    .own_size = sizeof(struct defect), .begin = begin_defect, .end = end_defect,                   \
    .count = count_defect

const struct fault_kind fault_slow_disk = {
    .name = "slow-disk",
    .usage = "TARGET [100ms]",
    .summary = "each file sync takes this much longer",
    BY_LIBRARY,
    .read = read_slow_disk,
    DEFECT,
};

const struct fault_kind fault_full_disk = {
    .name = "full-disk",
    .usage = "TARGET",
    .summary = "files cannot grow",
    BY_LIBRARY_OR_DISK,
    .read = read_full_disk,
    DEFECT,
};

const struct fault_kind fault_dead_disk = {
    .name = "dead-disk",
    .usage = "TARGET",
    .summary = "every file write fails; heal restarts the nodes that have exited",
    BY_LIBRARY_OR_DISK,
    .read = read_dead_disk,
    DEFECT,
};

const struct fault_kind fault_clock_ahead = {
    .name = "clock-ahead",
    .usage = "TARGET 1h",
    .summary = "the clock is set forward",
    BY_LIBRARY_OR_VDSO,
    .read = read_ahead,
    DEFECT,
};

const struct fault_kind fault_clock_behind = {
    .name = "clock-behind",
    .usage = "TARGET 1h",
    .summary = "the clock is set back",
    BY_LIBRARY_OR_VDSO,
    .read = read_behind,
    DEFECT,
};

const struct fault_kind fault_clock_jump = {
    .name = "clock-jump",
    .usage = "TARGET 5min [every 2s]",
    .summary = "the clock repeatedly jumps forward and back",
    BY_LIBRARY_OR_VDSO,
    .read = read_jump,
    DEFECT,
};

const struct fault_kind fault_time_server_down = {
    .name = "time-server-down",
    .usage = "TARGET [100ms]",
    .summary = "clocks drift apart, gaining up to this much per second, and step back on heal",
    BY_LIBRARY_OR_VDSO,
    .read = read_drift,
    DEFECT,
};

const struct fault_kind fault_no_descriptors = {
    .name = "no-descriptors",
    .usage = "TARGET",
    .summary = "no more files or connections can be opened",
    .read = read_descriptors,
    DEFECT,
};
