/* Tests the metric store: added samples can be read back, whatever happens to the files in
 * between. */
#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/rng.h"
#include "storage/files/file.h"
#include "storage/metrics/store.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum {
    BEGIN_S = 1700006400, /* Aligned to an hour. */
    MINUTE_S = 60,
    HOUR_S = 3600,
    DAY_S = 24 * HOUR_S,
    MAX_BYTES = 64 << 20,
};

static struct metric_store *store;
static unsigned damaged_count;
static struct metric_store_config config;

static void note_damaged(void *context, const char *file, int r)
{
    (void)context, (void)file, (void)r;
    __atomic_add_fetch(&damaged_count, 1, __ATOMIC_RELAXED);
}

static void open_store(void)
{
    ck_assert_int_eq(metric_store_open(&config, &store), 0);
}

static bool is_task_series(struct bytes key)
{
    return key.len > 4 && memcmp(key.base, "task", 4) == 0;
}

static void set_up(void)
{
    scratch_make();
    config = (struct metric_store_config){.dir = scratch,
                                          .max_bytes = MAX_BYTES,
                                          .max_series = 1000,
                                          .max_transient = 100,
                                          .is_transient = is_task_series,
                                          .on_damaged = note_damaged};
    damaged_count = 0;
    open_store();
}

static void tear_down(void)
{
    metric_store_close(store);
    scratch_remove();
}

static struct bytes key(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

static void add(const char *name, uint32_t at_s, double value, bool is_fine)
{
    const struct metric_set set = {
        .at_s = at_s, .count = 1, .sum = value, .min = value, .max = value};

    ck_assert_int_eq(metric_store_add(store, key(name), &set, is_fine), 0);
}

/* Return the number of samples in the range, and optionally the number of periods. */
static double count_of(const char *name, uint32_t from_s, uint32_t to_s, uint32_t step_s,
                       uint32_t now_s, size_t *out_periods)
{
    const struct metric_range range = {from_s, to_s, step_s, now_s};
    scope(metric_sets_fini) struct metric_sets sets = {0};
    double count = 0;

    metric_store_read(store, key(name), &range, &sets);
    for (size_t i = 0; i < sets.count; i++)
        count += sets.items[i].count;
    if (out_periods)
        *out_periods = sets.count;
    return count;
}

/* Add samples minute by minute, running maintenance periodically and at the end. Return the end
 * time. */
static uint32_t fill(uint32_t from_s, unsigned minutes)
{
    uint32_t at_s = from_s;

    for (unsigned i = 0; i < minutes; i++, at_s += MINUTE_S) {
        add("a", at_s, i % 50, false);
        if (i % 2)
            add("b", at_s, 1, false);
        if (i % 20 == 0 || i + 1 == minutes)
            ck_assert_int_eq(metric_store_maintain(store, at_s), 0);
    }
    return at_s;
}

static unsigned files_like(const char *suffix)
{
    DIR *dir = opendir(scratch);
    const struct dirent *entry;
    unsigned count = 0;

    ck_assert_ptr_nonnull(dir);
    while ((entry = readdir(dir)))
        count += strstr(entry->d_name, suffix) != NULL;
    closedir(dir);
    return count;
}

/* ---- tests */

TEST(a_day_is_there_in_every_step)
{
    uint32_t now_s = fill(BEGIN_S, 1440);
    size_t periods;

    for (unsigned again = 0; again < 2; again++) {
        ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 60, now_s, &periods), 1440);
        ck_assert_uint_eq(periods, 1440);
        ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 300, now_s, &periods), 1440);
        ck_assert_uint_eq(periods, 288);
        ck_assert_double_eq(count_of("b", BEGIN_S, now_s, HOUR_S, now_s, &periods), 720);
        ck_assert_uint_eq(periods, 24);
        ck_assert_double_eq(count_of("a", BEGIN_S + 60, BEGIN_S + 660, 300, now_s, &periods), 10);
        ck_assert_double_eq(count_of("c", BEGIN_S, now_s, 60, now_s, NULL), 0);
        metric_store_close(store);
        open_store();
    }
    ck_assert_uint_eq(damaged_count, 0);
    ck_assert_uint_le(files_like(".sets"), 3 * (1 + 15)); /* They were merged. */
}

