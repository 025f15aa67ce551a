/*
 * Tests that only the operator's secret unlocks a directory's key, and that a damaged file is
 * distinguished from a wrong secret where possible.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "storage/env/disk_key.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static const struct bytes right = {"correct horse", 13}, wrong = {"correct house", 13};
static const struct bytes text = {"text", 4};

static void write_at(off_t at, const char *bytes)
{
    int fd = open(scratch_path("disk.key"), O_WRONLY | O_CLOEXEC);

    ck_assert_int_eq(pwrite(fd, bytes, strlen(bytes), at), (ssize_t)strlen(bytes));
    close(fd);
}

TEST(it_opens_by_its_secret)
{
    scope(disk_key_free) struct disk_key *created = NULL, *found = NULL;
    scope(buffer_fini) struct buffer sealed = {0}, opened = {0};
    struct sealer *one, *other;

    ck_assert_int_eq(disk_key_open(scratch, right, &found), DISK_KEY_ABSENT);
    ck_assert(!disk_key_exists(scratch));
    ck_assert_int_eq(disk_key_create(scratch, right, NULL, &created), 0);
    ck_assert(disk_key_exists(scratch));
    ck_assert_int_eq(disk_key_open(scratch, wrong, &found), DISK_KEY_REFUSED);
    ck_assert_int_eq(disk_key_open(scratch, right, &found), 0);
    one = keyring_borrow_sealer(created->keys);
    other = keyring_borrow_sealer(found->keys);
    sealer_seal_to(one, text, text, &sealed);
    ck_assert_int_eq(
        sealer_unseal_to(other, text, (struct bytes){sealed.base, sealed.len}, &opened), 0);
    ck_assert_str_eq(buffer_text(&opened), "text");
    keyring_return_sealer(one);
    keyring_return_sealer(other);
}

#define DIGITS "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcde"

static const struct {
    const char *text;
    bool is_generated;
} secrets[] = {
    {GENERATED_SECRET_PREFIX DIGITS "f", true},
    {"  " GENERATED_SECRET_PREFIX DIGITS "f\r", true}, /* Pasted. */
    {"  " GENERATED_SECRET_PREFIX DIGITS, false},      /* Too short. */
    {GENERATED_SECRET_PREFIX DIGITS "g", false},
    {"a passphrase " DIGITS, false},
    {"", false},
};

TEST(only_a_whole_generated_secret_goes_unstretched, .rows = ROWS(secrets))
{
    const struct bytes secret = {secrets[_i].text, strlen(secrets[_i].text)};

    ck_assert_int_eq(generated_secret_find(secret) != NULL, secrets[_i].is_generated);
}

TEST(a_damaged_key_file_is_detected)
{
    scope(disk_key_free) struct disk_key *key = NULL;

    ck_assert_int_eq(disk_key_create(scratch, right, NULL, &key), 0);
    disk_key_free(steal(key));
    write_at(11, "\2");
    ck_assert_int_eq(disk_key_open(scratch, right, &key), -EPROTONOSUPPORT);
    write_at(0, "x");
    ck_assert_int_eq(disk_key_open(scratch, right, &key), -EUCLEAN);
    ck_assert_int_eq(truncate(scratch_path("disk.key"), 0), 0);
    ck_assert_int_eq(disk_key_open(scratch, right, &key), -EUCLEAN);
    ck_assert_int_eq(disk_key_remove(scratch), 0);
    ck_assert_int_eq(disk_key_remove(scratch), 0);
    ck_assert_int_eq(disk_key_open(scratch, right, &key), DISK_KEY_ABSENT);
}

TEST(a_changed_key_opens_what_the_former_sealed)
{
    scope(disk_key_free) struct disk_key *former = NULL, *key = NULL;
    scope(buffer_fini) struct buffer sealed = {0}, opened = {0};
    struct sealer *sealer;

    ck_assert_int_eq(disk_key_create(scratch, right, NULL, &former), 0);
    ck_assert(!disk_key_has_former(former));
    sealer = keyring_borrow_sealer(former->keys);
    sealer_seal_to(sealer, text, text, &sealed);
    keyring_return_sealer(sealer);
    ck_assert_int_eq(disk_key_create(scratch, wrong, former, &key), 0);
    disk_key_free(steal(key));
    ck_assert_int_eq(disk_key_open(scratch, right, &key), DISK_KEY_REFUSED);
    ck_assert_int_eq(disk_key_open(scratch, wrong, &key), 0);
    ck_assert(disk_key_has_former(key));
    sealer = keyring_borrow_sealer(key->keys);
    ck_assert_int_eq(
        sealer_unseal_to(sealer, text, (struct bytes){sealed.base, sealed.len}, &opened), 0);
    keyring_return_sealer(sealer);
    ck_assert_int_eq(disk_key_forget_former(scratch, key), 0);
    disk_key_free(steal(key));
    ck_assert_int_eq(disk_key_open(scratch, wrong, &key), 0);
    ck_assert(!disk_key_has_former(key));
    sealer = keyring_borrow_sealer(key->keys);
    ck_assert_int_eq(
        sealer_unseal_to(sealer, text, (struct bytes){sealed.base, sealed.len}, &opened), -ENOKEY);
    keyring_return_sealer(sealer);
}

