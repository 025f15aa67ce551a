#include "server/services/fis/api/run/experiment_log.h"

#include <inttypes.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/logs/names.h"
#include "server/base/timestamp.h"

enum {
    QUEUED_BYTES_MAX =
        768 << 10, /* Lines beyond this are dropped, which the last record reports. */
    PAGE_RESOURCES = 100,
};

static const char *group_arn(const Fis__Experiment *experiment)
{
    const Fis__LogConfiguration *logging = experiment->log_configuration;

    return logging && logging->cloud_watch_logs_configuration
               ? logging->cloud_watch_logs_configuration->log_group_arn
               : NULL;
}

char *experiment_log_group(const Fis__Experiment *experiment)
{
    return group_arn(experiment) ? log_group_of(group_arn(experiment)) : NULL;
}

static bool is_first_version(const struct run *run)
{
    return group_arn(run->shown) && run->shown->log_configuration->log_schema_version == 1;
}

/* ---- JSON */

static void put_comma(struct buffer *out)
{
    if (!strchr("{[", buffer_text(out)[out->len - 1]))
        buffer_append_text(out, ",");
}

static void put_name(struct buffer *out, const char *name)
{
    put_comma(out);
    json_print_text(name, out);
    buffer_append_text(out, ":");
}

static void put_text(struct buffer *out, const char *name, const char *text)
{
    put_name(out, name);
    json_print_text(text_or(text, ""), out);
}

static void put_time(struct buffer *out, const char *name, uint64_t time_ms)
{
    put_name(out, name);
    buffer_append_text(out, "\"");
    timestamp_print((int64_t)time_ms, out);
    buffer_append_text(out, "\"");
}

static void put_map(struct buffer *out, const char *name, Ecs__MapEntry *const *entries,
                    size_t count)
{
    if (count == 0)
        return;
    put_name(out, name);
    buffer_append_text(out, "{");
    for (size_t i = 0; i < count; i++)
        put_text(out, text_or(entries[i]->key, ""), entries[i]->value);
    buffer_append_text(out, "}");
}

static void put_state(struct buffer *out, const char *name, const Fis__State *state)
{
    put_name(out, name);
    json_print(&state->base, out);
}

/* ---- records */

/* Start a record, up to the first member of its details. Pass the result to line_end(). */
static struct buffer line_begin(const struct run *run, const char *type)
{
    struct buffer out = {0};

    buffer_append_text(&out, "{");
    put_text(&out, "id", run->shown->id);
    put_text(&out, "log_type", type);
    put_time(&out, "event_timestamp", run->a->now_ms);
    put_text(&out, "version", is_first_version(run) ? "1" : "2");
    buffer_append_text(&out, ",\"details\":{");
    return out;
}

/* Finish and queue a record, and free the buffer. The experiment's last record is never dropped. */
static void line_end(struct run *run, struct buffer *record)
{
    size_t bytes = record->len;
    Experiment__LogLine *line;

    buffer_append_text(record, "}}");
    for (size_t i = 0; i < run->state->n_lines; i++)
        bytes += strlen(run->state->lines[i]->text);
    if (bytes > QUEUED_BYTES_MAX && !run_has_ended(run)) {
        run->state->dropped++;
    } else if (group_arn(run->shown)) {
        line = (void *)message_new(&experiment__log_line__descriptor);
        line->time_ms = run->a->now_ms;
        text_set(&line->text, buffer_text(record));
        ADD(run->state, lines, line);
    }
    buffer_fini(record);
}

void experiment_log_start(struct run *run)
{
    struct buffer out = line_begin(run, "experiment-start");

    put_text(&out, "experiment_template_id", run->shown->experiment_template_id);
    put_time(&out, "experiment_start_time", run->a->now_ms);
    line_end(run, &out);
}

static void put_resource(struct buffer *out, const char *arn, bool is_plain)
{
    put_comma(out);
    buffer_append_text(out, is_plain ? "" : "{\"arn\":");
    json_print_text(text_or(arn, ""), out);
    buffer_append_text(out, is_plain ? "" : "}");
}

