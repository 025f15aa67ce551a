/* The small languages of AWS's services. Any expression must be refused with an error message, or
 * be usable on any subject. */
#include <math.h>

#include "proto/codec/pattern.h"
#include "server/api/cloudwatch/alarms/rule.h"
#include "server/api/cloudwatch/math.h"
#include "server/api/cloudwatch/statistic.h"
#include "server/api/logs/metric_filter.h"
#include "server/api/logs/pattern.h"
#include "server/cron/schedule.h"
#include "server/model/logs/log_events.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/json/pattern.h"
#include "server/services/events/api/targets/input.h"
#include "server/services/sns/api/filter.h"
#include "tests/fuzz/parsers.h"

enum { NOW_S = 1800000000, DAY_S = 86400 };

#define EVENT "{\"id\":\"1\",\"detail\":{\"text\":\"a\\\"/../\\n\",\"list\":[{\"n\":1.5},null]}}"

static void run_schedule(const struct sample *sample)
{
    scope(time_zone_free) struct time_zone *zone = time_zone_utc();
    struct schedule schedule;
    const char *why = NULL;
    int64_t next_s, last_s;

    if (!schedule_parse(sample->text, &schedule, &why)) {
        must(*why);
        return;
    }
    next_s = schedule_next(&schedule, zone, NOW_S, NOW_S);
    last_s = schedule_last(&schedule, zone, NOW_S, NOW_S, NOW_S + DAY_S);
    must(next_s > NOW_S);
    must((last_s != SCHEDULE_NEVER) == (next_s <= NOW_S + DAY_S));
    must(last_s >= next_s);
}

/* ---- patterns: the first line is the pattern, and the rest is its subject */

static void run_event_pattern(const struct sample *sample)
{
    scope(document_free) json_t *pattern = document_parse(sample->first);
    scope(document_free) json_t *event = document_parse(sample->rest);
    const char *source = json_string_value(json_object_get(event, "source"));

    if (is_accepted(event_pattern_error(&event_patterns, pattern)) && document_is_detail(event) &&
        event_pattern_matches(&event_patterns, pattern, event) && source)
        must(event_pattern_may_match(pattern, "source", source));
}

/* The subject is the message's body, and also its attributes, which are named after their types. */
static void run_filter_policy(const struct sample *sample)
{
    enum { TYPES = 3 };
    static char *const types[TYPES] = {"String", "Number", "String.Array"};
    State__TopicMessage message = STATE__TOPIC_MESSAGE__INIT;
    Sns__MessageAttribute attributes[TYPES], *list[TYPES];
    Sns__MessageAttributeValue values[TYPES];

    for (size_t i = 0; i < TYPES; i++) {
        sns__message_attribute__init(list[i] = &attributes[i]);
        sns__message_attribute_value__init(attributes[i].value = &values[i]);
        attributes[i].name = values[i].data_type = types[i];
        values[i].string_value = sample->rest;
    }
    message.attributes = list;
    message.n_attributes = TYPES;
    message.message = sample->rest;
    for (int on_body = 0; on_body <= 1; on_body++)
        if (is_accepted(filter_problem(sample->first, on_body)))
            (void)filter_accepts(sample->first, on_body, &message);
}

static void check_field(void *context, const char *name, size_t number, struct bytes value)
{
    (void)name;
    must(number >= 1 && value.len <= strlen(context));
}

static void select_from_line(const struct log_pattern *pattern, const char *selector, char *line)
{
    struct log_selection selection = {.selector = selector};
    double number;

    if (!log_pattern_has_selector(pattern, selector))
        return;
    must(log_pattern_select(pattern, text_bytes(line), &selection, 1) ==
         log_pattern_matches(pattern, text_bytes(line)));
    if (selection.value && metric_value_parse(selection.value, &number))
        must(metric_value_in_range(number));
    free(selection.value);
}

static void run_log_pattern(const struct sample *sample)
{
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    const char *const *words;
    char *problem = NULL;

    if (log_pattern_parse(sample->first, &pattern, &problem) != 0) {
        must(!is_accepted(problem));
        return;
    }
    select_from_line(pattern, "$.a[0].b", sample->rest);
    select_from_line(pattern, "$2", sample->rest);
    select_from_line(pattern, sample->rest, sample->rest);
    if (!log_pattern_matches(pattern, text_bytes(sample->rest)))
        return;
    log_pattern_fields(pattern, text_bytes(sample->rest), check_field, sample->rest);
    for (size_t i = log_pattern_words(pattern, &words); i-- > 0;)
        must(strstr(sample->rest, words[i])); /* A search skips the chunks that lack one. */
}

static void run_regex(const struct sample *sample)
{
    scope(pattern_free) struct pattern *whole = NULL, *part = NULL;
    scope(text_free) char *problem = NULL, *search_problem = NULL;
    size_t offset;

    if (pattern_parse(sample->first, &whole, &offset, &problem) == 0)
        (void)pattern_match(whole, sample->rest);
    else
        must(*problem && offset <= strlen(sample->first));
    if (pattern_parse_search(sample->first, &part, &offset, &search_problem) == 0)
        (void)pattern_search(part, sample->rest);
}

