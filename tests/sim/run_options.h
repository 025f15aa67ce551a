/*
 * The options of tests/sim/run.
 */
#pragma once

#include "tests/sim/script_file.h"
#include "tests/sim/trial.h"

struct run_options {
    bool single_seed; /* Run only the seed in `trial`. */
    uint64_t first, seeds, hours;
    unsigned jobs;
    bool json, verbose, no_shrink;
    bool until_found; /* Stop after the first finding. */
    const char *commit;
    struct trial_config trial;  /* Settings shared by all trials. */
    const char *const *scripts; /* Script files. If any are given, they run instead of seeds. */
    unsigned script_count;
    struct script_file_options script_options;
};

/* Parse the options. If they are invalid, print an error and exit. */
void run_options_parse(int argc, char **argv, struct run_options *out);
