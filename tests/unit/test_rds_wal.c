/* Tests finding the end of PostgreSQL's log, in small segments that the test writes.
 * tests/e2e/test_rds_member.py compares it with pg_waldump. */
#include <fcntl.h>

#include "server/base/crc32c.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/member/wal.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum {
    PAGE_BYTES = 1024,
    SEGMENT_BYTES = 4 * PAGE_BYTES,
    SEGMENTS = 4,
    FIRST = 0xA9, /* In Danish, AA is sorted after AB. */
    START = FIRST * SEGMENT_BYTES,
    HEADER_BYTES = 24,
    CONTINUES = 1,
    OVERWRITES = 8,
};

static uint8_t log_bytes[SEGMENTS * SEGMENT_BYTES];
static uint64_t position = START, last_record = START - 8;

static void put(uint64_t at, const void *bytes, size_t len)
{
    memcpy(log_bytes + (at - START), bytes, len);
}

static void start_page(uint16_t flags, uint32_t remaining)
{
    put(position + 2, &flags, 2);
    put(position + 8, &position, 8);
    put(position + 16, &remaining, 4);
    if (position % SEGMENT_BYTES == 0)
        put(position + 32, (uint32_t[]){SEGMENT_BYTES, PAGE_BYTES}, 8);
    position += position % SEGMENT_BYTES == 0 ? 40 : 24;
}

/* Return the record's position. */
static uint64_t add_record(uint32_t len, uint8_t info)
{
    static uint8_t record[sizeof log_bytes];
    uint32_t crc;

    if (position % PAGE_BYTES == 0)
        start_page(0, 0);
    memset(record, 0, HEADER_BYTES);
    memset(record + HEADER_BYTES, 'x', len - HEADER_BYTES);
    memcpy(record, &len, 4);
    memcpy(record + 8, &last_record, 8);
    record[16] = info;
    crc = crc32c(crc32c(0, record + HEADER_BYTES, len - HEADER_BYTES), record, 20);
    memcpy(record + 20, &crc, 4);
    last_record = position;
    for (uint32_t i = 0; i < len; i++) {
        if (position % PAGE_BYTES == 0)
            start_page(CONTINUES, len - i);
        put(position++, record + i, 1);
    }
    position += -position % 8;
    return last_record;
}

static void write_file(const char *name, struct bytes content)
{
    scope(text_free) char *path = mem_format("%s/%s", scratch, name);

    ck_assert_int_eq(file_write(path, O_CREAT | O_TRUNC, 0600, content), 0);
}

static void save(unsigned timeline)
{
    for (unsigned i = 0; i < SEGMENTS; i++) {
        scope(text_free) char *name = mem_format("%08X%016X", timeline, FIRST + i);

        write_file(name, (struct bytes){log_bytes + (size_t)i * SEGMENT_BYTES, SEGMENT_BYTES});
    }
}

static void assert_end(uint64_t timeline, uint64_t lsn)
{
    struct wal_end end;

    ck_assert_int_eq(wal_find_end(scratch, SEGMENT_BYTES, 1, &end), 0);
    ck_assert_uint_eq(end.timeline, timeline);
    ck_assert_uint_eq(end.lsn, lsn);
}

/* Each length puts the ends of pages and segments at other places in the records. */
static const uint32_t lengths[] = {24, 25, 40, 333, 984, 1000, 2001, 4056, 5000};

TEST(the_end_is_the_last_complete_record, .rows = ROWS(lengths))
{
    uint64_t before = 0, last = 0;

    while (position < START + 2 * SEGMENT_BYTES + 50) {
        before = last;
        last = add_record(lengths[_i], 0);
    }
    save(1);
    assert_end(1, last);
    log_bytes[position - 8 - START] ^= 1;
    save(1);
    assert_end(1, before);
}

TEST(a_log_without_records_has_no_end)
{
    save(1);
    assert_end(0, 0);
}

TEST(a_switch_skips_the_rest_of_its_segment)
{
    add_record(HEADER_BYTES, 0x40);
    save(1);
    assert_end(1, last_record);
    position = START + SEGMENT_BYTES;
    add_record(100, 0);
    save(1);
    assert_end(1, last_record);
}

TEST(a_record_that_a_crash_has_cut_off_is_skipped)
{
    const uint64_t kept = add_record(100, 0);

    add_record(2000, 0);
    position = START + PAGE_BYTES;
    last_record = kept;
    start_page(OVERWRITES, 0);
    add_record(100, 0);
    save(1);
    assert_end(1, last_record);
}

TEST(the_old_records_of_a_recycled_segment_do_not_count)
{
    const uint64_t last = add_record(SEGMENT_BYTES, 0);

    last_record -= (uint64_t)3 * SEGMENT_BYTES;
    add_record(100, 0);
    memcpy(log_bytes + (size_t)3 * SEGMENT_BYTES, log_bytes, SEGMENT_BYTES);
    save(1);
    assert_end(1, last);
}

TEST(a_new_timeline_counts_only_with_a_record_of_its_own)
{
    const uint64_t last = add_record(100, 0);
    scope(text_free) char *history = mem_format("1\t0/%X\tno reason\n", (unsigned)position);

    save(1);
    save(3);
    write_file("00000003.history", text_bytes(history));
    assert_end(1, last);
    add_record(100, 0);
    save(3);
    assert_end(3, last_record);
}

TEST(a_history_has_the_forks_and_histories_of_its_ancestors)
{
    static const char history[] = "1\t0/10\tfirst\n\n3\tA/B0\tsecond\n\n31\tB/0\tthird\n";

    ck_assert_uint_eq(wal_history_fork(history, 3), 0xA000000B0);
    ck_assert_uint_eq(wal_history_fork(history, 2), 0);
    ck_assert_uint_eq(wal_history_len(history, 3), strlen("1\t0/10\tfirst\n\n"));
    ck_assert_uint_eq(wal_history_len(history, 2), 0);
}

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);