/* Log one record per page of a target's resources, which are contiguous in `resolved`. */
static void log_target(struct run *run, const Fis__NamedTarget *target,
                       Fis__ResolvedTarget *const *resolved, size_t first, size_t count)
{
    size_t pages = count > 0 ? (count + PAGE_RESOURCES - 1) / PAGE_RESOURCES : 1;

    for (size_t page = 0; page < pages; page++) {
        struct buffer out = line_begin(run, "target-resolution-end");

        put_time(&out, "target_resolution_end_time", run->a->now_ms);
        put_text(&out, "target_name", target->name);
        if (!is_first_version(run))
            put_text(&out, "target_type", target->value->resource_type);
        buffer_append_text(&out, ",\"resolved_targets\":[");
        for (size_t i = page * PAGE_RESOURCES; i < count && i < (page + 1) * PAGE_RESOURCES; i++) {
            const Fis__ResolvedTarget *one = resolved[first + i];

            put_resource(&out, map_value(one->target_information, one->n_target_information, "arn"),
                         is_first_version(run));
        }
        buffer_append_format(&out, "],\"page\":%zu,\"total_pages\":%zu", page + 1, pages);
        line_end(run, &out);
    }
}

void experiment_log_targets(struct run *run, const Experiment__Targets *targets)
{
    size_t at = 0;

    for (size_t i = 0; i < run->shown->n_targets; i++) {
        size_t first = at;

        while (at < targets->n_resolved &&
               text_same(targets->resolved[at]->target_name, run->shown->targets[i]->name))
            at++;
        log_target(run, run->shown->targets[i], targets->resolved, first, at - first);
    }
}

void experiment_log_alarm(struct run *run, const State__Alarm *alarm)
{
    struct buffer out = line_begin(run, "alarm-state");

    put_text(&out, "alarm_name", alarm->name);
    put_text(&out, "state", alarm_state_name(alarm->state));
    put_time(&out, "since", alarm->state_ms);
    put_text(&out, "reason", alarm->reason);
    line_end(run, &out);
}

void experiment_log_action_start(struct run *run, const Fis__NamedExperimentAction *action,
                                 const Experiment__Step *step)
{
    struct buffer out = line_begin(run, "action-start");

    put_text(&out, "action_name", action->name);
    put_text(&out, "action_id", action->value->action_id);
    put_time(&out, "action_start_time", run->a->now_ms);
    put_map(&out, "action_targets", action->value->targets, action->value->n_targets);
    put_map(&out, "parameters", action->value->parameters, action->value->n_parameters);
    buffer_append_text(&out, ",\"resources\":[");
    for (size_t i = 0; i < step->n_arns; i++)
        put_resource(&out, step->arns[i], true);
    buffer_append_text(&out, "]");
    line_end(run, &out);
}

void experiment_log_action_end(struct run *run, const Fis__NamedExperimentAction *action)
{
    struct buffer out = line_begin(run, "action-end");

    put_text(&out, "action_name", action->name);
    put_text(&out, "action_id", action->value->action_id);
    put_time(&out, "action_end_time", run->a->now_ms);
    put_state(&out, "action_state", action->value->state);
    line_end(run, &out);
}

void experiment_log_end(struct run *run)
{
    struct buffer out = line_begin(run, "experiment-end");

    put_time(&out, "experiment_end_time", run->a->now_ms);
    put_state(&out, "experiment_state", run->shown->state);
    if (run->state->dropped > 0)
        buffer_append_format(&out, ",\"dropped_records\":%" PRIu64, run->state->dropped);
    line_end(run, &out);
}

void experiment_log_trim(struct run *run, uint64_t delivered)
{
    Experiment__Run *state = run->state;
    size_t count = 0;

    for (; count < state->n_lines && state->delivered < delivered; state->delivered++)
        message_free(&state->lines[count++]->base);
    state->n_lines -= count;
    if (count > 0)
        memmove(state->lines, state->lines + count, state->n_lines * sizeof(Experiment__LogLine *));
}
