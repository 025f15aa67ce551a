/* Tests the log store: appended lines are found once and in order, whatever happens to the files in
 * between. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "storage/env/seal.h"
#include "storage/logs/log_store.h"
#include "storage/logs/words.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum { GROUP = 7, OTHER = 8, MAX_BYTES = 1 << 30 };

static struct log_store *store;

static struct keyring *keys; /* NULL disables encryption. */

static void open_store(uint64_t max_bytes, size_t memory_bytes)
{
    const struct log_store_config config = {scratch, max_bytes, memory_bytes, keys, keys != NULL};

    ck_assert_int_eq(log_store_open(&config, &store), 0);
}

static void set_up(void)
{
    scratch_make();
    open_store(MAX_BYTES, 0);
}

static void tear_down(void)
{
    log_store_close(store);
    keyring_free(steal(keys));
    scratch_remove();
}

static void reopen_store(size_t memory_bytes)
{
    log_store_close(store);
    open_store(MAX_BYTES, memory_bytes);
}

static void append(uint64_t group, const char *stream, uint64_t ms, const char *text)
{
    scope(log_batch_fini) struct log_batch lines = {0};
    const struct log_line line = {.time_ms = ms,
                                  .ingested_ms = ms + 5,
                                  .id = {1, ms},
                                  .stream = log_batch_stream(&lines, stream)};

    log_batch_add(&lines, &line, (struct bytes){text, strlen(text)});
    ck_assert_int_eq(log_store_append(store, group, &lines), 0);
}

/* Check the search results, formatted as "text text " and followed by * if there are more. */
static void ck_assert_found(const struct log_search *search, size_t max_lines, bool backward,
                            const char *expected)
{
    struct log_page page = {.max_lines = max_lines, .max_bytes = 1 << 20, .backward = backward};
    scope(buffer_fini) struct buffer seen = {0};

    log_store_search(store, search, &page);
    log_page_end(&page);
    for (size_t i = 0; i < page.count; i++)
        buffer_append_format(&seen, "%s ", page.items[i].text);
    buffer_append_text(&seen, page.is_truncated ? "*" : "");
    ck_assert_str_eq(buffer_text(&seen), expected);
    log_page_fini(&page);
}

static const struct log_search all = {.group = GROUP, .until_ms = UINT64_MAX};

TEST(lines_are_found_by_group_stream_and_time, .rows = 2)
{
    struct log_search search = all;

    append(GROUP, "a", 30, "three");
    append(GROUP, "b", 20, "two");
    append(OTHER, "a", 25, "other");
    append(GROUP, "a", 10, "one");
    if (_i == 1)
        reopen_store(0);
    ck_assert_found(&search, 10, false, "one two three ");
    ck_assert_found(&search, 2, false, "one two *");
    ck_assert_found(&search, 2, true, "two three *");
    search.stream = "a";
    ck_assert_found(&search, 10, false, "one three ");
    search = all;
    search.from_ms = search.until_ms = 20;
    ck_assert_found(&search, 10, false, "two ");
}

TEST(a_duplicate_line_is_stored_once)
{
    append(GROUP, "a", 10, "one");
    reopen_store(0);
    append(GROUP, "a", 10, "one");
    append(GROUP, "a", 11, "two");
    ck_assert_found(&all, 10, false, "one two ");
}

/* Append lines in batches of 100. */
static void append_many(unsigned from, unsigned until)
{
    for (unsigned at = from; at < until; at += 100) {
        scope(log_batch_fini) struct log_batch lines = {0};

        for (unsigned i = at; i < at + 100; i++) {
            scope(text_free) char *text = mem_format("n%u%s", i, i % 100 == 42 ? " rare" : "");
            scope(text_free) char *stream = mem_format("s%u", i % 3);
            const struct log_line line = {.time_ms = 1000 + i,
                                          .ingested_ms = 1000 + i,
                                          .id = {2, i},
                                          .stream = log_batch_stream(&lines, stream)};

            log_batch_add(&lines, &line, (struct bytes){text, strlen(text)});
        }
        ck_assert_int_eq(log_store_append(store, GROUP, &lines), 0);
        if (log_store_is_full(store))
            ck_assert_int_eq(log_store_finish(store), 0);
    }
}

