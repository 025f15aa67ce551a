/* Tests one manager's files of the vault, and how the responses of several are combined. */
#include <stdlib.h>
#include <sys/statvfs.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/backups/vault_listing.h"
#include "server/system/clock.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"

#define ABC          "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
#define FOLDER       "repository+data"
#define ACTION(name) VAULT__ACTION__ACTION_##name

enum { MANAGERS = 3, HOUR_MS = 3600 * 1000, GIB = 1 << 30 };

static char top[] = "/tmp/cais-vault-XXXXXX";
static char *dirs[MANAGERS];
static struct vault_listing listing;
static uint64_t free_bytes;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's name. */
__typeof__(statvfs) __wrap_statvfs;

int __wrap_statvfs(const char *path, struct statvfs *out)
{
    (void)path;
    *out = (struct statvfs){.f_frsize = 1, .f_blocks = 10ull * GIB, .f_bavail = free_bytes};
    return 0;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void set_up(void)
{
    memset(strrchr(top, '-') + 1, 'X', 6);
    ck_assert_ptr_nonnull(mkdtemp(top));
    for (size_t i = 0; i < MANAGERS; i++)
        dirs[i] = mem_format("%s/m%zu", top, i + 1);
    free_bytes = 5ull * GIB;
}

static void tear_down(void)
{
    for (size_t i = 0; i < MANAGERS; i++) {
        scope(text_free) char *vault = mem_format("%s/vault", dirs[i]);

        vault_tidy(dirs[i], FOLDER, true, 0);
        vault_tidy(dirs[i], "repository+locks", true, 0);
        rmdir(vault);
        rmdir(dirs[i]);
        free(dirs[i]);
    }
    vault_listing_fini(&listing);
    ck_assert_int_eq(rmdir(top), 0);
}

/* Send the request to the managers whose digits are in `up`, and free it. */
static void ask(const char *up, Vault__VaultRequest *request)
{
    scope(buffer_fini) struct buffer packed = {0};
    struct inquiry inquiry = {.part_count = MANAGERS};

    peer_query_pack(&request->base, &packed);
    inquiry.query = (struct peer_query){.action = "VaultRequest", .request = buffer_bytes(&packed)};
    for (size_t i = 0; i < MANAGERS; i++) {
        struct inquiry_part *part = &inquiry.parts[i];

        part->manager = i + 1;
        part->has_answered =
            strchr(up, '1' + (int)i) &&
            vault_query_handle(dirs[i], NULL, i + 1, &inquiry.query, &part->response) == 0;
    }
    vault_listing_read(&listing, &inquiry);
    inquiry_fini(&inquiry);
    message_free(&request->base);
}

static bool put_in(const char *folder, const char *up, uint64_t stamp, uint64_t offset,
                   const char *text)
{
    Vault__VaultRequest *request = vault_request_new(ACTION(WRITE), folder, ABC);

    request->stamp = stamp;
    request->size = 3;
    request->offset = offset;
    request->data = (ProtobufCBinaryData){strlen(text), (uint8_t *)mem_string(text)};
    ask(up, request);
    return vault_has_majority(&listing);
}

#define put(...) put_in(FOLDER, __VA_ARGS__)

static void delete_at(const char *up, uint64_t stamp)
{
    Vault__VaultRequest *request = vault_request_new(ACTION(DELETE), FOLDER, ABC);

    request->stamp = stamp;
    ask(up, request);
}

static bool exists(const char *up)
{
    ask(up, vault_request_new(ACTION(LIST), FOLDER, ""));
    return listing.file_count == 1 && !listing.files->entry->is_deleted;
}

TEST(a_file_exists_only_when_it_is_complete_and_has_its_digest)
{
    ck_assert(!put("123", 5, 0, "abd"));
    ck_assert(put("12", 5, 0, "ab"));
    ck_assert(!exists("123"));
    ck_assert(!put("13", 5, 2, "c")); /* The third has missed the first part. */
    ck_assert(exists("123"));
    ck_assert(vault_file_is_on(listing.files, 1) && listing.files->holder_count == 1);
}

TEST(any_majority_sees_the_last_write_or_deletion)
{
    ck_assert(put("12", 5, 0, "abc"));
    ck_assert(exists("23"));
    delete_at("23", 6);
    ck_assert(!exists("12") && !exists("13"));
    ck_assert(put("12", 7, 0, "abc")); /* As restic does after a failed upload. */
    ck_assert(exists("13") && exists("23"));
    delete_at("12", 6); /* It arrives late. */
    ck_assert(exists("12"));
}

TEST(data_leaves_a_fifth_of_the_disk_free_and_can_still_be_deleted)
{
    ck_assert(put("123", 5, 0, "abc") && !vault_is_full(dirs[0]));
    free_bytes = 2ull * GIB + 2;
    ck_assert(vault_is_full(dirs[0]));
    ck_assert(!put("123", 6, 0, "abc") && listing.full_count == MANAGERS);
    ck_assert(put_in("repository+locks", "123", 6, 0, "abc"));
    free_bytes = GIB;
    ck_assert(!put_in("repository+locks", "123", 7, 0, "abc"));
    delete_at("123", 8);
    ck_assert(!exists("123"));
}

TEST(no_request_names_a_file_outside_the_vault)
{
    static const char *const paths[][2] = {
        {"..", "config"}, {"a/b", ABC}, {FOLDER, "../../data.mdb"}, {"", ABC}, {"..", ""}};

    for (int i = 0; i < ROWS(paths); i++) {
        ask("123", vault_request_new(ACTION(LIST), paths[i][0], paths[i][1]));
        ck_assert_uint_eq(listing.response_count, 0);
    }
}

TEST(only_an_abandoned_draft_is_tidied_away)
{
    ck_assert(put("123", 5, 0, "a"));
    vault_tidy(dirs[0], FOLDER, false, clock_wall_ms());
    vault_tidy(dirs[1], FOLDER, false, clock_wall_ms() + 2 * HOUR_MS);
    ck_assert(put("123", 5, 1, "bc") && listing.response_count == 2);
    vault_tidy(dirs[0], FOLDER, false, clock_wall_ms() + 2 * HOUR_MS);
    ck_assert(exists("1"));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
