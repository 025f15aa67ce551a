#include "server/cli/doctor/diagnosis.h"

#include <stdarg.h>

#include "proto/codec/json.h"
#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/system/clock.h"

enum { TEXT_BYTES = 1024, SKEW_MAX_MS = 1000 };

/* The bounds of a machine's wall clock minus this one's monotonic clock. */
struct clock_offset {
    char *subject;
    int64_t min_ms, max_ms;
};

struct diagnosis {
    json_t *findings; /* An object, keyed by their content. */
    json_t *silent;   /* An object: "manager", "worker" or "" for both, keyed by name. */
    json_t *blamed;   /* An object with the keys of blame_key(). */
    json_t *covered;  /* diagnosis_production_count() by subject. NULL unless that is included. */
    struct clock_offset *clocks;
    size_t clock_count;
};

struct diagnosis *diagnosis_new(void)
{
    struct diagnosis *diagnosis = mem_new(struct diagnosis);

    diagnosis->findings = json_object();
    diagnosis->silent = json_object();
    diagnosis->blamed = json_object();
    return diagnosis;
}

void diagnosis_free(struct diagnosis *diagnosis)
{
    if (!diagnosis)
        return;
    for (size_t i = 0; i < diagnosis->clock_count; i++)
        free(diagnosis->clocks[i].subject);
    free(diagnosis->clocks);
    json_decref(diagnosis->findings);
    json_decref(diagnosis->silent);
    json_decref(diagnosis->blamed);
    json_decref(diagnosis->covered);
    free(diagnosis);
}

/* The caller frees the result. */
static char *subject_of(const char *noun, const char *name)
{
    return name ? mem_format("%s %s", noun, name) : mem_string(noun);
}

/* ---- silent nodes */

void diagnosis_add_silent(struct diagnosis *diagnosis, const char *noun, const char *name)
{
    scope(text_free) char *key = safe_text_masked(name);
    const char *other = reply_text(diagnosis->silent, key);

    json_object_set_new(diagnosis->silent, key,
                        json_string(!other || text_equals(other, noun) ? noun : ""));
}

json_t *diagnosis_silent(const struct diagnosis *diagnosis)
{
    json_t *names = json_array(), *noun;
    const char *name;

    json_object_foreach(diagnosis->silent, name, noun)
    {
        json_array_append_new(names, json_sprintf("%s%s%s", json_string_value(noun),
                                                  json_string_length(noun) ? " " : "", name));
    }
    return names;
}

/* Tasks that have no place do not run, so those two checks share a key. The caller frees the
 * result. */
static char *blame_key(const char *check, const char *subject)
{
    scope(text_free) char *key =
        mem_format("%s %s", text_equals(check, "placement") ? "service" : check, subject);

    return safe_text_masked(key);
}

void diagnosis_blame(struct diagnosis *diagnosis, const char *check, const char *noun,
                     const char *name)
{
    scope(text_free) char *subject = subject_of(noun, name);
    scope(text_free) char *key = blame_key(check, subject);

    json_object_set_new(diagnosis->blamed, key, json_true());
}

bool diagnosis_is_blamed(const struct diagnosis *diagnosis, const json_t *finding)
{
    scope(text_free) char *key =
        blame_key(reply_text(finding, "check"), reply_text(finding, "subject"));

    return json_object_get(diagnosis->blamed, key) != NULL;
}

/* ---- adding */

/* Names and messages come from other machines, and end up on a terminal. */
static json_t *masked(const char *text)
{
    scope(text_free) char *safe = safe_text_masked(text ? text : "");

    return json_string(safe);
}

/* Return the stored finding, which may have existed. An unknown severity counts as a problem. */
static json_t *store(struct diagnosis *diagnosis, const struct finding_kind *kind,
                     const char *subject, const char *text)
{
    bool is_mild = text_equals(kind->severity, SEVERITY_RISK) ||
                   text_equals(kind->severity, SEVERITY_UNCHECKED);
    json_auto_t *finding = json_pack("{s:s, s:o, s:o, s:o, s:o, s:[]}", "severity",
                                     is_mild ? kind->severity : SEVERITY_PROBLEM, "check",
                                     masked(kind->check), "subject", masked(subject), "text",
                                     masked(text), "fix", masked(kind->fix), "seenFrom");
    scope(text_free) char *key = json_dumps(finding, JSON_COMPACT);

    if (!json_object_get(diagnosis->findings, key))
        json_object_set(diagnosis->findings, key, finding);
    return json_object_get(diagnosis->findings, key);
}