TEST(large_chunks_have_what_small_ones_had)
{
    static const char *const pieces[] = {"rare", "ar", "42 ra", "n142 rar"};
    struct log_search search = all;
    struct log_page page = {.max_lines = 5000, .max_bytes = 1 << 20};

    reopen_store(4096);
    append_many(0, 1000);
    log_store_search(store, &all, &page);
    log_page_end(&page);
    ck_assert_uint_eq(page.count, 1000);
    for (size_t i = 0; i < page.count; i++)
        ck_assert_uint_eq(page.items[i].line.time_ms, 1000 + i);
    log_page_fini(&page);
    search.word_count = 1;
    search.from_ms = 1142;
    search.until_ms = 1142;
    /* No chunk that contains the substring is skipped. */
    for (size_t i = 0; i < ROWS(pieces); i++) {
        search.words = &pieces[i];
        ck_assert_found(&search, 10, false, "n142 rare ");
    }
}

TEST(streams_are_known_and_deleted_ones_lose_their_lines)
{
    scope(log_batch_fini) struct log_batch deletion = {0}, known = {0};
    uint32_t index = log_batch_stream(&deletion, "a");

    append(GROUP, "a", 10, "old");
    append(GROUP, "b", 11, "stays");
    deletion.streams[index].deleted_ms = 20;
    ck_assert_int_eq(log_store_append(store, GROUP, &deletion), 0);
    append(GROUP, "a", 30, "new");
    for (int i = 0; i < 3; i++) {
        ck_assert_found(&all, 10, false, "stays new ");
        reopen_store(0);
    }
    log_store_streams(store, GROUP, false, &known);
    ck_assert_uint_eq(known.stream_count, 2);
    index = log_batch_stream(&known, "a");
    ck_assert_uint_eq(known.streams[index].deleted_ms, 20);
    ck_assert_uint_eq(known.streams[index].newest_ms, 30);
}

static bool files_have(const char *text)
{
    DIR *dir = opendir(scratch);
    const struct dirent *entry;
    bool has = false;

    while ((entry = readdir(dir))) {
        int fd = open(scratch_path(entry->d_name), O_RDONLY);
        scope(buffer_fini) struct buffer content = {0};
        ssize_t len = read(fd, buffer_extend(&content, 1 << 20), 1 << 20);

        has |= len > 0 && memmem(content.base, (size_t)len, text, strlen(text));
        close(fd);
    }
    closedir(dir);
    return has;
}

TEST(an_encrypted_store_shows_nothing_without_its_key)
{
    static const uint8_t key[SEAL_KEY_BYTES] = {1, 2, 3};

    append(GROUP, "plain", 10, "before");
    log_store_close(store);
    keys = keyring_new();
    keyring_add(keys, 1, key);
    open_store(MAX_BYTES, 0);
    append(GROUP, "hidden-stream", 11, "secret");
    for (int i = 0; i < 3; i++) {
        ck_assert(!files_have("secret") && !files_have("hidden-stream"));
        ck_assert_found(&all, 10, false, "before secret ");
        reopen_store(0);
    }
    log_store_close(store);
    keyring_free(steal(keys));
    open_store(MAX_BYTES, 0);
    ck_assert_found(&all, 10, false, "");
}

/* Truncate or corrupt each file whose name contains `ending`. */
static void damage(const char *ending, bool truncates)
{
    DIR *dir = opendir(scratch);
    const struct dirent *entry;

    while ((entry = readdir(dir))) {
        const char *path = scratch_path(entry->d_name);
        int fd = strstr(entry->d_name, ending) ? open(path, O_RDWR) : -1;

        if (fd < 0)
            continue;
        if (truncates)
            ck_assert_int_eq(ftruncate(fd, lseek(fd, 0, SEEK_END) - 3), 0);
        else
            ck_assert_int_eq(pwrite(fd, "damage", 6, 90), 6);
        close(fd);
    }
    closedir(dir);
}

TEST(a_half_written_end_costs_that_chunk_alone)
{
    struct log_store_counts counts;

    append(GROUP, "a", 10, "one");
    append(GROUP, "a", 11, "two");
    damage(".open", true);
    reopen_store(0);
    ck_assert_found(&all, 10, false, "one ");
    log_store_counts(store, &counts);
    ck_assert_uint_eq(counts.damaged, 1);
}

TEST(damaged_chunks_are_passed_over)
{
    struct log_store_counts counts;

    append(GROUP, "a", 10, "one");
    reopen_store(0);
    append(GROUP, "a", 11, "two");
    damage(".lines", false);
    ck_assert_found(&all, 10, false, "two ");
    log_store_counts(store, &counts);
    ck_assert_uint_eq(counts.damaged, 1);
}

