/*
 * `cais lab faults`: lists the fault kinds, and which of them work on this machine.
 */
#include <stdio.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/lab/containers.h"
#include "server/lab/faults/fault.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/network/processes/tap.h"
#include "server/system/flags.h"

struct faults_options {
    const char *dir;
    bool json;
};

static const struct flag flags[] = {
    {"dir", "DIR", "The lab's directory. If it has no lab, report on a new one",
     FLAG_FIELD(struct faults_options, dir), .letter = 'd'},
    {"json", NULL, "Print JSON", FLAG_FIELD(struct faults_options, json), .letter = 'j'},
    {0},
};

/* Add the plain orders, which are not fault kinds. */
static void add_orders(json_t *kinds)
{
    static const struct {
        const char *command, *usage, *summary;
        bool lasts;
    } orders[] = {
        {"kill", "NODES [--tasks]", "manager or worker processes die; `start` restarts them", true},
        {"stop", "NODES", "manager or worker processes hang; `cont` resumes them", true},
        {"cut", "A B [--one-way]", "all traffic between managers and workers is blocked", true},
        {"delay", "A B MS [JITTER] [--one-way]", "traffic between managers and workers is delayed",
         true},
        {"reset", "A B", "their connections are reset, once", false},
        {"fail-zone", "ZONE|of leader", "a zone loses power; `restore-zone` restores it", true},
    };

    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
        json_array_append_new(kinds,
                              json_pack("{s:s, s:s, s:s, s:b, s:b, s:n, s:n, s:b}", "kind",
                                        orders[i].command, "usage", orders[i].usage, "summary",
                                        orders[i].summary, "lasts", orders[i].lasts, "possible",
                                        true, "why_not", "misses", "is_order", true));
}

/* Return the options that `cais lab up` would choose on this machine. */
static struct layout_options options_of_new_lab(const char *dir)
{
    scope(text_free) char *unfiltered = NULL;
    scope(text_free) char *missing = containers_missing(dir, &unfiltered);
    struct layout_options options;

    layout_options_default(&options);
    if (!missing)
        snprintf(options.runtime, sizeof options.runtime, "mixed");
    return options;
}

/* Return why the lab could not have a relay, which the caller frees, or NULL if it could, has one,
 * or needs none. */
static char *relay_lack(struct layout_options options)
{
    if (options.relay)
        return NULL;
    options.relay = true;
    return layout_has_relay(&options) ? tap_check_support() : NULL;
}

static void print(const json_t *kinds, const char *no_relay)
{
    const json_t *kind;
    size_t i;

    json_array_foreach(kinds, i, kind)
    {
        printf("%s%s %s\n    %s\n", json_object_get(kind, "is_order") ? "cais lab " : "",
               reply_text(kind, "kind"), reply_text(kind, "usage"), reply_text(kind, "summary"));
        if (reply_text(kind, "why_not"))
            printf("    NOT HERE: %s\n", reply_text(kind, "why_not"));
        if (reply_text(kind, "misses"))
            printf("    does not affect %s\n", reply_text(kind, "misses"));
    }
    if (no_relay)
        printf("cais lab up --relay\n    NOT HERE: %s\n", no_relay);
    puts("\n"
         "A TARGET is m1, w3, leader, zone:a, web, web in b, one of web or 30% of web.");
    advice_print(
        stdout,
        "`cais lab inject FAULT [for 10s]` starts a fault, and `cais lab heal` ends them all.\n");
    puts("Entries that start with `cais lab` are separate commands, for nodes and zones.");
}

int faults_main(int argc, char **argv)
{
    static const struct syntax syntax = {
        .flags = flags,
        .doc = "List the fault kinds, and show which do not work on this machine, and why.",
    };
    scope(record_free) struct record *record = NULL;
    scope(text_free) char *dir = NULL;
    scope(text_free) char *no_relay = NULL;
    struct layout_options options;
    struct faults_options given = {0};
    json_t *kinds;

    flags_parse(&syntax, argc, argv, &given);
    dir = lab_dir_select(argv[0], given.dir);
    if (!dir)
        return EXIT_FAILED;
    options = record_load(dir, &record) == 0 ? record->options : options_of_new_lab(dir);
    no_relay = relay_lack(options);
    options.relay |= !record && !no_relay;
    kinds = fault_describe_kinds(&options, dir);
    add_orders(kinds);
    if (given.json)
        reply_print_and_free(json_pack("{s:O, s:s?}", "kinds", kinds, "why_no_relay", no_relay));
    else
        print(kinds, no_relay);
    json_decref(kinds);
    return EXIT_DONE;
}
