/* Test which remotes of rclone are refused. A script stands in for `rclone config dump`. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/system/rclone.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define OPEN  "'nas':{'type':'sftp'}"
#define KNOWN "'nas':{'type':'sftp','known_hosts_file':'/k'}"

static const struct {
    const char *place, *remotes, *variable, *refused;
} rows[] = {
    {"nas:cais", OPEN, NULL, "nas"},
    {"nas:cais", KNOWN, NULL, NULL},
    {"nas:", "'nas':{'type':'sftp','known_hosts_file':''}", NULL, "nas"},
    {"s3:cais", OPEN ",'s3':{'type':'s3'}", NULL, NULL},
    {"nas:", OPEN, "RCLONE_SFTP_KNOWN_HOSTS_FILE=/k", NULL},
    {"nas:", OPEN, "RCLONE_CONFIG_NAS_KNOWN_HOSTS_FILE=/k", NULL},
    {"nas:", "", "RCLONE_CONFIG_NAS_TYPE=sftp", "nas"},
    {"safe:", OPEN ",'safe':{'type':'crypt','remote':'nas:x'}", NULL, "nas"},
    {"safe:", KNOWN ",'safe':{'type':'crypt','remote':'nas:x'}", NULL, NULL},
    {"safe:", OPEN ",'safe':{'type':'crypt','remote':'mynas:nas'}", NULL, NULL},
    {"both:", OPEN ",'both':{'type':'union','upstreams':'/mnt nas:x:ro'}", NULL, "nas"},
    {"short:", "'short':{'type':'alias','remote':':sftp,host=nas:x'}", NULL, "short"},
    {"a:", "'a':{'type':'alias','remote':'b:'},'b':{'type':'alias','remote':'a:'}", NULL, NULL},
};

TEST(an_sftp_server_must_have_a_known_key, .rows = ROWS(rows))
{
    scope(text_free) char *dump = mem_format("DUMP={%s}", rows[_i].remotes), *problem = NULL;
    scope(text_free) char *expected = mem_format("remote \"%s\"", rows[_i].refused ?: "");
    FILE *script = fopen(scratch_path("rclone"), "we");

    fputs("#!/bin/sh\necho \"$DUMP\"\n", script);
    ck_assert_int_eq(fchmod(fileno(script), 0700), 0);
    ck_assert_int_eq(fclose(script), 0);
    setenv("PATH", scratch, 1);
    for (char *quote = dump; (quote = strchr(quote, '\''));)
        *quote = '"';
    problem = rclone_check_host_keys(rows[_i].place, NULL,
                                     (const char *const[]){dump, rows[_i].variable, NULL});
    ck_assert_msg(rows[_i].refused ? problem && strstr(problem, expected) : !problem, "%s",
                  problem ?: "it is accepted");
}

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);
