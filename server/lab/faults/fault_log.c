#include "server/lab/faults/fault_log.h"

#include <stdbool.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/daemon.h"
#include "server/system/clock.h"

/* Small enough for the whole log to fit into one control socket response. */
enum { TEXT_BYTES_MAX = 200 };

/* ---- current effects: a set, stored as the keys of an object */

/* Takes ownership of `key`. */
static void add_key(json_t *set, char *key)
{
    json_object_set_new(set, key, json_true());
    free(key);
}

static json_t *current_effects(const struct daemon *daemon)
{
    json_t *current = json_object(), *links = faults_describe(daemon->faults);
    const struct fault *fault;

    for (size_t i = 0; i < json_array_size(links); i++)
        add_key(current, json_dumps(json_array_get(links, i), JSON_COMPACT));
    for (size_t i = 0;
         daemon->active_faults && (fault = active_faults_at(daemon->active_faults, i)); i++)
        add_key(current, mem_format("fault %u", fault->number));
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        enum proc_state state = supervisor_state(daemon->supervisor, i);

        if (state != PROC_RUNNING)
            add_key(current, mem_format("node %zu %d", i, (int)state));
    }
    json_decref(links);
    return current;
}

/* Keep the members of `set` that are in `other` (if `keep_common`), or those that are not. */
static void filter_set(json_t *set, const json_t *other, bool keep_common)
{
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe(set, next, key, value)
    {
        if ((json_object_get(other, key) != NULL) != keep_common)
            json_object_del(set, key);
    }
}

/* ---- ends: an active fault's "amiss" member holds its remaining effects */

static void end_faults(struct fault_log *log, const json_t *current)
{
    json_t *fault;
    size_t i;

    json_array_foreach(log->faults, i, fault)
    {
        json_t *left = json_object_get(fault, "amiss");

        if (!left)
            continue;
        filter_set(left, current, true);
        if (json_object_size(left) > 0)
            continue;
        json_object_del(fault, "amiss");
        json_object_set_new(fault, "endedMs", json_integer((json_int_t)clock_steady_ms()));
    }
}

static bool has_active_fault(const struct fault_log *log)
{
    for (size_t i = json_array_size(log->faults); i-- > 0;)
        if (json_object_get(json_array_get(log->faults, i), "amiss"))
            return true;
    return false;
}

void fault_log_update(struct daemon *daemon)
{
    json_t *current;

    if (!has_active_fault(&daemon->fault_log))
        return;
    current = current_effects(daemon);
    end_faults(&daemon->fault_log, current);
    json_decref(current);
}

/* ---- starts */

static bool is_fault(const char *command)
{
    static const char *const commands[] = {"kill",  "stop",      "cut",    "delay",
                                           "reset", "fail-zone", "inject", NULL};

    return command && text_in_list(command, commands);
}

static json_t *text_of(const char *command, const json_t *request)
{
    scope(buffer_fini) struct buffer text = {0};
    const json_t *arg;
    size_t i;

    if (strcmp(command, "inject") != 0)
        buffer_append_text(&text, json_is_true(json_object_get(request, "tasks")) ? "fail-power"
                                                                                  : command);
    json_array_foreach(json_object_get(request, "args"), i, arg)
        buffer_append_format(&text, "%s%s", text.len > 0 ? " " : "", json_string_value(arg));
    if (text.len > TEXT_BYTES_MAX)
        text.len = TEXT_BYTES_MAX;
    return reply_string(buffer_text(&text));
}

static void add_fault(struct fault_log *log, const json_t *request, const json_t *current)
{
    const char *command = reply_text(request, "verb");
    json_t *effects = json_deep_copy(current);

    filter_set(effects, log->before, false);
    if (!log->faults)
        log->faults = json_array();
    if (json_array_size(log->faults) == FAULT_LOG_MAX) {
        json_array_remove(log->faults, 0);
        log->dropped++;
    }
    json_array_append_new(log->faults,
                          json_pack("{s:s, s:o, s:I, s:o, s:O}", "verb", command, "text",
                                    text_of(command, request), "beganMs", log->at_ms, "amiss",
                                    effects, "touched", log->touched));
}

void fault_log_before_order(struct daemon *daemon)
{
    struct fault_log *log = &daemon->fault_log;

    json_decref(log->before);
    json_decref(log->touched);
    log->touched = json_object();
    log->before = current_effects(daemon);
    log->at_ms = (json_int_t)clock_steady_ms();
    end_faults(log, log->before);
}

void fault_log_after_order(struct daemon *daemon, const json_t *request)
{
    json_t *current = current_effects(daemon);

    if (is_fault(reply_text(request, "verb")))
        add_fault(&daemon->fault_log, request, current);
    end_faults(&daemon->fault_log, current);
    json_decref(current);
}

/* ---- the log */

/* Return a copy of a tally that includes the running counters. The caller frees it. */
static json_t *tally_so_far(struct daemon *daemon, json_t *tally)
{
    json_t *copy = json_copy(tally);
    const struct fault *fault;

    for (size_t i = 0;
         daemon->active_faults && (fault = active_faults_at(daemon->active_faults, i)); i++)
        if (fault->touched == tally && fault->kind->count)
            fault->kind->count(fault, daemon, copy);
    return copy;
}

json_t *fault_log_describe(struct daemon *daemon)
{
    json_t *faults = json_array(), *fault;
    size_t i;

    fault_log_update(daemon);
    json_array_foreach(daemon->fault_log.faults, i, fault)
    {
        json_t *copy = json_copy(fault);

        json_object_set_new(copy, "touched",
                            tally_so_far(daemon, json_object_get(fault, "touched")));
        json_object_del(copy, "amiss");
        json_array_append_new(faults, copy);
    }
    return json_pack("{s:I, s:o}", "dropped", (json_int_t)daemon->fault_log.dropped, "faults",
                     faults);
}

void fault_log_fini(struct fault_log *log)
{
    json_decref(log->faults);
    json_decref(log->touched);
    json_decref(log->before);
    *log = (struct fault_log){0};
}