void diagnosis_add(struct diagnosis *diagnosis, const struct finding_kind *kind, const char *noun,
                   const char *name, const char *format, ...)
{
    scope(text_free) char *subject = subject_of(noun, name);
    char text[TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    store(diagnosis, kind, subject, text);
}

static void merge_findings(struct diagnosis *diagnosis, const char *witness, const json_t *findings)
{
    const json_t *one;
    size_t i;

    json_array_foreach(findings, i, one)
    {
        const struct finding_kind kind = {reply_text(one, "severity"), reply_text(one, "check"),
                                          reply_text(one, "fix")};
        const char *subject = reply_text(one, "subject");
        json_t *finding = store(diagnosis, &kind, subject, reply_text(one, "text"));

        if (kind.check && subject && json_is_true(json_object_get(one, "followsLoss")))
            diagnosis_blame(diagnosis, kind.check, subject, NULL);
        if (witness && !text_equals(subject, witness) && !text_equals(witness, "cluster"))
            json_array_append_new(json_object_get(finding, "seenFrom"), masked(witness));
    }
}

void diagnosis_merge(struct diagnosis *diagnosis, const json_t *inspection)
{
    const json_t *production = json_object_get(inspection, "production");
    const char *witness = reply_text(inspection, "subject");

    merge_findings(diagnosis, witness, json_object_get(inspection, "findings"));
    if (!diagnosis->covered || !production || !witness)
        return;
    merge_findings(diagnosis, witness, json_object_get(production, "findings"));
    json_object_set_new(diagnosis->covered, witness,
                        json_integer(reply_number(diagnosis->covered, witness) + 1));
}

void diagnosis_include_production(struct diagnosis *diagnosis)
{
    diagnosis->covered = json_object();
}

size_t diagnosis_production_count(const struct diagnosis *diagnosis, const char *subject)
{
    return (size_t)reply_number(diagnosis->covered, subject);
}

void diagnosis_merge_message(struct diagnosis *diagnosis, const Operator__Inspection *inspection)
{
    scope(buffer_fini) struct buffer text = {0};
    json_auto_t *parsed = NULL;

    json_print(&inspection->base, &text);
    parsed = json_loads(buffer_text(&text), 0, NULL);
    diagnosis_merge(diagnosis, parsed);
}

/* ---- clocks */

static int64_t plausible(int64_t ms)
{
    return ms < 0 || ms > INT64_MAX / 4 ? 0 : ms;
}

void diagnosis_add_clock(struct diagnosis *diagnosis, const char *subject, uint64_t sent_ms,
                         int64_t started_ms, int64_t ended_ms)
{
    diagnosis->clocks =
        mem_resize(diagnosis->clocks, diagnosis->clock_count + 1, sizeof *diagnosis->clocks);
    diagnosis->clocks[diagnosis->clock_count++] =
        (struct clock_offset){mem_string(subject), plausible(ended_ms) - (int64_t)clock_steady_ms(),
                              plausible(started_ms) - (int64_t)sent_ms};
}

static int compare_offsets(const void *left, const void *right)
{
    const struct clock_offset *a = left, *b = right;

    return (a->max_ms > b->max_ms) - (a->max_ms < b->max_ms);
}

void diagnosis_compare_clocks(struct diagnosis *diagnosis)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "clock", "Synchronize all machines' clocks: apt-get install chrony."};
    const struct clock_offset *median;

    if (diagnosis->clock_count == 0)
        return;
    qsort(diagnosis->clocks, diagnosis->clock_count, sizeof *median, compare_offsets);
    median = &diagnosis->clocks[diagnosis->clock_count / 2];
    for (size_t i = 0; i < diagnosis->clock_count; i++) {
        const struct clock_offset *one = &diagnosis->clocks[i];
        bool is_ahead = one > median;
        int64_t skew_ms = is_ahead ? one->min_ms - median->max_ms : median->min_ms - one->max_ms;

        if (skew_ms > SKEW_MAX_MS)
            diagnosis_add(diagnosis, &kind, one->subject, NULL,
                          "its clock is at least %.1f s %s that of %s", (double)skew_ms / 1000,
                          is_ahead ? "ahead of" : "behind", median->subject);
    }
}

/* ---- results */

static void append_all(const struct diagnosis *diagnosis, const char *severity, json_t *list)
{
    const char *key;
    json_t *finding;

    json_object_foreach(diagnosis->findings, key, finding)
    {
        if (text_equals(reply_text(finding, "severity"), severity))
            json_array_append(list, finding);
    }
}

json_t *diagnosis_findings(const struct diagnosis *diagnosis)
{
    json_t *list = json_array();

    append_all(diagnosis, SEVERITY_PROBLEM, list);
    append_all(diagnosis, SEVERITY_RISK, list);
    append_all(diagnosis, SEVERITY_UNCHECKED, list);
    return list;
}

size_t diagnosis_count(const struct diagnosis *diagnosis, const char *severity)
{
    json_auto_t *list = json_array();

    append_all(diagnosis, severity, list);
    return json_array_size(list);
}
