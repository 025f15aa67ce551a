/*
 * What is enciphered opens as what it was, in its own place, by its own key; and no two values are
 * sealed alike.
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "storage/env/seal.h"
#include "tests/unit/cases.h"

enum { ROOM = 256, HEAD = 16, RUN = 12 };

static const struct bytes place = {"place", 5}, text = {"a secret's text", 15};
static struct keyring *keys;
static struct sealer *sealer;
static uint8_t sealed[ROOM], opened[ROOM];

static void set_up(void)
{
    keys = keyring_new();
    keyring_add(keys, 1, (const uint8_t[SEAL_KEY_BYTES]){1});
    sealer = sealer_new(keys);
}

static void tear_down(void)
{
    sealer_free(sealer);
    keyring_free(keys);
}

static int unseal_by(struct sealer *by, struct bytes about)
{
    return sealer_unseal(by, about, (struct bytes){sealed, text.len + SEAL_BYTES}, opened);
}

TEST(what_was_sealed_opens)
{
    scope(sealer_free) struct sealer *other = sealer_new(keys);

    sealer_seal(sealer, place, text, sealed);
    ck_assert_ptr_null(memmem(sealed, sizeof sealed, text.base, 6));
    ck_assert_int_eq(unseal_by(sealer, place), 0);
    ck_assert_mem_eq(opened, text.base, text.len);
    ck_assert_int_eq(unseal_by(other, place), 0);
}

TEST(nothing_at_all_can_be_sealed)
{
    sealer_seal(sealer, (struct bytes){0}, (struct bytes){0}, sealed);
    ck_assert_int_eq(
        sealer_unseal(sealer, (struct bytes){0}, (struct bytes){sealed, SEAL_BYTES}, opened), 0);
}

TEST(each_changed_bit_is_noticed)
{
    sealer_seal(sealer, place, text, sealed);
    for (size_t bit = 0; bit < 8 * (text.len + SEAL_BYTES); bit++) {
        sealed[bit / 8] ^= (uint8_t)(1 << bit % 8);
        ck_assert_int_lt(unseal_by(sealer, place), 0);
        sealed[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    ck_assert_int_eq(unseal_by(sealer, place), 0);
}

TEST(it_does_not_open_elsewhere)
{
    sealer_seal(sealer, place, text, sealed);
    ck_assert_int_eq(unseal_by(sealer, (struct bytes){"plac", 4}), -EUCLEAN);
    ck_assert_int_eq(sealer_unseal(sealer, place, (struct bytes){sealed, SEAL_BYTES - 1}, opened),
                     -EUCLEAN);
}

TEST(another_key_does_not_open_it)
{
    scope(keyring_free) struct keyring *others = keyring_new();
    scope(sealer_free) struct sealer *other = sealer_new(others);

    sealer_seal(sealer, place, text, sealed);
    keyring_add(others, 2, (const uint8_t[SEAL_KEY_BYTES]){1});
    ck_assert_int_eq(unseal_by(other, place), -ENOKEY);
    keyring_add(others, 1, (const uint8_t[SEAL_KEY_BYTES]){2});
    ck_assert_int_eq(unseal_by(other, place), -EUCLEAN);
}

/* Each value has a number of its own in a run, and each that seals a run of its own. */
TEST(no_two_are_sealed_alike)
{
    scope(sealer_free) struct sealer *other = sealer_new(keys);
    uint8_t next[ROOM];

    sealer_seal(sealer, place, text, sealed);
    sealer_seal(sealer, place, text, next);
    ck_assert_mem_eq(sealed, next, RUN);
    ck_assert_mem_ne(sealed, next, HEAD);
    ck_assert_mem_ne(sealed + HEAD, next + HEAD, text.len);
    sealer_seal(other, place, text, next);
    ck_assert_mem_ne(sealed, next, RUN);
    ck_assert_mem_ne(sealed + HEAD, next + HEAD, text.len);
}

TEST(a_new_key_seals_from_then_on)
{
    scope(sealer_free) struct sealer *other = sealer_new(keys);
    uint8_t old[ROOM];

    sealer_seal(sealer, place, text, sealed);
    memcpy(old, sealed, sizeof old);
    keyring_add(keys, 2, (const uint8_t[SEAL_KEY_BYTES]){2});
    sealer_seal(sealer, place, text, sealed);
    ck_assert_int_eq(sealed[1], 2);
    ck_assert_int_eq(unseal_by(other, place), 0);
    memcpy(sealed, old, sizeof old);
    ck_assert_int_eq(unseal_by(other, place), 0);
}

/* More runs than a sealer keeps ciphers for. */
TEST(what_many_have_sealed_opens)
{
    uint8_t all[3 * KEYRING_MOST][ROOM];

    for (size_t i = 0; i < 3 * KEYRING_MOST; i++) {
        scope(sealer_free) struct sealer *other = sealer_new(keys);

        sealer_seal(other, place, text, all[i]);
    }
    for (size_t i = 0; i < 6 * KEYRING_MOST; i++) {
        struct sealer *lent = keyring_lend(keys);

        memcpy(sealed, all[i % (3 * KEYRING_MOST)], sizeof sealed);
        ck_assert_int_eq(unseal_by(lent, place), 0);
        keyring_take_back(lent);
    }
}

SUITE(.set_up = set_up, .tear_down = tear_down);
