/* Tests that each invalid flag exits with status 2 and an error message that names the flag. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/level/level.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/manager_options.h"
#include "tests/unit/cases.h"

enum { ARGUMENTS_MAX = 16, TEXT_BYTES = 2048 };

#define GOOD  "--dir=/d", "--name=m2", "--zone=z", "--bootstrap"
#define JOINS "--dir=/d", "--name=m2", "--zone=z", "--join=h"
#define TOKEN                                                                                      \
    "-00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff-00000001-"                  \
    "0123456789abcdef0123456789abcdef"

static int count_of(const char *const *arguments)
{
    int count = 0;

    while (arguments[count])
        count++;
    return count;
}

/* Parse in a child process, because errors exit. Return the exit status and store standard error in
 * `out`. */
static int parse_in_a_child(const char *const *arguments, char out[TEXT_BYTES])
{
    size_t len = 0;
    ssize_t got;
    int status, ends[2];
    pid_t pid;

    ck_assert_int_eq(pipe(ends), 0);
    pid = fork();
    ck_assert_int_ge(pid, 0);
    if (pid == 0) {
        struct manager_options options;

        dup2(ends[1], STDERR_FILENO);
        close(ends[0]);
        manager_options_parse(count_of(arguments), (char **)arguments, &options);
        _exit(0);
    }
    close(ends[1]);
    while ((got = read(ends[0], out + len, TEXT_BYTES - 1 - len)) > 0)
        len += (size_t)got;
    out[len] = '\0';
    close(ends[0]);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static const char workers_token[] = "--token=CAIS1-worker" TOKEN;
static const char managers_token[] = "--token=CAIS1-manager" TOKEN;

static const struct {
    const char *why;
    const char *arguments[ARGUMENTS_MAX];
    const char *expected;
} cases[] = {
    {"nothing", {NULL}, "--dir is missing"},
    {"a line of a crontab", {GOOD, "--backup-schedule=0 3 * * *"}, "cron(30 2 * * ? *) or off"},
    {"one backup for ever", {GOOD, "--backup-schedule=at(2030-01-01T00:00:00)"}, "is not a time"},
    {"a cron of five fields", {GOOD, "--backup-schedule=cron(0 3 * * *)"}, "--backup-schedule: "},
    {"no backup to keep", {GOOD, "--backup-keep=0"}, "--backup-keep: \"0\" is not a number from 1"},
    {"copies to nowhere", {GOOD, "--backup-copy="}, "--backup-copy is empty"},
    {"a relative directory", {GOOD, "--backup-copy=mnt/a:b"}, "a directory must start with /"},
    {"a target as scp has it", {GOOD, "--backup-copy=me@nas:cais"}, "(rclone config)"},
    {"a target as aws has it", {GOOD, "--backup-copy=s3://bucket/cais"}, "(rclone config)"},
    {"a password in a target", {GOOD, "--backup-copy=nas,pass=x:cais"}, "(rclone config)"},
    {"a remote without a name", {GOOD, "--backup-copy=:sftp:cais"}, "(rclone config)"},
    {"rclone for a directory",
     {GOOD, "--backup-copy=/mnt", "--backup-rclone-config=/c"},
     "requires --backup-copy NAME:PATH"},
    {"a token for nobody", {GOOD, "--prometheus-token=/t"}, "need a --prometheus"},
    {"a token and a login",
     {GOOD, "--prometheus=http://h", "--prometheus-token=/t", "--prometheus-login=/l"},
     "cannot be used together"},
    {"nothing to send", {GOOD, "--prometheus=http://h", "--metrics-mb=0"}, "--metrics-mb is 0"},
    {"a job that is none",
     {GOOD, "--prometheus-job="},
     "--prometheus-job: \"\" is not a valid name"},
    {"a name that is none", {GOOD, "--name=m 2"}, "--name: \"m 2\" is not a valid name"},
    {"a zone that is none", {GOOD, "--zone="}, "--zone: \"\" is not a valid name"},
    {"a beginning and a joining",
     {GOOD, "--join=h"},
     "--bootstrap and --join cannot be used together"},
    {"a recovery and a beginning", {GOOD, "--recover"}, "--recover uses the stored state"},
    {"an authority for nothing",
     {"--dir=/d", "--new-authority"},
     "--new-authority requires --bootstrap"},
    {"joining without a token", {JOINS}, "--join needs a --token or a --token-file"},
    {"a token that is none", {JOINS, "--token=open"}, "--token: this is not a token"},
    {"a worker's token", {JOINS, workers_token}, "this is a worker's token"},
    {"two tokens",
     {JOINS, "--token-file=/t", managers_token},
     "--token and --token-file cannot be used together"},
    {"a token for nothing", {GOOD, "--token-file=/t"}, "--token requires --join"},
    {"nobody votes", {GOOD, "--voters=0"}, "--voters: \"0\" is not a number from 1 to 7"},
    {"a state of nothing", {GOOD, "--map-mb=15"}, "--map-mb: \"15\" is not a number from 16 to"},
    {"managers lost too soon", {GOOD, "--manager-lost-ms=999"}, "--manager-lost-ms: \"999\""},
    {"port 0", {GOOD, "--api-port=0"}, "--api-port: \"0\" is not a number from 1 to 65535"},
    {"a port too high", {GOOD, "--rpc-port=65536"}, "--rpc-port: \"65536\""},
    {"a port that is a word", {GOOD, "--peer-port=http"}, "--peer-port: \"http\""},
    {"a number with more behind it", {GOOD, "--peer-port=80x"}, "--peer-port: \"80x\""},
    {"a number below zero", {GOOD, "--heartbeat-ms=-5"}, "--heartbeat-ms: \"-5\""},
    {"a number beyond any", {GOOD, "--heartbeat-ms=99999999999999999999"}, "--heartbeat-ms"},
    {"an empty number", {GOOD, "--election-timeout-ms="}, "--election-timeout-ms: \"\""},
    {"too hasty an election", {GOOD, "--election-timeout-ms=49"}, "--election-timeout-ms: \"49\""},
    {"heartbeats too rare for elections",
     {GOOD, "--election-timeout-ms=300", "--heartbeat-ms=151"},
     "--heartbeat-ms must be at most half of --election-timeout-ms"},
    {"workers lost too soon", {GOOD, "--worker-lost-ms=999"}, "--worker-lost-ms: \"999\""},
    {"a certificate that lives too shortly",
     {GOOD, "--certificate-life=4s"},
     "--certificate-life: \"4s\" is not a duration (such as 90m, 24h or 30d) from 5s to 3650d"},
    {"one that lives too long",
     {GOOD, "--certificate-life=3651d"},
     "--certificate-life: \"3651d\""},
    {"a life without a unit", {GOOD, "--certificate-life=90"}, "--certificate-life: \"90\""},
    {"a login for no registry", {GOOD, "--registry-login=/l"}, "need a --registry"},
    {"images of a user of Docker Hub",
     {GOOD, "--registry-name=images"},
     "--registry-name: \"images\" is not HOST or HOST:PORT"},
    {"an account of eleven digits", {GOOD, "--account=12345678901"}, "--account: \"12345678901\""},
    {"an account of letters", {GOOD, "--account=abcdefghijkl"}, "--account: \"abcdefghijkl\""},
    {"no region", {GOOD, "--region="}, "--region: \"\" is not a region"},
    {"a region with a colon", {GOOD, "--region=a:b"}, "--region: \"a:b\" is not a region"},
    {"a flag unknown", {GOOD, "--members=m1=h"}, "--members"},
};

TEST(each_wrong_flag_is_named, .rows = ROWS(cases))
{
    const char *arguments[ARGUMENTS_MAX + 2] = {"cais manager"};
    char output[TEXT_BYTES];

    memcpy(arguments + 1, cases[_i].arguments, sizeof cases[_i].arguments);
    ck_assert_msg(parse_in_a_child(arguments, output) == 2, "%s: %s", cases[_i].why, output);
    ck_assert_msg(strstr(output, cases[_i].expected), "%s: %s", cases[_i].why, output);
}

TEST(valid_flags_are_accepted)
{
    scope(text_free) char *max_level = mem_format("--max-level=%u", levels_known.previous);
    char *arguments[] = {"cais manager",
                         GOOD,
                         "--api-port=1",
                         "--worker-lost-ms=5000",
                         "--map-mb=4096",
                         "--certificate-life=36h",
                         "--healthy-after-ms=0",
                         max_level,
                         NULL};
    struct manager_options options;

    manager_options_parse(11, arguments, &options);
    ck_assert_str_eq(options.dir, "/d");
    ck_assert_str_eq(options.name, "m2");
    ck_assert(options.bootstrap);
    ck_assert_ptr_null(options.join);
    ck_assert_ptr_null(options.bind); /* Not given, so a stored value may apply. */
    ck_assert_uint_eq(options.api_port, 1);
    ck_assert_uint_eq(options.peer_port, 0);
    ck_assert_uint_eq(options.max_level, levels_known.previous);
    ck_assert_uint_eq(options.voters, 3);
    ck_assert_uint_eq(options.map_mb, 4096);
    ck_assert_uint_eq(options.manager_lost_ms, 10000);
    ck_assert_uint_eq(options.worker_lost_ms, 5000);
    ck_assert_uint_eq(options.healthy_after_ms, 0);
    ck_assert_str_eq(options.region, "us-east-1");
    ck_assert_int_eq(options.certificate_life_s, 36 * 3600);
    manager_options_fini(&options);
}
