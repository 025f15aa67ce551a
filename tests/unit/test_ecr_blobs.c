/* Test a manager's files of stored images. */
#include <errno.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <sys/param.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/ecr/manager/blob_store.h"
#include "server/system/clock.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define ABC "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

enum { HOUR_MS = 3600 * 1000, ODD_BYTES = 70001 };

static struct blob_store *store;
static struct blob_name name;

static void set_up(void)
{
    scratch_make();
    store = blob_store_new(scratch, (struct file_keys){keyring_new(), true});
    keyring_add(store->keys.keyring, 0, (const uint8_t[SEAL_KEY_BYTES]){1});
    name = blob_name_of("compose/a", ABC);
}

static void tear_down(void)
{
    blob_store_sweep(store, NULL, 0, clock_wall_ms() + 2ull * HOUR_MS);
    ck_assert(rmdir(store->dir) == 0 || errno == ENOENT);
    keyring_free(store->keys.keyring);
    blob_store_free(store);
    scratch_remove();
}

static const char *put(uint64_t offset, const char *text)
{
    return blob_write(store, &(struct blob_part){name.text, 3, offset, text_bytes(text)});
}

static bool has_content(const char *text, struct bytes content)
{
    scope(blob_file_close) struct blob_file file = BLOB_FILE_CLOSED;
    scope(buffer_fini) struct buffer read = {0};

    if (blob_open(store, text, &file) < 0 || blob_file_size(&file) != content.len)
        return false;
    for (size_t offset = 0; offset < content.len; offset += ODD_BYTES)
        ck_assert_int_eq(blob_file_read(&file, offset, ODD_BYTES, &read), 0);
    return read.len == content.len && (!read.len || memcmp(read.base, content.base, read.len) == 0);
}

static bool has(const char *text)
{
    return has_content(text, text_bytes("abc"));
}

/* The caller frees the result. */
static char *path_of_blob(void)
{
    return mem_format("%s/%s%s", store->dir, name.text, store->keys.encrypts ? ".sealed" : "");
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
    ck_assert_ptr_null(
        blob_write(store, &(struct blob_part){name.text, 9, 0, text_bytes("abcdef")}));
    ck_assert_ptr_null(put(0, "abc"));
    ck_assert(has(name.text));
}

TEST(a_complete_blob_cannot_be_overwritten)
{
    ck_assert_ptr_null(put(0, "abc"));
    ck_assert_ptr_null(put(0, "xyz"));
    ck_assert(has(name.text));
}

TEST(a_sweep_removes_only_old_blobs_that_no_image_has)
{
    ck_assert_ptr_null(put(0, "abc"));
    blob_store_sweep(store, NULL, 0, clock_wall_ms() + HOUR_MS / 2);
    blob_store_sweep(store, &name, 1, clock_wall_ms() + 48ull * HOUR_MS);
    ck_assert(has(name.text));
    blob_store_sweep(store, NULL, 0, clock_wall_ms() + 2ull * HOUR_MS);
    ck_assert(!has(name.text));
}

TEST(a_sweep_removes_a_damaged_blob, .rows = 2)
{
    scope(text_free) char *path = NULL;

    store->keys.encrypts = _i;
    path = path_of_blob();
    ck_assert_ptr_null(put(0, "abc"));
    ck_assert_int_eq(file_write(path, 0, 0, text_bytes("x")), 0);
    blob_store_sweep(store, &name, 1, clock_wall_ms() + 48ull * HOUR_MS);
    ck_assert(!blob_claim(store, name.text));
}

static void upload(struct bytes content)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char text[sizeof ABC] = "sha256:";
    size_t offset = 0;

    hex_put(SHA256(content.base, content.len, digest), sizeof digest, text + strlen(text));
    name = blob_name_of("compose/a", text);
    do {
        struct blob_part part = {
            name.text,
            content.len,
            offset,
            {(const char *)content.base + offset, MIN(content.len - offset, ODD_BYTES)}};

        ck_assert_ptr_null(blob_write(store, &part));
        offset += part.data.len;
        part.data.len /= 2; /* A slower client that sends the same blob. */
        ck_assert_ptr_null(blob_write(store, &part));
    } while (offset < content.len);
}

static const size_t sizes[] = {0, 100, BLOB_BLOCK_BYTES, BLOB_BLOCK_BYTES + 1, 2000000};

TEST(blobs_are_encrypted_and_are_converted_in_both_directions, .rows = ROWS(sizes))
{
    scope(buffer_fini) struct buffer text = {0};
    struct bytes content;

    for (unsigned i = 0; text.len <= sizes[_i]; i++)
        buffer_append_format(&text, "marker %u ", i);
    content = (struct bytes){text.base, sizes[_i]};
    upload(content);
    for (int round = 0; round < 3; round++) {
        scope(text_free) char *path = path_of_blob();
        scope(buffer_fini) struct buffer stored = {0};

        ck_assert(has_content(name.text, content));
        ck_assert_int_eq(file_read(path, SIZE_MAX, &stored), 0);
        ck_assert(!content.len ||
                  !memmem(stored.base, stored.len, "marker", 6) == store->keys.encrypts);
        store->keys.encrypts = !store->keys.encrypts;
        ck_assert(has_content(name.text, content));
        blob_store_convert(store);
        ck_assert_int_ne(access(path, F_OK), 0);
    }
}

TEST(without_its_key_a_store_writes_nothing_and_keeps_its_blobs)
{
    struct blob_store keyless = {store->dir, {.encrypts = true}};

    ck_assert_ptr_nonnull(
        blob_write(&keyless, &(struct blob_part){name.text, 3, 0, text_bytes("abc")}));
    ck_assert_ptr_null(put(0, "abc"));
    keyless.keys.encrypts = false;
    blob_store_convert(&keyless);
    blob_store_sweep(&keyless, &name, 1, clock_wall_ms() + 48ull * HOUR_MS);
    ck_assert(has(name.text));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
