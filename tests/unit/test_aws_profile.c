/* Test reading access keys from the AWS CLI's environment variables and files, as users write
 * them. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/connection/aws_profile.h"
#include "tests/unit/cases.h"

#define KEY(id) "aws_access_key_id = " id "\naws_secret_access_key = s/+=\n"

static const struct {
    const char *label;
    const char *credentials, *config, *variables, *named;
    const char *key, *token, *problem; /* `problem` is a substring of the expected error. */
} rows[] = {
    {"the default profile", "[other]\n" KEY("O") "[default]\n" KEY("A"), .key = "A"},
    {"saved on Windows",
     "\xef\xbb\xbf[default]\r\nAWS_Access_Key_Id=A\r\naws_secret_access_key: s/+=\r\n", .key = "A"},
    {"comments, quotes and spaces",
     "# [default]\n  [ default ] ; mine\n  aws_access_key_id =\xc2\xa0\"A\" # old\n"
     "; aws_access_key_id = O\n  aws_secret_access_key = s/+= ",
     .key = "A"},
    {"nested settings are not the profile's", "",
     "[default]\n" KEY("A") "s3 =\n  aws_access_key_id = O\n", .key = "A"},
    {"the config's sections have a word before them", "",
     "[profile  \"my work\"]\n" KEY("A") "[my work]\n" KEY("O"), .named = "my work", .key = "A"},
    {"credentials win, without the other's token", "[default]\n" KEY("A"),
     "[default]\n" KEY("O") "aws_session_token = T\n", .key = "A"},
    {"a session", "[work]\n" KEY("A") "aws_session_token = T==\n", "", "AWS_PROFILE=work",
     .key = "A", .token = "T=="},
    {"variables win over files", "[default]\n" KEY("O") "aws_session_token = T\n", "",
     "AWS_ACCESS_KEY_ID=A\r;AWS_SECRET_ACCESS_KEY=s/+=;AWS_PROFILE=gone", .key = "A"},
    {"a profile that is named wins over variables", "[work]\n" KEY("A"), "",
     "AWS_ACCESS_KEY_ID=O;AWS_SECRET_ACCESS_KEY=o;AWS_SESSION_TOKEN=T", "work", .key = "A"},
    {"nothing", "", .problem = "no access key found"},
    {"no such profile", "[default]\n" KEY("O"), .named = "work",
     .problem = "\"work\" is neither in"},
    {"a profile without a key", "", "[profile work]\nregion = x\n", .named = "work",
     .problem = "has no aws_access_key_id"},
    {"half a key", "", "", "AWS_ACCESS_KEY_ID=A", .problem = "has no secret"},
    {"a role is not its source's key", "[default]\n" KEY("O"),
     "[default]\nrole_arn = arn:aws:iam::1:role/r\n", .problem = "through role_arn"},
    {"a header's end", "", "", "AWS_ACCESS_KEY_ID=A\r\nX: y;AWS_SECRET_ACCESS_KEY=s",
     .problem = "copy it again"},
};

static const char *const names[] = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
                                    "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN",
                                    "AWS_PROFILE",       "AWS_DEFAULT_PROFILE"};

static void put_file(const char *variable, char *path, const char *text)
{
    int fd = mkstemp(path);

    ck_assert_int_ge(dprintf(fd, "%s", text ? text : ""), 0);
    close(fd);
    setenv(variable, path, 1);
}

TEST(a_key_is_found_or_the_cause_is_named, .rows = ROWS(rows))
{
    char credentials[] = "/tmp/credentials-XXXXXX", config[] = "/tmp/config-XXXXXX";
    scope(text_free) char *variables = mem_string(rows[_i].variables);
    struct aws_profile profile;

    for (int i = 0; i < ROWS(names); i++)
        unsetenv(names[i]);
    put_file("AWS_SHARED_CREDENTIALS_FILE", credentials, rows[_i].credentials);
    put_file("AWS_CONFIG_FILE", config, rows[_i].config);
    for (char *rest = variables, *one; (one = strsep(&rest, ";"));) {
        const char *name = strsep(&one, "=");

        setenv(name, one, 1);
    }
    aws_profile_read(rows[_i].named, &profile);
    unlink(credentials);
    unlink(config);
    if (rows[_i].problem) {
        ck_assert_msg(profile.problem && strstr(profile.problem, rows[_i].problem), "%s: %s",
                      rows[_i].label, profile.problem);
    } else {
        ck_assert_msg(!profile.problem, "%s: %s", rows[_i].label, profile.problem);
        ck_assert_str_eq(profile.key, rows[_i].key);
        ck_assert_str_eq(profile.secret, "s/+=");
        ck_assert_pstr_eq(profile.token, rows[_i].token);
    }
    aws_profile_fini(&profile);
}
