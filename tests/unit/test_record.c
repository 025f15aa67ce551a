#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/rehearsal/record.h"
#include "tests/unit/cases.h"

static char dir[32];
static char path[64];

static void set_up(void)
{
    strcpy(dir, "/tmp/record-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/lab.json", dir);
}

static void tear_down(void)
{
    unlink(path);
    ck_assert_int_eq(rmdir(dir), 0); /* No temporary file is left. */
}

static void write_text(const char *text)
{
    FILE *file = fopen(path, "w");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    fclose(file);
}

TEST(a_saved_record_loads_unchanged)
{
    scope(record_free) struct record *saved = NULL;
    scope(record_free) struct record *loaded = NULL;
    struct layout_options options;

    layout_options_default(&options);
    options.workers = 2;
    strcpy(options.insecure_registry, "127.0.0.1:5000");
    options.api_port = 7000;
    options.spare_workers = 2;
    saved = record_new(&options);
    saved->nodes[6] = (struct proc){43, 100};
    *record_spare(saved, 6) = (struct layout_pool){"shop", "machines"};
    saved->daemon = (struct proc){41, 1234567890123u};
    saved->nodes[4] = (struct proc){42, 99};
    ck_assert_int_eq(record_save(dir, saved), 0);
    ck_assert_int_eq(record_load(dir, &loaded), 0);
    ck_assert_mem_eq(&loaded->options, &saved->options, sizeof options);
    ck_assert_int_eq(loaded->daemon.pid, 41);
    ck_assert_uint_eq(loaded->daemon.start_time, 1234567890123u);
    ck_assert_uint_eq(loaded->node_count, 7);
    ck_assert_int_eq(loaded->nodes[6].pid, 43);
    ck_assert_str_eq(record_spare(loaded, 5)->name, "");
    ck_assert_str_eq(record_spare(loaded, 6)->cluster, "shop");
    ck_assert_str_eq(record_spare(loaded, 6)->name, "machines");
    ck_assert_int_eq(loaded->nodes[4].pid, 42);
    ck_assert_int_eq(loaded->nodes[0].pid, 0);
}

TEST(processes_of_another_boot_are_forgotten)
{
    scope(record_free) struct record *saved = NULL;
    scope(record_free) struct record *loaded = NULL;
    struct layout_options options;
    json_t *json;

    layout_options_default(&options);
    saved = record_new(&options);
    saved->daemon = saved->nodes[1] = (struct proc){41, 100};
    ck_assert_int_eq(record_save(dir, saved), 0);
    json = json_load_file(path, 0, NULL);
    ck_assert_int_eq(json_string_set(json_object_get(json, "boot_id"), "another"), 0);
    ck_assert_int_eq(json_dump_file(json, path, 0), 0);
    json_decref(json);
    ck_assert_int_eq(record_load(dir, &loaded), 0);
    ck_assert_int_eq(loaded->daemon.pid, 0);
    ck_assert_int_eq(loaded->nodes[1].pid, 0);
}

TEST(no_file_is_no_lab)
{
    struct record *record = NULL;

    ck_assert_int_eq(record_load(dir, &record), RECORD_ABSENT);
    ck_assert_int_eq(record_load("/nonexistent", &record), RECORD_ABSENT);
    ck_assert_ptr_null(record);
}

#define OPTIONS                                                                                    \
    "\"options\":{\"managers\":1,\"zones\":1,\"workers\":0,\"runtime\":\"process\","               \
    "\"api_host\":\"127.0.0.1\",\"api_port\":4510,\"region\":\"us-east-1\","                       \
    "\"account\":\"000000000000\",\"capacity_providers\":\"\"}"
#define NOBODY "{\"pid\":0,\"start_time\":0}"

static const struct {
    const char *why, *text;
    int outcome;
} files[] = {
    {"whole", "{\"version\":1," OPTIONS ",\"daemon\":" NOBODY ",\"nodes\":[" NOBODY "]}", 0},
    {"empty", "", RECORD_DAMAGED},
    {"cut short", "{\"version\":1,", RECORD_DAMAGED},
    {"another version", "{\"version\":2," OPTIONS ",\"daemon\":" NOBODY ",\"nodes\":[" NOBODY "]}",
     RECORD_DAMAGED},
    {"no options", "{\"version\":1,\"daemon\":" NOBODY ",\"nodes\":[" NOBODY "]}", RECORD_DAMAGED},
    {"too few nodes", "{\"version\":1," OPTIONS ",\"daemon\":" NOBODY ",\"nodes\":[]}",
     RECORD_DAMAGED},
    {"a negative pid",
     "{\"version\":1," OPTIONS ",\"daemon\":{\"pid\":-1,\"start_time\":0},\"nodes\":[" NOBODY "]}",
     RECORD_DAMAGED},
    {"not an object", "[1]", RECORD_DAMAGED},
};

TEST(a_damaged_file_is_distinguished_from_an_intact_one, .rows = ROWS(files))
{
    scope(record_free) struct record *record = NULL;

    write_text(files[_i].text);
    ck_assert_msg(record_load(dir, &record) == files[_i].outcome, "%s", files[_i].why);
}

static const char *const releases[] = {"0.1.0", "0.2.0", "0.3.0"};

TEST(the_file_of_an_earlier_release_loads, .rows = ROWS(releases))
{
    scope(text_free) char *old = mem_format(TESTS_DIR "/released/%s/old-lab", releases[_i]);
    scope(record_free) struct record *record = NULL;
    json_auto_t *saved = NULL;

    ck_assert_int_eq(record_load(old, &record), 0);
    ck_assert_uint_eq(record->options.managers, 1);
    ck_assert_uint_eq(record->options.workers, 2);
    ck_assert_str_eq(record->options.runtime, "process");
    ck_assert_int_eq(record_save(dir, record), 0);
    saved = json_load_file(path, 0, NULL);
    ck_assert(json_is_false(json_object_get(json_object_get(saved, "options"), "shares_postgres")));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