/* Damage shows whether a chunk's lines were read. */
TEST(a_search_reads_only_chunks_that_may_contain_its_word, .rows = 2)
{
    static const char *const words[] = {"Refused", "Timeout"};
    struct log_search search = all;
    struct log_store_counts counts;

    append(GROUP, "a", 10, "SocketTimeoutException");
    reopen_store(0);
    damage(".lines", false);
    search.words = &words[_i];
    search.word_count = 1;
    ck_assert_found(&search, 10, false, "");
    log_store_counts(store, &counts);
    ck_assert_uint_eq(counts.damaged, (unsigned)_i);
}

TEST(a_whole_word_inside_a_search_string_is_found_in_finished_files)
{
    struct log_search search = all;

    append(GROUP, "a", 10, "GET /users/42 failed");
    reopen_store(0);
    search.words = (const char *const[]){"ET /users/42 fail"};
    search.word_count = 1;
    ck_assert_found(&search, 10, false, "GET /users/42 failed ");
}

static uint64_t keep_from(void *context, uint64_t group)
{
    return group == GROUP ? *(const uint64_t *)context : UINT64_MAX;
}

TEST(expiry_removes_old_lines_and_those_of_deleted_groups)
{
    struct log_search other = all;
    uint64_t from_ms = 15;

    other.group = OTHER;
    append(GROUP, "a", 10, "old");
    append(OTHER, "a", 10, "other");
    reopen_store(0);
    append(GROUP, "a", 20, "new");
    reopen_store(0);
    log_store_expire(store, keep_from, &from_ms);
    for (int i = 0; i < 2; i++) {
        ck_assert_found(&all, 10, false, "new ");
        ck_assert_found(&other, 10, false, "");
        reopen_store(0);
    }
}

/* A link to itself stands for any error of open(), such as a wrong owner. */
TEST(a_file_that_cannot_be_opened_is_kept_for_the_next_start, .rows = 2)
{
    const char *name = _i ? "000000000001.lines" : "000000000001.open";
    struct log_store_counts counts;

    append(GROUP, "a", 100000, "one");
    if (_i)
        reopen_store(0);
    ck_assert_int_eq(rename(scratch_path(name), scratch_path("kept")), 0);
    ck_assert_int_eq(symlink("link", scratch_path(name)), 0);
    ck_assert_int_eq(symlink("link", scratch_path("link")), 0);
    reopen_store(0);
    append(OTHER, "a", 10, "expired");
    ck_assert_int_eq(log_store_finish(store), 0);
    log_store_expire(store, keep_from, &(uint64_t){0});
    log_store_counts(store, &counts);
    ck_assert_uint_eq(counts.damaged, 1);
    ck_assert_int_eq(rename(scratch_path("kept"), scratch_path("link")), 0);
    reopen_store(0);
    ck_assert_found(&all, 10, false, "one ");
}

TEST(the_oldest_goes_when_there_is_no_room)
{
    struct log_store_counts counts;

    log_store_close(store);
    open_store(64 << 10, 4096);
    append_many(0, 3000);
    log_store_counts(store, &counts);
    ck_assert_uint_le(counts.bytes, 96 << 10);
    ck_assert_uint_gt(counts.dropped, 0);
    ck_assert_uint_eq(counts.lines, 3000);
    {
        struct log_page page = {.max_lines = 5000, .max_bytes = 1 << 20};

        log_store_search(store, &all, &page);
        log_page_end(&page);
        ck_assert_uint_eq(page.count + counts.dropped, 3000);
        ck_assert_uint_eq(page.items[page.count - 1].line.time_ms, 1000 + 2999);
        log_page_fini(&page);
    }
}

TEST(a_flood_drops_only_its_own_group)
{
    const struct log_search quiet = {.group = OTHER, .until_ms = UINT64_MAX};

    log_store_close(store);
    open_store(64 << 10, 4096);
    append(OTHER, "a", 10, "oldest");
    append_many(0, 3000);
    ck_assert_found(&quiet, 10, false, "oldest ");
    ck_assert_uint_eq(log_store_dropped_until_ms(store, OTHER), 0);
    ck_assert_uint_ge(log_store_dropped_until_ms(store, GROUP), 1000);
    ck_assert_uint_lt(log_store_dropped_until_ms(store, GROUP), 1000 + 2999);
}

