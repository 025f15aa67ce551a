/* Tests how log text is split by the times that a worker reports. */
#include <check.h>

#include "server/model/logs/log_runs.h"
#include "tests/unit/cases.h"

static const struct row {
    const char *reason;
    size_t length_count, time_count;
    uint32_t lengths[2];
    int64_t times[2];
    const char *expected;
} rows[] = {
    {"times are differences", 2, 2, {1, 2}, {100, 20}, "a@100 bc@120 "},
    {"the clock was set back", 2, 2, {1, 2}, {100, -20}, "a@100 bc@80 "},
    {"a worker of 0.2.0", 0, 0, {0}, {0}, "abc@0 "},
    {"too few times", 2, 1, {1, 2}, {100}, "a@100 bc@0 "},
    {"a length beyond the text", 2, 2, {1, 9}, {100, 20}, "a@100 bc@0 "},
    {"an empty run", 2, 2, {0, 3}, {100, 20}, "abc@0 "},
    {"before 1970", 1, 1, {3}, {-1}, "abc@0 "},
    {"beyond any date", 2, 2, {1, 2}, {100, INT64_MAX}, "a@100 bc@0 "},
};

TEST(runs_cover_the_text_even_with_inconsistent_lengths, .rows = ROWS(rows))
{
    struct row row = rows[_i];
    Ask__Output output = ASK__OUTPUT__INIT;
    struct buffer found = {0};

    output.data = (ProtobufCBinaryData){3, (uint8_t *)"abc"};
    output.n_run_bytes = row.length_count;
    output.run_bytes = row.lengths;
    output.n_run_ms = row.time_count;
    output.run_ms = row.times;
    for (struct log_run run = {0}; log_run_next(&output, &run);)
        buffer_append_format(&found, "%.*s@%llu ", (int)run.text.len, (const char *)run.text.base,
                             (unsigned long long)run.time_ms);
    ck_assert_str_eq(buffer_text(&found), row.expected);
    buffer_fini(&found);
}
