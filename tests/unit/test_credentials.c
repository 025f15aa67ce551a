/* Tests for DIR/identity: it holds the initial key and certificate, later the current ones, and
 * never half of a pair. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/manager/certificates/credentials.h"
#include "storage/env/seal.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"

static char dir[32];
static struct pki pki;
static struct node_files first, second;

static void set_up(void)
{
    char *identity;

    strcpy(dir, "/tmp/credentials-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    identity = mem_format("%s/identity", dir);
    ck_assert_int_eq(mkdir(identity, 0700), 0);
    free(identity);
    pki_init(&pki, "c");
    node_files_init(&first, &pki, grant_of("c", IDENTITY_MANAGER, 1));
    node_files_init(&second, &pki, grant_of("c", IDENTITY_MANAGER, 1));
}

static char *path_of(const char *name)
{
    return mem_format("%s/identity/%s", dir, name);
}

static void tear_down(void)
{
    static const char *const names[] = {"key.pem",     "cert.pem", "ca.pem",
                                        "current.pem", ".draft",   ""};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char *path = path_of(names[i]);

        (void)remove(path);
        free(path);
    }
    ck_assert_int_eq(rmdir(dir), 0);
    node_files_fini(&first);
    node_files_fini(&second);
    pki_fini(&pki);
}

static void put(const char *name, struct bytes text)
{
    char *path = path_of(name);
    FILE *file = fopen(path, "w");

    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(text.base, 1, text.len, file), text.len);
    ck_assert_int_eq(fclose(file), 0);
    free(path);
}

static bool file_exists(const char *name)
{
    char *path = path_of(name);
    bool exists = access(path, F_OK) == 0;

    free(path);
    return exists;
}

static void put_first(void)
{
    put("key.pem", bytes_of(&first.key));
    put("cert.pem", bytes_of(&first.certificate));
    put("ca.pem", bytes_of(&pki.ca));
}

static struct credentials credentials_from(const struct node_files *files)
{
    struct credentials credentials = {0};

    buffer_append(&credentials.authority, pki.ca.base, pki.ca.len);
    buffer_append(&credentials.key, files->key.base, files->key.len);
    buffer_append(&credentials.certificate, files->certificate.base, files->certificate.len);
    return credentials;
}

static void renew(const struct node_files *files)
{
    struct credentials credentials = credentials_from(files);

    ck_assert_int_eq(credentials_renew(dir, &credentials), 0);
    credentials_fini(&credentials);
}

static bool buffers_equal(const struct buffer *one, const struct buffer *other)
{
    return one->len == other->len && memcmp(one->base, other->base, one->len) == 0;
}

/* Check that loading returns `files` and that they form a usable TLS identity. */
static void assert_loads(const struct node_files *files)
{
    scope(tls_identity_free) struct tls_identity *identity = NULL;
    struct credentials credentials = {0};
    struct tls_files texts;

    ck_assert_int_eq(credentials_load(dir, &credentials), 0);
    ck_assert(buffers_equal(&credentials.key, &files->key));
    ck_assert(buffers_equal(&credentials.certificate, &files->certificate));
    ck_assert(buffers_equal(&credentials.authority, &pki.ca));
    texts = credentials_files(&credentials);
    ck_assert_int_eq(tls_identity_new(&texts, &identity), 0);
    credentials_fini(&credentials);
}

static int try_load(void)
{
    struct credentials credentials = {0};
    int r = credentials_load(dir, &credentials);

    credentials_fini(&credentials);
    return r;
}

TEST(the_first_credentials_are_used_until_renewal_and_then_removed)
{
    put_first();
    assert_loads(&first);
    renew(&second);
    assert_loads(&second);
    ck_assert(!file_exists("key.pem"));
    ck_assert(!file_exists("cert.pem"));
    renew(&first);
    assert_loads(&first);
}

TEST(it_is_its_owners_alone)
{
    char *path = path_of("current.pem");
    struct stat found;

    put_first();
    renew(&second);
    ck_assert_int_eq(stat(path, &found), 0);
    ck_assert_uint_eq(found.st_mode & 0777, 0600);
    free(path);
}

TEST(a_crash_at_any_moment_leaves_the_old_or_the_new)
{
    put_first();
    put(".draft", bytes_of(&second.key)); /* Crash before the rename. */
    assert_loads(&first);
    renew(&second);
    /* Crash after the rename, before the old files are removed. */
    put("key.pem", bytes_of(&first.key));
    put("cert.pem", bytes_of(&first.certificate));
    assert_loads(&second);
    put(".draft", bytes_of(&first.key));
    assert_loads(&second);
}

TEST(a_file_with_half_of_it_is_damaged_and_not_passed_over)
{
    put_first();
    put("current.pem", bytes_of(&second.key));
    ck_assert_int_eq(try_load(), -EUCLEAN);
    put("current.pem", (struct bytes){"", 0});
    ck_assert_int_eq(try_load(), -EUCLEAN);
}

TEST(preparing_a_new_key_discards_the_old_credentials)
{
    struct credentials credentials = {0};
    struct buffer request = {0};
    char name[MEMBER_KEY_CHARS + 1];

    put_first();
    renew(&second);
    ck_assert_int_eq(credentials_prepare_key(dir, &credentials, &request, name), 0);
    ck_assert(!file_exists("current.pem"));
    ck_assert(!buffers_equal(&credentials.key, &second.key));
    buffer_fini(&request);
    credentials_fini(&credentials);
}

TEST(a_renewal_that_cannot_be_stored_changes_nothing)
{
    struct credentials credentials = credentials_from(&second);
    char *draft = path_of(".draft");

    put_first();
    ck_assert_int_eq(mkdir(draft, 0700), 0);
    ck_assert_int_eq(credentials_renew(dir, &credentials), -EISDIR);
    assert_loads(&first);
    credentials_fini(&credentials);
    free(draft);
}

static bool is_sealed(const char *name)
{
    char *path = path_of(name);
    FILE *file = fopen(path, "r");
    char begin[10] = {0};

    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fread(begin, 1, sizeof begin, file), sizeof begin);
    fclose(file);
    free(path);
    return memcmp(begin, "-----BEGIN", sizeof begin) != 0;
}

TEST(private_keys_are_encrypted_and_plain_again)
{
    scope(keyring_free) struct keyring *keys = keyring_new();
    struct credentials credentials = {.keys = keys};

    keyring_add(keys, 1, (const uint8_t[SEAL_KEY_BYTES]){7});
    put_first();
    ck_assert_int_eq(credentials_reencrypt(dir, NULL, keys), 0);
    ck_assert(is_sealed("key.pem") && !is_sealed("cert.pem"));
    ck_assert_int_eq(try_load(), -ENOKEY);
    ck_assert_int_eq(credentials_load(dir, &credentials), 0);
    ck_assert(buffers_equal(&credentials.key, &first.key));
    ck_assert_int_eq(credentials_renew(dir, &credentials), 0);
    ck_assert(is_sealed("current.pem") && !file_exists("key.pem"));
    credentials_fini(&credentials);
    ck_assert_int_eq(credentials_reencrypt(dir, keys, NULL), 0);
    assert_loads(&first);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