static void run_datetime_format(const struct sample *sample)
{
    Ecs__LogConfiguration logging = ECS__LOG_CONFIGURATION__INIT;
    Ecs__MapEntry option = ECS__MAP_ENTRY__INIT, *options = &option;
    scope(text_free) char *regex = NULL, *problem = NULL;
    scope(pattern_free) struct pattern *begins = NULL;

    option.key = "awslogs-datetime-format";
    option.value = sample->first;
    logging.log_driver = ECS__LOG_DRIVER__VALUE__awslogs;
    logging.options = &options;
    logging.n_options = 1;
    regex = log_events_start_pattern(&logging);
    if (regex && log_events_parse(regex, &begins, &problem) == 0)
        (void)log_event_begins(begins, sample->rest, strlen(sample->rest));
}

/* ---- the input of a target */

static void run_json_path(const struct sample *sample)
{
    scope(document_free) json_t *document = document_parse(sample->rest), *again = NULL;
    scope(document_free) json_t *found = json_path_find(document, sample->first);

    must_imply(found, json_path_is_valid(sample->first));
    if (!document)
        return;
    document_minify(sample->rest);
    again = document_parse(sample->rest);
    must(json_equal(document, again));
}

/* The first line is the path of the variable <a>, and the rest is the template. */
static void run_transformer(const struct sample *sample)
{
    State__TargetBacklog backlog = STATE__TARGET_BACKLOG__INIT;
    State__Invocation invocation = STATE__INVOCATION__INIT;
    Events__Target target = EVENTS__TARGET__INIT;
    Events__InputTransformer transformer = EVENTS__INPUT_TRANSFORMER__INIT;
    Ecs__MapEntry path = ECS__MAP_ENTRY__INIT, *paths = &path;
    scope(text_free) char *input = NULL;

    path.key = "a";
    path.value = sample->first;
    transformer.input_paths_map = &paths;
    transformer.n_input_paths_map = 1;
    transformer.input_template = sample->rest;
    target.input_transformer = &transformer;
    backlog.target = &target;
    backlog.source_arn = "arn:aws:events:us-east-1:000000000000:rule/r";
    invocation.event = EVENT;
    must((target_input(&backlog, &invocation, &input) == 0) == (input != NULL));
}

/* ---- metrics and alarms */

static const char *find_series(void *context, const char *id, struct math_value *out)
{
    if (*id != 'm')
        return "is not the id of a query";
    *out = math_value_new(MATH_SERIES, 1);
    if (!math_series_begin(out->items, &(struct math_series){.label = "m", .period_s = 60}, 4,
                           context)) {
        math_value_fini(out);
        return "is too large";
    }
    for (size_t i = 0; i < 4 && id[i]; i++) /* Different ids give different gaps and values. */
        math_series_add(out->items, 60000 * (2 * i + (id[i] & 1)), id[i] - '1');
    return NULL;
}

static const char *find_no_metrics(void *context, const char *substring, struct math_value *out)
{
    (void)context, (void)substring;
    *out = math_value_new(MATH_ARRAY, 0);
    return NULL;
}

static void run_math(const struct sample *sample)
{
    enum { POINTS = 1000 };
    struct math_budget budget = {.points = POINTS, .capacity = POINTS};
    const struct math_scope scope = {find_series, find_no_metrics, &budget, 0, 600000, 60, &budget};
    struct math_value value = {0};

    if (is_accepted(math_evaluate(sample->text, &scope, &value))) {
        for (size_t i = 0; i < value.count; i++)
            for (size_t at = 0; at < value.items[i].points.count; at++)
                must(isfinite(value.items[i].points.items[at].value));
        math_value_fini(&value);
    }
    must(budget.capacity == POINTS && budget.depth == 0);
}

static void run_statistic(const struct sample *sample)
{
    struct metric_bucket buckets[] = {{1, 2}, {8, 1}};
    const struct metric_set set = {0, 3, 10, 1, 8, buckets, 2};
    struct metric_statistic statistic;
    double value;

    if (metric_statistic_parse(sample->text, &statistic) &&
        metric_statistic_of(&statistic, &set, &value))
        must(value >= set.min && value <= set.sum);
}

static void run_alarm_rule(const struct sample *sample)
{
    scope(alarm_rule_free) struct alarm_rule *rule = NULL;
    State__AlarmState *states;
    const char *error = NULL;

    if (alarm_rule_parse(sample->text, &rule, &error) != 0) {
        must(*error);
        return;
    }
    states = mem_new_array(State__AlarmState, alarm_rule_count(rule));
    for (size_t i = 0; i < alarm_rule_count(rule); i++)
        must(*alarm_rule_name(rule, i));
    (void)alarm_rule_holds(rule, states);
    free(states);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct parser parsers[] = {
        {"schedule", run_schedule},
        {"event_pattern", run_event_pattern},
        {"filter_policy", run_filter_policy},
        {"log_pattern", run_log_pattern},
        {"regex", run_regex},
        {"datetime_format", run_datetime_format},
        {"json_path", run_json_path},
        {"transformer", run_transformer},
        {"math", run_math},
        {"statistic", run_statistic},
        {"alarm_rule", run_alarm_rule},
        {0},
    };

    return parsers_run(parsers, data, size);
}