TEST(flushed_samples_survive_a_crash)
{
    uint32_t now_s = fill(BEGIN_S, 90);
    struct metric_store *crashed = store;

    add("a", now_s, 1, false); /* Not written yet. */
    open_store();
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s + 60, 60, now_s, NULL), 90);
    ck_assert_double_eq(count_of("b", BEGIN_S, now_s + 60, 60, now_s, NULL), 45);
    fill(now_s, 60);
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s + HOUR_S, 60, now_s, NULL), 150);
    metric_store_close(store);
    store = crashed;
}

/* Samples whose write fails are written by the next maintenance run. */
TEST(samples_are_written_later_after_a_disk_error)
{
    struct rlimit files, none;

    getrlimit(RLIMIT_FSIZE, &files);
    none = (struct rlimit){0, files.rlim_max};
    signal(SIGXFSZ, SIG_IGN);
    add("a", BEGIN_S, 1, false);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &none), 0);
    ck_assert_int_lt(metric_store_maintain(store, BEGIN_S), 0);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &files), 0);
    add("a", BEGIN_S + MINUTE_S, 1, false);
    ck_assert_int_eq(metric_store_maintain(store, BEGIN_S + 1), 0);
    metric_store_close(store);
    open_store();
    ck_assert_double_eq(count_of("a", BEGIN_S, BEGIN_S + HOUR_S, MINUTE_S, BEGIN_S + HOUR_S, NULL),
                        2);
}

TEST(a_flush_that_was_cut_short_is_ended)
{
    scope(text_free) char *journal = mem_format("%s/00000001.journal", scratch);
    scope(text_free) char *kept = mem_format("%s/kept", scratch);
    scope(text_free) char *part = mem_format("%s/300-0-00000001-00000001.sets", scratch);
    scope(text_free) char *half = mem_format("%s/60-0-00000001-00000001.sets.new", scratch);
    uint32_t now_s = fill(BEGIN_S, 60);

    ck_assert_int_eq(link(journal, kept), 0);
    fill(now_s, 1);
    ck_assert_int_eq(access(journal, F_OK), -1);
    metric_store_close(store);
    ck_assert_int_eq(rename(kept, journal), 0);
    ck_assert_int_eq(unlink(part), 0);
    close(open(half, O_CREAT | O_WRONLY, 0600));
    open_store();
    ck_assert_int_eq(access(journal, F_OK), -1);
    ck_assert_int_eq(access(half, F_OK), -1);
    for (uint32_t step_s = 60; step_s <= 300; step_s += 240)
        ck_assert_double_eq(count_of("a", BEGIN_S, now_s, step_s, now_s, NULL), 60);
    ck_assert_uint_eq(damaged_count, 0);
}

static bool is_in_files(const char *text)
{
    struct dirent **files;
    int count = scandir(scratch, &files, NULL, alphasort);
    bool is_there = false;

    for (int i = 0; i < count; i++) {
        FILE *file = fopen(scratch_path(files[i]->d_name), "r");
        scope(buffer_fini) struct buffer bytes = {0};
        size_t got = file ? fread(buffer_extend(&bytes, 1 << 20), 1, 1 << 20, file) : 0;

        is_there = is_there || memmem(bytes.base, got, text, strlen(text)) != NULL;
        if (file)
            fclose(file);
        free(files[i]);
    }
    free(files);
    return is_there;
}

