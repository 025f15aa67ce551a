/*
 * `cais lab faults`: the kinds of faults, and which of them this machine can do.
 */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "server/cli/reply.h"
#include "server/cli/verb.h"
#include "server/lab/containers.h"
#include "server/lab/faults/fault.h"
#include "server/lab/home.h"
#include "server/lab/relay/tap.h"
#include "server/lab/verbs.h"

struct asked {
    const char *dir;
    bool json;
};

static const struct argp_option flags[] = {
    {"dir", 'd', "DIR", 0, "The lab's directory. Without a lab the answer is for a new one", 0},
    {"json", 'j', NULL, 0, "Print JSON", 0},
    {0},
};

static error_t parse(int key, char *text, struct argp_state *state)
{
    struct asked *asked = state->input;

    if (key == 'd')
        asked->dir = text;
    else if (key == 'j')
        asked->json = true;
    else
        return ARGP_ERR_UNKNOWN;
    return 0;
}

/* The orders of a lab that are no faults of the ledger. */
static void add_orders(json_t *kinds)
{
    static const struct {
        const char *verb, *usage, *summary;
        bool lasts;
    } orders[] = {
        {"kill", "NODES [--tasks]", "processes of managers and workers die; `start` mends it",
         true},
        {"stop", "NODES", "processes of managers and workers hang; `cont` mends it", true},
        {"cut", "A B [--one-way]", "nothing passes between managers and workers", true},
        {"delay", "A B MS [JITTER] [--one-way]", "what they say to each other arrives late", true},
        {"reset", "A B", "their connections break, once", false},
        {"fail-zone", "ZONE|of leader", "a zone loses its power; `restore-zone` mends it", true},
    };

    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
        json_array_append_new(kinds,
                              json_pack("{s:s, s:s, s:s, s:b, s:b, s:n, s:n, s:b}", "kind",
                                        orders[i].verb, "usage", orders[i].usage, "summary",
                                        orders[i].summary, "lasts", orders[i].lasts, "possible",
                                        true, "why_not", "misses", "is_order", true));
}

/* What `cais lab up` would choose on this machine. */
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

/* Gives why the lab would be refused a relay; NULL: it would get one, has one, or needs none. */
static char *relay_lack(struct layout_options options)
{
    if (options.relay)
        return NULL;
    options.relay = true;
    return layout_has_relay(&options) ? tap_lack() : NULL;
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
            printf("    misses %s\n", reply_text(kind, "misses"));
    }
    if (no_relay)
        printf("cais lab up --relay\n    NOT HERE: %s\n", no_relay);
    puts("\nA TARGET is m1, w3, leader, zone:a, web, web in b, one of web or 30% of web.\n"
         "`cais lab inject FAULT [for 10s]` begins one, and `cais lab heal` ends them all.\n"
         "Those with `cais lab` before them are verbs of their own, for nodes and zones.");
}

int faults_main(int argc, char **argv)
{
    static const struct argp argp = {
        .options = flags,
        .parser = parse,
        .doc = "List the kinds of faults, and say which this machine cannot do, and why not.",
    };
    scope(record_free) struct record *record = NULL;
    scope(text_free) char *dir = NULL;
    scope(text_free) char *no_relay = NULL;
    struct layout_options options;
    struct asked asked = {0};
    json_t *kinds;

    argp_parse(&argp, argc, argv, 0, NULL, &asked);
    dir = home_dir(argv[0], asked.dir);
    if (!dir)
        return EXIT_FAILED;
    options = record_load(dir, &record) == 0 ? record->options : options_of_new_lab(dir);
    no_relay = relay_lack(options);
    kinds = fault_describe_kinds(&options, dir);
    add_orders(kinds);
    if (asked.json)
        reply_give(json_pack("{s:O, s:s?}", "kinds", kinds, "why_no_relay", no_relay));
    else
        print(kinds, no_relay);
    json_decref(kinds);
    return EXIT_DONE;
}
