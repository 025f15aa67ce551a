/*
 * Parses `chaos 200 faults in 10min [of KIND...]`.
 */
#include <string.h>

#include "server/lab/faults/fault.h"
#include "server/lab/rehearsal/chaos_menu.h"
#include "server/lab/rehearsal/read/reading.h"

enum { CHAOS_FAULTS_MAX = 10000, INTERVAL_MIN_MS = 100 };

/* Parse the kinds of fault into a selection of menu entries. */
static struct chaos_choice read_kinds(struct words *words)
{
    struct chaos_choice choice = {0};

    do {
        const char *name = words_next(words, "a kind of fault, or control-plane");
        uint64_t mask = chaos_menu_mask(name);

        if (strcmp(name, "control-plane") == 0)
            choice.managers_only = true;
        else if (!mask)
            words_refuse(
                words, "%s: expected control-plane, or a kind of fault that chaos supports", name);
        choice.mask |= mask;
    } while (words->next < words->count);
    return choice;
}

/* Return whether the selection includes a fault of task traffic. */
static bool needs_relay(struct chaos_choice choice)
{
    static const char *const kinds[] = {"cut",        "delay",         "reset",     "loss",
                                        "bandwidth",  "flap",          "latencies", "brown-out",
                                        "http-error", "lost-response", "aws-error", "aws-throttle"};
    uint64_t traffic_mask = 0;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        traffic_mask |= chaos_menu_mask(kinds[i]);
    return !choice.managers_only && (!choice.mask || (choice.mask & traffic_mask));
}

/* Return whether the selection includes a disk or clock fault where tasks run. */
static bool needs_preload(struct chaos_choice choice)
{
    for (size_t i = 0; i < chaos_menu_count; i++) {
        const struct fault_kind *kind = fault_kind_named(chaos_menu[i].kind);

        if (kind && kind->preloads && chaos_menu[i].target_type != CHAOS_MANAGER &&
            chaos_menu_has(choice, i))
            return true;
    }
    return false;
}

void reading_chaos(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);
    struct words *words = &reading->words;

    step->kind = SCENARIO_CHAOS;
    step->count = words_number(words, CHAOS_FAULTS_MAX);
    if (!words_accept(words, "fault"))
        words_expect(words, "faults");
    words_expect(words, "in");
    step->ms = words_time(words, READING_TIME_MAX_MS);
    if (step->count == 0 || step->ms / step->count < INTERVAL_MIN_MS)
        words_refuse(words, "%s: expected at least one fault, and at most %d a second", words->text,
                     1000 / INTERVAL_MIN_MS);
    if (words_accept(words, "of"))
        step->chaos = read_kinds(words);
    if (!reading->lab_is_running && needs_relay(step->chaos))
        reading->scenario->layout->options.relay = true;
    if (!reading->lab_is_running && needs_preload(step->chaos))
        reading->scenario->layout->options.preload_tasks = true;
}