/* Turn encryption on and off again; earlier data stays readable throughout. */
TEST(files_may_be_encrypted)
{
    static const uint8_t key[SEAL_KEY_BYTES] = {1, 2, 3};
    const char name[] = "a metric that nobody may read";
    uint32_t now_s = fill(BEGIN_S, 70);

    config.keys = keyring_new();
    keyring_add(config.keys, 0, key);
    for (unsigned round = 0; round < 2; round++) {
        metric_store_close(store);
        config.encrypts = round == 0;
        open_store();
        add(name, now_s, 1, false);
        now_s = fill(now_s, 70);
        ck_assert_int_eq(is_in_files(name), round);
        ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 60, now_s, NULL), 140 + 70 * round);
        ck_assert_double_eq(count_of(name, BEGIN_S, now_s, 60, now_s, NULL), 1 + round);
    }
    metric_store_close(store);
    keyring_free(config.keys);
    config.keys = NULL;
    open_store(); /* Without the key, some data is unreadable but nothing breaks. */
    ck_assert_double_le(count_of("a", BEGIN_S, now_s, 60, now_s, NULL), 210);
}

TEST(samples_of_seconds_are_kept_for_three_hours)
{
    size_t periods;

    for (uint32_t i = 0; i < 2 * HOUR_S; i += 10) {
        add("a", BEGIN_S + i, 1, true);
        if (i % 600 == 0)
            ck_assert_int_eq(metric_store_maintain(store, BEGIN_S + i), 0);
    }
    ck_assert_double_eq(count_of("a", BEGIN_S, BEGIN_S + DAY_S, 10, BEGIN_S + 2 * HOUR_S, &periods),
                        720);
    ck_assert_uint_eq(periods, 720);
    ck_assert_double_eq(count_of("a", BEGIN_S, BEGIN_S + DAY_S, 10, BEGIN_S + 4 * HOUR_S, NULL),
                        360);
    ck_assert_double_eq(count_of("a", BEGIN_S, BEGIN_S + DAY_S, 60, BEGIN_S + 4 * HOUR_S, NULL),
                        720);
}

TEST(older_samples_are_there_in_longer_periods_alone)
{
    uint32_t now_s = fill(BEGIN_S, 120), later_s = now_s + 20 * DAY_S;

    fill(later_s, 62);
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 60, later_s, NULL), 0);
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 300, later_s, NULL), 120);
    later_s += 60 * DAY_S;
    fill(later_s, 62);
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 300, later_s, NULL), 0);
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s, HOUR_S, later_s, NULL), 120);
}

TEST(files_have_a_greatest_size)
{
    struct metric_store_size size;
    struct rng rng = {{1}};
    uint32_t at_s = BEGIN_S;

    metric_store_close(store);
    config.max_bytes = 50000;
    open_store();
    for (unsigned i = 0; i < 40 * 60; i++, at_s += MINUTE_S) {
        add("a", at_s, (double)rng_next(&rng) / 3, false);
        if (i % 30 == 0)
            ck_assert_int_eq(metric_store_maintain(store, at_s), 0);
    }
    metric_store_size(store, &size);
    ck_assert_uint_le(size.bytes, config.max_bytes);
    ck_assert_uint_ge(size.bytes, config.max_bytes / 4);
    ck_assert_double_eq(count_of("a", at_s - HOUR_S, at_s, 60, at_s, NULL), 60);
}

TEST(there_are_so_many_series_and_no_more)
{
    const struct metric_set set = {.at_s = BEGIN_S, .count = 1};
    struct metric_store_size size;
    char name[16];

    for (unsigned i = 0; i < 1000; i++) {
        snprintf(name, sizeof name, "%u", i);
        add(name, BEGIN_S, 1, false);
    }
    ck_assert_int_eq(metric_store_add(store, key("more"), &set, false), METRIC_STORE_FULL);
    ck_assert_int_eq(metric_store_add(store, key("7"), &set, false), 0);
    metric_store_size(store, &size);
    ck_assert_uint_eq(size.series, 1000);
    ck_assert_uint_eq(size.dropped, 1);
}

