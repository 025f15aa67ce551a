/*
 * Parses `chaos 200 faults in 10min [of KIND...]`.
 */
#include <string.h>

#include "server/lab/faults/fault.h"
#include "server/lab/rehearsal/chaos_menu.h"
#include "server/lab/rehearsal/read/reading.h"

enum { FAULTS_MOST = 10000, SLOT_LEAST_MS = 100 };

/* The entries of the menu that the words choose. */
static struct chaos_choice read_kinds(struct words *words)
{
    struct chaos_choice choice = {0};

    do {
        const char *name = words_next(words, "a kind of fault, or control-plane");
        uint64_t named = chaos_menu_named(name);

        if (strcmp(name, "control-plane") == 0)
            choice.of_managers = true;
        else if (!named)
            words_refuse(words, "%s: expected control-plane, or a kind of fault that chaos draws",
                         name);
        choice.named |= named;
    } while (words->next < words->count);
    return choice;
}

/* Whether it may draw a fault of the traffic of tasks. */
static bool needs_relay(struct chaos_choice choice)
{
    static const char *const kinds[] = {"cut",       "delay", "reset",     "loss",
                                        "bandwidth", "flap",  "latencies", "brown-out"};
    uint64_t of_traffic = 0;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        of_traffic |= chaos_menu_named(kinds[i]);
    return !choice.of_managers && (!choice.named || (choice.named & of_traffic));
}

/* Whether it may draw a fault of disks or clocks where tasks run. */
static bool needs_preload(struct chaos_choice choice)
{
    for (size_t i = 0; i < chaos_menu_count; i++) {
        const struct fault_kind *kind = fault_kind_named(chaos_menu[i].kind);

        if (kind && kind->preloads && chaos_menu[i].aim != CHAOS_MANAGER &&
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
    step->count = words_number(words, FAULTS_MOST);
    if (!words_take(words, "fault"))
        words_need(words, "faults");
    words_need(words, "in");
    step->ms = words_time(words, READING_TIME_MAX_MS);
    if (step->count == 0 || step->ms / step->count < SLOT_LEAST_MS)
        words_refuse(words, "%s: expected at least one fault, and at most %d a second", words->text,
                     1000 / SLOT_LEAST_MS);
    if (words_take(words, "of"))
        step->chaos = read_kinds(words);
    if (!reading->runs && needs_relay(step->chaos))
        reading->scenario->layout->options.relay = true;
    if (!reading->runs && needs_preload(step->chaos))
        reading->scenario->layout->options.preload_tasks = true;
}