/* Encrypt `text` with the newest key. */
static void seal(const struct disk_key *key, struct buffer *out)
{
    struct sealer *sealer = keyring_borrow_sealer(key->keys);

    sealer_seal_to(sealer, text, text, out);
    keyring_return_sealer(sealer);
}

/* Open the key file with `secret` and decrypt `sealed`. Return 0, or the result of the step that
 * failed. */
static int unseal_with(struct bytes secret, const struct buffer *sealed)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(buffer_fini) struct buffer opened = {0};
    struct sealer *sealer;
    int r = disk_key_open(scratch, secret, &key);

    if (r != 0)
        return r;
    sealer = keyring_borrow_sealer(key->keys);
    r = sealer_unseal_to(sealer, text, (struct bytes){sealed->base, sealed->len}, &opened);
    keyring_return_sealer(sealer);
    return r;
}

/* Even an earlier copy of the key file cannot decrypt data written after the change. */
TEST(it_is_changed_while_it_is_used)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(buffer_fini) struct buffer before = {0}, after = {0};

    ck_assert_int_eq(disk_key_create(scratch, right, NULL, &key), 0);
    seal(key, &before);
    ck_assert_int_eq(link(scratch_path("disk.key"), scratch_path("copy")), 0);
    ck_assert_int_eq(disk_key_change(scratch, wrong, key), 0);
    seal(key, &after);
    ck_assert_int_eq(unseal_with(right, &after), DISK_KEY_REFUSED);
    ck_assert_int_eq(unseal_with(wrong, &before), 0);
    ck_assert_int_eq(unseal_with(wrong, &after), 0);
    ck_assert_int_eq(rename(scratch_path("copy"), scratch_path("disk.key")), 0);
    ck_assert_int_eq(unseal_with(right, &before), 0);
    ck_assert_int_eq(unseal_with(right, &after), -ENOKEY);
}

/* A startup that changed the key was interrupted, and the next startup changes it again. */
TEST(no_former_key_is_lost)
{
    scope(disk_key_free) struct disk_key *first = NULL, *second = NULL, *third = NULL;
    scope(buffer_fini) struct buffer sealed = {0};

    ck_assert_int_eq(disk_key_create(scratch, right, NULL, &first), 0);
    seal(first, &sealed);
    ck_assert_int_eq(disk_key_create(scratch, wrong, first, &second), 0);
    ck_assert_int_eq(disk_key_create(scratch, right, second, &third), 0);
    ck_assert_int_eq(unseal_with(right, &sealed), 0);
}

TEST(it_is_changed_so_often_and_no_more)
{
    scope(disk_key_free) struct disk_key *key = NULL, *next = NULL, *more = NULL;
    int r = disk_key_create(scratch, right, NULL, &key);

    for (int i = 0; i < KEYRING_MAX_KEYS - 2; i++)
        r = r ? r : disk_key_change(scratch, right, key);
    ck_assert_int_eq(r, 0);
    ck_assert_int_eq(disk_key_change(scratch, right, key), DISK_KEY_FULL);
    ck_assert_int_eq(disk_key_create(scratch, wrong, key, &next), 0);
    ck_assert_int_eq(disk_key_create(scratch, right, next, &more), -EMLINK);

    /* The next startup drops the old keys, which makes space for new ones. */
    disk_key_free(steal(next));
    ck_assert_int_eq(disk_key_open(scratch, wrong, &next), 0);
    ck_assert_int_eq(disk_key_forget_former(scratch, next), 0);
    ck_assert_int_eq(disk_key_change(scratch, right, next), 0);
    ck_assert_int_eq(disk_key_change(scratch, wrong, next), 0);
}

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);
