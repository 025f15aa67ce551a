#include "server/lab/report/result.h"

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/not_emulated.h"
#include "server/lab/report/report.h"
#include "server/lab/world.h"

json_t *result_name(json_t *counts, const char *text)
{
    json_t *valid = reply_string(text), *name;
    json_int_t count = reply_number(counts, json_string_value(valid)) + 1;

    json_object_set_new(counts, json_string_value(valid), json_integer(count));
    if (count == 1)
        return valid;
    name = json_sprintf("%s (%lld)", json_string_value(valid), (long long)count);
    json_decref(valid);
    return name;
}

/* ---- statements */

static json_t *unplayed_statements(const struct scenario *scenario)
{
    json_t *statements = json_array(), *counts = json_object();

    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct scenario_step *step = &scenario->steps[i];

        json_array_append_new(
            statements,
            json_pack("{s:i, s:o, s:o, s:b, s:s, s:n, s:n, s:[]}", "line", (int)step->line, "text",
                      reply_string(step->text), "name", result_name(counts, step->text), "isCheck",
                      step->kind == SCENARIO_WAIT || step->kind == SCENARIO_EXPECT, "outcome",
                      "unplayed", "beganMs", "endedMs", "said"));
    }
    json_decref(counts);
    return statements;
}

static void set_text(json_t *object, const char *key, const char *text)
{
    json_object_set_new(object, key, json_string(text));
}

static void add_line(json_t *statement, const struct timeline_line *line, bool was_cut_short)
{
    static const char *const kinds[] = {
        [TIMELINE_INFO] = "said", [TIMELINE_PASSED] = "held", [TIMELINE_FAILED] = "failed"};
    enum timeline_mark mark =
        was_cut_short && line->mark == TIMELINE_FAILED ? TIMELINE_INFO : line->mark;

    if (mark == TIMELINE_STEP) {
        json_object_set_new(statement, "beganMs", json_integer(line->at_ms));
        set_text(statement, "outcome", was_cut_short ? "interrupted" : "done");
        return;
    }
    json_array_append_new(json_object_get(statement, "said"),
                          json_pack("{s:I, s:s, s:o}", "atMs", (json_int_t)line->at_ms, "kind",
                                    kinds[mark], "text", reply_string(line->text)));
    if (mark != TIMELINE_INFO && !report_is(statement, "outcome", "failed"))
        set_text(statement, "outcome", kinds[mark]);
}

static json_t *statements_of(const struct scenario_run *run)
{
    const struct timeline *timeline = run->timeline;
    json_t *statements = unplayed_statements(run->scenario), *before = NULL;
    size_t last_step = 0; /* A load command's lines may follow those of later steps. */

    for (size_t i = 0; i < timeline->line_count; i++)
        if (timeline->lines[i].step > last_step)
            last_step = timeline->lines[i].step;
    for (size_t i = 0; i < timeline->line_count; i++) {
        const struct timeline_line *line = &timeline->lines[i];
        json_t *statement = json_array_get(statements, line->step);
        bool is_last = line->step == last_step;

        add_line(statement, line, is_last && run->outcome == RUN_INTERRUPTED);
        if (line->mark != TIMELINE_STEP)
            continue;
        if (before)
            json_object_set_new(before, "endedMs", json_integer(line->at_ms));
        json_object_set_new(statement, "endedMs", json_integer(run->watched->end_ms));
        before = statement;
    }
    return statements;
}

/* ---- the verdict */

static json_int_t count_entries(const json_t *statements, const char *kind)
{
    const json_t *statement, *entry;
    json_int_t count = 0;
    size_t i, k;

    json_array_foreach(statements, i, statement)
    {
        json_array_foreach(json_object_get(statement, "said"), k, entry) count +=
            report_is(entry, "kind", kind);
    }
    return count;
}

static const char *verdict_of(const struct scenario_run *run, json_int_t held, json_int_t failed)
{
    if (failed > 0 || run->outcome == RUN_NO_LAB)
        return "failed";
    if (run->outcome == RUN_INTERRUPTED)
        return run->timeline->line_count > 0 ? "interrupted" : "unplayed";
    return held > 0 ? "held" : "unchecked";
}

static json_t *summary_of(const struct scenario_run *run, json_int_t held, json_int_t failed)
{
    if (run->outcome == RUN_NO_LAB)
        return json_string("its lab did not start");
    if (run->timeline->line_count == 0)
        return json_string("not run");
    return json_sprintf("%lld held, %lld did not%s", (long long)held, (long long)failed,
                        run->outcome == RUN_INTERRUPTED ? ", then it was interrupted" : "");
}

static void add_world(unsigned aws_speed, json_t *lab)
{
    scope(text_free) char *about = world_describe(aws_speed);

    set_text(lab, "world", world_name(aws_speed));
    json_object_set_new(lab, "speed", json_integer(world_ms(aws_speed, 1)));
    set_text(lab, "about", about);
}

static void add_not_emulated(const json_t *list, json_t *result)
{
    scope(text_free) char *summary = not_emulated_summary(list);

    if (!summary)
        return;
    json_object_set_new(result, "notEmulated", json_deep_copy(list));
    json_array_append_new(json_object_get(result, "notes"), json_string(summary));
}

json_t *result_of(const struct scenario_run *run)
{
    const struct layout_options *lab = &run->scenario->layout->options;
    json_t *statements = statements_of(run);
    json_int_t held = count_entries(statements, "held"),
               failed = count_entries(statements, "failed");
    json_t *result = json_pack(
        "{s:o, s:o?, s:o, s:s, s:o, s:I, s:I, s:b, s:I, s:{s:i, s:i, s:i, s:s}, s:o, s:[], s:[], "
        "s:n}",
        "file", reply_string(run->file), "about",
        run->description ? reply_string(run->description) : NULL, "command",
        reply_string(run->command), "verdict", verdict_of(run, held, failed), "summary",
        summary_of(run, held, failed), "held", held, "failed", failed, "isWhole",
        run->outcome == RUN_COMPLETE, "tookMs", (json_int_t)run->watched->end_ms, "lab", "managers",
        (int)lab->managers, "zones", (int)lab->zones, "workers", (int)lab->workers, "runtime",
        lab->runtime, "statements", statements, "changes", "notes", "logs");

    mem_must_have(result);
    add_world(lab->aws_speed, json_object_get(result, "lab"));
    result_add_faults(run, result);
    result_add_measures(run, result);
    add_not_emulated(run->watched->not_emulated, result);
    result_add_doubts(run, result);
    return result;
}
