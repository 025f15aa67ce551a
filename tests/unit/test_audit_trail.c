/* Test audit trail files: added records can be read back, and the size limit holds. */
#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/api/cloudtrail/lookup.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/audit/audit_trail.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum { MAX_BYTES = 1 << 20, LINE_BYTES = 1000 };

static struct audit_trail *trail;
static struct file_keys keys;

static void open_trail(void)
{
    ck_assert_int_eq(audit_trail_open(scratch_path("audit"), MAX_BYTES, keys, &trail), 0);
}

static void set_up(void)
{
    scratch_make();
    keys = (struct file_keys){keyring_new(), true};
    keyring_add(keys.keyring, 0, (const uint8_t[SEAL_KEY_BYTES]){1});
    open_trail();
}

static void tear_down(void)
{
    audit_trail_close(trail);
    keyring_free(keys.keyring);
    scratch_remove();
}

static void add(uint64_t ms)
{
    struct buffer line = {0};
    char id[EVENT_ID_CHARS + 1];

    event_id_generate(ms, "00000000-0000-4000-8000-000000000000", id);
    buffer_append_format(&line, RECORD_HEAD "%s\",\"a\":\"%*s\"}", id, LINE_BYTES, "");
    audit_trail_add(trail, &line);
}

/* The start time of a read, and what it found. */
struct read_result {
    uint64_t from_ms, newest_ms;
    unsigned count, files;
};

static bool wants_file(void *context, uint64_t oldest_ms, uint64_t newest_ms)
{
    struct read_result *read_result = context;

    ck_assert_uint_le(oldest_ms, newest_ms);
    read_result->files += newest_ms >= read_result->from_ms;
    return newest_ms >= read_result->from_ms;
}

static void on_line(void *context, struct bytes line)
{
    struct read_result *read_result = context;
    uint64_t ms;

    ck_assert(record_time(line, &ms));
    read_result->newest_ms = ms > read_result->newest_ms ? ms : read_result->newest_ms;
    read_result->count += ms >= read_result->from_ms;
}

static struct read_result read_since(uint64_t from_ms)
{
    struct read_result read_result = {.from_ms = from_ms};

    audit_trail_read(trail, &(struct audit_reader){wants_file, on_line, &read_result});
    return read_result;
}

static uint64_t bytes_on_disk(unsigned *out_files)
{
    DIR *dir = opendir(scratch_path("audit"));
    struct dirent *entry;
    uint64_t bytes = 0;

    ck_assert_ptr_nonnull(dir);
    *out_files = 0;
    while ((entry = readdir(dir))) {
        char *path = mem_format("%s/audit/%s", scratch, entry->d_name);
        struct stat info;

        ck_assert_int_eq(stat(path, &info), 0);
        if (S_ISREG(info.st_mode)) {
            bytes += (uint64_t)info.st_size;
            ++*out_files;
        }
        free(path);
    }
    closedir(dir);
    return bytes;
}

TEST(an_added_record_is_readable_at_once)
{
    for (unsigned i = 1; i <= 50; i++) {
        add(i);
        ck_assert_uint_eq(read_since(0).count, i);
    }
}

TEST(the_oldest_files_go)
{
    struct audit_counts counts;
    struct read_result all, last;
    unsigned files;

    for (unsigned i = 1; i <= 5000; i++) {
        add(i);
        if (i % 20 == 0)
            read_since(i); /* Reading flushes the queue, so nothing is dropped. */
    }
    all = read_since(0);
    last = read_since(4990);
    ck_assert_uint_le(bytes_on_disk(&files), MAX_BYTES / 4); /* They are compressed. */
    ck_assert_uint_le(all.count, MAX_BYTES / LINE_BYTES);
    ck_assert_uint_ge(files, 4);
    ck_assert_uint_ge(all.count, MAX_BYTES / 2 / LINE_BYTES);
    ck_assert_uint_eq(all.newest_ms, 5000);
    ck_assert_uint_eq(last.count, 11);
    ck_assert_uint_le(last.files, 2);
    audit_trail_counts(trail, &counts);
    ck_assert_uint_eq(counts.written, 5000);
    ck_assert_uint_eq(counts.dropped, 0);
}

TEST(the_oldest_files_go_first_after_restarts_too)
{
    for (unsigned i = 1; i <= 2000; i++) {
        add(i);
        if (i % 50 == 0) {
            audit_trail_close(trail);
            open_trail();
        }
    }
    ck_assert_uint_lt(read_since(0).count, MAX_BYTES / LINE_BYTES);
    ck_assert_uint_gt(read_since(0).count, MAX_BYTES / LINE_BYTES / 2);
    ck_assert_uint_eq(read_since(2001 - read_since(0).count).count, read_since(0).count);
}

TEST(a_line_that_was_cut_short_costs_itself_alone, .rows = 2)
{
    FILE *file;

    add(1);
    audit_trail_close(trail);
    file = fopen(scratch_path("audit/events-000001.jsonl"), "a");
    ck_assert_ptr_nonnull(file);
    fputs(_i ? RECORD_HEAD "0123" : "!0123\\", file);
    fclose(file);
    open_trail();
    ck_assert_uint_eq(read_since(0).count, 1);
    add(2);
    ck_assert_uint_eq(read_since(0).count, 2);
    ck_assert_uint_eq(read_since(2).count, 1);
}