static uint64_t keep_from_constant(void *from_ms, uint64_t group)
{
    (void)group;
    return *(const uint64_t *)from_ms;
}

TEST(a_loss_is_known_after_a_restart_until_its_lines_would_have_expired)
{
    uint64_t dropped_ms;

    log_store_close(store);
    open_store(64 << 10, 4096);
    append_many(0, 3000);
    dropped_ms = log_store_dropped_until_ms(store, GROUP);
    ck_assert_uint_gt(dropped_ms, 0);
    for (uint64_t from_ms = dropped_ms; from_ms <= dropped_ms + 1; from_ms++) {
        log_store_expire(store, keep_from_constant, &from_ms);
        log_store_close(store);
        open_store(1 << 30, 4096);
        ck_assert_uint_eq(log_store_dropped_until_ms(store, GROUP),
                          from_ms == dropped_ms ? dropped_ms : 0);
    }
}

/* Write a file from hexadecimal digits, and reopen the store. */
static void load_file(const char *name, const char *digits)
{
    uint8_t chunk[512];
    size_t len = strlen(digits) / 2;
    int fd = open(scratch_path(name), O_WRONLY | O_CREAT, 0600);

    ck_assert(len <= sizeof chunk && hex_get(digits, len, chunk));
    ck_assert_int_eq(write(fd, chunk, len), (ssize_t)len);
    close(fd);
    reopen_store(0);
}

/* Version 0.2.0 wrote this chunk. */
TEST(parts_of_words_are_found_in_chunks_without_trigrams)
{
    static const char digits[] =
        "434149534c4f47310000000000000007000000000000000a000000000000000a00000001000000400000001d"
        "000000310000003e000000463a274df50000000400000000be32500e00000001000000000000000002000000"
        "0000000000040000000000000000000000000100000000000000000020000000000000000000000400000000"
        "0000000028b52ffd2031a500003800000a000f01610500200bc8b7420218b00cb028b52ffd2046ad01004402"
        "01000000160000000a000f000100536f636b657454696d656f7574457863657074696f6e06004b0580003b09"
        "00038381078004";
    struct log_search search = all;

    load_file("000000000009.lines", digits);
    search.words = (const char *const[]){"Timeout"};
    search.word_count = 1;
    ck_assert_found(&search, 10, false, "SocketTimeoutException ");
}

TEST(chunks_without_differences_are_read)
{
    static const char digits[] =
        "434149534c4f47310000000000000007000000000000000a000000000000000b000000020000000000000022"
        "000000310000003f0000005e3fb3e22c0000000000000000357775c128b52ffd2031cd00008800000a000b00"
        "100001000000000000006104500200630c7228b52ffd205eb50100640202000000060000000a000f0001000a"
        "00030000000b00100001000b00060000006f6e6574776f0810001b0f3cf0281b0f3cf08004";
    struct log_search search = all;

    load_file("000000000009.open", digits);
    search.from_ms = 10;
    search.until_ms = 11;
    ck_assert_found(&search, 10, false, "one two ");
}

TEST(a_small_store_stays_small)
{
    struct log_store_counts counts;

    log_store_close(store);
    open_store(32 << 10, 0);
    append_many(0, 10000);
    log_store_counts(store, &counts);
    ck_assert_uint_le(counts.bytes, 40 << 10);
}

/* The lines of one call arrive group by group, with no time in between to finish a file. */
TEST(a_small_store_accepts_a_batch_that_is_larger_than_its_files)
{
    scope(text_free) char *text = mem_format("%65536s", "long");

    log_store_close(store);
    open_store(32 << 10, 0);
    append(OTHER, "a", 10, text);
    append(GROUP, "a", 11, "short");
    ck_assert(log_store_is_full(store));
    ck_assert_found(&all, 10, false, "short ");
}

/* ---- no blocking: each of these tests would hang if a lock were held during the operation */

static int (*while_renaming)(void); /* Returns an errno, or 0. */

int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);

int __wrap_rename(const char *from, const char *to)
{
    errno = while_renaming ? steal(while_renaming)() : 0;
    return errno ? -1 : __real_rename(from, to);
}

static int append_and_search(void)
{
    append(GROUP, "a", 11, "two");
    ck_assert_found(&all, 10, false, "one two ");
    ck_assert_found(&all, 1, true, "two *");
    return 0;
}

