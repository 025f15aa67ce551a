/* Test a manager's files of stored images. */
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/ecr/manager/blob_store.h"
#include "server/system/clock.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"

#define ABC "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

enum { HOUR_MS = 3600 * 1000 };

static char dir[] = "/tmp/cais-blobs-XXXXXX";
static struct blob_name name;

static void set_up(void)
{
    memset(strrchr(dir, '-') + 1, 'X', 6);
    ck_assert_ptr_nonnull(mkdtemp(dir));
    name = blob_name_of("compose/a", ABC);
}

static void tear_down(void)
{
    blob_store_sweep(dir, NULL, 0, clock_wall_ms() + 2ull * HOUR_MS);
    ck_assert_int_eq(rmdir(dir), 0);
}

static const char *put(uint64_t offset, const char *text)
{
    return blob_write(dir, &(struct blob_part){name.text, 3, offset, text_bytes(text)});
}

static bool has(const char *text)
{
    uint64_t size = 0;
    scope(file_close) int fd = blob_open(dir, text, &size);

    return fd >= 0 && size == 3;
}

TEST(a_blob_appears_with_its_last_part_and_only_in_its_repository)
{
    const struct blob_name other = blob_name_of("compose/b", ABC);

    ck_assert_ptr_null(put(0, "a"));
    ck_assert_ptr_null(put(0, "ab"));
    ck_assert(!has(name.text));
    ck_assert_ptr_null(put(2, "c"));
    ck_assert(has(name.text) && !has(other.text));
    ck_assert(blob_name_is_valid(name.text) && !blob_name_is_valid("../identity"));
}

TEST(a_gap_or_wrong_content_is_refused_and_a_new_upload_succeeds)
{
    ck_assert_str_eq(put(2, "c"), "it has missed an earlier part");
    ck_assert_str_eq(put(0, "abd"), "the content does not match the digest");
    ck_assert(!has(name.text));
    ck_assert_ptr_null(put(0, "abc"));
    ck_assert(has(name.text));
}

TEST(a_draft_of_a_wrong_size_does_not_block_the_blob)
{
    ck_assert_ptr_null(blob_write(dir, &(struct blob_part){name.text, 9, 0, text_bytes("abcdef")}));
    ck_assert_ptr_null(put(0, "abc"));
    ck_assert(has(name.text));
}

TEST(a_complete_blob_cannot_be_overwritten)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name.text);
    char text[8];

    ck_assert_ptr_null(put(0, "abc"));
    ck_assert_ptr_null(put(0, "xyz"));
    file_read_text(path, text, sizeof text);
    ck_assert_str_eq(text, "abc");
}

TEST(a_sweep_removes_only_old_blobs_that_no_image_has)
{
    ck_assert_ptr_null(put(0, "abc"));
    blob_store_sweep(dir, NULL, 0, clock_wall_ms() + HOUR_MS / 2);
    blob_store_sweep(dir, &name, 1, clock_wall_ms() + 48ull * HOUR_MS);
    ck_assert(has(name.text));
    blob_store_sweep(dir, NULL, 0, clock_wall_ms() + 2ull * HOUR_MS);
    ck_assert(!has(name.text));
}

TEST(a_sweep_removes_a_damaged_blob)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name.text);

    ck_assert_ptr_null(put(0, "abc"));
    ck_assert_int_eq(file_write(path, 0, 0, text_bytes("x")), 0);
    blob_store_sweep(dir, &name, 1, clock_wall_ms() + 48ull * HOUR_MS);
    ck_assert(!has(name.text));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