/* Change some bytes of a file. */
static void damage(const char *file, struct rng *rng)
{
    scope(text_free) char *path = mem_format("%s/%s", scratch, file);
    int fd = open(path, O_RDWR);
    off_t size = lseek(fd, 0, SEEK_END);

    for (unsigned i = 0; i < 3 && size > 0; i++) {
        uint8_t byte = (uint8_t)rng_next(rng);

        ck_assert_int_eq(pwrite(fd, &byte, 1, (off_t)rng_below(rng, (uint64_t)size)), 1);
    }
    if (rng_below(rng, 4) == 0)
        ck_assert_int_eq(ftruncate(fd, (off_t)rng_below(rng, (uint64_t)size + 1)), 0);
    close(fd);
}

static void damage_one(struct rng *rng)
{
    struct dirent **files;
    int count = scandir(scratch, &files, NULL, alphasort);

    ck_assert_int_gt(count, 2);
    damage(files[2 + rng_below(rng, (uint64_t)count - 2)]->d_name, rng);
    for (int i = 0; i < count; i++)
        free(files[i]);
    free(files);
}

TEST(damaged_files_are_passed_over)
{
    struct rng rng;
    uint32_t now_s = BEGIN_S;

    rng_seed(&rng, 1);
    for (unsigned i = 0; i < 25; i++) {
        now_s = fill(now_s, 70);
        metric_store_close(store);
        damage_one(&rng);
        open_store();
        ck_assert_double_le(count_of("a", BEGIN_S, now_s, 60, now_s, NULL), 70 * (i + 1));
        (void)count_of("b", BEGIN_S, now_s, HOUR_S, now_s, NULL);
    }
    ck_assert_uint_gt(damaged_count, 0);
    now_s = fill(now_s, 60);
    ck_assert_double_eq(count_of("a", now_s - HOUR_S, now_s, 60, now_s, NULL), 60);
}

/* A link to itself stands for any error of open(), and one to a directory for those of read(). */
TEST(samples_are_kept_while_their_names_cannot_be_read, .rows = 2)
{
    uint32_t now_s = fill(BEGIN_S, 90);

    metric_store_close(steal(store));
    ck_assert_int_eq(rename(scratch_path("series"), scratch_path("kept")), 0);
    ck_assert_int_eq(symlink(_i ? "." : "series", scratch_path("series")), 0);
    ck_assert_int_eq(metric_store_open(&config, &store), _i ? -EISDIR : -ELOOP);
    ck_assert_int_eq(rename(scratch_path("kept"), scratch_path("series")), 0);
    open_store();
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 60, now_s, NULL), 90);
}

/* Row 0 damages the samples of "a" in the first part, and row 1 that part's index. */
TEST(a_merge_loses_only_what_is_damaged, .rows = 2)
{
    uint32_t now_s = fill(BEGIN_S, 61);
    scope(file_close) int fd = open(scratch_path("60-0-00000001-00000001.sets"), O_WRONLY);

    ck_assert_int_eq(pwrite(fd, "xx", 2, _i ? lseek(fd, 0, SEEK_END) - 50 : 8), 2);
    now_s = fill(now_s, 20 * 60);
    ck_assert_uint_eq(files_like("60-0-00000001-"), 0);
    ck_assert_double_eq(count_of("a", BEGIN_S, now_s, 60, now_s, NULL), 1200);
    ck_assert_double_eq(count_of("b", BEGIN_S, now_s, 60, now_s, NULL), _i ? 600 : 630);
    ck_assert_uint_eq(damaged_count, 1);
}

static void add_task(unsigned number, uint32_t at_s)
{
    scope(text_free) char *name = mem_format("task %u", number);

    add(name, at_s, 1, false);
}

/* Add a new series every minute for ten hours. */
TEST(series_that_come_and_go_make_room_for_new_ones)
{
    uint32_t at_s = BEGIN_S;
    struct metric_store_size size;

    add("a", at_s, 1, false);
    for (unsigned i = 0; i < 600; i++, at_s += MINUTE_S) {
        add_task(i, at_s);
        ck_assert_int_eq(metric_store_maintain(store, at_s), 0);
    }
    metric_store_size(store, &size);
    ck_assert_uint_le(size.series, 101);
    ck_assert_double_eq(count_of("a", BEGIN_S, at_s, 60, at_s, NULL), 1);
    ck_assert_double_eq(count_of("task 0", BEGIN_S, at_s, 60, at_s, NULL), 0);
    ck_assert_double_eq(count_of("task 530", BEGIN_S, at_s, 60, at_s, NULL), 1);
}