TEST(records_that_cannot_be_written_are_counted_as_dropped)
{
    struct audit_counts counts;

    audit_trail_close(trail);
    scratch_remove();
    ck_assert_int_eq(mkdir(scratch, 0700), 0);
    open_trail();
    ck_assert_int_eq(rmdir(scratch_path("audit")), 0);
    add(1);
    ck_assert_uint_eq(read_since(0).count, 0);
    audit_trail_counts(trail, &counts);
    ck_assert_uint_eq(counts.dropped, 1);
    ck_assert_int_eq(mkdir(scratch_path("audit"), 0700), 0);
    add(2);
    ck_assert_uint_eq(read_since(0).count, 1);
}

TEST(a_deleted_file_is_replaced)
{
    add(1);
    ck_assert_uint_eq(read_since(0).count, 1);
    ck_assert_int_eq(unlink(scratch_path("audit/events-000001.jsonl")), 0);
    add(2);
    ck_assert_uint_eq(read_since(2).count, 1);
}

static void *add_many(void *context)
{
    (void)context;
    for (unsigned i = 0; i < 500; i++)
        add(i);
    return NULL;
}

TEST(each_record_is_written_or_counted_as_dropped)
{
    struct audit_counts counts;
    pthread_t threads[4];

    for (size_t i = 0; i < 4; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, add_many, NULL), 0);
    for (size_t i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    read_since(0);
    audit_trail_counts(trail, &counts);
    ck_assert_uint_eq(counts.written + counts.dropped, 2000);
    ck_assert_uint_gt(counts.written, 0);
}

/* Return the lines from `position` to the end. The caller frees the result. */
static char *read_rest(struct audit_position *position)
{
    scope(buffer_fini) struct buffer lines = {0};
    struct audit_position before;

    (void)read_since(0); /* This waits for the writer. */
    do {
        const size_t len = lines.len;

        before = *position;
        ck_assert_int_eq(audit_trail_read_next(trail, position, 5 * LINE_BYTES, &lines), 0);
        ck_assert_uint_le(lines.len - len, 70 * LINE_BYTES); /* One encrypted line. */
    } while (memcmp(&before, position, sizeof before) != 0);
    return mem_string(buffer_text(&lines));
}

TEST(a_position_follows_the_trail_across_files_and_its_lines_can_be_copied)
{
    enum { COUNT = 300 }; /* More than a file or the writer's queue holds. */
    struct audit_position position = {0};
    scope(text_free) char *lines = NULL, *rest = NULL;

    for (unsigned i = 1; i <= COUNT; i++) {
        add(i);
        if (i % 50 == 0)
            (void)read_since(UINT64_MAX);
    }
    lines = read_rest(&position);
    ck_assert_uint_gt(position.file, 1);
    rest = read_rest(&position);
    ck_assert_str_eq(rest, "");

    audit_trail_close(trail);
    ck_assert_int_eq(audit_trail_open(scratch_path("copies"), MAX_BYTES, keys, &trail), 0);
    ck_assert(audit_trail_add_lines(trail, text_bytes(lines)));
    ck_assert_uint_eq(read_since(0).count, COUNT);
}

TEST(a_position_beyond_the_end_starts_again, .rows = 2)
{
    struct audit_position position = {.file = 1 + (unsigned)_i, .offset = MAX_BYTES};
    scope(text_free) char *lines = NULL;

    add(1);
    lines = read_rest(&position);
    ck_assert_uint_gt(strlen(lines), LINE_BYTES);
}

static bool first_file_is_plain(void)
{
    scope(buffer_fini) struct buffer stored = {0};

    ck_assert_int_eq(file_read(scratch_path("audit/events-000001.jsonl"), SIZE_MAX, &stored), 0);
    return memmem(stored.base, stored.len, RECORD_HEAD, strlen(RECORD_HEAD)) != NULL;
}

TEST(files_are_encrypted_and_decrypted_when_they_are_opened)
{
    const struct audit_position saved = {1, 7};

    for (unsigned round = 1; round <= 4; round++) {
        add(round);
        ck_assert_uint_eq(read_since(0).count, round);
        ck_assert(first_file_is_plain() != keys.encrypts);
        audit_trail_close(trail);
        keys.encrypts = round != 2;
        open_trail();
        ck_assert(first_file_is_plain() != keys.encrypts);
        ck_assert_uint_eq(audit_trail_resume(trail, saved).offset,
                          round == 2 || round == 3 ? 0 : 7);
    }
}

TEST(without_its_key_an_encrypted_trail_does_not_open)
{
    struct audit_trail *other;

    ck_assert_int_eq(audit_trail_open(scratch_path("other"), MAX_BYTES,
                                      (struct file_keys){.encrypts = true}, &other),
                     -ENOKEY);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
