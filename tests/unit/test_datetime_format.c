#include "server/model/logs/log_events.h"

#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

static bool begins(const char *format, const char *line)
{
    Ecs__LogConfiguration logging = ECS__LOG_CONFIGURATION__INIT;
    Ecs__MapEntry option = ECS__MAP_ENTRY__INIT, *options[] = {&option};
    scope(pattern_free) struct pattern *pattern = NULL;
    scope(text_free) char *text = NULL, *problem = NULL;

    option.key = "awslogs-datetime-format";
    option.value = (char *)format;
    logging.options = options;
    logging.n_options = 1;
    text = log_events_start_pattern(&logging);
    ck_assert_msg(log_events_parse(text, &pattern, &problem) == 0, "%s: %s", text, problem);
    return log_event_begins(pattern, line, strlen(line));
}

static const struct {
    const char *format, *first, *other;
} formats[] = {
    {"%Y-%m-%d", "at 2026-03-02", "2026-03"},
    {"\\[%b %d, %Y\\]", "[Mar 02, 2026] a", "Mar 02, 2026"},
    {"[%b %d, %Y]", "[Mar 02, 2026] a", "  at Main.java, 12"},
    {"^%H:%M", "08:00 a", "since 08:00"},
    {"^[%H:%M] \\w+", "[08:00] a", " [08:00] a"},
    {"%d[T ]%H", "02T08", "02-08"},
    {"%S%L?Z", "01Z", "01.Z"},
    {"(INFO|WARN)\\s+%Y", "WARN  2026", "DEBUG 2026"},
    {"%H:%M+0000", "08:00+0000", "08:00"},
    {"%H:%M|", "08:00|a", "a"},
    {"(%H:%M", "(08:00", "08:00"},
    {"%H%%\\", "08%\\", "08"},
};

TEST(a_datetime_format_is_a_pattern_or_else_text, .rows = ROWS(formats))
{
    ck_assert(begins(formats[_i].format, formats[_i].first));
    ck_assert(!begins(formats[_i].format, formats[_i].other));
}

TEST(a_long_line_of_any_characters_begins_an_event, .rows = 3)
{
    scope(buffer_fini) struct buffer line = {0};

    buffer_append_format(&line, "2026%*s", _i, "");
    for (int i = 0; i < 1000; i++)
        buffer_append_text(&line, "€");
    ck_assert(begins("%Y", buffer_text(&line)));
}