TEST(series_that_come_and_go_crowd_out_no_others)
{
    const struct metric_set set = {.at_s = BEGIN_S, .count = 1};

    for (unsigned i = 0; i < 100; i++)
        add_task(i, BEGIN_S);
    ck_assert_int_eq(metric_store_add(store, key("task more"), &set, false), METRIC_STORE_FULL);
    for (unsigned i = 0; i < 1000; i++) {
        scope(text_free) char *name = mem_format("%u", i);

        add(name, BEGIN_S, 1, false);
    }
}

/* The names file has the series under its old id, and the journal under a new one. */
TEST(a_series_that_was_forgotten_may_come_again)
{
    uint32_t now_s = BEGIN_S + 16 * DAY_S;

    add_task(1, BEGIN_S);
    ck_assert_int_eq(metric_store_maintain(store, BEGIN_S), 0);
    ck_assert_int_eq(metric_store_maintain(store, now_s), 0);
    add_task(1, now_s);
    add("a", now_s, 1, false);
    metric_store_close(store);
    open_store();
    ck_assert_uint_eq(damaged_count, 0);
    ck_assert_double_eq(count_of("task 1", BEGIN_S, now_s + HOUR_S, HOUR_S, now_s, NULL), 1);
    ck_assert_double_eq(count_of("a", now_s, now_s + 60, 60, now_s, NULL), 1);
}

static void count_series(void *count, struct bytes series, uint32_t newest_s)
{
    (void)series, (void)newest_s;
    ++*(size_t *)count;
}

static size_t count_with(const char *word)
{
    size_t count = 0;

    metric_store_each_with(store, (const char *[]){"all", word}, 2, count_series, &count);
    return count;
}

#define WORDS(text) ((struct bytes){text, sizeof(text)})

TEST(series_are_found_by_words_after_others_were_forgotten)
{
    const struct metric_set set = {.at_s = BEGIN_S, .count = 1};
    const struct bytes keys[] = {WORDS("task\0all"), WORDS("a\0all\0all"), WORDS("b\0all")};

    ck_assert_uint_eq(count_with("all"), 0);
    for (int i = 0; i < ROWS(keys); i++)
        ck_assert_int_eq(metric_store_add(store, keys[i], &set, false), 0);
    ck_assert_uint_eq(count_with("task"), 1);
    ck_assert_int_eq(metric_store_maintain(store, BEGIN_S), 0);
    ck_assert_int_eq(metric_store_maintain(store, BEGIN_S + 16 * DAY_S), 0);
    ck_assert_uint_eq(count_with("task"), 0);
    ck_assert_uint_eq(count_with("b"), 1);
    ck_assert_uint_eq(count_with("all"), 2);
    metric_store_close(store);
    open_store();
    ck_assert_uint_eq(count_with("a"), 1);
}

/* Six samples per minute, with two decimals and only a few varying bits. */
TEST(a_day_of_a_task_takes_less_than_two_bytes_a_sample)
{
    struct metric_store_size size;
    uint32_t at_s = BEGIN_S;
    struct rng rng;

    rng_seed(&rng, 1);
    for (; at_s <= BEGIN_S + DAY_S; at_s += 10) {
        add("task 1", at_s, (double)(1000 + rng_below(&rng, 500)) / 100, true);
        if (at_s % HOUR_S == 0)
            ck_assert_int_eq(metric_store_maintain(store, at_s), 0);
    }
    metric_store_size(store, &size);
    ck_assert_uint_lt(size.bytes, 2 * (DAY_S / 10));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
