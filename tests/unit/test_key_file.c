/* Tests the files of tokens, logins and access keys, as people type and save them. */
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/disk_secret.h"
#include "server/system/key_file.h"
#include "tests/unit/cases.h"

/* `result` is the value, or the start of what follows the path in the error message. */
struct row {
    const char *text, *result;
};

static char path[32];

static void write_bytes(const char *text, size_t len)
{
    int fd = memfd_create("keys", 0);

    ck_assert_int_eq(write(fd, text, len), (ssize_t)len);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
}

static void check(const struct row *row, char *(*read_file)(const char *path, struct buffer *out))
{
    scope(disk_secret_fini) struct buffer value = {0};
    scope(text_free) char *error = NULL;

    write_bytes(row->text, strlen(row->text));
    error = read_file(path, &value);
    if (*row->result != ':') {
        ck_assert_pstr_eq(error, NULL);
        ck_assert_str_eq(buffer_text(&value), row->result);
        return;
    }
    ck_assert_msg(error && text_starts_with(error, path), "%s", error ?: buffer_text(&value));
    ck_assert_msg(text_starts_with(error + strlen(path), row->result), "%s", error);
    ck_assert_ptr_null(strstr(error, "s3cret"));
}

static const struct row logins[] = {
    {"a:b", "a:b"},
    {"\ufeffann:s3:c#r;et\r\n\r\n", "ann:s3:c#r;et"},
    {"# The registry\r\r ann :\u00a0two words\t\r", "ann:two words"},
    {"'ann: \"s3cret\" #1 ' # old\n", "ann: \"s3cret\" #1 "},
    {"token:\n", "token:"},
    {"\n# Nothing yet.\n", ": the file is empty: write USER:PASSWORD"},
    {"\ns3cret\n", ":2: the line must be USER:PASSWORD"},
    {"user: ann\r\npassword: s3cret\r\n", ":2: the file must have only one line"},
    {"ann:s3cret # old\n", ":1: the line must be only USER:PASSWORD; if"},
    {"ann:\"s3cret\"\n", ":1: the line must be only"},
    {"\"ann\":s3cret\n", ":1: the line must be only"},
    {"login = ann:s3cret\n", ":1: the line must be only"},
    {"\u201cann:s3cret\u201d\n", ":1: the line contains curly quotes"},
    {"ann:s3cret\u200b\n", ":1: the line contains a zero-width space"},
};

TEST(a_login_is_read_or_refused_with_its_line, .rows = ROWS(logins))
{
    check(&logins[_i], key_file_read_login);
}

static const struct row tokens[] = {
    {"t", "t"},
    {"\ufeff# Of today\r\n\r\n \"s3cret\"\u00a0# Expires.\r\n", "s3cret"},
    {"", ": the file is empty: write the token"},
    {"Bearer s3cret\n", ":1: the line must be only the token"},
    {"''\n", ":1: the line must be only the token"},
    {"\"s3cret\n", ":1: the value lacks its closing quote"},
    {"s3cret\nand-its-rest\n", ":2: the file must have only one line"},
};

TEST(a_token_is_read_or_refused_with_its_line, .rows = ROWS(tokens))
{
    check(&tokens[_i], key_file_read_token);
}

static char *read_profile(const char *file, struct buffer *out)
{
    scope(text_free) char *id = NULL, *secret = NULL, *tags = NULL;
    const struct key_field fields[] = {{"id", &id, .is_required = true},
                                       {"secret", &secret, .is_required = true},
                                       {"tags", &tags, .only = "cais"},
                                       {0}};
    char *error = key_file_read_profile(file, fields);

    if (!error)
        buffer_append_format(out, "%s %s %s", id, secret, tags ?: "-");
    return error;
}

#define KEY   "id = A\nsecret = s3cret\n"
#define OTHER "id = O\nsecret = other\n"

static const struct row profiles[] = {
    {KEY, "A s3cret -"},
    {"[store]\n" KEY "tags = cais\noutput = json\n", "A s3cret cais"},
    {"[default]\n" KEY "[work]\n" OTHER "role_arn = r\n", "A s3cret -"},
    {"tags = cais\n[work]\n" OTHER "[ default ] ; mine\n" KEY, "A s3cret cais"},
    {"\ufeffID=A\rsecret: s/+=#\r; tags = cais\r", "A s/+=# -"},
    {"id\u00a0=\u00a0\"A\" # new\r\nsecret = 'a #b' ; old\r\n", "A a #b -"},
    {"", ": the file must have the line `id = ...`"},
    {"[default]\nid = A\n[work]\n" OTHER, ": the profile [default] must have the line `secret"},
    {"[home]\n" KEY "[work]\n" OTHER, ":4: a second profile: name the one to use [default]"},
    {"[default]\n" KEY "[work]\ntags = cais\n", ":5: only the profile [default] is used"},
    {KEY "tag = cais\n", ":3: the line must be `NAME = VALUE`, with one of the names id, secret,"},
    {"id = A\ns3cret==\n", ":2: the line must be `NAME = VALUE`"},
    {KEY "tags = true\n", ":3: the option tags must be cais"},
    {KEY OTHER, ":3: id is set twice"},
    {"id = A\nsecret = #s3cret\n", ":2: secret has no value; quote"},
    {"id = \u2018A\u2019\n", ":1: the line contains curly quotes"},
};

TEST(an_access_key_is_read_or_refused_with_its_line, .rows = ROWS(profiles))
{
    check(&profiles[_i], read_profile);
}

static void check_unreadable(const char *text, size_t len, const char *expected)
{
    scope(disk_secret_fini) struct buffer value = {0};
    scope(text_free) char *error = NULL;

    write_bytes(text, len);
    error = key_file_read_token(path, &value);
    ck_assert_msg(error && strstr(error, expected), "%s", error ?: "accepted");
}

TEST(a_file_is_never_read_in_part)
{
    static char large[16385];

    check_unreadable("\xff\xfeu", 3, "UTF-16");
    check_unreadable("t\0o\0", 4, "UTF-16");
    check_unreadable(memset(large, 'a', sizeof large), sizeof large, "at most 16384 bytes");
}
