#include "server/lab/faults/fault.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/network/containers/filter_namespaces.h"

enum { FOR_MAX_MS = 24 * 60 * 60 * 1000, PERIOD_MIN_MS = 200 };

const struct fault_kind *const fault_kinds[] = {
    /* Tasks and processes. */
    &fault_pause,
    &fault_stop,
    &fault_cont,
    &fault_kill,
    &fault_crash_loop,
    &fault_out_of_memory,
    &fault_bad_version,

    /* Traffic. */
    &fault_delay,
    &fault_cut,
    &fault_isolate,
    &fault_reset,
    &fault_loss,
    &fault_bandwidth,
    &fault_flap,
    &fault_latencies,

    /* Requests. */
    &fault_http_error,
    &fault_lost_response,
    &fault_aws_error,
    &fault_aws_throttle,

    /* Servers that others depend on. */
    &fault_dns_down,
    &fault_dns_error,
    &fault_registry_down,

    /* Disks. */
    &fault_slow_disk,
    &fault_full_disk,
    &fault_dead_disk,

    /* Clocks and resources. */
    &fault_clock_ahead,
    &fault_clock_behind,
    &fault_clock_jump,
    &fault_time_server_down,
    &fault_no_descriptors,
    &fault_expire_certificate,
    &fault_steal_cpu,
    &fault_steal_memory,

    /* Machines and zones. */
    &fault_outage,
    &fault_reclaim_spot,
    &fault_rolling_reboot,
    &fault_two_zones,
    &fault_brown_out,

    NULL,
};

static char *limitations_of(const struct fault_kind *kind, const struct layout_options *options,
                            const char *no_filters)
{
    scope(text_free) char *own = kind->limitations ? kind->limitations(options) : NULL;

    if (!no_filters || kind->filters != FAULT_FILTERS_TOO)
        return steal(own);
    return mem_format("%s%sthe traffic of containers: %s", own ? own : "", own ? "; and " : "",
                      no_filters);
}

/* `no_filters` says why packets cannot be filtered here, or is NULL. */
static json_t *describe(const struct fault_kind *kind, const struct layout_options *options,
                        const char *dir, const char *no_filters)
{
    scope(text_free) char *lack = kind->lacks ? kind->lacks(options) : NULL;
    scope(text_free) char *limitation = NULL;

    if (!lack && kind->check_dir)
        lack = kind->check_dir(dir);
    if (!lack && no_filters && kind->filters == FAULT_FILTERS_ONLY)
        lack = mem_string(no_filters);
    if (!lack)
        limitation = limitations_of(kind, options, no_filters);
    return json_pack("{s:s, s:s, s:s, s:b, s:b, s:s?, s:s?}", "kind", kind->name, "usage",
                     kind->usage, "summary", kind->summary, "lasts", kind->end != NULL, "possible",
                     !lack, "why_not", lack, "misses", limitation);
}

json_t *fault_describe_kinds(const struct layout_options *options, const char *dir)
{
    /* A non-root user may be running this outside the deploy/rootless shell, where it cannot be
     * determined. */
    scope(text_free) char *no_filters =
        layout_has_containers(options) && geteuid() == 0 ? filter_namespaces_probe() : NULL;
    json_t *kinds = json_array();

    for (const struct fault_kind *const *kind = fault_kinds; *kind; kind++)
        json_array_append_new(kinds, describe(*kind, options, dir, no_filters));
    return kinds;
}

const struct fault_kind *fault_kind_named(const char *name)
{
    for (const struct fault_kind *const *kind = fault_kinds; *kind; kind++)
        if (strcmp((*kind)->name, name) == 0)
            return *kind;
    return NULL;
}

const struct fault_kind *fault_kind_of(const struct words *words)
{
    struct words rest = *words;
    const struct fault_kind *kind =
        rest.next < rest.count ? fault_kind_named(rest.all[rest.next++]) : NULL;

    return kind && (!kind->claims || kind->claims(&rest)) ? kind : NULL;
}

static void read_duration(struct fault *fault, struct words *words)
{
    if (!words_accept(words, "for"))
        return;
    fault->for_ms = words_time(words, FOR_MAX_MS);
    if (!fault->kind->end)
        words_refuse(words, "for: %s happens once and has no duration", fault->kind->name);
    else if (fault->for_ms == 0)
        words_refuse(words, "for: expected a time above 0");
}

struct fault *fault_read(struct words *words, const struct layout *layout)
{
    const char *name = words_next(words, "a kind of fault");
    scope(fault_free) struct fault *fault = mem_new(struct fault);

    fault->kind = fault_kind_named(name);
    if (!fault->kind) {
        words_refuse(words, "%s: no such kind of fault; `cais lab faults` lists them", name);
        return NULL;
    }
    fault->text = mem_string(words->text);
    fault->own = fault->kind->own_size ? mem_zeroed(1, fault->kind->own_size) : NULL;
    fault->kind->read(fault, words, layout);
    read_duration(fault, words);
    if (words->next < words->count)
        words_refuse(words, "%s: unexpected here; expected %s %s", words->all[words->next], name,
                     fault->kind->usage);
    return words->problem ? NULL : steal(fault);
}

void fault_free(struct fault *fault)
{
    if (!fault)
        return;
    for (size_t i = 0; i < fault->target_count; i++)
        target_fini(&fault->targets[i]);
    json_decref(fault->touched);
    free(fault->own);
    free(fault->text);
    free(fault);
}

struct target *fault_read_target(struct fault *fault, struct words *words,
                                 const struct layout *layout)
{
    struct target *target;

    must(fault->target_count < FAULT_TARGETS_MAX);
    target = &fault->targets[fault->target_count++];
    target_read(words, layout, target);
    return target;
}

void fault_read_any(struct fault *fault, struct words *words, const struct layout *layout)
{
    fault_read_target(fault, words, layout);
}

void fault_read_tasks(struct fault *fault, struct words *words, const struct layout *layout)
{
    if (!target_is_of_tasks(fault_read_target(fault, words, layout)))
        words_refuse(words, "%s: expected tasks; for nodes, use `cais lab %s`", words->text,
                     words->text);
}

bool fault_claims_tasks(const struct words *words)
{
    return words->next < words->count && !target_is_at_place(words);
}

unsigned fault_read_period(struct words *words, unsigned default_ms)
{
    unsigned ms = words_accept(words, "every") ? words_time(words, FOR_MAX_MS) : default_ms;

    if (ms < PERIOD_MIN_MS)
        words_refuse(words, "every: expected at least %dms", PERIOD_MIN_MS);
    return ms;
}

void fault_report(struct fault *fault, const char *format, ...)
{
    va_list args;

    if (!fault->output)
        return;
    va_start(args, format);
    json_array_append_new(fault->output, json_vsprintf(format, args));
    va_end(args);
}
