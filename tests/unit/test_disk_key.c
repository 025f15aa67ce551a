/*
 * A directory's key opens by the operator's secret alone, and a damaged file is told from a wrong
 * secret as far as that can be.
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
    scope(disk_key_free) struct disk_key *made = NULL, *found = NULL;
    scope(buffer_fini) struct buffer sealed = {0}, opened = {0};
    struct sealer *one, *other;

    ck_assert_int_eq(disk_key_open(scratch, right, &found), DISK_KEY_ABSENT);
    ck_assert(!disk_key_is_there(scratch));
    ck_assert_int_eq(disk_key_make(scratch, right, NULL, &made), 0);
    ck_assert(disk_key_is_there(scratch));
    ck_assert_int_eq(disk_key_open(scratch, wrong, &found), DISK_KEY_REFUSED);
    ck_assert_int_eq(disk_key_open(scratch, right, &found), 0);
    one = keyring_lend(made->keys);
    other = keyring_lend(found->keys);
    sealer_seal_to(one, text, text, &sealed);
    ck_assert_int_eq(
        sealer_unseal_to(other, text, (struct bytes){sealed.base, sealed.len}, &opened), 0);
    ck_assert_str_eq(buffer_text(&opened), "text");
    keyring_take_back(one);
    keyring_take_back(other);
}

TEST(a_damaged_file_is_told)
{
    scope(disk_key_free) struct disk_key *key = NULL;

    ck_assert_int_eq(disk_key_make(scratch, right, NULL, &key), 0);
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

    ck_assert_int_eq(disk_key_make(scratch, right, NULL, &former), 0);
    ck_assert(!disk_key_has_former(former));
    sealer = keyring_lend(former->keys);
    sealer_seal_to(sealer, text, text, &sealed);
    keyring_take_back(sealer);
    ck_assert_int_eq(disk_key_make(scratch, wrong, former, &key), 0);
    disk_key_free(steal(key));
    ck_assert_int_eq(disk_key_open(scratch, right, &key), DISK_KEY_REFUSED);
    ck_assert_int_eq(disk_key_open(scratch, wrong, &key), 0);
    ck_assert(disk_key_has_former(key));
    sealer = keyring_lend(key->keys);
    ck_assert_int_eq(
        sealer_unseal_to(sealer, text, (struct bytes){sealed.base, sealed.len}, &opened), 0);
    keyring_take_back(sealer);
    ck_assert_int_eq(disk_key_forget_former(scratch, key), 0);
    disk_key_free(steal(key));
    ck_assert_int_eq(disk_key_open(scratch, wrong, &key), 0);
    ck_assert(!disk_key_has_former(key));
    sealer = keyring_lend(key->keys);
    ck_assert_int_eq(
        sealer_unseal_to(sealer, text, (struct bytes){sealed.base, sealed.len}, &opened), -ENOKEY);
    keyring_take_back(sealer);
}

/* Seal the text by the key's newest one. */
static void seal(const struct disk_key *key, struct buffer *out)
{
    struct sealer *sealer = keyring_lend(key->keys);

    sealer_seal_to(sealer, text, text, out);
    keyring_take_back(sealer);
}

/* What this secret comes to with what the key sealed. */
static int unseal_by(struct bytes secret, const struct buffer *sealed)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(buffer_fini) struct buffer opened = {0};
    struct sealer *sealer;
    int r = disk_key_open(scratch, secret, &key);

    if (r != 0)
        return r;
    sealer = keyring_lend(key->keys);
    r = sealer_unseal_to(sealer, text, (struct bytes){sealed->base, sealed->len}, &opened);
    keyring_take_back(sealer);
    return r;
}

/* Even a copy of the file, from before, does not open what is written afterwards. */
TEST(it_is_changed_while_it_is_used)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(buffer_fini) struct buffer before = {0}, after = {0};

    ck_assert_int_eq(disk_key_make(scratch, right, NULL, &key), 0);
    seal(key, &before);
    ck_assert_int_eq(link(scratch_path("disk.key"), scratch_path("copy")), 0);
    ck_assert_int_eq(disk_key_change(scratch, wrong, key), 0);
    seal(key, &after);
    ck_assert_int_eq(unseal_by(right, &after), DISK_KEY_REFUSED);
    ck_assert_int_eq(unseal_by(wrong, &before), 0);
    ck_assert_int_eq(unseal_by(wrong, &after), 0);
    ck_assert_int_eq(rename(scratch_path("copy"), scratch_path("disk.key")), 0);
    ck_assert_int_eq(unseal_by(right, &before), 0);
    ck_assert_int_eq(unseal_by(right, &after), -ENOKEY);
}

/* A start that was to change it was cut short, and the next one is to change it again. */
TEST(no_former_key_is_lost)
{
    scope(disk_key_free) struct disk_key *first = NULL, *second = NULL, *third = NULL;
    scope(buffer_fini) struct buffer sealed = {0};

    ck_assert_int_eq(disk_key_make(scratch, right, NULL, &first), 0);
    seal(first, &sealed);
    ck_assert_int_eq(disk_key_make(scratch, wrong, first, &second), 0);
    ck_assert_int_eq(disk_key_make(scratch, right, second, &third), 0);
    ck_assert_int_eq(unseal_by(right, &sealed), 0);
}

TEST(it_is_changed_so_often_and_no_more)
{
    scope(disk_key_free) struct disk_key *key = NULL, *next = NULL, *more = NULL;
    int r = disk_key_make(scratch, right, NULL, &key);

    for (int i = 0; i < KEYRING_MOST - 2; i++)
        r = r ? r : disk_key_change(scratch, right, key);
    ck_assert_int_eq(r, 0);
    ck_assert_int_eq(disk_key_change(scratch, right, key), DISK_KEY_FULL);
    ck_assert_int_eq(disk_key_make(scratch, wrong, key, &next), 0);
    ck_assert_int_eq(disk_key_make(scratch, right, next, &more), -EMLINK);

    /* The next start forgets the former ones, and has room for new ones. */
    disk_key_free(steal(next));
    ck_assert_int_eq(disk_key_open(scratch, wrong, &next), 0);
    ck_assert_int_eq(disk_key_forget_former(scratch, next), 0);
    ck_assert_int_eq(disk_key_change(scratch, right, next), 0);
    ck_assert_int_eq(disk_key_change(scratch, wrong, next), 0);
}

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);