TEST(lines_come_and_are_found_while_a_file_is_finished)
{
    append(GROUP, "a", 10, "one");
    while_renaming = append_and_search;
    ck_assert_int_eq(log_store_finish(store), 0);
    ck_assert_found(&all, 10, false, "one two ");
    reopen_store(0);
    ck_assert_found(&all, 10, false, "one two ");
}

static bool append_and_finish(void *context, const struct log_line *line, struct bytes text)
{
    (void)context, (void)text;
    append(GROUP, "a", line->time_ms + 10, "later");
    ck_assert_int_eq(log_store_finish(store), 0);
    return true;
}

TEST(lines_come_and_files_are_finished_during_a_search)
{
    struct log_search search = all;

    append(GROUP, "a", 10, "one");
    append(GROUP, "a", 11, "two");
    search.wants = append_and_finish;
    ck_assert_found(&search, 10, false, "one two ");
    ck_assert_found(&all, 10, false, "one two later later ");
}

static uint64_t append_and_keep_none(void *context, uint64_t group)
{
    (void)context, (void)group;
    append(GROUP, "a", 20, "new");
    return 15;
}

TEST(lines_come_while_old_ones_are_cut_out)
{
    append(GROUP, "a", 10, "old");
    ck_assert_int_eq(log_store_finish(store), 0);
    log_store_expire(store, append_and_keep_none, NULL);
    ck_assert_found(&all, 10, false, "new ");
}

static int fail_with_enospc(void)
{
    return ENOSPC;
}

TEST(a_store_that_cannot_finish_keeps_its_lines_and_accepts_few_more, .rows = 2)
{
    const struct log_batch none = {0};

    reopen_store(1);
    append(GROUP, "a", 10, "one");
    while_renaming = fail_with_enospc;
    ck_assert_int_eq(log_store_finish(store), -ENOSPC);
    append(GROUP, "a", 11, "two");
    ck_assert_int_eq(log_store_append(store, GROUP, &none), -ENOBUFS);
    ck_assert_uint_eq(log_store_free_bytes(store), 0);
    ck_assert_found(&all, 10, false, "one two ");
    if (_i == 1)
        reopen_store(1);
    while (log_store_is_full(store))
        ck_assert_int_eq(log_store_finish(store), 0);
    ck_assert_uint_gt(log_store_free_bytes(store), 0);
    append(GROUP, "a", 12, "three");
    ck_assert_found(&all, 10, false, "one two three ");
}

/* ---- substring search */

TEST(a_piece_is_found_where_memmem_finds_it, .in = "words")
{
    struct rng rng;

    rng_seed(&rng, 1);
    for (int i = 0; i < 5000; i++) {
        size_t len = 1 + rng_below(&rng, 400), piece_len = 1 + rng_below(&rng, i % 2 ? 5 : 20);
        uint64_t letters = 2 + rng_below(&rng, 6);
        uint8_t *text = mem_new_array(uint8_t, len), piece[20];

        for (size_t at = 0; at < len; at++)
            text[at] = (uint8_t)(125 + rng_below(&rng, letters));
        for (size_t at = 0; at < piece_len; at++)
            piece[at] = (uint8_t)(125 + rng_below(&rng, letters));
        if (i % 3 == 0 && piece_len <= len)
            memcpy(text + len - piece_len, piece, piece_len);
        ck_assert_ptr_eq(
            substring_find((struct bytes){text, len}, (struct bytes){piece, piece_len}),
            memmem(text, len, piece, piece_len));
        free(text);
    }
}

static bool always(void *context)
{
    (void)context;
    return true;
}

TEST(a_search_without_time_gets_on_page_by_page)
{
    struct log_search search = {.group = GROUP, .until_ms = UINT64_MAX, .should_stop = always};

    append(GROUP, "a", 10, "one");
    append(GROUP, "a", 40, "four");
    ck_assert_int_eq(log_store_finish(store), 0);
    append(GROUP, "b", 30, "three");
    ck_assert_int_eq(log_store_finish(store), 0);
    append(GROUP, "b", 20, "two");
    append(GROUP, "b", 50, "five");
    ck_assert_found(&search, 10, false, "*");
    search.from_ms = 9;
    ck_assert_found(&search, 10, false, "one two *");
    ck_assert_found(&search, 1, false, "one *");
    search.from_ms = 29;
    ck_assert_found(&search, 10, false, "three four five ");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
CASE("words");
